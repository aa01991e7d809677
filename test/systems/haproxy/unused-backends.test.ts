import { expect, test } from 'vitest';
import { parseHaproxyConfig } from '../../../source/systems/haproxy/configuration.ts';
import { parseHaproxyStats } from '../../../source/systems/haproxy/parse-stats.ts';
import { isBackendInUse } from '../../../source/systems/haproxy/stats.ts';

const stats = '# pxname,svname,type,status\nempty,a,2,DOWN\nempty,BACKEND,1,DOWN\nfull,b,2,UP\nfull,BACKEND,1,UP';
const parse = (rules: string, check = '/primary') =>
  parseHaproxyConfig(
    `backend empty\noption httpchk /primary\nserver a a:5432\nbackend full\noption httpchk ${check}\nserver b b:5432
    frontend db\nbind :5000\n${rules}`,
    {},
  );
const byVotes = 'use_backend empty if { nbsrv(votes_a) ge 2 }\nuse_backend full if { nbsrv(votes_b) ge 2 }';
const fallback = 'acl dead nbsrv(empty) eq 0\nuse_backend full if dead\ndefault_backend empty';

test.each([
  ['nothing routes to it', parse('default_backend full'), false],
  ['votes choose another', parse(byVotes), false],
  ['it has a fallback', parse(fallback), false],
  ['its fallback cannot write', parse(fallback, '/replica'), true],
  ['another port has no fallback', parse(`${fallback}\nfrontend other\nbind :5001\ndefault_backend empty`), true],
  ['some clients are sent to it', parse('use_backend empty if { src 10.0.0.1 }\ndefault_backend full'), true],
  ['its name may be computed', parse('use_backend %[ssl_fc_sni]'), true],
])('whether clients depend on an empty backend if %s', (_, config, expected) => {
  const { routes } = parseHaproxyStats(stats, config, 'haproxy');
  expect(routes.map((route) => isBackendInUse(route, routes))).toEqual([expected, true]);
});

test('a port that treats every client alike can be probed', () => {
  const { full } = parse(byVotes).routes;
  expect([full?.port, full?.isRestricted]).toEqual([5000, undefined]);
});
