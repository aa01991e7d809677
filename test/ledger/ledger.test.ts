import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import * as multipliers from '../../source/base/timeout-multiplier.ts';
import { createLedger } from '../../source/ledger/ledger.ts';
import type { Ledger } from '../../source/model/drills/ledger.ts';
import type { Endpoint } from '../../source/platform/platform.ts';
import { acked, type FakeMember, fakeMember, fakeStore, neverAnswers } from '../drills/fake-store.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { accessTo } from '../systems/fake-server.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

type LedgerChoices = { spread?: boolean; maxAttempts?: number; isProxy?: true; via?: Endpoint['via'] };

function ledgerOf(
  members: Readonly<Record<string, FakeMember>>,
  { spread = false, maxAttempts = 1000, via = 'published', ...overrides }: LedgerChoices = {},
): Ledger {
  const names = Object.keys(members);
  const access = names.map((name) => {
    const connection = accessTo(1);
    return {
      ...connection,
      endpoint: connection.endpoint && { ...connection.endpoint, via },
      member: { ...connection.member, name },
    };
  });
  const options = { access, run: 'r1', perSecond: 20, timeoutMs: 300, maxAttempts };
  return createLedger({ ...fakeStore(members, spread), ...overrides }, options);
}

const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms);
/** Stops the ledger while advancing the fake timers. */
async function ended(ledger: Ledger): Promise<void> {
  const stopped = ledger.stop();
  await advance(300);
  await stopped;
}
const outcomesOf = (ledger: Ledger, member: string) =>
  ledger
    .attempts()
    .filter((attempt) => attempt.member === member)
    .map(({ outcome }) => outcome);
const readOnly = { outcome: 'failed', why: 'READONLY', readOnly: true } as const;

test('the writable member gets one write per tick, and the others get none', async () => {
  const members = { a: fakeMember(true), b: fakeMember(false) };
  const ledger = ledgerOf(members);
  const ended: string[] = [];
  ledger.onEnd(({ id }) => ended.push(id));
  ledger.start();
  await advance(999);
  await ledger.stop();
  expect(ledger.counts()).toEqual({ attempted: 20, acked: 20, failed: 0, indeterminate: 0 });
  expect(members.b.received).toEqual([]);
  expect(new Set(ledger.attempts().map(({ id }) => id)).size).toBe(20);
  expect(ended).toEqual(ledger.attempts().map(({ id }) => id));
  await advance(1000);
  expect(ledger.counts().attempted).toBe(20);
});

test('an attempt is recorded before it is sent', async () => {
  let noted: unknown;
  const a = fakeMember(true, (id) => {
    noted ??= ledger.attempts().find((attempt) => attempt.id === id && attempt.outcome === null);
    return acked;
  });
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(60);
  expect(noted).toMatchObject({ id: 'r1-1', member: 'a' });
  await ledger.stop();
});

test.each([
  ['port-forward', true],
  ['published', false],
] as const)('a check that hangs on a %s connection is repeated early: %s', async (via, isEarly) => {
  const b = fakeMember(false);
  const ledger = ledgerOf({ b }, { via });
  ledger.start();
  await advance(210);
  b.writable = 'hangs';
  await advance(50);
  b.writable = true;
  await advance(100);
  expect(b.received.length > 0).toBe(isEarly);
  await advance(400);
  expect(b.connections.map(({ dead }) => dead).slice(0, 2)).toEqual([true, false]);
  await ended(ledger);
});

test.each([{}, { isProxy: true, spread: true }] as const)(
  'a port-forward that opens more slowly than a write may take is awaited, not repeated (%j)',
  async (choices) => {
    const a = { ...fakeMember(true), loginMs: 900 };
    const ledger = ledgerOf({ a }, { via: 'port-forward', ...choices });
    ledger.start();
    await advance(850);
    expect(a.connections).toHaveLength(1);
    await advance(300);
    expect(ledger.counts().acked).toBeGreaterThan(0);
    await ended(ledger);
  },
);

test('on a busy machine, a login may take longer than a write', async () => {
  const load = vi.spyOn(multipliers, 'loadMultiplier').mockReturnValue(3);
  onTestFinished(() => load.mockRestore());
  const ledger = ledgerOf({ a: { ...fakeMember(true), loginMs: 600 } });
  ledger.start();
  await advance(1_000);
  expect(ledger.counts().acked).toBeGreaterThan(0);
  await ended(ledger);
});

