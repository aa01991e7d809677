import { createServer } from 'node:http';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { redactedAppName } from '../../source/application/app.ts';
import { createAppWriter } from '../../source/application/app-writes.ts';
import { parseApps, type WritingApp } from '../../source/base/app.ts';
import { parseAppFlags } from '../../source/commands/drill/app-flags.ts';
import { parseDrillFile } from '../../source/drills/file/drill-file.ts';
import { formatJunit } from '../../source/drills/report/report-junit.ts';
import { buildScorecard } from '../../source/drills/suite/scorecard.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';
import { defaultFlagsOf } from '../helpers/flags.ts';
import { rejudge } from '../helpers/judge.ts';
import { listenForTest } from '../helpers/listen.ts';
import { printRuns } from '../helpers/print-reports.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

describe('the settings', () => {
  const parseFile = (app: string) =>
    parseDrillFile(`steps: [{ drill: redis-failover }]\napp:\n  ${app}\n`, 'f.yaml').apps;
  const write = "write: 'http://shop/{id}'\n  ";

  test('may have a health check beside a write and a read', () => {
    const app =
      "url: http://shop/health\n  write: { url: http://shop/, body: { id: '{id}' } }\n  read: { command: 'get {id}', within: 2s }";
    expect(parseFile(app)).toEqual([
      { url: 'http://shop/health' },
      {
        write: {
          url: 'http://shop/',
          method: 'POST',
          body: '{"id":"{id}"}',
          headers: { 'content-type': 'application/json' },
        },
        read: { request: { command: 'get {id}' }, withinMs: 2_000 },
      },
    ]);
  });

  test.each([
    ["read: 'http://shop/{id}'", /line 3: .*needs a write/],
    ['write: http://me:hush@shop/', /line 3: .*\{id\}/],
    ['write: { url: http://shop/, body: { id: {id} } }', /quotes/],
    ["write: 'http://shop/#{id}'", /must contain \{id\}/],
    [`write: { command: 'put $\{id}' }`, /must contain \{id\}/],
    ["write: 'ftp://me:hush@shop/{id}'", /http:/],
    ["write: { command: 'put {id}', url: http://shop/ }", /both "command" and "url"/],
    ['write: {}', /"url".*"command"/],
    ['write:', /must be a URL/],
    [`${write}headers: { a: hush }`, /line 4: .*"headers" belongs/],
    [`${write}read: http://shop/`, /line 4: .*\{id\}/],
    [`${write}read: { command: 'get {id}', within: 5 }`, /duration/],
    [`${write}read: { command: 'get {id}', within: 1h }`, /duration/],
    [`${write}read: { command: 'get {id}', count: $.total }`, /"count"/],
    [`${write}read: { command: 'get {id}', count: n, text: a }`, /both "text" and "count"/],
    [`${write}read: { command: 'get {id}', cuont: n }`, /unknown key/],
  ])('refuse %j', (app, pattern) => {
    const error = { kind: 'usage', message: expect.stringMatching(pattern) };
    expect(() => parseFile(app)).toThrow(expect.objectContaining(error));
    expect(() => parseFile(app)).not.toThrow(/hush/);
  });

  test('can be flags, whose method and body belong to the write', () => {
    const flags = { app: ['http://shop/health'], appWrite: 'http://shop/{id}', appRead: 'get {id}', appMethod: 'put' };
    expect(parseAppFlags({ ...defaultFlagsOf('drill'), ...flags })).toEqual([
      { url: 'http://shop/health' },
      { write: { url: 'http://shop/{id}', method: 'PUT' }, read: { request: { command: 'get {id}' }, withinMs: 0 } },
    ]);
  });

  test.each([
    { appRead: 'get {id}' },
    { appWrite: '' },
    { appWrite: 'htp://shop/{id}' },
    { appWrite: 'localhost:3000/{id}' },
    { appWrite: 'put {id}', appBody: '{id}' },
  ])('refuse the flags %j', (flags) => {
    expect(() => parseAppFlags({ ...defaultFlagsOf('drill'), ...flags })).toThrow(
      expect.objectContaining({ kind: 'usage' }),
    );
  });

  test('are named without login or query', () => {
    const write = { method: 'PUT', url: 'https://hush@shop/orders/{id}?sig=hush#hush' };
    expect(redactedAppName({ write })).toBe('PUT https://shop/orders/{id}');
  });
});

