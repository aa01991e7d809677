import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { createExplainer } from '../../source/evidence/explain/explain.ts';
import { loadInspections } from '../../source/evidence/inspect.ts';
import { LogSource } from '../../source/evidence/observe/log-source.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { details } from '../helpers/fake-engine.ts';
import * as h from '../helpers/snapshots.ts';
import * as pg from '../systems/postgres/servers.ts';

const stamp = (agoMs: number, text: string): string => `${new Date(h.now - agoMs).toISOString()} ${text}\n`;

/** Returns a log that a real server wrote, moved in time so that it ends `agoMs` ago. */
function realLog(name: string, agoMs = 3_000): string {
  const text = readFileSync(join(import.meta.dirname, '../fixtures/failures', `${name}.txt`), 'utf8');
  const lines = [...text.matchAll(/^(\S+) ?(.*)$/gm)].map(([, time = '', line = '']) => ({
    at: Date.parse(time),
    line,
  }));
  const end = lines.at(-1)?.at ?? 0;
  return lines.map(({ at, line }) => stamp(end - at + agoMs, line)).join('');
}

const stackWith = (...modifiers: readonly h.Modifier[]): Snapshot => h.withChanges(h.healthySnapshot(), ...modifiers);

/** Explains a snapshot's findings. `logs` are by member; one that is an error cannot be read. */
async function explain(
  snapshot: Snapshot,
  logs: Record<string, string | Error>,
  more: Partial<ContainerDetails> = {},
  explainer = createExplainer(),
) {
  const read: string[] = [];
  const engine = {
    skew: async () => ({ ms: 0 }),
    async logs(id: string) {
      read.push(id);
      const log = logs[id] ?? '';
      if (log instanceof Error) throw log;
      return { stream: Readable.from([Buffer.from(`${log}\n`)]), framed: false };
    },
  } as unknown as Platform;
  const containers = snapshot.containers.map((container) => {
    const id = container.service ?? container.name;
    return { ...details(id), container: { ...container, id }, ...more };
  });
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const readLog = (details: ContainerDetails) =>
    new LogSource({ platform: engine, details, now: () => h.now }).readRecent();
  const input = {
    ...state,
    readLog,
    containers,
    platform: engine,
    access: [],
    inspections: await loadInspections(state),
  };
  const inspected = { at: h.now, entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons: [] };
  const { explanations: found = [], contexts = [], unchecked } = await explainer(input, inspected);
  const quotes = found.map(({ quote, otherQuotes = [] }) => [quote, ...otherQuotes].join('\n'));
  const facts = contexts.flatMap((context) => context.facts.map(({ text }) => text));
  return { found, quotes, facts, read, unchecked };
}

const notStreaming = pg.snapshotOf(pg.primary('a'), pg.standby('b', 'a', { isStreaming: false }));
const refused =
  '2026-01-15 21:04:09.000 UTC [818] FATAL:  could not connect to the primary server: connection to server at "a", port 5432 failed: Connection refused';

function withoutPrimary(stoppedAgoMs: number): Snapshot {
  const snapshot = pg.snapshotOf(pg.stopped(pg.primary('a')), pg.standby('b', 'a', { isStreaming: false }));
  return h.withContainerFields('a', { exitCode: 137, finishedAt: h.now - stoppedAgoMs })(snapshot);
}

test.each([
  ['etcd1', 'etcd-denied', /permission denied/],
  ['etcd1', 'etcd-3.4', /error listing data dir/],
  ['redis2', 'redis-config', /wrong number of arguments/],
  ['patroni3', 'patroni-config', /^patroni3 logs: ParserError: while parsing/],
  ['patroni3', 'postgres-config', /could not load server certificate file "server.crt": No such file/],
])('%s has exited after the log %s', async (member, name, cause) => {
  const { quotes, read } = await explain(stackWith(h.stopped(member, 1)), { [member]: realLog(name) });
  expect(quotes).toEqual([expect.stringMatching(cause)]);
  expect(quotes.join()).not.toContain('hunter2');
  // The leaders' logs show when they were promoted.
  expect(read.filter((name) => !['etcd2', 'patroni2', 'redis1'].includes(name))).toEqual([member]);
});

