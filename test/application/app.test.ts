import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { checkApp, redactedAppName } from '../../source/application/app.ts';
import { describeAppResult } from '../../source/application/app-result.ts';
import { type AppCheckSample, measureAppDowntime } from '../../source/application/probe.ts';
import { addRemediesToReport } from '../../source/application/remedies.ts';
import { type AppRequest, parseApps } from '../../source/base/app.ts';
import { formatJunit } from '../../source/drills/report/report-junit.ts';
import type { AppDrillResult, LimitsBySystem } from '../../source/model/drills/report.ts';
import { describeStrandedClients } from '../../source/stack/stranded.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';
import { rejudge } from '../helpers/judge.ts';
import { printHistory, printRuns } from '../helpers/print-reports.ts';

const reportWith = (apps: readonly AppDrillResult[]) => rejudge(patroniLeaderKill, { apps });

const timedOut = 'no answer within 1 s';
const answers = (
  ...spans: readonly (readonly [fromMs: number, toMs: number, why: string | null])[]
): readonly AppCheckSample[] =>
  spans.flatMap(([from, to, why]) =>
    Array.from({ length: (to - from) / 100 }, (_, index) => ({
      at: from + index * 100,
      endedAt: from + index * 100 + 20,
      failure: why === null ? null : { code: why === timedOut ? 'app.timeout' : 'app.wrong-status', text: why },
    })),
  );
const resultOf = (all: readonly AppCheckSample[], writableAt: number | null = 5_000) =>
  measureAppDowntime({ name: 'http://shop/', samples: () => all }, { injectedAt: 1_000, writableAt });

test('an outage is the longest gap between good responses, and the part after database recovery is the application’s own', () => {
  const result = resultOf(answers([0, 1_000, null], [1_000, 8_000, 'HTTP 500'], [8_000, 12_000, null]));
  expect(result).toEqual({
    app: 'http://shop/',
    requests: 120,
    failed: 70,
    slowestMs: 20,
    outageMs: 7_100,
    backMs: 7_020,
    ownMs: 3_020,
    why: 'HTTP 500',
    code: 'app.wrong-status',
  });
  expect(describeAppResult(result)).toMatchSnapshot();
});

test('an application that keeps responding has no outage, and one that never recovers fails the drill', () => {
  expect(resultOf(answers([0, 9_000, null]))).toMatchObject({ backMs: 0, outageMs: 100, ownMs: null, failed: 0 });
  const lost = resultOf(answers([0, 1_000, null], [1_000, 9_000, 'ECONNREFUSED']));
  expect(lost).toMatchObject({ backMs: null, outageMs: null, why: 'ECONNREFUSED' });
  const report = reportWith([lost]);
  expect(report).toMatchObject({ verdict: 'failed', codes: ['drill.app-down'] });
  expect(report.why).toMatch(/^http:\/\/shop\/ .*ECONNREFUSED/);
});