test('a connection to a replica is warmed up once, and replaced if that hangs', async () => {
  const warmUp = vi.fn(async () => {}).mockReturnValueOnce(new Promise(() => {}));
  const b = { ...fakeMember(false), warmUp };
  const ledger = ledgerOf({ b });
  ledger.start();
  await advance(2_000);
  expect(warmUp).toHaveBeenCalledTimes(2);
  expect(b.connections.map(({ dead }) => dead)).toEqual([true, false]);
  await ledger.stop();
});

test('a new primary is written to within two ticks', async () => {
  const members = { a: fakeMember(true), b: fakeMember(false) };
  const ledger = ledgerOf(members);
  ledger.start();
  await advance(475);
  members.a.writable = new Error('ECONNREFUSED');
  members.a.connections[0]?.kill();
  await advance(1000);
  expect(members.b.received).toEqual([]);
  members.b.writable = true;
  await advance(100);
  expect(members.b.received.length).toBeGreaterThan(0);
  await ledger.stop();
});

test('writes to a dead primary count as failed until another member acknowledges, and then stop', async () => {
  const members = { a: fakeMember(true), b: fakeMember(false) };
  const ledger = ledgerOf(members);
  ledger.start();
  await advance(475);
  members.a.writable = new Error('ECONNREFUSED');
  members.a.connections[0]?.kill();
  await advance(500);
  expect(outcomesOf(ledger, 'a').slice(-10)).toEqual(Array(10).fill('failed'));
  expect(ledger.attempts().at(-1)?.why).toBe('not sent: ECONNREFUSED');
  members.b.writable = true;
  await advance(500);
  const before = outcomesOf(ledger, 'a').length;
  await advance(1000);
  expect(outcomesOf(ledger, 'a')).toHaveLength(before);
  expect(outcomesOf(ledger, 'b').length).toBeGreaterThan(20);
  await ledger.stop();
});

test('a write that times out is indeterminate, and its connection is not reused', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(10);
  a.answers = neverAnswers;
  await advance(300);
  expect(outcomesOf(ledger, 'a')).toEqual(['acked', null]);
  await advance(90);
  expect(outcomesOf(ledger, 'a').slice(0, 2)).toEqual(['acked', 'indeterminate']);
  a.answers = () => acked;
  await advance(600);
  expect(a.connections[0]?.dead).toBe(true);
  expect(outcomesOf(ledger, 'a').at(-1)).toBe('acked');
  await ledger.stop();
});

test.each([100, 350, 450, 550, 900, 1_400])(
  'commits that wait %i ms for a standby end the gap exactly, although logins are slow',
  async (waitMs) => {
    const a = { ...fakeMember(true), loginMs: 250 };
    const ledger = ledgerOf({ a });
    ledger.start();
    await advance(1_010);
    const standby = Promise.withResolvers<typeof acked>();
    a.answers = () => standby.promise;
    await advance(waitMs);
    const before = ledger.counts().acked;
    standby.resolve(acked);
    await advance(0);
    const atRecovery = ledger.counts().acked;
    expect(atRecovery).toBeGreaterThan(before);
    await advance(50);
    expect(ledger.counts().acked).toBeGreaterThan(atRecovery);

    await ended(ledger);
    ledger.close();
    expect(a.connections.filter(({ dead }) => !dead)).toEqual([]);
    const counts = ledger.counts();
    expect(counts.acked + counts.failed + counts.indeterminate).toBe(counts.attempted);
  },
);

test('a response after the ledger has stopped is ignored', async () => {
  let answer: (value: typeof acked) => void = () => undefined;
  const a = fakeMember(true, () => new Promise((resolve) => (answer = resolve)));
  const ledger = ledgerOf({ a }, { maxAttempts: 1 });
  ledger.start();
  await advance(400);
  await ledger.stop();
  answer(acked);
  await advance(50);
  expect(ledger.counts()).toEqual({ attempted: 1, acked: 0, failed: 0, indeterminate: 1 });
});

test('an attempt counts as failed if the primary hangs before the write is sent', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(75);
  a.connections[0]?.kill();
  a.writable = 'hangs';
  await advance(1000);
  expect(outcomesOf(ledger, 'a').slice(2, 4)).toEqual(['failed', 'failed']);
  expect(a.received).toHaveLength(2);
  await ended(ledger);
});

