import { expect, test } from 'vitest';
import { type ClientContext, findFix } from '../../../source/evidence/advise/client-fixes.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import { stateFromSnapshot } from '../../actions/fake-dependencies.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

function advise(error: Partial<ErrorRow>, links: readonly object[]): string | null {
  const evidence = { links: links.map((link) => ({ client: 'web', system: 'patroni', member: 'patroni2', ...link })) };
  const context = { ...stateFromSnapshot(healthySnapshot()), evidence, findInitError: () => null };
  const row = { client: 'web', member: 'patroni2', protocol: 'postgres', isOngoing: true, ...error };
  return findFix(row as ErrorRow, context as unknown as ClientContext);
}

const denied = { text: 'permission denied for schema sales' };

test.each([
  ['two roles in one database', {}, [{ login: 'a@shop' }, { login: 'b@shop' }], /^ROLE stands .* database shop,/],
  ['one role in two databases', {}, [{ login: 'a@shop' }, { login: 'a@mail' }], /database that web uses, .* TO "a"/],
  ['a link to another server', {}, [{ login: 'a@shop' }, { login: 'b@mail', member: 'other' }], /shop, .* TO "a"/],
  ['a link out of the stack', {}, [{ login: 'a@shop' }, { login: 'b@mail', isExternal: true }], /shop, .* TO "a"/],
  [
    'a job that has finished',
    { client: null },
    [{ login: 'a@shop' }, { client: 'migrate', login: 'b@shop', isClientStopped: true }],
    /shop, .* TO "a"/,
  ],
  [
    'an outcome that names the client',
    { client: null, outcome: { result: 'failing', text: '', client: 'web' } },
    [{ login: 'a@shop' }, { client: 'worker', login: 'b@shop' }],
    /shop, .* TO "a"/,
  ],
  ['no known login', {}, [{ login: null }], /^ROLE stands for the login of web\. .* the database that web uses/],
] as const)('a fix names what is known despite %s', (_, error, links, expected) => {
  expect(advise({ ...denied, ...error }, links)).toMatch(expected);
});

test.each([
  ['postgres', 'permission denied for database shop', 'in database shop,'],
  ['redis', "NOPERM User mailer has no permissions to run the 'get' command", 'ACL SETUSER mailer +get'],
] as const)('a fix takes a name from the error of %s', (protocol, text, expected) => {
  expect(advise({ protocol, text }, [])).toContain(expected);
});

test('a Sentinel is not suspected of hiding a data command', () => {
  const error = {
    protocol: 'redis',
    member: null,
    text: "unknown command 'INCRBY', with args beginning with",
  } as const;
  const fix = advise(error, [{ system: 'sentinel', member: 'sentinel1', variable: 'REDIS_URL', login: null }]);
  expect(fix).toMatch(/^sentinel1 \(in REDIS_URL\) is a Sentinel.* Sentinel client in web, with the master name \w+/);
});
