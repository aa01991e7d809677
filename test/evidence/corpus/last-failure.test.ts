import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { beforeEach, expect, test, vi } from 'vitest';
import { summarizeError } from '../../../source/evidence/classify/error-list.ts';
import { hasRepeatedWork } from '../../../source/evidence/judge/later-work.ts';
import { classifyError } from '../../../source/systems/advice/client-errors/classify.ts';
import { findStatementTarget } from '../../../source/systems/advice/client-errors/statement-target.ts';
import { isCauseInPlace } from '../../../source/systems/postgres/work/causes.ts';
import { loadRecording, type Recording } from './recording.ts';
import { replay } from './replay.ts';

beforeEach(() => {
  const folder = mkdtempSync(`${tmpdir()}/paws-recoveries-`);
  vi.stubEnv('XDG_STATE_HOME', folder);
  return () => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  };
});

/** As Miniflux 2.2 logs a failed request. It logs no others. */
const toLine = (error: string): string =>
  `level=ERROR msg="Internal Server Error" error=${JSON.stringify(`store: unable to create category "private": pq: ${error}`)} request.method=POST request.uri="/private" response.status_code=500`;

/** Five requests have failed, the last one 33 s ago. */
function recordFailures(
  error: string,
  describeWork: (addresses: Record<string, string>) => { sessions?: object[]; [field: string]: unknown },
  statement = 'insert into orders (note) values ($1)',
): Recording {
  const recording = loadRecording('sequence-behind');
  const find = (service: string | null) => recording.containers.find(({ container }) => container.service === service);
  const times = [0, 2, 4, 6, 8].map((second) => new Date(recording.snapshot.at + second * 1_000).toISOString());
  const logs = {
    [find('web')?.container.id ?? '']: times.map((time) => `${time} ${toLine(error)}`),
    [find('db')?.container.id ?? '']: times.flatMap((time) => [
      `${time} [7] ERROR:  ${error}`,
      `${time} [7] STATEMENT:  ${statement}`,
    ]),
  };
  const addresses = recording.containers.map(({ container, networks }) => [container.service, networks[0]?.address]);
  const { sessions = [], ...work } = describeWork(Object.fromEntries(addresses));
  const samples = (recording.readings['db orders'] ?? []).map(({ at, value }) => ({
    at,
    value: { ...(value as object), ...work },
  }));
  const snapshot = { ...recording.snapshot, at: recording.snapshot.at + 41_000 };
  const sessionSamples = [
    { at: 0, value: sessions },
    { at: snapshot.at + 1_000, value: [] },
  ];
  return { ...recording, snapshot, logs, readings: { 'db orders': samples, 'db sessions': sessionSamples } };
}

const violation = 'new row for relation "orders" violates check constraint "orders_note_check"';
const insert = 'INSERT INTO orders (note) VALUES ($1) RETURNING id';
/** The session that got the error has finished `text` this long after the last failure. */
const worked = (address: string | undefined, text: string, afterMs = 2_000, application = '') => ({
  database: 'shop',
  session: { address, application: '' },
  sessions: [{ database: 'shop', address, application, statement: { text }, sinceMs: 33_000 - afterMs }],
});
const closed = () => ({ session: null });
const judge = async (recording: Recording) => (await replay(recording)).verdict.level;

test.for<[string, string, Parameters<typeof recordFailures>[1]]>([
  ['no further statement', 'degraded', ({ web }) => worked(web, insert, 5)],
  ['an insert that succeeds', 'ok', ({ web }) => worked(web, insert)],
  ['a query of the same table', 'degraded', ({ web }) => worked(web, 'select * from orders')],
  ['an insert into another table', 'degraded', ({ web }) => worked(web, 'insert into visits default values')],
  ['a console in its container', 'degraded', ({ web }) => worked(web, insert, 2_000, 'psql')],
  ['work of another program', 'degraded', ({ web }) => ({ ...worked('10.0.0.9', insert), session: { address: web } })],
  ['work in another database', 'degraded', ({ web }) => ({ ...worked(web, insert), database: 'blog' })],
  ['closed sessions', 'degraded', closed],
  ['silence behind a proxy', 'degraded', () => worked('10.0.0.9', insert, 0)],
  ['work behind a proxy', 'ok', () => worked('10.0.0.9', insert)],
])('after failed inserts and then %s, the verdict is %s', async ([, level, describeWork]) => {
  const { verdict } = await replay(recordFailures(violation, describeWork));
  const code = level === 'ok' ? 'containers.last-failure' : 'containers.requests-failing';
  expect(verdict).toMatchObject({ level, reasons: [{ code }] });
});

test('a recovery is remembered when its session has closed, but only until the next failure', async () => {
  expect(await judge(recordFailures(violation, ({ web }) => worked(web, insert)))).toBe('ok');
  const recording = recordFailures(violation, closed);
  expect(await judge(recording)).toBe('ok');

  const time = new Date(recording.snapshot.at - 31_000).toISOString();
  const logs = Object.entries(recording.logs).map(([id, lines]) => [
    id,
    [...lines, lines.at(-1)?.replace(/^\S+/, time)],
  ]);
  expect(await judge({ ...recording, logs: Object.fromEntries(logs) })).toBe('degraded');
});

