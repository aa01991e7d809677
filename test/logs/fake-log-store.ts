import { PassThrough } from 'node:stream';
import type { StackError } from '../../source/base/errors.ts';
import type { ContainerPlatform, LogRange } from '../../source/platform/platform.ts';
import { buildLogFrame } from './frame.ts';

/** Fakes an engine's log API: `since` is inclusive, `tail` is applied first, and the order is always the same. */
export type FakeLogStore = {
  readonly logs: ContainerPlatform['logs'];
  /** The requests received, oldest first. */
  readonly requests: (LogRange & { readonly id: string })[];
  /** Appends a log line. `at` is in epoch ms. */
  write(id: string, text: string, at: number, kind?: 'out' | 'err'): void;
  /** Simulates a container exit by ending its follow streams. */
  end(id: string): void;
  /** Breaks all open streams. */
  cut(): void;
  /** Makes requests for this log fail with `error`, until it is called with null. */
  refuse(id: string, error: StackError | null): void;
  /** Number of open streams. */
  readonly open: number;
};

type Entry = { readonly kind: 'out' | 'err'; readonly at: number; readonly text: string };

export function createFakeLogStore(): FakeLogStore {
  const entries = new Map<string, Entry[]>();
  const refused = new Map<string, StackError>();
  const open = new Map<PassThrough, { readonly id: string; readonly since: number }>();
  const requests: (LogRange & { id: string })[] = [];

  const send = (stream: PassThrough, { kind, at, text }: Entry) =>
    stream.write(buildLogFrame(kind, Buffer.from(`${new Date(at).toISOString()} ${text}\n`)));

  return {
    requests,
    async logs(id, range, signal) {
      requests.push({ id, ...range });
      const error = refused.get(id);
      if (error !== undefined) throw error;
      const stream = new PassThrough();
      const since = Number(range.since ?? 0) * 1000;
      const until = Number(range.until ?? Number.POSITIVE_INFINITY) * 1000;
      const all = entries.get(id) ?? [];
      for (const entry of range.tail === undefined ? all : all.slice(-range.tail)) {
        if (entry.at >= since && entry.at <= until) send(stream, entry);
      }
      if (range.follow === true) {
        open.set(stream, { id, since });
        const forget = () => open.delete(stream);
        stream.on('close', forget);
        signal.addEventListener('abort', () => stream.destroy());
      } else stream.end();
      return { stream, framed: true, timestampsEachPart: false };
    },
    write(id, text, at, kind = 'out') {
      const entry: Entry = { kind, at, text };
      entries.set(id, [...(entries.get(id) ?? []), entry]);
      for (const [stream, follower] of open) if (follower.id === id && at >= follower.since) send(stream, entry);
    },
    end(id) {
      for (const [stream, follower] of open) {
        if (follower.id !== id) continue;
        open.delete(stream);
        stream.end();
      }
    },
    cut() {
      for (const stream of open.keys()) stream.destroy(new Error('socket hang up'));
      open.clear();
    },
    refuse(id, error) {
      if (error === null) refused.delete(id);
      else refused.set(id, error);
    },
    get open() {
      return open.size;
    },
  };
}