test('ticks are skipped while an attempt is in progress, and are not made up later', async () => {
  const a = fakeMember(true, () => new Promise((resolve) => setTimeout(() => resolve(acked), 120)));
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(990);
  expect(ledger.attempts().length).toBeLessThanOrEqual(7);
  const times = ledger.attempts().map(({ sentAt }) => sentAt);
  for (const [index, at] of times.slice(1).entries()) expect(at - (times[index] ?? 0)).toBeGreaterThanOrEqual(120);
  await ended(ledger);
});

test('ticks missed during a process stall are not made up', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(500);
  const before = ledger.counts().attempted;
  vi.setSystemTime(Date.now() + 5000);
  const now = performance.now();
  vi.spyOn(performance, 'now').mockImplementation(() => now + 5000);
  await advance(60);
  vi.mocked(performance.now).mockRestore();
  expect(ledger.counts().attempted - before).toBeLessThanOrEqual(2);
  await ledger.stop();
});

test('after a read-only error, the member only gets writability checks', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(120);
  a.answers = () => readOnly;
  a.writable = false;
  await advance(500);
  expect(outcomesOf(ledger, 'a').filter((outcome) => outcome === 'failed')).toHaveLength(1);
  expect(a.connections.filter(({ dead }) => !dead).length).toBeGreaterThan(0);
  await ledger.stop();
});

test('two members that both claim to be primary are both written to', async () => {
  const members = { a: fakeMember(true), b: fakeMember(true) };
  const ledger = ledgerOf(members);
  ledger.start();
  await advance(999);
  expect(members.a.received).toHaveLength(20);
  expect(members.b.received).toHaveLength(20);
  await ledger.stop();
});

test('an old primary is written to regardless of its role, including without a timeout on an earlier connection', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(475);
  const before = a.connections.length;
  ledger.forceWrites('a');
  let release: (value: typeof acked) => void = () => undefined;
  const frozen = new Promise<typeof acked>((resolve) => (release = resolve));
  a.answers = () => frozen;
  await advance(20_000);
  const pending = ledger
    .attempts()
    .filter(({ outcome, isToOldPrimary }) => isToOldPrimary && outcome === null && isToOldPrimary);
  expect(pending.map(({ sentAt }) => Math.round((performance.now() - sentAt) / 1000))).toContain(20);
  const held = a.received.find(({ id }) => id === pending[0]?.id);
  expect(held?.connection).toBeLessThan(before);
  a.answers = () => acked;
  release(acked);
  await advance(10);
  expect(pending[0]).toMatchObject({ outcome: 'acked', isToOldPrimary: true });
  await ledger.stop();
});

test('an old primary that is now a replica still gets write attempts', async () => {
  const members = { a: fakeMember(true), b: fakeMember(false) };
  const ledger = ledgerOf(members);
  ledger.start();
  await advance(475);
  ledger.forceWrites('a');
  members.a.answers = () => readOnly;
  members.a.writable = false;
  members.b.writable = true;
  await advance(1000);
  const via = ledger.attempts().filter(({ isToOldPrimary, outcome }) => isToOldPrimary && outcome === 'failed');
  expect(via.length).toBeGreaterThan(15);
  expect(
    ledger
      .attempts()
      .filter(({ member }) => member === 'b')
      .every(({ isToOldPrimary }) => !isToOldPrimary),
  ).toBe(true);
  await ledger.stop();
});

test('stopping waits one timeout for all pending writes, then marks them indeterminate', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a });
  ledger.start();
  await advance(75);
  ledger.forceWrites('a');
  a.answers = neverAnswers;
  await advance(50);
  const begun = performance.now();
  const stopped = ledger.stop();
  await advance(301);
  await stopped;
  expectWithinMs(performance.now() - begun, 301);
  expect(ledger.attempts().filter(({ outcome }) => outcome === null)).toEqual([]);
  expect(ledger.counts()).toMatchObject({ acked: 2, failed: 0, indeterminate: 2 });
  ledger.close();
  expect(a.connections.every(({ dead }) => dead)).toBe(true);
});

test('the ledger stops when it reaches its attempt limit', async () => {
  const a = fakeMember(true);
  const ledger = ledgerOf({ a }, { maxAttempts: 7 });
  ledger.start();
  await advance(2000);
  expect(ledger.attempts()).toHaveLength(7);
  expect(vi.getTimerCount()).toBe(0);
});

