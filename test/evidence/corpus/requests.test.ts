/** Replays a healthy stack whose application has logged other lines. */

import { expect, test } from 'vitest';
import { findErrorChain } from '../../../source/logs/last-error.ts';
import { showWhole } from '../../../source/model/quotes.ts';
import { loadRecording } from './recording.ts';
import { isolateSavedState, replay } from './replay.ts';

isolateSavedState();

type Timing = { readonly pauseMs?: number; readonly ageMs?: number; readonly healthCheckPath?: string };

/** Each entry may have several lines. The first comes five minutes after the start. */
async function judgeReport(
  entries: readonly string[],
  { pauseMs = 1_000, ageMs = 120_000, healthCheckPath }: Timing = {},
) {
  const recording = loadRecording('failing-without-error');
  const id = recording.containers.find(({ container }) => container.service === 'web')?.container.id ?? '';
  const start = recording.snapshot.at + 300_000;
  const lines = entries.flatMap((entry, index) =>
    (entry === '' ? [] : entry.split('\n')).map((text) => `${new Date(start + index * pauseMs).toISOString()} ${text}`),
  );
  const snapshot = { ...recording.snapshot, at: start + entries.length * pauseMs + ageMs };
  const containers = recording.containers.map((details) => ({ ...details, healthCheckPath }));
  return replay({ ...recording, containers, snapshot, logs: { [id]: lines } });
}

const judge = async (entries: readonly string[], timing?: Timing) => (await judgeReport(entries, timing)).verdict;

const answer = (statuses: string): string[] =>
  statuses.split(' ').map((status) => `"GET /a?key=x HTTP/1.1" ${status} -`);

const histories = [
  ['500 500 500', 'degraded'],
  ['200 200 200 200 200 200 200 200 500 502 504', 'degraded'],
  ['504 504 504 499 499 499', 'degraded'],
  ['200 500 200 500 200 500 200 500 200', 'degraded'],
  ['200 200 499 499 499', 'degraded'],
  ['200 - - -', 'degraded'],
  ['500', 'ok'],
  ['500 500', 'ok'],
  ['499 499', 'ok'],
  ['500 500 500 200', 'ok'],
  ['502 502 502 404', 'ok'],
  ['500 500 500 200 200 200 500 500 500 200', 'ok'],
  ['200 500 200 500 200 500 200 500 200 200', 'degraded'],
  ['200 500 200 500 200 500 200 500 200 200 200 200 200 200', 'ok'],
  ['200 200 500 200 200 500 200 200 500 200 200', 'degraded'],
  ['500 200 200 200 500 200 200 200 500 200 200 200 500', 'degraded'],
  ['200 404 200 422 200 401 200 404 400 409', 'ok'],
] as const;

test.for(histories)('the answers %s are %s, however old and however far apart', async ([statuses, level]) => {
  const timings = [{ ageMs: 0 }, {}, { pauseMs: 30_000 }, { pauseMs: 900_000, ageMs: 86_400_000 }];
  for (const timing of timings)
    expect((await judge(answer(statuses), timing)).level, JSON.stringify(timing)).toBe(level);
});

test('a finding names the failed request without its query, and holds up no wait once the requests have stopped', async () => {
  const { reasons } = await judge(answer('500 500 500'));
  expect(reasons).toMatchObject([{ code: 'containers.requests-failing', failedRequest: 'GET /a', isLastKnown: true }]);
  expect(JSON.stringify(reasons)).not.toContain('key=');
});

const request = (path: string, status: number): string => `"GET ${path} HTTP/1.1" ${status} -`;

test("another page's success does not end a page's failures, but its own does", async () => {
  const entries = [request('/repos/1', 500), request('/repos/2?a', 500), request('/repos/3', 500), request('/', 200)];
  const failing = { code: 'containers.requests-failing', failedRequest: 'GET /repos/3', isLastKnown: true };
  for (const ageMs of [0, 86_400_000])
    expect(await judge(entries, { ageMs })).toMatchObject({ level: 'degraded', reasons: [failing] });
  expect((await judge([...entries, request('/repos/4', 200)])).reasons).toEqual([]);
});

const brokenPage = Array.from({ length: 3 }, () => [
  request('/report', 500),
  ...Array(9).fill(request('/', 200)),
]).flat();