describe('an application that is failing when the drill ends', () => {
  const relapse = answers(
    [0, 1_000, null],
    [1_000, 3_000, 'HTTP 500'],
    [3_000, 48_000, null],
    [48_000, 52_000, 'HTTP 500'],
  );
  const judged = (all: readonly AppCheckSample[], more: Partial<Parameters<typeof measureAppDowntime>[1]> = {}) =>
    reportWith([
      measureAppDowntime(
        { name: 'http://shop/', samples: () => all },
        { injectedAt: 1_000, writableAt: 2_500, ...more },
      ),
    ]);
  const options = { color: false, ascii: false, width: 120 };

  test('keeps the measurements of its first recovery, and fails the drill', () => {
    const report = judged(relapse);
    expect(report).toMatchObject({
      verdict: 'failed',
      apps: [{ outageMs: 2_100, backMs: 2_020, ownMs: 520, failingSinceMs: 46_920 }],
    });
    const history = printHistory(report.drill, { reports: [report], notes: [] }, options);
    for (const text of [
      printRuns('terminal', [report], options),
      printRuns('html', [report]),
      formatJunit([report]),
      history,
    ]) {
      expect(text).toContain('recovered, but failed again');
      expect(text).not.toMatch(/never(?! sent)|did not recover/);
    }
    expect(formatJunit([report])).toMatch(/<testcase name="http:..shop.".*\n *<failure/);
  });

  test.each([
    ['database', { databaseOutages: [{ start: 47_900, end: 52_000 }] }],
    ['stopped', { isStopped: true }],
  ])('is excused, and the drill is inconclusive: %s', (excused, more) => {
    const report = rejudge(judged(relapse, more), { limits: { app: { failedPercent: 5 } } as LimitsBySystem });
    expect(report).toMatchObject({
      verdict: 'inconclusive',
      codes: ['drill.app-inconclusive'],
      apps: [{ excused, backMs: 2_020 }],
    });
    expect(formatJunit([report])).not.toContain('<failure');
  });

  test('fails the drill if it was failing long before its database was', () => {
    const databaseOutages = [
      { start: 1_000, end: 2_500 },
      { start: 60_000, end: 62_000 },
    ];
    const report = judged(answers([0, 1_000, null], [1_000, 62_000, 'HTTP 500']), { databaseOutages });
    expect(report).toMatchObject({ verdict: 'failed', apps: [{ backMs: null }] });
  });

  test('has no delay of its own if it then recovers together with its database', () => {
    const all = [...relapse, ...answers([52_000, 55_000, null])];
    const report = judged(all, { databaseOutages: [{ start: 47_900, end: 52_000 }] });
    expect(report).toMatchObject({ verdict: 'passed', apps: [{ ownMs: 20 }] });
  });
});

test('reports escape user-supplied text and redact secrets', () => {
  const odd = redactedAppName({ url: 'http://me:s3cret@shop/?token=s3cret&q=%3Cb%3E\u001b[31m' });
  expect(odd).toContain('me:***@shop/?token=***');
  const app = { ...resultOf(answers([0, 1_000, null], [1_000, 9_000, '<b>&\u001b[31m'])), app: `<i>${odd}` };
  const report = reportWith([app]);
  const texts = [
    printRuns('html', [report]),
    formatJunit([report]),
    printRuns('terminal', [report], { color: false, ascii: false, width: 100 }),
  ];
  for (const text of texts) expect(text).not.toMatch(/s3cret|\u001b/);
  expect(texts[0]).toContain('&lt;i&gt;');
  expect(texts[1]).toContain('&lt;i&gt;');
});

test('huge names with markup and control characters are truncated and escaped in every report', () => {
  const odd = `<b>]]>\u001b[31m\u0000${'x'.repeat(1e6)}`;
  const names = [redactedAppName({ url: `http://shop/${odd}` }), redactedAppName({ command: `echo ${odd}` })];
  const stranded = [{ client: odd, system: 'patroni', connections: 1, member: 'patroni1', leader: 'patroni2' }];
  const apps = names.map((app) => ({ ...resultOf(answers([0, 9_000, null])), app }));
  const judged = reportWith(apps);
  const report = { ...judged, stranded, why: [judged.why, ...describeStrandedClients(stranded)].join(' ') };
  for (const text of [printRuns('html', [report]), formatJunit([report])]) {
    expect(text).toMatch(/echo &lt;b&gt;]]&gt;x+…/);
    expect(text).toMatch(/&lt;b&gt;]]&gt;x+… still has/);
    expect(text).not.toMatch(/x{201}|\u001b|\u0000/);
  }
  expect(JSON.stringify([report.apps, report.why])).not.toMatch(/x{201}|\\u00/);
});

test.each([
  'PGPASSWORD=hush psql -c "select 1"',
  'psql postgres://app:hush@db/shop',
  'redis-cli -a hush ping',
  "curl -u me:hush -H 'Authorization: Bearer hush' http://shop/?token=hush",
])('a command’s password is redacted from its name: %s', (command) => {
  expect(redactedAppName({ command })).not.toContain('hush');
});

test("a command's name hides the secrets in the environment", ({ onTestFinished }) => {
  process.env.SHOP_TOKEN = 'hush1234';
  onTestFinished(() => void delete process.env.SHOP_TOKEN);
  expect(redactedAppName({ command: './check hush1234' })).toBe('./check ***');
});

