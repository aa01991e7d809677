/** A split brain is left out, because stopping one of two leaders does repair it. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { levelRanks } from '../../source/base/levels.ts';
import type { SystemName } from '../../source/base/topology.ts';
import type { Report } from '../../source/model/report.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { systemNames } from '../../source/systems/by-system.ts';
import { haproxyMember, pgbouncerMember, proxySnapshot } from '../helpers/proxies.ts';
import * as h from '../helpers/snapshots.ts';
import * as plain from '../systems/postgres/servers.ts';

const proxied = proxySnapshot();
const fullMaster = h.withMemberStatus('redis', 'redis1', () => ({ full: 'memory' as const }));
const situations: Readonly<Record<string, Snapshot>> = {
  healthy: proxied,
  minimal: h.healthySnapshot({ profile: 'minimal' }),
  asynchronous: h.healthySnapshot({}, { syncMode: 'off', syncStandbys: [] }),
  'no Sentinels': h.healthySnapshot({}, { sentinel: 0 }),
  'no leader': h.noLeader(proxied),
  'no leader in etcd': h.leaderless('etcd1', 'etcd2', 'etcd3')(proxied),
  'read-only leader': h.postgres('patroni2', { readOnly: true })(proxied),
  'full master': fullMaster(proxied),
  'full master without Sentinels': fullMaster(h.healthySnapshot({}, { sentinel: 0 })),
  'proxy without a server': { ...proxied, haproxy: [haproxyMember(null)] },
  'paused pooler': { ...proxied, pgbouncer: [pgbouncerMember({}, { paused: true })] },
  standbys: plain.snapshotOf(plain.primary('db1'), plain.standby('db2', 'db1'), plain.standby('db3', 'db2')),
};

const listMembers = (snapshot: Snapshot): string[] =>
  systemNames.flatMap((system) => (snapshot[system] ?? []).map(({ name }) => name));

/** The screen remembers a stopped member's last answer. `status` never had one. */
function stop(snapshot: Snapshot, name: string, isRemembered: boolean): Snapshot {
  const system = systemNames.find((candidate) => snapshot[candidate]?.some((member) => member.name === name)) ?? 'etcd';
  const problem = { kind: 'not-running', message: 'its container is not running', cause: null, tookMs: null };
  const absent = { status: 'absent', problem, ...(!isRemembered && { value: null, at: null }) };
  const members = snapshot[system]?.map((member) => {
    if (member.name !== name) return member;
    const postgres = 'postgres' in member && { postgres: { ...member.postgres, ...absent } };
    return { ...member, reading: { ...member.reading, ...absent }, ...postgres };
  });
  return { ...h.stopped(name)(snapshot), [system]: members };
}

/** Once its last answering member stops, a silent one may be leading, so an outage is no longer certain. The report must say so. */
const isUnknown = (system: SystemName, report: Report): boolean =>
  report[system]?.members.every(({ reading }) => reading !== 'ok') === true &&
  report.verdict.reasons.some((finding) => finding.system === system && finding.level === 'unknown');

const troubles = { silent: h.silent, refusing: h.refusing, paused: h.paused, starting: h.starting };

test.each(Object.entries(situations))('one more stopped member never improves the verdict: %s', async (_, start) => {
  const names = listMembers(start);
  const trouble = fc.tuple(fc.constantFrom('silent', 'refusing', 'paused', 'starting'), fc.constantFrom(...names));
  const order = fc.shuffledSubarray(names, { minLength: names.length });

  const property = fc.property(
    fc.array(trouble, { maxLength: 2 }),
    order,
    fc.boolean(),
    (faults, stops, isRemembered) => {
      let snapshot = h.withChanges(start, ...faults.map(([kind, name]) => troubles[kind](name)));
      let before = assessSnapshot(snapshot);
      for (const name of stops) {
        snapshot = stop(snapshot, name, isRemembered);
        const after = assessSnapshot(snapshot);
        // Each system is compared too, because one that is down would hide the improvement of another.
        const known = systemNames.filter((system) => !isUnknown(system, after));
        const improved = known.filter(
          (system) => levelRanks[after[system]?.verdict ?? 'ok'] < levelRanks[before[system]?.verdict ?? 'ok'],
        );
        expect(improved, `after stopping ${name}`).toEqual([]);
        const best = known.length === systemNames.length ? before.verdict.level : 'degraded';
        expect(levelRanks[after.verdict.level]).toBeGreaterThanOrEqual(levelRanks[best]);
        before = after;
      }
      expect(before.verdict.level).toBe('down');
    },
  );
  await fc.assert(property, { numRuns: Number(process.env.PAWS_TEST_RUNS ?? 15) });
});
