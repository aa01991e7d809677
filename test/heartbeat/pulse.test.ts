import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Access } from '../../source/engine/types.ts';
import { type HeartbeatNotice, type HeartbeatWriter, startHeartbeatWriter } from '../../source/heartbeat/pulse.ts';
import type { HeartbeatConnection, HeartbeatOutcome } from '../../source/systems/kit/heartbeat.ts';

/** The state of a fake server. */
type Server = {
  up: boolean;
  writes: boolean;
  hangs: boolean;
  beat: number | null;
  refuses: string | null;
  opened: number;
};
const server = (writes: boolean): Server => ({ up: true, writes, hangs: false, beat: null, refuses: null, opened: 0 });

let servers: Record<string, Server>;
let ends: Record<string, (() => void)[]>;
let notices: HeartbeatNotice[];
let pulse: HeartbeatWriter;

function open(accessOf: Access): HeartbeatConnection {
  const { name } = accessOf.member;
  const one = servers[name] as Server;
  one.opened += 1;
  let dead = false;
  const gone = (): void => {
    dead = true;
  };
  return {
    check: async () => {
      if (!one.up) throw new Error('connection refused');
      return one.writes;
    },
    async write(value): Promise<HeartbeatOutcome> {
      if (one.hangs) await new Promise<void>((resolve) => ends[name]?.push(resolve));
      if (!one.up) return { outcome: 'indeterminate', why: 'connection reset' };
      if (one.refuses !== null) return { outcome: 'failed', why: one.refuses, readOnly: false };
      const before = one.beat;
      one.beat = value;
      return { outcome: 'acked', before };
    },
    sweep: async () => {},
    async remove() {
      one.beat = null;
    },
    isDead: () => dead,
    onEnd: (listener) => void ends[name]?.push(gone, listener),
    close: gone,
  };
}
const accessOf = (name: string): Access =>
  ({ member: { system: 'redis', name }, endpoint: { via: 'published', host: name, port: 1 } }) as unknown as Access;
const kill = (name: string): void => {
  (servers[name] as Server).up = false;
  for (const end of ends[name]?.splice(0) ?? []) end();
};
const advance = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

beforeEach(async () => {
  vi.useFakeTimers({ now: 1_700_000_000_000 });
  servers = { a: server(true), b: server(false) };
  ends = { a: [], b: [] };
  notices = [];
  pulse = startHeartbeatWriter(
    open,
    'me',
    async () => false,
    (notice) => void notices.push(notice),
  );
  pulse.follow([accessOf('a'), accessOf('b')]);
  await advance(2_500);
});
afterEach(async () => {
  await pulse.close();
  vi.useRealTimers();
});

test('a healthy member gets one overwrite per second, with occasional reconnects and no events', async () => {
  const before = servers.a?.beat ?? 0;
  await advance(60_000);
  expect((servers.a?.beat ?? 0) - before).toBe(60_000);
  expect(servers.a?.opened).toBeGreaterThan(5);
  expect(servers.a?.opened).toBeLessThan(9);
  expect(servers.b?.opened).toBe(1);
  expect(notices).toEqual([]);
  expect(pulse.state()).toEqual({ member: 'a', stoppedAt: null, why: null });
});

test('a killed leader is reported with its time of death, the downtime to within 250 ms, and no data loss', async () => {
  await advance(400);
  const killedAt = performance.now();
  kill('a');
  (servers.b as Server).beat = servers.a?.beat ?? null; // b is fully replicated
  await advance(3_000);
  expect(pulse.state()).toMatchObject({ stoppedAt: killedAt });
  await advance(18_100);
  (servers.b as Server).writes = true;
  await advance(300);
  expect(notices).toMatchObject([
    { kind: 'stopped', at: killedAt, member: 'a' },
    { kind: 'back', member: 'b', lostMs: 0 },
  ]);
  const back = notices[1] as Extract<HeartbeatNotice, { kind: 'back' }>;
  expect(back.outageMs).toBeGreaterThanOrEqual(21_100);
  expect(back.outageMs).toBeLessThanOrEqual(21_350);
  expect(pulse.state()).toEqual({ member: 'b', stoppedAt: null, why: null });
});

test('acknowledged writes missing on the new leader are reported as data loss, with the period lost', async () => {
  const had = servers.a?.beat ?? 0;
  await advance(3_000); // these writes are not replicated to b
  (servers.b as Server).beat = had;
  kill('a');
  (servers.b as Server).writes = true;
  await advance(500);
  expect(notices).toMatchObject([{ kind: 'back', member: 'b', lostMs: 3_000 }]);
});

test('a value that is deleted while the member is healthy is not data loss', async () => {
  (servers.a as Server).beat = null;
  await advance(3_000);
  expect(notices).toEqual([]);
});

test('a hanging write is awaited rather than repeated, and is reported after a few seconds', async () => {
  const one = servers.a as Server;
  const opened = one.opened;
  one.hangs = true;
  await advance(4_000);
  expect(notices).toEqual([]);
  await advance(60_000);
  expect(notices).toMatchObject([{ kind: 'stopped', member: 'a' }]);
  expect(one.opened - opened).toBeLessThan(2);
  one.hangs = false;
  for (const end of ends.a?.splice(0) ?? []) end();
  await advance(1_000);
  expect(notices.at(-1)).toMatchObject({ kind: 'back', member: 'a', lostMs: 0 });
});

test('a connection that closes and is re-established immediately is not an outage', async () => {
  for (const end of ends.a?.splice(0) ?? []) end();
  await advance(5_000);
  expect(notices).toEqual([]);
});

test("a rejected write is reported with the server's error message", async () => {
  (servers.a as Server).refuses = 'MISCONF Redis is configured to save';
  await advance(3_000);
  expect(notices).toMatchObject([{ kind: 'stopped', why: 'MISCONF Redis is configured to save' }]);
});

test('with no members left, the heartbeat pauses without events and later starts afresh', async () => {
  kill('a');
  pulse.follow([]);
  await advance(10_000);
  expect(notices).toEqual([]);
  expect(pulse.state()).toBeNull();
  (servers.b as Server).writes = true;
  pulse.follow([accessOf('b')]);
  await advance(2_000);
  expect(pulse.state()).toMatchObject({ member: 'b' });
  expect(notices).toEqual([]);
});

test('closing the heartbeat removes the written value', async () => {
  await pulse.close();
  expect(servers.a?.beat).toBeNull();
  await advance(5_000);
  expect(servers.a?.beat).toBeNull();
});