test('a page that always fails among many that work is a problem, also after a stray failure of another', async () => {
  const failing = { level: 'degraded', reasons: [{ failedRequest: 'GET /report' }] };
  expect(await judge(brokenPage)).toMatchObject(failing);
  expect(await judge([...brokenPage, request('/other', 500)])).toMatchObject(failing);
  expect((await judge(brokenPage.slice(10))).level, 'two failures').toBe('ok');
});

test('a reload turns the failures of one page into a note, which hides no later failure and expires', async () => {
  const reloaded = [...brokenPage, 'Reloading'];
  expect(await judge(reloaded)).toMatchObject({ level: 'ok', reasons: [{ failedRequest: 'GET /report' }] });
  const later = await judge([...reloaded, request('/other', 500)]);
  expect(later).toMatchObject({ level: 'ok', reasons: [{ failedRequest: 'GET /other' }] });
  expect((await judge(reloaded, { ageMs: 660_000 })).reasons).toEqual([]);
});

const logged = 'level=ERROR msg="no template" method=GET uri=/a status=500';

test.for([
  ['Uvicorn', [], 'INFO: 10.0.0.1:4000 - "GET /a HTTP/1.1" 500 Internal Server Error', 'degraded'],
  ['Rails', [], 'Completed 500 Internal Server Error in 3ms', 'degraded'],
  ['Rails, without an answer', [], 'Started GET "/" for 10.0.0.1\nShop::PendingError (', 'degraded'],
  ['a page named error', [], request('/error', 500), 'degraded'],
  ['a service that logs its health checks', [request('/healthz', 200)], logged, 'degraded'],
  ['a service that logs nothing else', [], logged, 'unknown'],
] as const)('the failures of %s, after %j, as in %j, are %s a day later', async ([, before, failure, level]) => {
  expect((await judge([...before, failure, failure, failure], { ageMs: 86_400_000 })).level).toBe(level);
});

const everyNth = (nth: number, times: number): string[] =>
  Array.from({ length: nth * times }, (_, index) => request(`/orders/${index}`, index % nth === nth - 1 ? 500 : 200));

test.for([3, 10, 20])('a path that fails every %ith request is a problem, however fast they come', async (nth) => {
  for (const pauseMs of [5, 1_000, 60_000]) {
    const entries = everyNth(nth, 4).flatMap((line) => [line, request('/app.css', 200), request('/app.js', 200)]);
    const { level, reasons } = await judge(entries, { pauseMs });
    expect(level).toBe('degraded');
    expect(reasons[0]?.text).toMatch(
      /4 of its last \d+ requests for one path \(GET \/orders\/\d+\) with 5xx \(\d+ %\)/,
    );
  }
});

test('failures between successes end with a reload, or with three times their usual distance of successes', async () => {
  const successes = (count: number) => Array(count).fill(request('/orders/1', 200));
  expect((await judge([...everyNth(3, 5), ...successes(8)])).level).toBe('degraded');
  expect((await judge([...everyNth(3, 5), ...successes(9)])).reasons).toEqual([]);
  expect((await judge([...everyNth(3, 5), 'Reloading', ...successes(1)], { pauseMs: 2_000 })).reasons).toEqual([]);
  expect((await judge(everyNth(40, 4))).level, 'rare failures').toBe('ok');
});

test('failures that are spread over many paths count too', async () => {
  const pages = [...'abcdefghijkl'].map((name, index) => request(`/wiki/${name}`, index % 3 === 0 ? 500 : 200));
  expect((await judge(pages)).reasons[0]?.text).toContain('4 of its last 12 requests with 5xx (33 %)');
});

test("a developer's mistakes are quiet once each is corrected, whether or not a reload is logged", async () => {
  const edit = (error: string, ...reload: string[]) => [
    `${error}\n${request('/a', 500)}`,
    ...reload,
    request('/a', 200),
  ];
  const errors = ['NameError: a', 'TypeError: b', 'SyntaxError: c', 'KeyError: d'];
  const judgeEdits = async (edits: string[][]) => (await judge(edits.flat(), { pauseMs: 20_000 })).level;
  expect(await judgeEdits(errors.map((error) => edit(error)))).toBe('ok');
  expect(await judgeEdits(errors.map(() => edit('KeyError: d', 'Reloading')))).toBe('ok');
  expect(await judgeEdits(errors.map(() => edit('KeyError: d')))).toBe('degraded');
});

