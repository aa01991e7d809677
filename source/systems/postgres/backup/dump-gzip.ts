/** Compresses a backup in parallel batches, because a single zlib stream is slower than pg_dump even at the fastest level. */
import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';

/** libuv has four threads, one of which must write the file. */
const maxParallelBatches = 3;

/** Yields a gzip member for each batch, in order. Concatenated members are one gzip file (RFC 1952, section 2.2). */
export async function* gzipBatches(batches: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const members: Promise<Buffer>[] = [];
  for await (const batch of batches) {
    // With room for all of its output, zlib need not wait for the main thread in between.
    const chunkSize = Math.max(batch.length, constants.Z_DEFAULT_CHUNK);
    // A smaller window is faster on some rows, but can double the size of wide, similar ones.
    members.push(promisify(gzip)(batch, { level: constants.Z_BEST_SPEED, chunkSize }));
    if (members.length === maxParallelBatches) yield* members.splice(0, 1);
  }
  yield* members;
}
