import { expect, test } from 'vitest';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { locateSettingsInFix } from '../../source/stack/setting-advice.ts';
import type { MemberConfig } from '../../source/systems/find/discovery-types.ts';
import { systems } from '../../source/systems/systems.ts';
import { healthySnapshot, patroniSettings, withMemberStatus } from '../helpers/snapshots.ts';

function advise(system: 'patroni' | 'postgres' | 'redis', config: Partial<MemberConfig>, fix: string): string {
  const localSettings = systems[system].discovery.localSettings?.({ args: [], env: {}, file: null, ...config });
  const healthy = healthySnapshot();
  const snapshot: Snapshot = { ...healthy, [system]: [{ ...healthy.patroni?.[0], name: 'db', localSettings }] };
  const subject = { system, member: 'db' };
  const located = locateSettingsInFix(fix, subject, snapshot);
  expect(locateSettingsInFix(located, subject, snapshot)).toBe(located);
  return located;
}

const local = {
  args: ['/etc/db.yml'],
  file: {
    postgresql: { pg_hba: ['local all all trust'], parameters: { synchronous_commit: 'off', max_connections: 5 } },
  },
};

test("Patroni's local file replaces edit-config, except where Patroni ignores the file", () => {
  expect(advise('patroni', local, 'patronictl edit-config --pg synchronous_commit=on')).toMatch(
    /^Set synchronous_commit to on in \/etc\/db.yml/,
  );
  const raise = 'patronictl edit-config --pg max_connections=200';
  expect(advise('patroni', local, raise)).toBe(raise);
});

test('pg_hba is changed with edit-config only if it is there, because a new list replaces all rules', () => {
  const fix = 'Add a rule to pg_hba.conf.';
  expect(advise('patroni', local, fix)).toContain('/etc/db.yml');
  expect(advise('patroni', {}, fix)).not.toContain('edit-config');

  const withRules = withMemberStatus('patroni', 'patroni1', () => ({
    settings: { ...patroniSettings, hasHbaRules: true as const },
  }));
  expect(locateSettingsInFix(fix, { system: 'patroni' }, withRules(healthySnapshot()))).toContain('edit-config');
});

test.each(['-c max_connections=9', '--max-connections=9', '-N 9'])('%s replaces ALTER SYSTEM', (options) => {
  const fix = advise('postgres', { args: options.split(' ') }, 'ALTER SYSTEM SET max_connections = 200');
  expect(fix).toMatch(/^Set max_connections to 200 in the command of db/);
});

test('only whole names of settings count, and never a password', () => {
  const args = ['--maxmemory', '1mb', '--port', '7000', '--requirepass', '--open-sesame'];
  expect(advise('redis', { args }, 'Raise maxmemory.')).toContain('command of db');
  const other = 'Check the port, maxmemory-policy and open-sesame.';
  expect(advise('redis', { args }, other)).toBe(other);
});
