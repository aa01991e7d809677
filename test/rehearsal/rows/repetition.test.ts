/** "Applied twice" needs the same effect twice. */
import { expect, test } from 'vitest';
import { compareRequest } from '../../../source/rehearsal/rows/judge.ts';
import { learnProfile } from '../../../source/rehearsal/rows/profile.ts';
import type { ObservedRequest } from '../../../source/rehearsal/rows/types.ts';
import { normalizeValues } from '../../../source/rehearsal/trace/values.ts';
import { keyValueColumn, type Row } from '../../../source/systems/contract/relay/rows.ts';
import { describeCommand } from '../../../source/systems/redis/relay/effect.ts';
import { formatBlob } from '../../../source/systems/redis/relay/wire.ts';
import { transaction } from '../../ui/trace/statements.ts';

const place = { server: 0, system: 'postgres' };

/** Each statement commits by itself, and the request adds these rows to the table `items`. */
function observe(texts: readonly string[], added: readonly Row[]): ObservedRequest {
  const statements = texts.flatMap((text) => transaction(0, text)).map((sent) => ({ ...sent, tables: ['0 items'] }));
  const changes = added.map((after) => ({ ...place, table: 'items', key: crypto.randomUUID(), before: null, after }));
  return { statements, rows: { changes, unread: [] } };
}

function judge(sendClean: () => ObservedRequest, cut: ObservedRequest, accepted: string[] = []): string {
  const { result, differences } = compareRequest(learnProfile([1, 2, 3].map(sendClean), accepted), cut, true);
  const serious = differences.filter(({ weight }) => weight !== 'harmless');
  return [result, ...new Set(serious.map(({ kind }) => kind))].join(' ');
}

function insert(names: readonly string[], stored = names): ObservedRequest {
  const session = crypto.randomUUID().slice(0, 13);
  const texts = names.map((name) => `INSERT INTO items (session, name) VALUES ('${session}', '${name}')`);
  return observe(
    texts,
    stored.map((name) => ({ session, name })),
  );
}

test.each([
  [['warning.0', 'notice.0'], 'unknown unexpected'],
  [['notice.0', 'notice.0'], 'repeated repeated'],
  [['notice.0', 'notice.1'], 'repeated repeated'],
  [['warning.0', 'notice.0', 'notice.0'], 'repeated repeated'],
])('the rows %j, where a clean request adds one notice, are judged as %s', (names, expected) => {
  expect(judge(() => insert(['notice.0']), insert(names))).toBe(expected);
});

test('an extra row in an accepted table is a note', () => {
  expect(judge(() => insert(['notice.0']), insert(['warning.0', 'notice.0']), ['items'])).toBe('all');
});

test('a first copy that stays in another state is a repetition', () => {
  expect(judge(() => insert(['new'], ['paid']), insert(['new', 'new'], ['new', 'paid']))).toBe('repeated repeated');
});

test('a second charge that differs only in a flag is a possible copy', () => {
  function charge(...flags: readonly string[]): ObservedRequest {
    const texts = flags.map((flag) => `INSERT INTO items (amount, redelivered) VALUES (5, '${flag}')`);
    return observe(
      texts,
      flags.map((redelivered) => ({ amount: '5', redelivered })),
    );
  }
  const profile = learnProfile([charge('f'), charge('f'), charge('f')]);
  expect(compareRequest(profile, charge('f', 't'), true)).toMatchObject({
    result: 'unknown',
    differences: [{ kind: 'unexpected', weight: 'unknown', reason: 'possible-copy' }],
  });
});

test.each([
  [['pending', 'pending'], 'repeated repeated'],
  [['warning', 'pending'], 'unknown unexpected'],
])('the upserts %j with fresh keys, of which the last is paid, are judged as %s', (states, expected) => {
  function pay(sent: readonly string[]): ObservedRequest {
    const rows: Row[] = sent.map((state) => ({ key: crypto.randomUUID(), state }));
    const upserts = rows.map(
      ({ key, state }) =>
        `INSERT INTO items (key, state) VALUES ('${key}', '${state}') ON CONFLICT (key) DO UPDATE SET state = excluded.state`,
    );
    const paid = { key: rows.at(-1)?.key ?? '', state: 'paid' };
    return observe([...upserts, `UPDATE items SET state = 'paid' WHERE key = '${paid.key}'`], rows.with(-1, paid));
  }
  expect(judge(() => pay(['pending']), pay(states))).toBe(expected);
});