test('no log is read for a healthy stack, or for a member that was killed, stopped, paused or removed', async () => {
  const onPurpose = [137, 143].map((code) => h.stopped('etcd1', code));
  for (const changes of [[], ...[...onPurpose, h.paused('etcd1'), h.missing('etcd1')].map((change) => [change])])
    expect(await explain(stackWith(...changes), { etcd1: realLog('etcd-denied') })).toMatchObject({
      found: [],
      read: [],
    });
});

test('an error long before an exit or a hang does not explain it', async () => {
  const logs = { etcd1: realLog('etcd-denied', 120_000) };
  expect((await explain(stackWith(h.stopped('etcd1', 1)), logs)).found).toEqual([]);
  expect((await explain(stackWith(h.silent('etcd1')), logs)).found).toEqual([]);
});

test('the last words of a script are quoted without secrets and control characters', async () => {
  const logs = {
    etcd1: stamp(3_000, '\x1b[31mgiving up on s3cr3t-value\x07 at https://me:other-secret@vault/\x1b[0m'),
  };
  const { quotes } = await explain(stackWith(h.stopped('etcd1', 2)), logs, { env: { API_TOKEN: 's3cr3t-value' } });
  expect(quotes).toEqual(['etcd1 logs: giving up on *** at https://me:***@vault/']);
});

test('the engine explains a kill for lack of memory', async () => {
  const { found } = await explain(stackWith(h.stopped('redis2', 137)), {}, { oomKilled: true });
  expect(found).toMatchObject([
    { quote: expect.stringContaining('memory'), fix: expect.stringContaining('mem_limit') },
  ]);
});

test('a log that cannot be read is listed as not checked', async () => {
  const { found, unchecked } = await explain(stackWith(h.stopped('etcd1', 1)), {
    etcd1: new StackError('closed', 'gone'),
  });
  expect({ found, unchecked }).toEqual({ found: [], unchecked: [expect.stringContaining('etcd1')] });
});

test('a standby with an expired certificate', async () => {
  const { found } = await explain(notStreaming, { b: realLog('standby-tls') + stamp(1_000, refused) });
  expect(found).toMatchObject([
    { member: 'b', quote: expect.stringContaining('certificate expired'), fix: expect.stringContaining('Renew') },
  ]);
});

test("a standby that pg_hba.conf rejects, in CloudNativePG's JSON log", async () => {
  const message =
    'could not connect to the primary server: connection to server at "db-rw" (10.96.0.7), port 5432 failed: FATAL:  pg_hba.conf rejects replication connection for host "10.244.1.4", user "streaming_replica", SSL encryption';
  const record = (text: string) =>
    JSON.stringify({
      level: 'info',
      logger: 'postgres',
      msg: 'record',
      record: { error_severity: 'FATAL', message: text },
    });
  const ofClient = record('password authentication failed for user "shop"');
  const { found } = await explain(notStreaming, { b: stamp(4_000, record(message)) + stamp(3_500, ofClient) });
  expect(found).toMatchObject([
    { quote: expect.stringMatching(/pg_hba.conf rejects.*encryption$/), fix: expect.stringContaining('pg_hba') },
  ]);
});

test('a refused connection is quoted if nothing else explains it, and an error from before a recovery is not', async () => {
  const recovery = stamp(
    9_000,
    '2026-01-15 21:04:02.000 UTC [822] LOG:  started streaming WAL from primary at 0/5000000',
  );
  const { quotes } = await explain(notStreaming, {
    b: realLog('standby-tls', 12_000) + recovery + stamp(1_000, refused),
  });
  expect(quotes).toEqual([expect.stringContaining('Connection refused')]);
});

test('a peer’s line counts if it names the member', async () => {
  const linkDown = stackWith(h.withMemberStatus('redis', 'redis2', () => ({ link: 'down' as const })));
  const closing = (address: string) =>
    stamp(
      2_000,
      `7:M 15 Jan 2026 21:04:09.000 # Client id=9 addr=${address}:4000 scheduled to be closed ASAP for overcoming of output buffer limits.`,
    );
  expect((await explain(linkDown, { redis1: closing('172.28.3.2') })).quotes).toEqual([
    expect.stringMatching(/^redis1 .*buffer limits/),
  ]);
  expect((await explain(linkDown, { redis1: closing('172.28.3.21') })).quotes).toEqual([]);
});

