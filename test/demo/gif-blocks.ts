type Box = { readonly left: number; readonly top: number; readonly width: number; readonly height: number };
/** A parsed frame. `pixels` decodes on demand, because that is slow for a large box. */
type ParsedFrame = { readonly box: Box; readonly delayMs: number; readonly pixels: () => Uint8Array };

/** Parses a GIF according to its specification. `loops` is 0 for an endless loop and null for a single playback. */
export function readGif(data: Uint8Array) {
  const word = (at: number) => (data[at] ?? 0) | ((data[at + 1] ?? 0) << 8);
  const text = (from: number, to: number) => Buffer.from(data.subarray(from, to)).toString('latin1');
  const flags = data[10] ?? 0;
  const frames: ParsedFrame[] = [];
  let loops: number | null = null;
  let delayMs = 0;
  let at = 13 + (flags & 0x80 ? 3 * 2 ** ((flags & 7) + 1) : 0);

  /** Concatenates the sub-blocks at the current position and advances past them. */
  const blocks = (): Uint8Array => {
    const parts: Uint8Array[] = [];
    for (let length = data[at] ?? 0; length > 0; length = data[at] ?? 0) {
      parts.push(data.subarray(at + 1, at + 1 + length));
      at += 1 + length;
    }
    at++;
    return Buffer.concat(parts);
  };

  for (let kind = data[at]; kind !== 0x3b; kind = data[at]) {
    if (kind === 0x21) {
      const label = data[at + 1];
      at += 2;
      const payload = blocks();
      if (label === 0xf9) delayMs = ((payload[1] ?? 0) | ((payload[2] ?? 0) << 8)) * 10;
      if (label === 0xff && Buffer.from(payload).toString('latin1', 0, 11) === 'NETSCAPE2.0') {
        loops = (payload[12] ?? 0) | ((payload[13] ?? 0) << 8);
      }
    } else if (kind === 0x2c) {
      const box = { left: word(at + 1), top: word(at + 3), width: word(at + 5), height: word(at + 7) };
      const bits = data[at + 10] ?? 0;
      at += 11;
      const packed = blocks();
      frames.push({ box, delayMs, pixels: () => decompressLzw(packed, bits) });
    } else throw new Error(`unknown GIF block type ${kind} at byte ${at} of ${data.length}`);
  }
  return { version: text(0, 6), width: word(6), height: word(8), loops, frames };
}

/** Decompresses LZW data as an image viewer does. */
function decompressLzw(data: Uint8Array, bits: number): Uint8Array {
  const clear = 1 << bits;
  const out: number[] = [];
  let table: Uint8Array[] = [];
  let [size, position] = [bits + 1, 0];
  let before: Uint8Array | null = null;
  for (;;) {
    let code = 0;
    for (let bit = 0; bit < size; bit++, position++) {
      const byte = data[position >> 3];
      if (byte === undefined) throw new Error('the image data ends in the middle of a code');
      code |= ((byte >> (position & 7)) & 1) << bit;
    }
    if (code === clear + 1) return Uint8Array.from(out);
    if (code === clear) {
      table = Array.from({ length: clear + 2 }, (_, value) => Uint8Array.of(value));
      [size, before] = [bits + 1, null];
      continue;
    }
    let found: Uint8Array | undefined = table[code];
    if (before !== null) {
      const first: number | undefined = (found ?? before)[0];
      const learned: Uint8Array = Uint8Array.of(...before, first ?? 0);
      if (table.length < 4_096) table.push(learned);
      found ??= learned;
      if (table.length === 1 << size && size < 12) size++;
    }
    if (found === undefined) throw new Error(`undefined LZW code ${code}`);
    for (const pixel of found) out.push(pixel);
    before = found;
  }
}
