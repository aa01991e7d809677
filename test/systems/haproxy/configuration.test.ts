import { expect, test } from 'vitest';
import { parseHaproxyConfig } from '../../../source/systems/haproxy/configuration.ts';

const parse = (text: string, env: Record<string, string> = {}) => parseHaproxyConfig(text, env);
const route = (lines: string, above = '') =>
  parse(`${above}\nlisten db\n  bind :5000\n${lines}\n  server a 10.0.0.1:5432 check`).routes.db;

test('finds the address and credentials of the statistics page', () => {
  const text = `
frontend stats
  bind 0.0.0.0:7000 ssl crt /x.pem
  stats uri /stats
  stats auth "ops:\${SECRET}" # a trailing comment`;
  expect(parse(text, { SECRET: 'a b:c' }).stats).toEqual({
    port: 7000,
    tls: true,
    uri: '/stats',
    username: 'ops',
    password: 'a b:c',
  });
  expect(parse('listen stats\n  bind *:9000\n  stats enable').stats).toMatchObject({
    port: 9000,
    uri: '/haproxy?stats',
  });
  expect(parse('listen db\n  bind :5000\n  server a 10.0.0.1:5432').stats).toBeNull();
});

test.each([
  ['  option httpchk GET /primary', 'writes'],
  ['  option httpchk OPTIONS /master', 'writes'],
  ['  option httpchk', 'writes'],
  ['  option httpchk\n  http-check send meth GET uri /replica?lag=10MB', 'reads'],
  ['  option httpchk GET /read-only', 'reads'],
  ['  option httpchk GET /health', null],
  ['  option tcp-check\n  tcp-check send info\\ replication\\r\\n\n  tcp-check expect string role:master', 'writes'],
  ['  option pgsql-check user x', null],
])('infers from the health check whether a route is for reads or writes: %s', (lines, wants) => {
  expect(route(lines)?.role).toBe(wants);
});

test('computes how long a server takes to be marked up', () => {
  expect(route('  default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions')).toMatchObject({
    markUpMs: 6_000,
  });
  expect(route('', 'defaults\n  default-server inter 500\n  option httpchk GET /primary')).toMatchObject({
    markUpMs: 1_000,
    role: 'writes',
  });
  // HAProxy's defaults apply if nothing is configured.
  expect(route('')).toMatchObject({ markUpMs: 4_000 });
});

test('parses a backend behind a frontend, named defaults, a BOM and CRLF line endings', () => {
  const text = `\uFEFFdefaults slow
  default-server inter 10s
defaults
  default-server inter 1s
frontend in
  bind :5000
  default_backend db
backend db from slow
  server 'pg 1' "\${PG1-10.0.0.9:5432}" check
`.replaceAll('\n', '\r\n');
  expect(parse(text).routes.db).toMatchObject({ port: 5000, markUpMs: 20_000, servers: { 'pg 1': '10.0.0.9:5432' } });
});

test.each([
  ['tcp-check expect string role:master\ntcp-check send QUIT\\r\\n\ntcp-check expect string +OK', 'writes'],
  ['tcp-check expect string role:master comment "not role:slave"', 'writes'],
  ['tcp-check expect comment role:master min-recv 5 string role:slave\ntcp-check expect string +OK', 'reads'],
  ['tcp-check expect ! string role:master', 'reads'],
  ['tcp-check expect binary 726f6c653a6d6173746572', 'writes'],
  ['tcp-check expect rstring role:master|role:slave', null],
  ['tcp-check expect string +PONG comment role:master', null],
])('infers the role from a Redis health check: %s', (lines, wants) => {
  expect(route(`option tcp-check\n${lines}`, 'defaults\noption httpchk')?.role).toBe(wants);
});

test('a check that expects status 503 from /primary selects the replicas', () => {
  expect(route('option httpchk GET /primary\nhttp-check expect status 503')?.role).toBe('reads');
  expect(route('option httpchk GET /primary\nhttp-check expect status 200')?.role).toBe('writes');
});

test.each([
  ['default-server inter 1s downinter 60s rise 1', 60_000],
  ['default-server inter 10s fastinter 1s rise 4', 13_000],
  ['default-server inter 10s downinter 2s fastinter 500 rise 3', 3_000],
  ['server first 10.0.0.2:5432 check inter 1s\ndefault-server inter 5s', 10_000],
])('uses downinter and fastinter for the time until a server is marked up: %s', (lines, inAfterMs) => {
  expect(route(lines)?.markUpMs).toBe(inAfterMs);
});

test('statistics in defaults are served only by proxies in HTTP mode', () => {
  const text = 'defaults\nstats uri /s\nlisten db\nbind :5000\nlisten web\nmode http\nbind /run/web.sock\nbind :8080';
  expect(parse(text).stats).toMatchObject({ port: 8080, uri: '/s' });
});

test('finds the port of a backend selected by use_backend', () => {
  const text = `
frontend fallback
  bind :4000
  use_backend writes if { nbsrv(reads) eq 0 }
  use_backend internal if { src 10.0.0.0/8 }
frontend sql
  bind :5001
  bind :5000
  acl is_read dst_port 5001
  use_backend reads if is_read
  default_backend writes
${['reads', 'writes', 'internal', 'unused'].map((name) => `backend ${name}\n  server-template pg 2 db:5432`).join('\n')}`;
  expect(parse(text).routes).toMatchObject({
    reads: { port: 5001, servers: { pg1: 'db:5432', pg2: 'db:5432' } },
    writes: { port: 5000 },
    internal: { port: 4000 },
    unused: { port: null },
  });
});

test.each([
  ['timeout client 5s\ntimeout server 1m', 5_000],
  ['timeout client 5s\ntimeout tunnel 1h', 3_600_000],
  ['timeout server 0', undefined],
  ['timeout client 1m\ntimeout server "$UNKNOWN"', undefined],
  ['timeout client 1m\ntimeout tunnel "$UNKNOWN"', undefined],
  ['timeout client "$UNKNOWN"\ntimeout tunnel 1h', 3_600_000],
])('the idle timeout of %j', (lines, ms) => {
  expect(route(lines)?.idleTimeoutMs).toBe(ms);
});
