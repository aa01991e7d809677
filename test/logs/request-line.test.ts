import { expect, test } from 'vitest';
import { parseLogLine } from '../../source/logs/parse-line.ts';
import { parseForDisplay } from '../../source/logs/request-line.ts';

const req = { id: 5, method: 'GET', url: '/nope', query: {}, headers: { host: 'localhost' } };
const pino = { level: 30, req, res: { statusCode: 404 }, responseTime: 2, user: 7, msg: 'request completed' };
const ts = 1798870000.52;

test.each([
  ['pino-http', pino, 'GET /nope 404 2 ms  request completed'],
  ['Caddy', { ts, request: { method: 'GET', uri: '/a?b' }, duration: 0.00093, status: 200 }, 'GET /a?b 200 0.93 ms'],
  ['zap', { ts, status: 500, method: 'POST', path: '/a', latency: 1.25 }, 'POST /a 500 1250 ms'],
  ['zap with text durations', { ts, status: 200, method: 'PUT', path: '/a', latency: '52µs' }, 'PUT /a 200 52µs'],
  [
    'structlog',
    { event: 'done', method: 'GET', path: '/', status_code: 200, duration_ms: 12.4 },
    'GET / 200 12 ms  done',
  ],
  ['django-structlog', { event: 'request_finished', request: 'GET /a', code: 302 }, 'GET /a 302  request_finished'],
  ['an error code', { code: 101, method: 'GET', path: '/', status: 500 }, 'GET / 500'],
  ['zap with an integer', { ts, method: 'GET', path: '/', status: 200, latency: 12 }, 'GET / 200 latency=12'],
  ['Fastify', { res: { statusCode: 200 }, responseTime: 3.21, msg: 'done' }, '200 3.2 ms  done'],
  ['an unknown unit', { method: 'GET', path: '/', status: 200, duration: 3 }, 'GET / 200 duration=3'],
])('a request begins with its method, path, status and duration: %s', (_, record, expected) => {
  expect(parseForDisplay(JSON.stringify(record)).message).toBe(expected);
});

test('the other fields follow, the nested ones last', () => {
  expect(parseForDisplay(JSON.stringify(pino)).fields.map(([name]) => name)).toEqual(['user', 'req', 'res']);
});

test.each(['{"msg":"paid","method":"card","path":"/tmp/a","status":200}', '{"req":"{"}', 'GET / 200'])(
  '%s is left alone',
  (text) => expect(parseForDisplay(text)).toEqual(parseLogLine(text)),
);

test.each([
  ['2027/01/04 23:28:49 HTTPRequest [I] router: completed GET /', 'HTTPRequest [I] router: completed GET /'],
  ['2027/01/04 23:28:49.123456 main.go:12: ready', 'main.go:12: ready'],
  ['2027/01/04 23:28:49 ', '2027/01/04 23:28:49 '],
  ['due 2027/01/04 23:28:49 at the latest', 'due 2027/01/04 23:28:49 at the latest'],
])("Go's leading timestamp is dropped only for display: %s", (text, expected) => {
  expect(parseForDisplay(text).message).toBe(expected);
  expect(parseLogLine(text).message).toBe(text);
});