type Answer = readonly [status: number, body: unknown];
const { signal } = new AbortController();
const waits = { firstWriteMs: 0, catchUpMs: [0, 0, 0], missingMs: 0 };
const asList = (copies: number): Answer => [200, Array(copies).fill({})];

function openWriter(app: object) {
  const [parsed] = parseApps(app, (problem) => expect.unreachable(problem));
  return createAppWriter(parsed as WritingApp, 10_000, waits);
}

/** A server whose behaviour the test changes as it goes. `ids` are those that it received, in order. */
async function startApp(answer: (copies: number, id: string) => Answer, readOptions: object = {}) {
  const app = { ids: [] as string[], copies: new Map<string, number>(), answer, writeStatus: 201 };
  const server = createServer(({ method, url = '' }, response) => {
    const id = url.slice(1);
    if (method === 'POST') {
      app.ids.push(id);
      app.copies.set(id, 1);
      return response.writeHead(app.writeStatus).end();
    }
    const [status, body] = app.answer(app.copies.get(id) ?? 0, id);
    return response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  const port = await listenForTest(server);
  const url = `http://127.0.0.1:${port}/{id}`;
  const writer = openWriter({ write: url, read: { url, ...readOptions } });
  for (let count = 0; count < 5; count += 1) await writer.write();
  await writer.stop();

  async function readBack() {
    await writer.readBack(signal, true);
    return writer.result().readBack;
  }
  return Object.assign(app, { writer, readBack });
}

async function startProvenApp(...options: Parameters<typeof startApp>) {
  const app = await startApp(...options);
  await app.writer.proveRead(signal);
  return app;
}

test.each<readonly [string, (copies: number, id: string) => Answer, object, number | null]>([
  ['a status', (copies) => (copies ? [200, { a: 1 }] : [404, '']), {}, null],
  ['a status alone', (copies) => [copies ? 204 : 410, ''], {}, null],
  ['a value that is a number', (copies) => [200, copies ? 17 : null], {}, null],
  ['a text', (copies, id) => [200, copies ? `order ${id}` : `no ${id}`], { text: 'order {id}' }, null],
  ['a number', (copies) => [200, `${copies}\n`], {}, 1],
  ['a list', asList, {}, 1],
  ['a status or a list', (copies) => (copies ? asList(copies) : [404, '']), {}, 1],
  ['a field', (copies) => [200, { rows: [{ count: String(copies) }] }], { count: 'rows.0.count' }, 1],
])('a read that answers with %s finds a lost write', async (_, answer, options, duplicated) => {
  const app = await startProvenApp(answer, options);
  const [, lostId = '', twice = ''] = app.ids;
  app.copies.set(lostId, 0).set(twice, 2);
  expect(await app.readBack()).toMatchObject({ lost: 1, lostIds: [lostId], duplicated, staleReads: 0, unread: 0 });
  expect(lostId).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/);
});

test.each<readonly [string, (copies: number, id: string) => Answer]>([
  ['finds every id', () => [200, { ok: true }]],
  ['repeats the id', (_, id) => [200, { id }]],
  ['finds no id', () => [404, '']],
  ['redirects to a login', () => [302, '']],
  ['fails for an unknown id', (copies) => [copies ? 200 : 500, 'x']],
])('a read that %s is noticed before the fault', async (_, answer) => {
  await expect(startProvenApp(answer)).rejects.toMatchObject({ code: 'precondition.app-read' });
});

test.each<readonly [string, Answer]>([
  ['fails', [500, '']],
  ['is answered by a proxy', [404, '']],
  ['gets an error page', [200, '<html>']],
  ['finds nothing any more', [200, []]],
  ['finds everything', [200, [{}]]],
])('a final read that %s leaves the loss unknown', async (_, answer) => {
  const app = await startProvenApp(asList);
  app.answer = () => answer;
  expect(await app.readBack()).toMatchObject({ lost: null, duplicated: null, unread: app.ids.length });
});

test('a read that fails is not a missing write, and hides no other', async () => {
  const app = await startProvenApp(asList);
  app.answer = (copies, id) => (id === app.ids[1] ? [503, ''] : asList(copies));
  expect(await app.readBack()).toMatchObject({ lost: null, unread: 1 });
  app.copies.delete(app.ids[2] ?? '');
  expect(await app.readBack()).toMatchObject({ lost: 1, unread: 1 });
});

test('a read that lags is not a lost write', async () => {
  const app = await startProvenApp(asList);
  app.answer = (copies, id) => asList(app.ids.indexOf(id) < 2 ? copies : 0);
  expect(await app.readBack()).toMatchObject({ lost: null });

  const asked = new Set<string>();
  app.answer = (copies, id) => asList(asked.size === asked.add(id).size ? copies : 0);
  asked.add(app.ids.at(-1) ?? '');
  expect(await app.readBack()).toMatchObject({ lost: 0, unread: 0 });
});

test('the last write is lost once a later one is readable', async () => {
  const app = await startProvenApp(asList);
  const lostIds = app.ids.slice(-1);
  app.copies.delete(lostIds[0] ?? '');
  expect(await app.readBack()).toMatchObject({ lost: 1, lostIds });
});

test('a write that is not acknowledged is neither retried nor lost', async () => {
  const app = await startProvenApp(asList);
  for (const status of [409, 500, 500]) {
    app.writeStatus = status;
    await app.writer.write();
  }
  app.copies.delete(app.ids.at(-1) ?? '');
  expect(await app.readBack()).toMatchObject({ lost: 0, recovered: 2 });
  expect(app.writer.result()).toMatchObject({ attempted: app.ids.length, acked: 5, failed: 1, indeterminate: 2 });
});

test('an interrupt leaves the loss unknown', async () => {
  const { writer } = await startProvenApp(asList);
  await writer.readBack(AbortSignal.abort(), true);
  expect(writer.result().readBack).toMatchObject({ lost: null, unread: 5 });
});

test('commands can write and count', async () => {
  const file = join(createTestFolder(), 'orders');
  const writer = openWriter({
    write: { command: `printf '{id}\\n{id}\\n' >> ${file}` },
    read: { command: `grep {id} ${file} | wc -l` },
  });
  await writer.write();
  await writer.proveRead(signal);
  await writer.readBack(signal, true);
  expect(writer.result()).toMatchObject({ acked: 1, readBack: { lost: 0, duplicated: 1, reads: 1 } });
});

test('every format shows the writes and the workload, and keeps their text as text', async () => {
  const app = await startProvenApp(asList);
  app.copies.delete(app.ids[1] ?? '');
  await app.readBack();
  const times = { slowestMs: 1, outageMs: 100, backMs: 0, ownMs: null };
  const report = rejudge(patroniLeaderKill, {
    apps: [{ app: 'POST http://shop/', requests: 5, failed: 0, ...times, why: null, writes: app.writer.result() }],
    workload: {
      command: 'pytest',
      connected: true,
      ending: 'after-fault',
      exitCode: 7,
      signal: null,
      output: ['```', '<b>boom'],
    },
  });
  expect(report).toMatchObject({ verdict: 'failed', codes: ['drill.app-data-loss', 'drill.workload-failed'] });

  const options = { color: false, ascii: false, width: 200 };
  const scorecard = buildScorecard([report], { drills: [], baseline: [], skipped: [] });
  const markup = [printRuns('html', [report]), formatJunit([report])];
  const markdown = [printRuns('markdown', [report]), printRuns('markdown', [report], { scorecard })];
  const plain = [printRuns('terminal', [report], options), printRuns('terminal', [report], { ...options, scorecard })];
  for (const text of [...markup, ...markdown, ...plain, printRuns('screen', [report], options)])
    for (const part of [app.ids[1], "stays in the application's database", 'boom']) expect(text).toContain(part);
  for (const text of markup) expect(text).toContain('&lt;b&gt;boom');
  for (const text of markdown) expect(text).toContain('\n\n````\n```\n<b>boom\n````');
  expect(markup[1]?.match(/<failure/g)).toHaveLength(2);
});