test('a replica that only notices the closed connection is explained by its master, without the client’s fields', async () => {
  const linkDown = stackWith(h.withMemberStatus('redis', 'redis2', () => ({ link: 'down' as const })));
  const fields = Array.from({ length: 30 }, (_, index) => `some-field-${index}=1024`).join(' ');
  const logged = (text: string) => stamp(2_000, `7:M 15 Jan 2026 21:04:09.000 # ${text}`);
  const { found } = await explain(linkDown, {
    redis1: logged(`Client id=9 addr=172.28.3.2:4000 ${fields} closed for overcoming of output buffer limits.`),
    redis2: logged('Main channel error while reading from master: Success'),
  });
  expect(found).toMatchObject([
    {
      quote: expect.stringMatching(/^redis1 .*buffer limits/),
      fix: expect.stringContaining('client-output-buffer-limit'),
    },
  ]);
});

test('a promote_command that does not exist, among the errors about the killed primary', async () => {
  const { found, read } = await explain(withoutPrimary(60_000), { b: realLog('repmgr-promote') });
  expect(found).toMatchObject([
    {
      code: 'postgres.no-primary',
      quote: expect.stringContaining('127'),
      otherQuotes: expect.arrayContaining([expect.stringContaining('repmgr: not found')]),
      fix: expect.stringContaining('promote_command'),
    },
  ]);
  expect(read).toEqual(['b']);
});

test('a failover that is under way, and an error that was there before it, explain nothing', async () => {
  const [underWay = ''] = realLog('repmgr-promote').split(/^.*not found$/m);
  const usual = (agoMs: number) => stamp(agoMs, 'ERROR: cannot send the metrics: permission denied');
  expect((await explain(withoutPrimary(60_000), { b: usual(70_000) + underWay + usual(1_000) })).found).toEqual([]);
});

