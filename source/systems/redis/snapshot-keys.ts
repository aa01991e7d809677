/**
 * Reads an RDB file, Redis's snapshot, without a server: when it was saved, its replication position, and its first
 * keys. These show whether a start would lose data. The format is that of Redis's src/rdb.h and src/rdb.c.
 */

/** A field to skip. A number is a size in bytes. An array is a count, followed by that many repeats of its fields. */
type Field = 'length' | 'string' | number | readonly Field[];

const headerBytes = 'REDIS0012'.length;
const stringType = 0;
/** The first byte of a string that is an 8-bit integer. The next two values stand for 16 and 32 bits. */
const integerEncoding = 0xc0;
const compressedEncoding = 0xc3;

/** The records that are not keys, by their first byte, with the fields to skip. */
const fieldsByOpcode: Readonly<Record<number, readonly Field[]>> = {
  244: ['length', 'length', 'length'], // SLOT_INFO
  245: ['string'], // FUNCTION2
  248: ['length'], // IDLE
  249: [1], // FREQ
  250: ['string', 'string'], // AUX
  251: ['length', 'length'], // RESIZEDB
  252: [8], // EXPIRETIME_MS
  254: ['length'], // SELECTDB
};

/** How to skip the value of a key that is not a string, by the key's type. */
const collectionByType: Readonly<Record<number, Field>> = {
  2: ['string'], // SET
  4: ['string', 'string'], // HASH
  5: ['string', 8], // ZSET_2
  11: 'string', // SET_INTSET
  12: 'string', // ZSET_ZIPLIST
  13: 'string', // HASH_ZIPLIST
  14: ['string'], // LIST_QUICKLIST
  16: 'string', // HASH_LISTPACK
  17: 'string', // ZSET_LISTPACK
  18: ['length', 'string'], // LIST_QUICKLIST_2
  20: 'string', // SET_LISTPACK
};

/** `stored` holds the bytes that encode the string in an RDB file. */
export type StoredString = { readonly text: string; readonly stored: Buffer };
/** Only a key that holds an uncompressed string has a `value`. */
export type SnapshotKey = { readonly name: StoredString; readonly value: StoredString | null };

/** Reads the AUX field `ctime`, which has the seconds of the save as a 32-bit integer. */
export function readSavedAt(file: Buffer): number | null {
  // These are the opcode AUX, the name with its length, and the mark of a 32-bit integer, whose four bytes follow.
  const field = '\xfa\x05ctime\xc2';
  const index = file.subarray(0, -4).indexOf(field, 0, 'latin1');
  return index < 0 ? null : file.readInt32LE(index + field.length) * 1_000;
}

/** `id` names a master's stream of writes, and `offset` counts its bytes (redis.io, "Redis replication"). */
export type ReplicationPosition = { readonly id: string; readonly offset: number };

/** Reads the AUX fields `repl-id` and `repl-offset`. A server that has never replicated writes neither. */
export function readPosition(file: Buffer): ReplicationPosition | null {
  const text = file.toString('latin1', 0, 1_024);
  // The ID follows its length, 40, which reads as the character `(`.
  const id = /repl-id\(([0-9a-f]{40})/.exec(text)?.[1];
  const field = 'repl-offset';
  const start = text.indexOf(field) + field.length;
  const isFieldMissing = start < field.length;
  const maxOffsetBytes = 21; // a length and 20 digits
  if (id === undefined || isFieldMissing || file.length < start + maxOffsetBytes) return null;

  // A number beyond 32 bits is stored as text, after its length.
  const first = file.readUInt8(start);
  if (first < integerEncoding) return { id, offset: Number(text.slice(start + 1, start + 1 + first)) };
  return first < compressedEncoding ? { id, offset: file.readIntLE(start + 1, 2 ** (first - integerEncoding)) } : null;
}

/** Lists up to `limit` keys, except those with compressed names. Stops at an unknown type, such as a stream. */
export function listSnapshotKeys(file: Buffer, limit: number): readonly SnapshotKey[] {
  let offset = headerBytes;

  function take(count: number): Buffer {
    offset += count;
    return file.subarray(offset - count, offset);
  }
  const readNumber = (bytes: number): number => take(bytes).reduce((sum, byte) => sum * 256 + byte, 0);

  /** The top two bits of the first byte say whether a length has 6 bits, 14 bits, or a further 4 or 8 bytes. */
  function readLength(first = readNumber(1)): number {
    if (first < 0x40) return first;
    if (first < 0x80) return (first - 0x40) * 256 + readNumber(1);
    return readNumber(first === 0x80 ? 4 : 8);
  }

  /** Returns null if the string is compressed or cut off. */
  function readString(): StoredString | null {
    const start = offset;
    const first = readNumber(1);
    if (first >= compressedEncoding) {
      const size = readLength();
      readLength(); // the original size
      take(size);
      return null;
    }

    const isInteger = first >= integerEncoding;
    const bytes = take(isInteger ? 2 ** (first - integerEncoding) : readLength(first));
    if (offset > file.length) return null;
    const text = isInteger ? `${bytes.readIntLE(0, bytes.length)}` : bytes.toString('latin1');
    return { text, stored: file.subarray(start, offset) };
  }

  function skip(field: Field): void {
    if (field === 'length') readLength();
    else if (field === 'string') readString();
    else if (typeof field === 'number') take(field);
    else for (let left = readLength(); left > 0 && offset < file.length; left--) field.forEach(skip);
  }

  const keys: SnapshotKey[] = [];
  while (offset < file.length && keys.length < limit) {
    const type = readNumber(1);
    const fields = fieldsByOpcode[type];
    if (fields !== undefined) {
      fields.forEach(skip);
      continue;
    }

    const collection = collectionByType[type];
    if (type !== stringType && collection === undefined) break;
    const name = readString();
    const value = type === stringType ? readString() : null;
    if (collection !== undefined) skip(collection);
    if (name !== null) keys.push({ name, value });
  }
  return keys;
}
