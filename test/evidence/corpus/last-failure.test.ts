import { expect, test } from 'vitest';
import { summarizeError } from '../../../source/evidence/classify/error-list.ts';
import { isCauseInPlace } from '../../../source/systems/postgres/work/causes.ts';
import { loadRecording, type Recording } from './recording.ts';
import { replay } from './replay.ts';

/** As Miniflux 2.2 logs a failed request. It logs no others. */
const toLine = (error: string): string =>
  `level=ERROR msg="Internal Server Error" error=${JSON.stringify(`store: unable to create category "private": pq: ${error}`)} request.method=POST request.uri="/private" response.status_code=500`;

/** Five requests have failed, the last one 33 s ago. */
function recordFailures(
  error: string,
  describeWork: (addresses: Record<string, string>, failedAt: number) => object,
): Recording {
  const recording = loadRecording('sequence-behind');
  const find = (service: string | null) => recording.containers.find(({ container }) => container.service === service);
  const times = [0, 2, 4, 6, 8].map((second) => new Date(recording.snapshot.at + second * 1_000).toISOString());
  const logs = {
    [find('web')?.container.id ?? '']: times.map((time) => `${time} ${toLine(error)}`),
    [find('db')?.container.id ?? '']: times.flatMap((time) => [
      `${time} [7] ERROR:  ${error}`,
      `${time} [7] STATEMENT:  insert into orders (note) values ($1)`,
    ]),
  };
  const addresses = recording.containers.map(({ container, networks }) => [container.service, networks[0]?.address]);
  const work = describeWork(Object.fromEntries(addresses), recording.snapshot.at + 8_000);
  const samples = (recording.readings['db orders'] ?? []).map(({ at, value }) => ({
    at,
    value: { ...(value as object), ...work },
  }));
  const snapshot = { ...recording.snapshot, at: recording.snapshot.at + 41_000 };
  return { ...recording, snapshot, logs, readings: { 'db orders': samples } };
}

const client = (address: string | undefined, lastStatementAt: number, application = '') => ({
  address,
  application,
  lastStatementAt,
});
/** The first is the session that got the error. */
const sessions = (...clients: object[]) => ({ session: clients[0] ?? null, clients });

test.for<[string, string, Parameters<typeof recordFailures>[1]]>([
  ['only a rollback', 'degraded', ({ web }, at) => sessions(client(web, at + 5))],
  ['work of the client', 'ok', ({ web }, at) => sessions(client(web, at + 2_000))],
  ['work of another program', 'degraded', ({ web, db }, at) => sessions(client(web, at), client(db, at + 2_000))],
  [
    'a console in its container',
    'degraded',
    ({ web }, at) => sessions(client(web, at), client(web, at + 2_000, 'psql')),
  ],
  ['closed sessions', 'ok', () => sessions()],
  ['silence behind a proxy', 'degraded', (_, at) => sessions(client('10.0.0.9', at))],
  ['work behind a proxy', 'ok', (_, at) => sessions(client('10.0.0.9', at + 2_000))],
])('after failed inserts and then %s, the verdict is %s', async ([, level, describeWork]) => {
  const error = 'new row for relation "orders" violates check constraint "orders_note_check"';
  const { verdict } = await replay(recordFailures(error, describeWork));
  const code = level === 'ok' ? 'containers.last-failure' : 'containers.requests-failing';
  expect(verdict).toMatchObject({ level, reasons: [{ code }] });
});

test.for([
  ['column "total" does not exist', '\n select id, total from orders where id in ($1, $2) order by id, note', true],
  ['column "note" does not exist', 'select note from orders', false],
  ['column orders.total does not exist', 'select orders.total from orders join stock using (id)', true],
  ['column "total" does not exist', 'select total from orders join stock using (id)', false],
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
    const recording = recordFailures(`permission denied for ${object}`, (addresses, failedAt) => ({
      deniedAddresses: denied === null ? [] : [addresses[denied]],
      ...sessions(client(addresses.web, failedAt + 2_000)),
    }));
    const { verdict } = await replay(recording);
    expect(verdict).toMatchObject({ level, reasons: [{ code, fix: expect.stringMatching(/grant/i) }] });
  },
);

test("another client's error at the same time says nothing about the failed requests", async () => {
  const recording = recordFailures('column "total" does not exist', ({ web, db }, at) =>
    sessions(client(db, at), client(web, at)),
  );
  expect((await replay(recording)).verdict.level).toBe('degraded');

  const logs = JSON.parse(JSON.stringify(recording.logs).replace(/pq: column \S+ does not exist/g, 'smtp: no route'));
  expect((await replay({ ...recording, logs })).verdict.level).toBe('ok');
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
