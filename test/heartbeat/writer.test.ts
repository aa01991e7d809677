import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { placeTicksBetweenPolls } from '../../source/base/tick.ts';
import { type HeartbeatNotice, type HeartbeatWriter, startHeartbeatWriter } from '../../source/heartbeat/writer.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { HeartbeatConnection, HeartbeatOutcome } from '../../source/systems/contract/heartbeat.ts';

/** The state of a fake server. */
type Server = {
  up: boolean;
  writes: boolean;
  hangs: boolean;
  value: number | null;
  writeError: string | null;
  opened: number;
};
const server = (writes: boolean): Server => ({
  up: true,
  writes,
  hangs: false,
  value: null,
  writeError: null,
  opened: 0,
});

let servers: Record<string, Server>;
let closeListeners: Record<string, (() => void)[]>;
let notices: HeartbeatNotice[];
let writer: HeartbeatWriter;

function open(access: MemberAccess): HeartbeatConnection {
  const { name } = access.member;
  const target = servers[name] as Server;
  target.opened += 1;
  let dead = false;
  const gone = (): void => {
    dead = true;
  };
  return {
    check: async () => {
      if (!target.up) throw new Error('connection refused');
      return target.writes;
    },
    async write(value): Promise<HeartbeatOutcome> {
      if (target.hangs) await new Promise<void>((resolve) => closeListeners[name]?.push(resolve));
      if (!target.up) return { outcome: 'indeterminate', why: 'connection reset' };
      if (target.writeError !== null) return { outcome: 'failed', why: target.writeError, readOnly: false };
      const before = target.value;
      target.value = value;
      return { outcome: 'acked', before };
    },
    sweep: async () => {},
    async remove() {
      target.value = null;
    },
    isDead: () => dead,
    onEnd: (listener) => void closeListeners[name]?.push(gone, listener),
    close: gone,
  };
}
const accessOf = (name: string): MemberAccess =>
  ({
    member: { system: 'redis', name },
    endpoint: { via: 'published', host: name, port: 1 },
  }) as unknown as MemberAccess;
const kill = (name: string): void => {
  (servers[name] as Server).up = false;
  for (const end of closeListeners[name]?.splice(0) ?? []) end();
};
const advance = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

beforeEach(async () => {
  vi.useFakeTimers({ now: 1_700_000_000_000 });
  placeTicksBetweenPolls(performance.now() - 500);
  servers = { a: server(true), b: server(false) };
  closeListeners = { a: [], b: [] };
  notices = [];
  writer = startHeartbeatWriter(
    open,
    'me',
    async () => false,
    (notice) => void notices.push(notice),
  );
  writer.setMembers([accessOf('a'), accessOf('b')]);
  await advance(2_500);
});
afterEach(async () => {
  await writer.close();
  vi.useRealTimers();
});

test('a healthy member gets one overwrite per second, with occasional reconnects and no events', async () => {
  const before = servers.a?.value ?? 0;
  await advance(60_000);
  expect((servers.a?.value ?? 0) - before).toBe(60_000);
  expect(servers.a?.opened).toBeGreaterThan(5);
  expect(servers.a?.opened).toBeLessThan(9);
  expect(servers.b?.opened).toBe(1);
  expect(notices).toEqual([]);
  expect(writer.state()).toEqual({ member: 'a', stoppedAt: null, why: null });
});

test('a killed leader is reported with its time of death, the downtime to within 250 ms, and no data loss', async () => {
  await advance(400);
  const killedAt = performance.now();
  kill('a');
  (servers.b as Server).value = servers.a?.value ?? null; // b is fully replicated
  await advance(3_000);
  expect(writer.state()).toMatchObject({ stoppedAt: killedAt });
  await advance(18_100);
  (servers.b as Server).writes = true;
  await advance(300);
  expect(notices).toMatchObject([
    { kind: 'stopped', at: killedAt, member: 'a' },
    { kind: 'resumed', member: 'b', lostMs: 0 },
  ]);
  const resumed = notices[1] as Extract<HeartbeatNotice, { kind: 'resumed' }>;
  expect(resumed.outageMs).toBeGreaterThanOrEqual(21_100);
  expect(resumed.outageMs).toBeLessThanOrEqual(21_350);
  expect(writer.state()).toEqual({ member: 'b', stoppedAt: null, why: null });
});