test('if any member accepts writes, the members share the write rate', async () => {
  const members = { a: fakeMember(true), b: fakeMember(true), c: fakeMember(true) };
  const ledger = ledgerOf(members, { spread: true });
  ledger.start();
  await advance(3049);
  expect(ledger.counts()).toMatchObject({ attempted: 60, acked: 60 });
  expect([members.a, members.b, members.c].map(({ received }) => received.length)).toEqual([20, 20, 20]);
  await ledger.stop();
});

test('with a shared rate, a dead member costs no ticks and is used again once it is back', async () => {
  const members = { a: fakeMember(true), b: fakeMember(true), c: fakeMember(true) };
  const ledger = ledgerOf(members, { spread: true });
  ledger.start();
  await advance(1010);
  members.b.writable = new Error('ECONNREFUSED');
  members.b.connections.at(-1)?.kill();
  await advance(3000);
  const { acked: sum, failed } = ledger.counts();
  expect(failed).toBeLessThanOrEqual(1);
  expect(sum).toBeGreaterThanOrEqual(77);
  members.b.writable = true;
  const before = members.b.received.length;
  await advance(500);
  expect(members.b.received.length).toBeGreaterThan(before);
  await ledger.stop();
});

test('if any member accepts writes, a hanging write does not block the next one', async () => {
  const members = { a: fakeMember(true), b: fakeMember(true) };
  const ledger = ledgerOf(members, { spread: true });
  ledger.start();
  await advance(1010);
  // Writes sent while there is no leader are never answered, but later ones are.
  members.a.answers = neverAnswers;
  members.b.answers = neverAnswers;
  await advance(100);
  members.a.answers = () => acked;
  members.b.answers = () => acked;
  const again = ledger.counts().acked;
  await advance(150);
  expect(ledger.counts().acked).toBeGreaterThan(again);
  await ended(ledger);
  expect(ledger.counts().indeterminate).toBe(2);
  expect([...members.a.connections, ...members.b.connections].filter(({ dead }) => dead)).toHaveLength(2);
});

describe('through a proxy', () => {
  const proxy = { spread: true, isProxy: true } as const;

  test('that hangs until it has a backend, a write is acknowledged within 200 ms of recovery', async () => {
    const a = fakeMember(true);
    const ledger = ledgerOf({ a }, proxy);
    ledger.start();
    await advance(475);
    a.writable = 'hangs';
    a.connections.at(-1)?.kill();
    await advance(3050);
    const before = ledger.counts();
    a.writable = true;
    await advance(200);
    expect(ledger.counts().acked).toBeGreaterThan(before.acked);
    expect(before.failed).toBeGreaterThan(10); // a client would have seen errors throughout
    await ended(ledger);
    expect(a.connections.filter(({ dead }) => !dead)).toHaveLength(1);
  });

  test('that routes to a read-only server, each attempt uses a new connection', async () => {
    const a = fakeMember(true);
    const ledger = ledgerOf({ a }, proxy);
    ledger.start();
    await advance(475);
    a.answers = () => readOnly;
    a.writable = false;
    await advance(1000);
    expect(a.connections.length).toBeGreaterThan(15);
    expect(outcomesOf(ledger, 'a').slice(-15)).toEqual(Array(15).fill('failed'));
    a.answers = () => acked;
    a.writable = true;
    await advance(100);
    expect(outcomesOf(ledger, 'a').at(-1)).toBe('acked');
    await ledger.stop();
  });

  test('that is slow to connect, one connection is kept once it is established', async () => {
    const a = fakeMember(true);
    const store = fakeStore({ a }, true);
    const connect = (name: string) => {
      const line = store.connect(name);
      const check = () => new Promise((resolve) => setTimeout(resolve, 250)).then(line.check);
      return { ...line, check };
    };
    const connection = accessTo(1);
    const access = [{ ...connection, member: { ...connection.member, name: 'a' } }];
    const options = { access, run: 'r1', perSecond: 20, timeoutMs: 1000, maxAttempts: 1000 };
    const ledger = createLedger({ ...store, isProxy: true, connect }, options);
    ledger.start();
    await advance(3000);
    expect(a.connections.length).toBeLessThan(5);
    expect(ledger.counts().acked).toBeGreaterThan(40);
    expect(a.connections.filter(({ dead }) => !dead)).toHaveLength(1);
    const stopped = ledger.stop();
    await advance(1000);
    await stopped;
  });
});