const round = (index: number, result: string) => `INFO round ${index} begins\n${result}`;
const failedRounds = (error: string) => Array.from({ length: 6 }, (_, index) => round(index, error));
const inRounds = { pauseMs: 5_000, ageMs: 0 };

test.for([
  'ERROR cannot export order 17: no such bucket',
  '{"level":"error","msg":"export failed","error":"no such bucket"}',
  'Traceback (most recent call last):\n  File "a.py", line 1\n    f()\nOSError: no such bucket',
  'export failed: no such bucket',
])('a worker that logs %j in every round is a problem', async (error) => {
  const { level, reasons } = await judge(failedRounds(error), inRounds);
  expect(level).toBe('degraded');
  expect(reasons).toMatchObject([
    { code: 'containers.logging-errors', text: expect.stringContaining('6 of its last 6 rounds') },
  ]);
  expect(reasons[0]?.evidence?.join()).toContain('no such bucket');
});

test("a worker's failure ends when its log goes on without it, and silence only makes it unknown", async () => {
  const failed = failedRounds('ERROR no such bucket');
  for (const ageMs of [60_000, 86_400_000])
    expect(await judge(failed, { ...inRounds, ageMs })).toMatchObject({
      level: 'unknown',
      reasons: [{ isLastKnown: true }],
    });
  const quietRounds = [6, 7, 8].map((index) => `INFO round ${index} begins`);
  for (const after of [quietRounds, ['INFO exported 3 orders'], ['Reloading']])
    expect((await judge([...failed, ...after], { ...inRounds, ageMs: 60_000 })).level, after.join()).toBe('ok');
});

test("the jobs after a worker's last error count for its share", async () => {
  const jobs = (count: number) => Array.from({ length: count }, (_, index) => `job ${index} done`).join('\n');
  const failed = Array(3).fill(`${jobs(10)}\nERROR the provider timed out`);
  // The next error is not overdue yet.
  const timing = { pauseMs: 20_000, ageMs: -15_000 };
  expect((await judge(failed, timing)).level).toBe('degraded');
  expect((await judge([...failed, jobs(45)], timing)).level).toBe('ok');
  expect((await judge([...failed, jobs(45).replaceAll('done', 'postponed')], timing)).level).toBe('degraded');
});

test('different errors, summaries, a missing collector, and errors that are answered with 4xx are no failure', async () => {
  const quiet = [
    ['ERROR no bucket', 'ERROR no key', 'ERROR no file', 'ERROR no luck'],
    failedRounds('sent: 3 failed: 0'),
    failedRounds('Error: connect ECONNREFUSED 127.0.0.1:4318'),
    failedRounds(`ERROR no such user\n${request('/users/1', 404)}`),
  ];
  for (const entries of quiet) expect((await judge(entries, inRounds)).level).toBe('ok');
});

/** A minute in steps of 100 ms, with an error and an answer at the steps that the tests select. */
function serveWithErrors(hasError: (step: number) => boolean, hasAnswer: (step: number) => boolean, status = 200) {
  const lines = Array.from({ length: 600 }, (_, step) =>
    [...(hasError(step) ? ['ERROR export failed'] : []), ...(hasAnswer(step) ? [request('/', status)] : [])].join('\n'),
  );
  return judge(lines, { pauseMs: 100, ageMs: 0 });
}
const every = (steps: number) => (step: number) => step % steps === 0;

test.for([7, 23, 170])("a server's error every 5 s is a problem beside an answer every %i steps", async (steps) => {
  expect(await serveWithErrors(every(50), every(steps))).toMatchObject({
    level: 'degraded',
    reasons: [{ code: 'containers.logging-errors', text: expect.stringContaining('12 times at regular intervals') }],
  });
});

test("a server's error every 5 s is a problem between ten answers a second", async () => {
  const lines = Array.from({ length: 1_200 }, (_, step) =>
    step % 2 === 0 ? request('/', 200) : step % 100 === 1 ? 'ERROR export failed' : '',
  );
  expect(await judge(lines, { pauseMs: 50, ageMs: 0 })).toMatchObject({
    level: 'degraded',
    reasons: [{ code: 'containers.logging-errors' }],
  });
});

