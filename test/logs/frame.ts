/** Builds a log frame as the engine sends it. */
export function buildLogFrame(kind: string, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(8);
  head[0] = kind === 'out' ? 1 : 2;
  head.writeUInt32BE(payload.length, 4);
  return Buffer.concat([head, payload]);
}

/** Splits bytes into chunks that end at the given offsets. */
export function splitIntoChunks(bytes: Buffer, ends: readonly number[]): Buffer[] {
  const sorted = [...ends, bytes.length].map((end) => Math.min(end, bytes.length)).sort((a, b) => a - b);
  return sorted.map((end, at) => bytes.subarray(sorted[at - 1] ?? 0, end)).filter((chunk) => chunk.length > 0);
}
