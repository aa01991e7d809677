/** Verifies the checksum of an RDB file. */
import type { FileEntry } from '../../platform/files.ts';

/** CRC-64 with the Jones polynomial, reflected (src/crc64.c). Each entry is split into its low and its high half. */
const crcTable = Array.from({ length: 256 }, (_, byte) => {
  let crc = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) crc = (crc >> 1n) ^ (crc & 1n ? 0x95ac9329ac4bc9b5n : 0n);
  return { low: Number(BigInt.asIntN(32, crc)), high: Number(BigInt.asIntN(32, crc >> 32n)) };
});

/** A snapshot ends with the opcode EOF and its checksum, which is 0 with `rdbchecksum no` (src/rdb.c, rdbSaveRio). */
export function isDamagedSnapshot({ head, isWhole }: FileEntry): boolean {
  if (!isWhole) return false;
  if (head.at(-9) !== 0xff) return true;
  const end = head.length - 8;
  let low = 0;
  let high = 0;
  for (let index = 0; index < end; index++) {
    const entry = crcTable[(low ^ (head[index] as number)) & 0xff] as (typeof crcTable)[number];
    low = ((low >>> 8) | (high << 24)) ^ entry.low;
    high = (high >>> 8) ^ entry.high;
  }
  return head.readBigUInt64LE(end) !== 0n && (head.readInt32LE(end) !== low || head.readInt32LE(end + 4) !== high);
}
