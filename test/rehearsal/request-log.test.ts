import { expect, test } from 'vitest';
import { listPoints, selectPoints, selectRegularStatements } from '../../source/rehearsal/points.ts';
import { RequestLog, type TracedRequest } from '../../source/rehearsal/request-log.ts';
import type { TracedStatement } from '../../source/rehearsal/trace/types.ts';
import { createSqlDescriber } from '../../source/systems/postgres/relay/effect.ts';

const idPrefix = '70617773-0000-4000-8000-';
const describeSql = createSqlDescriber(new Set());

function createLog() {
  const log = new RequestLog(idPrefix);
  let number = 0;

  /** Sends the statements as one transaction. */
  function send(...texts: string[]): void {
    const transaction = { number };
    for (const text of texts) {
      const { commands, ...effect } = describeSql(text, Buffer.alloc(0));
      const result = { rows: text.split('), (').length, fate: 'committed' } as const;
      const statement: TracedStatement = {
        ...effect,
        ...result,
        changes: commands.flat().map((change) => ({ ...change, ...result })),
        number: ++number,
        transaction: transaction.number,
        connection: 1,
        server: 0,
        system: 'postgres',
        sentAt: 0,
        durationMs: 0,
        error: null,
        cut: null,
      };
      log.onRequest(statement, { text, isQueued: false, transaction, connection: log, results: [] }, Buffer.alloc(0));
      log.onAnswer(statement, Buffer.alloc(0), !/^(BEGIN|COMMIT)/.test(text));
    }
  }
  return {
    log,
    send,
    begin: (cutAt?: string) => log.begin(idPrefix + String(log.requests.length).padStart(12, '0'), cutAt),
  };
}

const listVerbs = ({ statements }: TracedRequest) => statements.map(({ text }) => text.split(' ')[0]);
const plan = ({ logged }: TracedRequest, only: string[] = []) =>
  selectPoints(listPoints(selectRegularStatements([[...logged]])), only).map(({ subject }) => subject.id);
const withoutDigests = (ids: string[]) => ids.map((id) => id.replace(/-\w{4}:/, ' '));

test('a late transaction belongs to the request whose id it carries', () => {
  const { send, begin } = createLog();
  const first = begin();
  const second = begin();
  send('UPDATE a SET n = n + 1', `INSERT INTO b VALUES ('${first.id}')`, 'DELETE FROM c');
  expect([listVerbs(first), listVerbs(second)]).toEqual([['UPDATE', 'INSERT', 'DELETE'], []]);
});

test("a sum has the late writes without an id, but neither a read's nor a timer's", async () => {
  const { log, send, begin } = createLog();
  const [ofRead = '', ofTimer = '', ofRequest = ''] = ['a', 'b', 'c'].map((table) => `DELETE FROM ${table}`);
  await log.learnRead(async () => send(ofRead));
  await log.learnBackground(async () => send(ofTimer));
  const request = begin();
  const texts = [ofRead, ofTimer, ofRequest];
  await log.sumWrites(texts, () => log.check(async () => send(...texts, 'DELETE FROM d')));
  send(ofRequest);
  expect(request.statements.map(({ text }) => text)).toEqual([ofRequest]);
});

test('a batch counts for each request in it, but a reference does not', () => {
  const { send, begin } = createLog();
  const first = begin();
  const second = begin();
  send(`INSERT INTO a VALUES ('${first.id}'), ('${second.id}')`);
  send(`INSERT INTO b VALUES ('${first.id}', '${second.id}')`);
  expect([first.statements.length, second.statements.length]).toEqual([1, 2]);
});

test("a poller's transaction is not cut, but its statement with other values is", async () => {
  const { log, send, begin } = createLog();
  const poll = () => send('BEGIN READ WRITE', 'UPDATE a SET n = n + 1 WHERE id = 0', 'COMMIT');
  await log.learnBackground(async () => poll());
  await log.learnBackground(async () => poll());
  const request = begin();
  poll();
  send('UPDATE a SET n = n + 1 WHERE id = 7');
  expect(withoutDigests(plan(request))).toEqual(['update cut-before', 'update answer-lost']);
});

test('writes are cut first, and a read once', () => {
  const { send, begin } = createLog();
  const request = begin();
  send('SELECT 1', 'SELECT 2', 'DELETE FROM a', 'COMMIT');
  const writes = ['delete cut-before', 'delete answer-lost', 'commit cut-before', 'commit answer-lost'];
  expect(withoutDigests(plan(request))).toEqual([...writes, 'select cut-before']);
  expect(withoutDigests(plan(request, ['writes']))).toEqual(writes);
  // This id was printed by version 1.1.0.
  expect(plan(request)).toContain('commit-5a2a:answer-lost');
});

test("another transaction's COMMIT does not take the place of the one to cut", () => {
  const { send, begin } = createLog();
  const clean = begin();
  send('DELETE FROM a', 'COMMIT');
  const request = begin(listPoints([...clean.logged]).at(-1)?.trigger);
  send('SELECT 1', 'COMMIT');
  expect(request.cut).toBeNull();
  send('DELETE FROM a', 'COMMIT');
  expect(request.cut?.text).toBe('COMMIT');
});

test('a loop is cut at its first runs and its last, and an endless one is refused', () => {
  const { log, send, begin } = createLog();
  const request = begin();
  send(...Array(2_000).fill('DELETE FROM a'));
  log.requireWithinLimits();
  expect(plan(request, ['cut-before'])).toHaveLength(4);
  send('SELECT 1');
  expect(() => log.requireWithinLimits()).toThrow(expect.objectContaining({ code: 'precondition.trace-too-long' }));
});