test("a server's errors are no problem if they come with its answers, or irregularly", async () => {
  const irregular = (step: number) => [310, 350, 420, 470, 550].includes(step);
  const verdicts = [
    await serveWithErrors(every(50), every(50)),
    await serveWithErrors(every(50), every(10)),
    await serveWithErrors(every(50), every(1)),
    await serveWithErrors(every(50), (step) => step % 50 === 8, 401),
    await serveWithErrors(irregular, every(170)),
  ];
  expect(verdicts.map(({ level }) => level)).toEqual(Array(5).fill('ok'));
});

test('a log that is too fast to be read in full is named as not checked', async () => {
  const listUnchecked = async (pauseMs: number) =>
    (await judgeReport(Array(1_200).fill('INFO tick'), { pauseMs, ageMs: 0 })).evidence?.unchecked.join();
  expect(await listUnchecked(1)).toContain('rare errors of web');
  expect(await listUnchecked(100)).not.toContain('rare errors');
});

test('an old failed route does not hide later failures', async () => {
  const old = [request('/old', 500), request('/old', 500), request('/old', 500), 'Reloading'];
  const mixed = Array.from({ length: 11 }, (_, index) => request('/orders', index % 2 === 0 ? 500 : 200));
  const { level, reasons } = await judge([...old, request('/', 200), ...mixed], { pauseMs: 2_000 });
  expect({ level, reasons }).toMatchObject({ level: 'degraded', reasons: [{ failedRequest: 'GET /orders' }] });
});

test('a page that fails while its assets load is a problem until it succeeds once', async () => {
  const visit = [request('/repos', 500), request('/a.css', 200), request('/repos', 500)];
  const visits = [...visit, ...visit, ...visit, request('/b.css', 200), request('/repos', 500)];
  expect((await judge(visits, { pauseMs: 2_000 })).level).toBe('degraded');
  expect((await judge([...visits, request('/repos', 200)], { pauseMs: 2_000 })).reasons).toEqual([]);
});

test("Caddy's reload turns its failures into a note", async () => {
  const reload = '{"level":"info","logger":"admin.api","msg":"load complete"}';
  const verdict = await judge([...answer('502 502 502'), reload], { pauseMs: 2_000 });
  expect(verdict).toMatchObject({ level: 'ok', reasons: [{ code: 'containers.last-failure' }] });
});

test('a passing health check is no success, and a reload turns the failure into a note', async () => {
  expect((await judge([...answer('500 500 500'), 'GET /healthz 200'])).level).toBe('degraded');
  const reloaded = await judge([...answer('500 500 500'), 'app.py changed, reloading'], { pauseMs: 2_000 });
  expect(reloaded).toMatchObject({ level: 'ok', reasons: [{ code: 'containers.last-failure' }] });
});

test("the request of the container's own health check is no success, whatever its path", async () => {
  const entries = [...['/a', '/b', '/c'].map((path) => request(path, 500)), '"GET /up HTTP/1.1" 200 2'];
  expect((await judge(entries, { healthCheckPath: '/up' })).level).toBe('degraded');
  expect((await judge(entries, { healthCheckPath: '/other' })).level).toBe('ok');
  const checks = ['500', '500', '500', '200'].map((status) => `"GET /up HTTP/1.1" ${status} 2`);
  expect((await judge(checks, { healthCheckPath: '/up' })).reasons).toEqual([]);
});

test('an exception in place of an answer is a failure, unless the service has served a request', async () => {
  const request = 'Started GET "/" for 10.0.0.1\nShop::PendingError (\nlib/a.rb:1:in call';
  expect((await judge([request, request, request])).reasons).toMatchObject([
    { code: 'containers.requests-failing', failedRequest: 'GET /', evidence: [expect.stringContaining('Pending')] },
  ]);
  expect((await judge(['Completed 200 OK', request, request, request])).level).toBe('ok');
  expect((await judge([request, request, request, 'GET /other'])).level).toBe('ok');
  expect((await judge([request, 'GET /other', request, request])).level).toBe('ok');
  const answered = `${request}\nCompleted 500 Internal Server Error`;
  expect((await judge([answered, answered])).level).toBe('ok');
});

