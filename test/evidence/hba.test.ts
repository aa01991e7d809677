import { expect, test } from 'vitest';
import { findHbaRejection, type HbaRule } from '../../source/systems/postgres/inspection/hba.ts';

/** Turns `TYPE DATABASES USERS ADDRESS[/NETMASK] METHOD` into a row of pg_hba_file_rules. */
function rule(line: string): HbaRule {
  const [type = '', database = '', user = '', network = '', method = ''] = line.split(' ');
  const [address = null, netmask = null] = network.split('/');
  return {
    type,
    database: database.split(','),
    user_name: user.split(','),
    address,
    netmask,
    auth_method: method,
    error: null,
  };
}
const application = { role: 'shop', database: 'orders', address: '10.1.2.3' };
const isRejected = (lines: string, client: Parameters<typeof findHbaRejection>[1] = application): boolean =>
  findHbaRejection(lines.split('; ').map(rule), client) !== null;

test.each([
  ['host all all all md5', false],
  ['host orders shop 10.1.2.0/255.255.255.128 md5', false],
  ['host all all 10.1.2.128/255.255.255.128 md5', true],
  ['host all all ::/:: md5', true],
  ['local all all all trust', true],
  ['host other,sameuser all all md5', true],
  ['host all postgres all md5', true],
  ['host replication all all md5', true],
  ['host all shop all reject; host all all all md5', true],
  ['host all all all md5; host all shop all reject', false],
])('%s rejects the application: %s', (lines, expected) => {
  expect(isRejected(lines)).toBe(expected);
});

test.each([
  'hostnossl all all all reject; hostssl all all all md5',
  'host all +admins all reject; host all +writers all md5',
  'host samerole /^sh .example.com md5',
  'host all all samenet md5',
])('a rule that only the server can resolve does not count as a rejection: %s', (lines) => {
  expect(isRejected(lines)).toBe(false);
});

test('physical replication needs a rule of its own', () => {
  const standby = { role: 'replicator', database: null, address: 'fd00::7' };
  expect(isRejected('host all all all md5', standby)).toBe(true);
  expect(isRejected('host replication all fd00::/ffff:ffff:: md5', standby)).toBe(false);
  expect(isRejected('host replication all fd01::/ffff:ffff:: md5', standby)).toBe(true);
});