test('Patroni has lost its Kubernetes role', async () => {
  const { found } = await explain(stackWith(h.noLeader), { patroni1: realLog('patroni-forbidden') });
  expect(found).toMatchObject([
    {
      code: 'patroni.no-leader',
      quote: expect.stringMatching(/\(403\).*is forbidden: User "system:serviceaccount/),
      fix: expect.stringContaining('RoleBinding'),
    },
  ]);
});

test('no log of Patroni is read while etcd explains its state, or while the lease runs', async () => {
  const quorumLost = stackWith(h.stopped('etcd1'), h.stopped('etcd2'), h.leaderless('etcd3'), h.noLeader);
  expect((await explain(quorumLost, {})).read).toEqual([]);
  expect((await explain(stackWith(h.stopped('patroni2')), {})).read).toEqual([]);
});

const repeat = (text: string): string => [7_000, 5_000, 3_000, 1_000].map((agoMs) => stamp(agoMs, text)).join('');

test('a repeated line is quoted at any level, unless a healthy peer logs it too', async () => {
  const line = repeat('2026-01-15 21:04:09.000 UTC [8] LOG:  pondering the segment 17');
  expect(await explain(notStreaming, { b: line })).toMatchObject({
    found: [],
    facts: ['b logs: pondering the segment 17'],
  });
  expect((await explain(notStreaming, { a: line, b: line })).facts.join()).not.toContain('pondering');
});

test('an etcd that exits with 0 after a signal is not quoted', async () => {
  const log = stamp(3_200, 'received signal; shutting down') + stamp(3_000, 'ERROR: failed to close a stream');
  expect(await explain(stackWith(h.stopped('etcd1', 0)), { etcd1: log })).toMatchObject({ found: [], facts: [] });
});

test('a password from the command line is removed from a message and its hint', async () => {
  const prefix = '2026-01-15 21:04:09.000 UTC [8]';
  const b = stamp(1_000, `${prefix} FATAL:  bad word tulip-42`) + stamp(1_000, `${prefix} HINT:  Avoid tulip-42.`);
  const { quotes } = await explain(notStreaming, { b }, { argv: ['server', '--password', 'tulip-42'] });
  expect(quotes).toEqual(['b logs: bad word *** (HINT: Avoid ***.)']);
});

test('a new image and a new address are named if the stack was seen healthy before', async () => {
  const explainer = createExplainer();
  const at = (address: string) => ({ networks: [{ name: 'default', address, aliases: [] }] });
  await explain(pg.snapshotOf(pg.primary('a'), pg.standby('b', 'a')), {}, at('10.0.0.2'), explainer);

  const changed = h.withContainerFields('a', { image: 'postgres:99', startedAt: h.now - 5_000 })(notStreaming);
  const b = repeat('FATAL:  could not connect to 10.0.0.2: No route to host');
  const { facts } = await explain(changed, { b }, { ...at('10.0.0.3'), lastExitAt: 1 }, explainer);
  expect(facts).toContainEqual(expect.stringMatching(/^a restarted.*postgres:99.*10.0.0.3 instead of 10.0.0.2/));
  expect(facts).toContainEqual(expect.stringMatching(/^no running container .* 10.0.0.2$/));
});

test('the reason for a failed request to etcd is quoted without the exceptions around it', async () => {
  const patroni1 = repeat(
    `2026-01-15 21:04:09,000 ERROR: Failed to get list of machines from http://etcd:2380/v3: MaxRetryError("HTTPConnectionPool(host='etcd', port=2380): Max retries exceeded with url: /version (Caused by NewConnectionError('<urllib3.connection.HTTPConnection object at 0x7f12>: Failed to establish a new connection: [Errno 111] Connection refused'))")`,
  );
  const { quotes } = await explain(stackWith(h.noLeader), { patroni1 });
  expect(quotes).toEqual([expect.stringMatching(/2380\/v3: … Failed to establish .* refused/)]);
});

test.each(['redis-unknown-directive', 'redis-config'])(
  'the line that Redis rejects is the cause in %s',
  async (name) => {
    const { found } = await explain(stackWith(h.stopped('redis2', 1)), { redis2: realLog(name) });
    expect(found).toMatchObject([
      { quote: expect.stringContaining(">>> '"), fix: expect.stringMatching(/^Correct the line/) },
    ]);
  },
);

test.each([
  ["'requirpass hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'auth-pass mymaster hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'sentinel authpass mymaster hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'sentinel auth-pass hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'usr app on >hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'user  app on >hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'user app on > hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'user app on >two hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'user app on >new <hunter2222'", 'Bad directive or wrong number of arguments', /^Correct the line/],
  ["'logfile /r.log'", "Can't open the log file: Permission denied", /owner/],
])('the rejected line %s gets the fix of its reason, and shows no password', async (line, reason, fix) => {
  const redis2 = stamp(3_000, `>>> ${line}`) + stamp(3_000, reason);
  const { found, quotes } = await explain(stackWith(h.stopped('redis2', 1)), { redis2 });
  expect(found[0]?.fix).toMatch(fix);
  expect(quotes.join()).not.toContain('hunter2');
});

describe('a member that the engine has restarted', () => {
  const restarted = (agoMs: number): Snapshot =>
    stackWith(h.refusing('etcd1'), h.withContainerFields('etcd1', { restarts: 1, startedAt: h.now - agoMs }));
  const alert = 'fatal: cannot open /etc/etcd/peers: Permission denied';

  test('is explained by the error with which its last run ended', async () => {
    const logs = { etcd1: stamp(17_200, alert) + stamp(16_000, 'reading the configuration') };
    const { found, facts } = await explain(restarted(17_000), logs, { lastExitAt: h.now - 17_100 });
    expect(found).toMatchObject([{ quote: expect.stringContaining('Permission denied'), fix: expect.any(String) }]);
    expect(facts.join()).not.toContain('nothing stands out');
  });

  test.each([
    ['ended without an error, as after a kill', 17_000, stamp(22_000, alert) + stamp(17_200, 'compacted the log')],
    ['ended long ago', 300_000, stamp(300_200, alert)],
  ])('is not explained by a run that %s', async (_, agoMs, log) => {
    const { found } = await explain(restarted(agoMs), { etcd1: log }, { lastExitAt: h.now - agoMs - 100 });
    expect(found).toEqual([]);
  });
});

test('the lines of an ordinary start are not quoted beside a cause', async () => {
  const lines = [
    '* Loading RDB produced by version 8.0.2',
    '* RDB age 0 seconds',
    '# FATAL: Data file has more than 2 databases',
  ];
  const log = lines.map((line) => stamp(3_000, `1:M 15 Jan 2026 21:04:08.000 ${line}`)).join('');
  const { quotes, facts } = await explain(stackWith(h.stopped('redis2', 1)), { redis2: log });
  expect([...quotes, ...facts]).toEqual([expect.stringContaining('2 databases')]);
});
