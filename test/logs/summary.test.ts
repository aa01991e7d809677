import { expect, test } from 'vitest';
import { readLogEntry } from '../../source/logs/entry/entry.ts';
import { joinSummary, summarizeEntry } from '../../source/logs/entry/summary.ts';

const summarize = (text: string) => summarizeEntry(readLogEntry(text.split('\n')));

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
  expect(summarize(JSON.stringify(record)).message).toBe(expected);
});

test('the other fields follow, the nested ones last', () => {
  expect(summarize(JSON.stringify(pino)).fields).toBe('user=7 req.id=5 req.headers.host=localhost');
});

test.each([
  ['{"msg":"paid","method":"card","path":"/tmp/a","status":200}', 'paid  method=card path=/tmp/a status=200'],
  ['{"req":"{"}', 'req={'],
  ['GET / 200', 'GET / 200'],
])('%s is no request', (text, row) => expect(joinSummary(summarize(text))).toBe(row));

test('JSON that is nested 1,000 deep is cut with a notice', () => {
  const { fields } = summarize(`{"msg":"deep","a":${'{"a":'.repeat(1_000)}1${'}'.repeat(1_001)}`);
  expect(fields).toBe('a.a.a.a.a.a.a.a="… nested more than 8 deep"');
});