function rewrite(...documents: readonly object[]): ObservedRequest {
  const values = documents.map((document) => JSON.stringify(document));
  const updates = values.flatMap((value) => ['SELECT doc FROM items', `UPDATE items SET doc = '${value}'`]);
  return observe(['INSERT INTO items DEFAULT VALUES', ...updates], [{ doc: values.at(-1) ?? null }]);
}

test('a record of a failed attempt only differs, but a list that is extended twice is a repetition', () => {
  const done = { errors: [], retries: 2, state: 'succeeded' };
  const failed = { errors: ['connection lost'], retries: 1, state: 'retrying' };
  expect(judge(() => rewrite(done), rewrite(failed, { ...failed, state: 'succeeded' }))).toBe('unknown changed');
  const once = { items: ['pen'] };
  expect(judge(() => rewrite(once), rewrite(once, { items: ['pen', 'pen'] }))).toBe('repeated repeated');
});

test.each([
  ['items.ended_ms', 'all'],
  ['items.ended_ms + 1', 'repeated repeated'],
])('a second upsert that sets a time to %s is judged as %s', (expression, expected) => {
  let endedMs = Date.now();
  function upsert(runs: number): ObservedRequest {
    endedMs += 150;
    const text = `INSERT INTO items (step, ended_ms, kept_ms) VALUES (1, ${endedMs}, (EXTRACT(EPOCH FROM now()) * 1000)::bigint)
      ON CONFLICT (step) DO UPDATE SET ended_ms = ${expression} RETURNING ended_ms`;
    const request = observe(Array(runs).fill(text), [{ step: '1', ended_ms: String(endedMs) }]);
    for (const change of request.rows?.changes ?? []) Object.assign(change, { readAt: endedMs + 20 });
    return request;
  }
  const clean = [upsert(1), upsert(1), upsert(1)];
  expect(judge(() => clean.shift() ?? upsert(1), upsert(2))).toBe(expected);
});

/** As in bee-queue, a script adds a key, and a worker reads and writes it once for each of `values`. */
function work(values: readonly string[]): ObservedRequest {
  const rewrites = values.flatMap((value) => [
    ['GET', 'job'],
    ['SET', 'job', value],
  ]);
  const statements = [['EVALSHA', 'abc', '1', 'job'], ['BRPOP', 'waiting', '0'], ...rewrites].flatMap((words) => {
    const bytes = Buffer.from(`*${words.length}\r\n${words.map(formatBlob).join('')}`);
    const { commands, ...effect } = describeCommand(words.join(' '), bytes, (name) => name !== 'GET');
    return transaction(0, 'SELECT 1').map((sent) => ({
      ...sent,
      ...effect,
      system: 'redis',
      tables: words.includes('job') ? ['0 job'] : [],
      deliversJob: words[0] === 'BRPOP',
      changes: commands
        .flat()
        .map((change) => ({ ...change, values: normalizeValues(change.values), rows: 1, fate: sent.fate })),
    }));
  });
  const after = { [keyValueColumn]: values.at(-1) ?? null };
  const change = { server: 0, system: 'redis', table: 'job', key: crypto.randomUUID(), before: null, after };
  return { statements, rows: { changes: [change], unread: [] } };
}

const formatJob = (status: string, stacktraces: readonly string[]): string => JSON.stringify({ status, stacktraces });
const stack = `Error: connection lost${' at Client.query (client.js)'.repeat(10)}`;

test.each([
  ['a counter', '1', ['1', '2'], { kind: 'repeated', weight: 'damage' }],
  ['a list', '["pen"]', ['["pen"]', '["pen","pen"]'], { kind: 'repeated', weight: 'damage' }],
  ['a counter with another start', '1', ['2', '3'], { weight: 'unknown', reason: 'possible-copy' }],
  [
    'the record of a failed attempt',
    formatJob('succeeded', []),
    [formatJob('retrying', [stack]), formatJob('succeeded', [stack])],
    { kind: 'changed', weight: 'unknown', reason: 'opaque' },
  ],
])('a worker writes %s twice to a key that a script has added', (_, usual, values, expected) => {
  const profile = learnProfile([work([usual]), work([usual]), work([usual])]);
  const { differences } = compareRequest(profile, work(values), true);
  expect(differences.length).toBeGreaterThan(0);
  for (const difference of differences) expect(difference).toMatchObject(expected);
});
