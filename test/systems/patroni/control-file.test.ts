import { expect, test } from 'vitest';
import {
  findWalEnd,
  parseControl,
  type ReadDataFiles,
  segmentBytes,
} from '../../../source/systems/patroni/start-order/wal.ts';

/** `offsetof` in ControlFileData, as GCC computes it from pg_control.h of REL_18_STABLE and REL_19_STABLE. */
const offsets = {
  18: { minRecoveryPoint: 136, xlog_blcksz: 224, xlog_seg_size: 228, crc: 292 },
  19: { minRecoveryPoint: 144, xlog_blcksz: 236, xlog_seg_size: 240, crc: 308 },
};

function computeCrc32c(bytes: Buffer): number {
  let crc = -1;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

/** The file of a standby that was shut down. */
function writeControl(version: number, layout: (typeof offsets)[18]): Buffer {
  const file = Buffer.alloc(8_192);
  file.writeBigUInt64LE(7n, 0);
  file.writeUInt32LE(version, 8);
  file.writeUInt32LE(2, 16);
  file.writeBigUInt64LE(0x3000060n, 32);
  file.writeBigUInt64LE(0x3000028n, 40);
  file.writeUInt32LE(4, 48);
  // unloggedLSN, which in 19 is where minRecoveryPoint was.
  file.writeBigUInt64LE(1_000n, layout.minRecoveryPoint - 8);
  file.writeBigUInt64LE(0x5000100n, layout.minRecoveryPoint);
  file.writeUInt32LE(8_192, layout.xlog_blcksz);
  file.writeUInt32LE(segmentBytes, layout.xlog_seg_size);
  file.writeUInt32LE(computeCrc32c(file.subarray(0, layout.crc)), layout.crc);
  return file;
}

test.each([
  [18, 1800],
  [19, 1905],
] as const)('reads the pg_control of PostgreSQL %i', (major, version) => {
  expect(parseControl(writeControl(version, offsets[major]))).toEqual({
    systemId: 7n,
    isPrimary: false,
    isShutDown: true,
    timeline: 4,
    redo: 0x3000028,
    minimumEnd: 0x5000100,
  });
});

test('a later version that has moved the fields again is unknown', () => {
  const moved = { minRecoveryPoint: 152, xlog_blcksz: 244, xlog_seg_size: 248, crc: 316 };
  expect(parseControl(writeControl(2000, moved))).toBe('unknown');
});

const base = 3 * segmentBytes;

/** Two segments of WAL from `base` on. Offsets count from there. */
function createWal() {
  const wal = Buffer.alloc(2 * segmentBytes);
  for (let page = 0; page < wal.length; page += 8_192) wal.writeBigUInt64LE(BigInt(base + page), page + 8);
  const served = { bytes: 0 };

  /** The body is zeros, and may go on after the headers of later pages. */
  function writeRecord(offset: number, length: number, previous: number): void {
    const header = wal.subarray(offset, offset + 24);
    header.writeUInt32LE(length);
    header.writeBigUInt64LE(BigInt(previous), 8);
    header.writeUInt32LE(computeCrc32c(Buffer.concat([Buffer.alloc(length - 24), header.subarray(0, 20)])), 20);
  }

  async function* split(file: Buffer): AsyncGenerator<Buffer> {
    for (let offset = 0; offset < file.length; offset += 5_000) {
      served.bytes += 5_000;
      yield file.subarray(offset, offset + 5_000);
    }
  }

  /** With `breaksAt`, each read ends after that many bytes, and is repeated as the guard does. */
  async function findEnd(redo: number, breaksAt = 0): Promise<number | null> {
    const read: ReadDataFiles = async (paths, scan) => {
      const index = ['03', '04'].findIndex((suffix) => paths[0]?.endsWith(suffix));
      if (index < 0) return paths.map(() => null);
      const file = wal.subarray(index * segmentBytes, (index + 1) * segmentBytes);
      await scan?.(split(file.subarray(0, breaksAt)));
      await scan?.(split(file));
      return [{ head: Buffer.alloc(0), size: file.length }];
    };
    const control = { systemId: 7n, isPrimary: false, isShutDown: false, timeline: 1, minimumEnd: 0 };
    const found = await findWalEnd(read, { ...control, redo: base + redo });
    return found && found.end - base;
  }
  return { writeRecord, findEnd, served };
}

test("the WAL of a standby ends before a recycled segment's old records, and the rest is not read", async () => {
  const { writeRecord, findEnd, served } = createWal();
  writeRecord(40, 8_192 - 40, 0);
  writeRecord(8_216, 64, base + 40);
  writeRecord(8_280, 64, base + 8_216);
  writeRecord(8_344, 64, segmentBytes + 8_280);

  expect(await findEnd(40)).toBe(8_344);
  expect(served.bytes).toBeLessThan(300_000);
  expect(await findEnd(40, 10_000)).toBe(8_344);
});

test('a record may go on in the next segment', async () => {
  const { writeRecord, findEnd } = createWal();
  writeRecord(segmentBytes - 64, 128, 0);
  writeRecord(segmentBytes + 104, 64, base + segmentBytes - 64);
  expect(await findEnd(segmentBytes - 64)).toBe(segmentBytes + 168);
});

test('a record is found in the pages that a damaged one claims', async () => {
  const { writeRecord, findEnd } = createWal();
  writeRecord(40, 64, 0);
  writeRecord(104, 100_000, base + 40);
  writeRecord(20_000, 64, base + 104);
  expect(await findEnd(40)).toBeNull();
});
