import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { SnapshotFrame } from './snapshot-codec.ts';

/** The size of deflate's sliding window. */
const windowBytes = 32 * 1_024;
/** Guards against decompression bombs: recordings are shared between people, and a record can inflate a thousandfold. */
const limit = { maxOutputLength: 64 * 2 ** 20 };

/**
 * Keeps the data since the last keyframe as the dictionary for the next frame. Each frame then compresses like part of
 * one stream, yet can be read as soon as it is written.
 */
function createWindow() {
  let recentBytes = Buffer.alloc(0);
  return {
    options: (key: boolean) => (key || recentBytes.length === 0 ? {} : { dictionary: recentBytes }),
    add({ key, bytes }: SnapshotFrame): void {
      recentBytes = Buffer.concat(key ? [bytes] : [recentBytes, bytes]);
      if (recentBytes.length > windowBytes) recentBytes = recentBytes.subarray(-windowBytes);
    },
  };
}

export function createFrameCompressor(): (frame: SnapshotFrame) => Buffer {
  const window = createWindow();
  return (frame) => {
    const packed = deflateRawSync(frame.bytes, window.options(frame.key));
    window.add(frame);
    return packed;
  };
}

/** Decompresses consecutive frames, starting at a keyframe. @throws Error if the bytes are not valid compressed frames */
export function createFrameDecompressor(): (key: boolean, packed: Uint8Array) => SnapshotFrame {
  const window = createWindow();
  return (key, packed) => {
    const frame = { key, bytes: inflateRawSync(packed, { ...window.options(key), ...limit }) };
    window.add(frame);
    return frame;
  };
}

export const compressJson = (value: unknown): Buffer => deflateRawSync(JSON.stringify(value));
export const decompressJson = (packed: Uint8Array): unknown =>
  JSON.parse(inflateRawSync(packed, limit).toString('utf8'));
