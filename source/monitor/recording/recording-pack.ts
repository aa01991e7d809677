import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Frame } from './snapshot-codec.ts';

/** The size of deflate's sliding window. */
const windowBytes = 32 * 1_024;
/** Guards against decompression bombs: recordings are shared between people, and a record can inflate a thousandfold. */
const limit = { maxOutputLength: 64 * 2 ** 20 };

/**
 * Keeps the data since the last keyframe as the dictionary for the next frame. Each frame then compresses like part of
 * one stream, yet can be read as soon as it is written.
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

/** Returns a function that compresses consecutive frames. */
export function createPacker(): (frame: Frame) => Buffer {
  const window = createWindow();
  return (frame) => {
    const packed = deflateRawSync(frame.bytes, window.options(frame.key));
    window.add(frame);
    return packed;
  };
}

/** Decompresses consecutive frames, starting at a keyframe. @throws Error if the bytes are not valid compressed frames */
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
