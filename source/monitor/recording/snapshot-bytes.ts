/** Writes and reads the numbers and strings that a snapshot's delta is made of, in as few bytes as possible. */
export type ByteWriter = ReturnType<typeof createByteWriter>;
export type ByteReader = ReturnType<typeof createByteReader>;

export function createByteWriter() {
  let buffer = Buffer.allocUnsafe(1_024);
  let length = 0;

  const ensureCapacity = (extraBytes: number): void => {
    if (length + extraBytes <= buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * buffer.length, length + extraBytes));
    buffer.copy(larger, 0, 0, length);
    buffer = larger;
  };

  /** Writes an integer from 0 to 2^53 with seven bits per byte, lowest first. The top bit means that more bytes follow. */
  const varint = (value: number): void => {
    ensureCapacity(8);
    let rest = value;
    while (rest >= 0x80) {
      buffer[length++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    buffer[length++] = rest;
  };

  return {
    byte(value: number) {
      ensureCapacity(1);
      buffer[length++] = value;
    },
    varint,
    // Zigzag encoding as in Protocol Buffers, but with arithmetic, because shifts are limited to 32 bits.
    signed: (value: number) => varint(value < 0 ? -2 * value - 1 : 2 * value),
    float(value: number) {
      ensureCapacity(8);
      length = buffer.writeDoubleLE(value, length);
    },
    text(value: string) {
      const size = Buffer.byteLength(value);
      varint(size);
      ensureCapacity(size);
      length += buffer.write(value, length);
    },
    bytes: (): Uint8Array => buffer.subarray(0, length),
  };
}

/** Reads the output of a `ByteWriter`. @throws RangeError on reading past the end */
export function createByteReader(bytes: Uint8Array) {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let offset = 0;
  const byte = (): number => buffer.readUInt8(offset++);

  const varint = (): number => {
    let value = 0;
    for (let factor = 1; ; factor *= 0x80) {
      const next = byte();
      value += (next & 0x7f) * factor;
      if (next < 0x80) return value;
    }
  };

  return {
    byte,
    varint,
    signed() {
      const value = varint();
      return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
    },
    float() {
      offset += 8;
      return buffer.readDoubleLE(offset - 8);
    },
    text() {
      const size = varint();
      offset += size;
      if (offset > buffer.length) throw new RangeError('string extends past the end of the buffer');
      return buffer.toString('utf8', offset - size, offset);
    },
  };
}