test('remedies match the observed symptoms, and appear in every report format with their sources', async () => {
  const after = (backAt: number, why: string) =>
    addRemediesToReport({
      ...reportWith([resultOf(answers([0, 1_000, null], [1_000, backAt, why], [backAt, 12_000, null]))]),
      verdict: 'failed',
    });
  expect((await after(5_500, 'HTTP 500')).cures).toBeUndefined();
  expect((await after(9_000, 'HTTP 500')).cures?.map(({ of }) => of)).toEqual(['late']);
  const hung = await after(9_000, timedOut);
  const options = { color: false, ascii: false, width: 120 };
  for (const text of [printRuns('html', [hung]), formatJunit([hung]), printRuns('terminal', [hung], options)]) {
    expect(text).toMatch(/tcp_user_timeout[\s\S]*libpq-connect\.html/);
  }
  expect(printHistory(hung.drill, { reports: [hung], notes: [] }, options)).toMatch(
    / app +8\.0 s +8\.1 s +– +http:\/\/shop/,
  );
});

test('an application is checked against the limits in a drill file', () => {
  const limits = { app: { outageMs: 3_000, failedPercent: 5 } } as LimitsBySystem;
  const report = reportWith([resultOf(answers([0, 1_000, null], [1_000, 8_000, 'x'], [8_000, 12_000, null]))]);
  expect(rejudge(report, { limits }).apps).toMatchObject([
    {
      brokenLimitCodes: ['drill.limit-downtime', 'drill.limit-failed-requests'],
      brokenLimits: [expect.stringMatching(/shop.* 7\.1 s.* 3 s$/), expect.stringMatching(/shop.* 58\.3 %.* 5 %$/)],
    },
  ]);
  expect(rejudge(report, { limits: { app: { outageMs: 30_000 } } }).codes).toEqual([]);
  expect(rejudge(patroniLeaderKill, { limits }).codes).toEqual(['drill.limit-not-measured']);
});

const fail = (what: string): never => {
  throw new Error(what);
};
test.each([
  ['ftp://shop', /http:.*https:/],
  [{ status: 200 }, /requires.*url.*command/],
  [{ url: 'http://shop', method: 'GET /' }, /method/],
  [{ url: 'http://shop', headers: { a: null } }, /header "a"/],
  [{ url: 'http://shop', headers: { a: 'b\nc' } }, /header.*one line/],
  ['http://me:100%@shop', /%25/],
  [7, /URL.*mapping/],
])('%j is rejected with an explanation', (value, pattern) => {
  expect(() => parseApps(value, fail)).toThrow(pattern);
});

const server = createServer((request, response) => {
  if (request.url === '/hangs') return;
  response.statusCode = Number(request.url?.slice(1)) || 200;
  response.end(`${request.method} ${request.headers['x-shop'] ?? ''}`);
});
let base = '';
let closedUrl = '';
beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const closed = createServer();
  await new Promise<void>((resolve) => closed.listen(0, '127.0.0.1', resolve));
  closedUrl = `http://127.0.0.1:${(closed.address() as AddressInfo).port}/`;
  await new Promise((resolve) => closed.close(resolve));
});
afterAll(() => void server.close());

const failure = (code: string, value: string) => ({ code, text: expect.stringContaining(value) });

test.each<readonly [string, () => AppRequest, object | null]>([
  ['any status below 400', () => ({ url: `${base}/302` }), null],
  ['another status', () => ({ url: `${base}/503` }), failure('app.wrong-status', '503')],
  ['the configured status', () => ({ url: `${base}/503`, status: 503 }), null],
  [
    'the expected text',
    () => ({ url: `${base}/`, method: 'PUT', headers: { 'X-Shop': 'open' }, text: 'PUT open' }),
    null,
  ],
  ['a missing text', () => ({ url: `${base}/`, text: 'closed' }), failure('app.text-missing', '"closed"')],
  ['no response', () => ({ url: `${base}/hangs` }), failure('app.timeout', '0.3 s')],
  ['a refused connection', () => ({ url: closedUrl }), failure('app.connection-failed', 'ECONNREFUSED')],
  ['a successful command', () => ({ command: 'true' }), null],
  ['a failing command', () => ({ command: 'exit 3' }), failure('app.command-failed', '3')],
  ['a command that hangs', () => ({ command: 'sleep 5' }), failure('app.timeout', '0.3 s')],
])('a health check handles %s', async (_, app, expected) => {
  expect(await checkApp(app(), 300)).toEqual(expected);
});
