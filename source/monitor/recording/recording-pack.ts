import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Frame } from './snapshot-codec.ts';

/** As far back as deflate looks. */
const windowBytes = 32 * 1_024;
/** Recordings are passed between people, and a small record can inflate a thousandfold. */
const limit = { maxOutputLength: 64 * 2 ** 20 };

/**
 * What was said since the key, as the dictionary of what comes next: each frame is compressed as a part of one stream, and
 * still a whole that can be had as soon as it is written.
 */
function createWindow() {
  let said = Buffer.alloc(0);
  return {
    options: (key: boolean) => (key || said.length === 0 ? {} : { dictionary: said }),
    add({ key, bytes }: Frame): void {
      said = Buffer.concat(key ? [bytes] : [said, bytes]);
      if (said.length > windowBytes) said = said.subarray(-windowBytes);
    },
  };
}

/** Compresses frames in their order. */
export function createPacker(): (frame: Frame) => Buffer {
  const window = createWindow();
  return (frame) => {
    const packed = deflateRawSync(frame.bytes, window.options(frame.key));
    window.add(frame);
    return packed;
  };
}

/** Gives back the frames in their order, from a key on. @throws Error where the bytes are none of a packer's */
export function createUnpacker(): (key: boolean, packed: Uint8Array) => Frame {
  const window = createWindow();
  return (key, packed) => {
    const frame = { key, bytes: inflateRawSync(packed, { ...window.options(key), ...limit }) };
    window.add(frame);
    return frame;
  };
}

export const packJson = (value: unknown): Buffer => deflateRawSync(JSON.stringify(value));
export const unpackJson = (packed: Uint8Array): unknown => JSON.parse(inflateRawSync(packed, limit).toString('utf8'));
