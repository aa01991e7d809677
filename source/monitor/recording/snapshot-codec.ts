import type { Snapshot } from '../../stack/snapshot.ts';
import { byteReader, byteWriter } from './snapshot-bytes.ts';
import { changed, changesBetween, type Growing, growing, type Json } from './snapshot-shape.ts';
import { valueReader, valueWriter } from './snapshot-values.ts';

/** An encoded snapshot. A keyframe is the full snapshot as JSON; a delta needs every frame since its keyframe. */
export type Frame = { readonly key: boolean; readonly bytes: Uint8Array };

/** The number of value kinds. A change is one varint: positions skipped times this number, plus the kind. */
const kindBits = 16;

/**
 * Encodes chronological snapshots as lossless deltas: `createSnapshotDecoder` restores each snapshot's JSON form
 * exactly, including key order. Snapshots must not be mutated afterwards. A keyframe is written first, then every
 * `keyEveryMs`, and whenever the clock was set back.
 */
export function createSnapshotEncoder(keyEveryMs = 60_000) {
  let before: Snapshot | null = null;
  let keyAt = 0;
  let write = valueWriter();

  return {
    /** @param asKey forces a keyframe */
    encode(snapshot: Snapshot, asKey = false): Frame {
      const last = before;
      before = snapshot;
      if (asKey || last === null || snapshot.at < last.at || snapshot.at - keyAt >= keyEveryMs) {
        keyAt = snapshot.at;
        write = valueWriter();
        return { key: true, bytes: Buffer.from(JSON.stringify(snapshot)) };
      }
      return { key: false, bytes: delta(last, snapshot, write) };
    },
  };
}

/** Layout: elapsed time, number of changes, each change's position and kind, then the values. Similar data stays together. */
function delta(before: Snapshot, after: Snapshot, write: ReturnType<typeof valueWriter>): Uint8Array {
  const changes = changesBetween(before, after);
  const [head, values] = [byteWriter(), byteWriter()];
  const passed = passedBetween(before.at, after.at);
  head.signed(passed);
  head.varint(changes.length);
  let next = 0;
  for (const { place, before: was, after: is } of changes) {
    head.varint((place - next) * kindBits + write(was, is, { passed }, values));
    next = place + 1;
  }
  return Buffer.concat([head.bytes(), values.bytes()]);
}

const passedBetween = (before: number, after: number): number =>
  Number.isSafeInteger(after - before) ? after - before : 0;

/**
 * Decodes consecutive frames into snapshots, starting at a keyframe. Consecutive snapshots share the objects that did
 * not change. @throws Error (of any kind) if the bytes are not valid frames
 */
export function createSnapshotDecoder() {
  let before: Growing | null = null;
  let read = valueReader();

  return {
    decode({ key, bytes }: Frame): Snapshot {
      if (key) {
        const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');
        before = growing(JSON.parse(text) as Json);
        read = valueReader();
      } else if (before === null) {
        throw new Error('a change of nothing');
      } else {
        before = applied(before, bytes, read);
      }
      return before.tree as unknown as Snapshot;
    },
  };
}

function applied(before: Growing, bytes: Uint8Array, read: ReturnType<typeof valueReader>): Growing {
  const from = byteReader(bytes);
  const passed = from.signed();
  const places: number[] = [];
  const kinds: number[] = [];
  for (let left = from.varint(), next = 0; left > 0; left--) {
    const word = from.varint();
    next += Math.floor(word / kindBits);
    places.push(next++);
    kinds.push(word % kindBits);
  }
  return changed(before, places, (was, nth) => read(kinds[nth] ?? -1, was, { passed }, from));
}