test('a loop of redirects is a note, and as many slow redirects are not', async () => {
  const redirects = answer(Array(20).fill('301').join(' '));
  expect((await judge(redirects, { pauseMs: 5 })).reasons).toMatchObject([{ code: 'containers.last-failure' }]);
  expect((await judge(redirects, { pauseMs: 5_000 })).reasons).toEqual([]);
  expect((await judge([...redirects, ...answer('200')], { pauseMs: 5 })).reasons).toEqual([]);
});

test('the reload before the first failure is quoted', async () => {
  const { reasons } = await judge([...answer('200'), 'views.py changed, reloading', ...answer('500 500 500')]);
  expect(reasons[0]?.evidence).toEqual([expect.stringContaining('views.py')]);
});

test('a note on a refused request does not hide that all requests fail', async () => {
  const verdict = await judge(['Blocked hosts: web', ...answer('502 502 502')]);
  expect(verdict.reasons).toMatchObject([{ code: 'containers.requests-failing', level: 'degraded' }]);
});

test('a service that keeps logging errors is named in a note, and one error is not', async () => {
  const error = 'TypeError: total is undefined\n    at sum (/app/a.js:1:1)';
  expect(await judge([error, error, error])).toMatchObject({
    level: 'ok',
    reasons: [{ code: 'containers.logging-errors', member: 'web', evidence: [expect.stringContaining('total is')] }],
  });
  expect((await judge([error, error, error], { pauseMs: 10 })).reasons).toHaveLength(1);
  expect((await judge([error])).reasons).toEqual([]);
});

test('failed connections without a level are named in a note', async () => {
  const errors = 'Error: connect ECONNREFUSED 127.0.0.1:4318';
  const line = JSON.stringify({ stack: 'AggregateError [ECONNREFUSED]: ', errors, name: 'AggregateError' });
  expect(await judge([line, line, line])).toMatchObject({
    level: 'ok',
    reasons: [{ code: 'containers.logging-errors', member: 'web', evidence: [expect.stringContaining(':4318')] }],
  });
});

const traceback = (exception: string) =>
  `Traceback (most recent call last):\n  File "a.py", line 1\n    f()\n${exception}`;

test.for([
  [`ERROR in app: Exception on / [GET]\n${traceback('shop.NotLoaded: no module')}`, ['shop.NotLoaded: no module']],
  [
    `[7] [CRITICAL] WORKER TIMEOUT (pid:9)\n[9] [ERROR] Error handling request /\n${traceback('SystemExit: 1')}`,
    ['[7] [CRITICAL] WORKER TIMEOUT (pid:9)', 'SystemExit: 1'],
  ],
  [
    `${traceback('KeyError: a')}\n\nDuring handling of the above exception, another exception occurred:\n\n${traceback('OSError: b')}`,
    ['OSError: b', 'KeyError: a'],
  ],
  [`${traceback('KeyError: earlier')}\n${traceback('KeyError: later')}`, ['KeyError: later']],
  [
    'TypeError: fetch failed\n    at f (a.js:1:1) {\n  [cause]: Error: bad port',
    ['TypeError: fetch failed', 'Error: bad port'],
  ],
] as const)('the trace %j is quoted as %j', ([trace, errors]) => {
  expect(findErrorChain(trace.split('\n'))).toEqual(errors);
});

test("the error of a failed request is shown whole, with the server's DETAIL and HINT, and stored without its value", async () => {
  const message = 'psycopg2.errors.InternalError_: template database "template1" has a mismatch in row "ann"';
  const details = ['DETAIL:  It was created using collation version 2.36.', 'HINT:  Rebuild all objects.'];
  const trace = ['Traceback (most recent call last):', '  File "a.py", line 1', message, ...details, ''];
  const { reasons } = await judge(answer('500 500 500').map((line) => [...trace, line].join('\n')));
  const shown = reasons.flatMap((reason) => (reason.evidence ?? []).map((line) => showWhole(line, reason)));
  expect(shown).toContain(`web logs: ${[message, ...details].join('\n').replaceAll(':  ', ': ')}`);
  expect(JSON.stringify(reasons)).toContain('template1');
  expect(JSON.stringify(reasons)).not.toContain('\\"ann');
});
