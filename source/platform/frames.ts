/** Splits an engine's log stream into its messages. In a flood of log lines this is a hot path, so it avoids copying. */

/**
 * Receives one engine message: a timestamp followed by a line or part of a line. The bytes are valid only during the
 * call. `skipped` is the number of bytes truncated from the end.
 */
export type LogMessageCallback = (
  kind: 'out' | 'err',
  bytes: Uint8Array,
  from: number,
  to: number,
  skipped: number,
) => void;

export type FrameReader = {
  /** Parses a chunk and returns -1. If it finds invalid data, it returns that offset instead and must not be called again. */
  push(chunk: Uint8Array): number;
  /** The bytes that were still buffered when `push` found invalid data. The caller can read them as plain text. */
  readonly rest: Uint8Array;
};

const headerLength = 8;
/** Longer frames are truncated, so that a corrupt header cannot exhaust memory. Docker's frames are at most 16 KiB. */
const maxKeptLength = 128 * 1024;
/** No engine sends a frame this long, so a header with a greater length is invalid. */
const maxValidLength = 16 * 1024 * 1024;

const stdoutStreamId = 1;
const highestStreamId = 3;

/** What `continueFrame` returns if it has no offset to return. */
const chunkUsedUp = -1;
const badHeader = -2;

/**
 * Demultiplexes a framed log stream. Each frame has a header with the stream number (1 stdout, 2 stderr, 3 engine
 * errors), three zero bytes and the length, followed by the payload (docs.docker.com/reference/api/engine,
 * ContainerAttach, "Stream format"). Chunks may end anywhere. A frame within one chunk, the common case, is not copied.
 */
export function createFrameReader(onMessage: LogMessageCallback): FrameReader {
  /** Collects a frame that is split across chunks. */
  let carry = new Uint8Array(1024);
  /** Bytes of the incomplete frame in `carry`, including its header. */
  let carryLength = 0;
  /** Bytes of the incomplete frame that remain to be discarded. */
  let bytesLeftToSkip = 0;
  /** The total number of bytes by which the incomplete frame exceeds `maxKeptLength`. */
  let skipped = 0;

  function appendToCarry(chunk: Uint8Array, from: number, to: number): void {
    if (carryLength + to - from > carry.length) {
      const larger = new Uint8Array(Math.max(2 * carry.length, carryLength + to - from));
      larger.set(carry.subarray(0, carryLength));
      carry = larger;
    }
    carry.set(chunk.subarray(from, to), carryLength);
    carryLength += to - from;
  }

  /** Continues the incomplete frame. Returns the next frame's offset, `chunkUsedUp` or `badHeader`. */
  function continueFrame(chunk: Uint8Array): number {
    let at = 0;
    if (carryLength < headerLength) {
      at = Math.min(headerLength - carryLength, chunk.length);
      appendToCarry(chunk, 0, at);
      if (carryLength < headerLength) return chunkUsedUp;

      const length = readPayloadLength(carry, 0);
      if (length < 0) return badHeader;

      skipped = Math.max(0, length - maxKeptLength);
      bytesLeftToSkip = skipped;
    }

    const end = headerLength + readPayloadLength(carry, 0) - skipped;
    const taken = Math.min(end - carryLength, chunk.length - at);
    appendToCarry(chunk, at, at + taken);
    at += taken;

    const dropped = Math.min(bytesLeftToSkip, chunk.length - at);
    bytesLeftToSkip -= dropped;
    at += dropped;
    if (carryLength < end || bytesLeftToSkip > 0) return chunkUsedUp;

    onMessage(carry[0] === stdoutStreamId ? 'out' : 'err', carry, headerLength, end, skipped);
    carryLength = 0;
    skipped = 0;
    return at;
  }

  /** Reads the frames that start at `from`, and keeps an incomplete last one. Returns the offset of a bad header, or -1. */
  function readFrames(chunk: Uint8Array, from: number): number {
    let at = from;
    const size = chunk.length;
    while (at + headerLength <= size) {
      const length = readPayloadLength(chunk, at);
      if (length < 0) return at;
      const end = at + headerLength + length;
      if (end > size) break;
      onMessage(chunk[at] === stdoutStreamId ? 'out' : 'err', chunk, at + headerLength, end, 0);
      at = end;
    }

    if (at < size) continueFrame(chunk.subarray(at));
    return -1;
  }

  return {
    get rest() {
      return carry.subarray(0, carryLength);
    },
    push(chunk) {
      if (carryLength === 0) return readFrames(chunk, 0);

      const before = carryLength;
      const at = continueFrame(chunk);
      if (at === badHeader) {
        // The caller rereads this chunk from its start, so `rest` must not include any of it.
        carryLength = before;
        return 0;
      }
      return at === chunkUsedUp ? -1 : readFrames(chunk, at);
    },
  };
}

/** Returns the frame's payload length, or -1 if the bytes at `at` are not a valid header. */
function readPayloadLength(bytes: Uint8Array, at: number): number {
  const stream = bytes[at] as number;
  const padding = (bytes[at + 1] as number) + (bytes[at + 2] as number) + (bytes[at + 3] as number);
  if (stream > highestStreamId || padding > 0) return -1;

  // The length is a big-endian 32-bit integer. Shifting its high byte could make it negative.
  const high = bytes[at + 4] as number;
  const length =
    high * 0x1000000 +
    (((bytes[at + 5] as number) << 16) | ((bytes[at + 6] as number) << 8) | (bytes[at + 7] as number));
  return length > maxValidLength ? -1 : length;
}
