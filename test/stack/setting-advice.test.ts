import { expect, test } from 'vitest';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { locateSettingsInFix } from '../../source/stack/setting-advice.ts';
import type { MemberConfig } from '../../source/systems/find/discovery-types.ts';
import { adviseIfLocal } from '../../source/systems/patroni/setting-places.ts';
import { systems } from '../../source/systems/systems.ts';
import { healthySnapshot, patroniSettings, withMemberStatus } from '../helpers/snapshots.ts';
import { primary, snapshotOf } from '../systems/postgres/servers.ts';

type SystemName = 'patroni' | 'postgres' | 'redis';

function configure(system: SystemName, config: Partial<MemberConfig>): Snapshot {
  const localSettings = systems[system].discovery.localSettings?.({ args: [], env: {}, file: null, ...config });
  const healthy = healthySnapshot();
  return { ...healthy, [system]: [{ ...healthy.patroni?.[0], name: 'db', localSettings }] };
}

function advise(system: SystemName, config: Partial<MemberConfig>, fix: string): string {
  const snapshot = configure(system, config);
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
  const fix = adviseIfLocal('synchronous_commit', 'on', configure('patroni', local), 'db') ?? '';
  expect(fix).toMatch(/^Set synchronous_commit to on in \/etc\/db.yml.* patronictl reload paws\./);
  expect(advise('patroni', local, fix)).toBe(fix);
  expect(adviseIfLocal('synchronous_commit', 'on', configure('patroni', {}), 'db')).toBeUndefined();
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
  const localSettings = systems.postgres.discovery.localSettings?.({ args: options.split(' '), env: {}, file: null });
  const snapshot = snapshotOf(primary('db', { connections: 9, maxConnections: 9, held: { full: true } }));
  const findFix = (changes: object) => {
    const postgres = snapshot.postgres?.map((member) => ({ ...member, ...changes })) ?? null;
    return assessSnapshot({ ...snapshot, postgres }).verdict.reasons[0]?.fix;
  };
  expect(findFix({})).toContain('ALTER SYSTEM SET max_connections');

  const fix = findFix({ localSettings });
  expect(fix).toContain('Change max_connections in the command of db');
  expect(fix).not.toContain('ALTER SYSTEM');
});

test('only whole names of settings count, and never a password', () => {
  const args = ['--maxmemory', '1mb', '--port', '7000', '--requirepass', '--open-sesame'];
  expect(advise('redis', { args }, 'Raise maxmemory.')).toContain('command of db');
  const other = 'Check the port, maxmemory-policy and open-sesame.';
  expect(advise('redis', { args }, other)).toBe(other);
});