test('a row that was inserted between two commands shows the recovery', async () => {
  const withRows = (count: number, storage = 1) =>
    recordFailures(violation, () => ({ ...closed(), counters: { inserted: count, changed: count, storage } }));
  expect(await judge(withRows(7))).toBe('degraded');
  expect(await judge(withRows(7))).toBe('degraded');
  expect(await judge(withRows(0, 2)), 'after TRUNCATE').toBe('degraded');
  expect(await judge(withRows(1, 2))).toBe('ok');
});

test.for([
  ['division by zero', 'select id from orders', 'degraded'],
  ['division by zero', 'select total / id from orders join stock s using (id) limit 9', 'ok'],
  ['canceling statement due to statement timeout', 'select id from orders', 'degraded'],
  ['canceling statement due to lock timeout', 'select id from orders', 'ok'],
  ['permission denied for table stock', 'select id from orders', 'degraded'],
  ['permission denied for table stock', 'select id from stock', 'ok'],
  ['column s.total does not exist', 'select id from orders', 'degraded'],
  ['column s.total does not exist', 'select count(*) from orders join stock using (id)', 'ok'],
  ['sorry, too many clients already', 'select id from visits', 'ok'],
] as const)('after a query has failed with %j, the query %j makes the verdict %s', async ([error, text, level]) => {
  const failed = 'select total / id from orders join stock s using (id) limit 1';
  expect(await judge(recordFailures(error, ({ web }) => worked(web, text), failed))).toBe(level);
});

test.for([
  ['column "total" does not exist', '\n select id, total from orders where id in ($1, $2) order by id, note', true],
  ['column "note" does not exist', 'select note from orders', false],
  ['column orders.total does not exist', 'select orders.total from orders join stock using (id)', true],
  ['column "total" does not exist', 'select total from orders join stock using (id)', false],
  ['column o.total does not exist', 'select o.total from stock s join public.orders as o using (id)', true],
  ['column s.total does not exist', 'select s.total from orders o, stock s', false],
] as const)('after the error %j in %j, that its cause is in place is %s', ([text, statement, expected]) => {
  const reading = loadRecording('sequence-behind').readings['db orders']?.[0]?.value;
  expect(isCauseInPlace({ text, statement }, reading as never)).toBe(expected);
});

test.for([
  ['table orders', 'web', 'degraded', 'containers.requests-failing'],
  ['table orders', null, 'ok', 'containers.last-failure'],
  ['table orders', 'db', 'ok', 'containers.last-failure'],
  ['table stock', 'web', 'ok', 'containers.last-failure'],
] as const)(
  'after refusals for %s and other work, with orders denied to %s, the verdict is %s',
  async ([object, denied, level, code]) => {
    const recording = recordFailures(`permission denied for ${object}`, (addresses) => ({
      deniedAddresses: denied === null ? [] : [addresses[denied]],
      ...worked(addresses.web, insert),
    }));
    const { verdict } = await replay(recording);
    expect(verdict).toMatchObject({ level, reasons: [{ code, fix: expect.stringMatching(/grant/i) }] });
  },
);

test("another client's error at the same time says nothing about the failed requests", async () => {
  const recording = recordFailures(violation, ({ db }) => worked(db, insert));
  const logs = JSON.parse(JSON.stringify(recording.logs).replace(/pq: new row .*?_check/g, 'smtp: no route'));
  expect(await judge({ ...recording, logs })).toBe('degraded');
});

test.for([
  ['permission denied for table users', 'select * from orders join auth.users u on true', 'auth', 'users'],
  ['column r.total does not exist', 'with r as (select * from orders) select r.total from r', null, 'orders'],
] as const)('the error %j in %j is about the schema %s and the table %s', ([text, statement, schema, table]) => {
  expect(findStatementTarget({ text, statement })).toEqual({ operation: 'select', schema, table });
});

test.for([
  ["NOPERM User app has no permissions to run the 'evalsha' command", 'evalsha', true],
  ["OOM command not allowed when used memory > 'maxmemory'.", 'evalsha', false],
  ["OOM command not allowed when used memory > 'maxmemory'.", 'get', false],
  ["OOM command not allowed when used memory > 'maxmemory'.", 'set', true],
  ['WRONGTYPE Operation against a key holding the wrong kind of value', 'exec', false],
] as const)('after the reply %j, that %s repeats the failed work is %s', ([text, query, expected]) => {
  const log = { details: { networks: [{ address: '10.0.0.2' }] } };
  const session = { address: '10.0.0.2', application: '', query };
  const error = { group: { origin: { side: 'client' }, last: { ...classifyError(text), text } }, samples: [] };
  const surroundings = { clients: [], failedCommands: ['SET', 'EVALSHA'] };
  expect(hasRepeatedWork(session as never, log as never, [error as never], surroundings)).toBe(expected);
});

test('an error in logfmt keeps its wording', () => {
  expect(summarizeError(toLine('cannot execute INSERT in a read-only transaction'))).toBe(
    'Internal Server Error: store: unable to create category "…": cannot execute INSERT in a read-only transaction',
  );
});

test.for(['invalid input syntax for type integer: "private"', 'no such "a"private"', 'private is closed'])(
  'the values in %j stay masked',
  (error) => {
    expect(summarizeError(toLine(error))).not.toContain('private');
  },
);