test('acknowledged writes missing on the new leader are reported as data loss, with the period lost', async () => {
  const had = servers.a?.value ?? 0;
  await advance(3_000); // these writes are not replicated to b
  (servers.b as Server).value = had;
  kill('a');
  (servers.b as Server).writes = true;
  await advance(500);
  expect(notices).toMatchObject([{ kind: 'resumed', member: 'b', lostMs: 3_000 }]);
});

test('a value that is deleted while the member is healthy is not data loss', async () => {
  (servers.a as Server).value = null;
  await advance(3_000);
  expect(notices).toEqual([]);
});

test('a hanging write is awaited rather than repeated, and is reported after a few seconds', async () => {
  const target = servers.a as Server;
  const opened = target.opened;
  target.hangs = true;
  await advance(4_000);
  expect(notices).toEqual([]);
  await advance(60_000);
  expect(notices).toMatchObject([{ kind: 'stopped', member: 'a' }]);
  expect(target.opened - opened).toBeLessThan(2);
  target.hangs = false;
  for (const end of closeListeners.a?.splice(0) ?? []) end();
  await advance(1_000);
  expect(notices.at(-1)).toMatchObject({ kind: 'resumed', member: 'a', lostMs: 0 });
});

test('a connection that closes and is re-established immediately is not an outage', async () => {
  for (const end of closeListeners.a?.splice(0) ?? []) end();
  await advance(5_000);
  expect(notices).toEqual([]);
});

test("a rejected write is reported with the server's error message", async () => {
  (servers.a as Server).writeError = 'MISCONF Redis is configured to save';
  await advance(3_000);
  expect(notices).toMatchObject([{ kind: 'stopped', why: 'MISCONF Redis is configured to save' }]);
});

test('with no members left, the heartbeat pauses without events and later starts afresh', async () => {
  kill('a');
  writer.setMembers([]);
  await advance(10_000);
  expect(notices).toEqual([]);
  expect(writer.state()).toBeNull();
  (servers.b as Server).writes = true;
  writer.setMembers([accessOf('b')]);
  await advance(2_000);
  expect(writer.state()).toMatchObject({ member: 'b' });
  expect(notices).toEqual([]);
});

test('closing the heartbeat removes the written value', async () => {
  await writer.close();
  expect(servers.a?.value).toBeNull();
  await advance(5_000);
  expect(servers.a?.value).toBeNull();
});

test('losing the only acknowledged write is data loss', async () => {
  writer.setMembers([]); // forgets the earlier writes
  writer.setMembers([accessOf('a'), accessOf('b')]);
  await advance(100);
  kill('a');
  await advance(3_000);
  (servers.b as Server).writes = true;
  await advance(500);
  expect(notices.at(-1)).toMatchObject({ kind: 'resumed', member: 'b', lostMs: 1_000 });
});

test('a member that is cut off gets no write, and its outage lasts until clients can reach it again', async () => {
  const lastValue = servers.a?.value;
  writer.setMembers([], ['a', 'b']);
  await advance(60_000);
  expect(servers.a?.value).toBe(lastValue);
  expect(notices).toMatchObject([{ kind: 'stopped', member: 'a' }]);

  writer.setMembers([accessOf('a'), accessOf('b')]);
  await advance(1_000);
  expect(notices[1]).toMatchObject({ kind: 'resumed', member: 'a', lostMs: 0 });
  expect(notices[1]?.kind === 'resumed' && notices[1].outageMs).toBeGreaterThanOrEqual(60_000);
});
