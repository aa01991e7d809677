/** The rules about Patroni's settings. */

import { recordOrEmpty } from '../../../base/fields.ts';
import { formatBytes, formatDuration, formatList } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { createFinding, hasCode } from '../../contract/diagnosis/check.ts';
import { namesOf, type Rule, type RuleInput } from '../../contract/diagnosis/rule.ts';
import { loadPostgresRules } from '../../postgres/index.ts';
import { parsePatroniSettings } from '../probes/settings.ts';
import { adviseIfLocal, scopeOf } from '../setting-places.ts';
import type { PatroniSettings } from '../types.ts';
import { dynamicConfig, patronictlError, pendingChanges, usesRewindByFile } from './facts.ts';

const { postgresFacts } = await loadPostgresRules();

type Input = RuleInput<'patroni'>;

const docs = 'https://patroni.readthedocs.io/en/latest';

export const settingRules: readonly Rule<'patroni'>[] = [
  {
    when: 'doctor',
    id: 'patroni.ttl-rule',
    what: 'ttl gives the leader enough time to renew its key',
    why: 'If ttl is too short, the leader key can expire while the leader retries an etcd request, causing a needless demotion.',
    fix: 'Raise ttl, or lower retry_timeout, until loop_wait + 2 × retry_timeout ≤ ttl: patronictl edit-config --set ttl=…',
    source: `${docs}/dynamic_configuration.html (loop_wait + 2 * retry_timeout <= ttl)`,
    // The poll has the timings as Patroni corrects them, so it would never show a conflict.
    find: ({ members, readEach }) =>
      readEach(dynamicConfig, members)
        .slice(0, 1)
        .flatMap(({ value }) => parsePatroniSettings(value) ?? [])
        .flatMap(checkTtlRule),
  },
  {
    when: 'doctor',
    id: 'patroni.async',
    what: 'a failover loses no acknowledged writes',
    why: 'Without synchronous mode, a replica that lacks the newest writes may be promoted, and those writes are lost.',
    fix: 'patronictl edit-config --set synchronous_mode=true',
    source: `${docs}/replication_modes.html (asynchronous mode durability)`,
    find: (input) => (input.members.length < 2 ? [] : listSettings(input).flatMap(checkAsyncReplication)),
  },
  {
    when: 'doctor',
    id: 'patroni.synchronous-commit',
    what: 'commits wait for the sync standby',
    why: 'If synchronous_commit is off or local, a commit is acknowledged before the standby has it, even in synchronous mode.',
    fix: 'patronictl edit-config --pg synchronous_commit=on',
    source: `${docs}/replication_modes.html (synchronous_commit)`,
    find: checkSynchronousCommit,
  },
  {
    when: 'doctor',
    id: 'patroni.rewind',
    what: 'a former leader can be turned back into a replica',
    why: 'After a failover the old leader often has writes that no other member has; without pg_rewind it cannot rejoin until it is reinitialised.',
    fix: 'patronictl edit-config --set postgresql.use_pg_rewind=true',
    source: `${docs}/dynamic_configuration.html (use_pg_rewind); postgresql.org/docs/current/app-pgrewind.html`,
    find: checkRewind,
  },
  {
    when: 'doctor',
    id: 'patroni.checksums',
    what: 'data checksums detect corrupt pages',
    why: 'Without checksums, a page that is corrupted on disk is served to clients and copied to replicas unnoticed.',
    fix: 'Add data-checksums to bootstrap.initdb for new clusters. For this one, plan a maintenance window with the manual of pg_checksums.',
    source: 'postgresql.org/docs/current/checksums.html',
    find: ({ members, readEach }) =>
      readEach(postgresFacts, members)
        .filter(({ value }) => !value.dataChecksums)
        .map(({ name }) =>
          createFinding('patroni.checksums', 'warning', name, 'data checksums are off', 'show data_checksums'),
        ),
  },
  {
    when: 'doctor',
    id: 'patroni.pending-restart',
    what: 'no setting is waiting for a restart',
    why: 'A setting that is waiting for a restart takes effect unexpectedly at the next failover.',
    source: `${docs}/rest_api.html (pending_restart)`,
    find: checkPendingRestart,
  },
  {
    when: 'doctor',
    id: 'patroni.paused',
    what: 'automatic failover is on',
    why: 'In maintenance mode, no replica is promoted when the leader fails.',
    source: `${docs}/pause.html`,
    lists: hasCode('patroni.maintenance'),
    severity: 'bad',
  },
  {
    when: 'doctor',
    id: 'patroni.nofailover',
    what: 'a replica is a failover candidate',
    why: 'A member tagged nofailover is never promoted. If all replicas have the tag, failover is impossible.',
    source: `${docs}/yaml_configuration.html (tags)`,
    lists: ({ code, member }) => code === 'patroni.failover-obstacle' && member === undefined,
    severity: 'bad',
  },
  {
    when: 'doctor',
    id: 'patroni.patronictl',
    what: 'patronictl starts in the container',
    why: 'Some images lack Python modules that patronictl requires, such as ydiff or cdiff, and an outage is a bad time to find out.',
    fix: 'Install the module in the image, from the same source as Patroni. Until then, use the REST API.',
    source: 'https://github.com/patroni/patroni/issues/3104',
    find: checkPatronictl,
  },
];

/** The settings are the same for the whole cluster, so the first member's copy will do. */
const listSettings = ({ members }: Input): readonly PatroniSettings[] =>
  members.flatMap(({ status }) => status?.settings ?? []).slice(0, 1);

function checkTtlRule({ ttlMs, loopWaitMs, retryTimeoutMs }: PatroniSettings): readonly Finding[] {
  const minTtlMs = loopWaitMs + 2 * retryTimeoutMs;
  if (minTtlMs <= ttlMs) return [];
  const text =
    `ttl is ${formatDuration(ttlMs)}, but loop_wait ${formatDuration(loopWaitMs)} + 2 × retry_timeout ` +
    `${formatDuration(retryTimeoutMs)} is ${formatDuration(minTtlMs)}`;
  return [createFinding('patroni.ttl-rule', 'bad', null, text, 'GET /config')];
}

function checkAsyncReplication({ synchronousMode, maximumLagBytes, ttlMs }: PatroniSettings): readonly Finding[] {
  if (synchronousMode !== 'off') return [];
  const text =
    `replication is asynchronous: a failover may lose ${formatBytes(maximumLagBytes)} of WAL (maximum_lag_on_failover) ` +
    `plus the writes of the last ${formatDuration(ttlMs)} (ttl)`;
  return [createFinding('patroni.async', 'warning', null, text, 'GET /config: synchronous_mode is off')];
}

function checkSynchronousCommit(input: Input): readonly Finding[] {
  if (listSettings(input).every(({ synchronousMode }) => synchronousMode === 'off')) return [];
  return input.readEach(postgresFacts, input.members).flatMap(({ name, value: { settings } }) => {
    if (settings.synchronous_commit !== 'off' && settings.synchronous_commit !== 'local') return [];
    const text = `synchronous_commit is ${settings.synchronous_commit}, so synchronous mode does not prevent data loss`;
    const fix = adviseIfLocal('synchronous_commit', 'on', input.snapshot, name);
    return createFinding('patroni.synchronous-commit', 'bad', name, text, 'show synchronous_commit', fix);
  });
}

function checkRewind({ members, snapshot, read, readEach }: Input): readonly Finding[] {
  // In Patroni the member's file takes precedence, but it rarely has this setting.
  const settings = readEach(dynamicConfig, members).map((member) => {
    const shared = recordOrEmpty(member.value.postgresql).use_pg_rewind;
    return { ...member, usesRewind: typeof shared === 'boolean' ? shared : read(usesRewindByFile, member) };
  });
  const unable = readEach(postgresFacts, settings)
    .filter(({ usesRewind, value }) => usesRewind && !value.dataChecksums && !value.walLogHints)
    .map(({ name }) => {
      const text = 'pg_rewind requires data checksums or wal_log_hints, but both are off';
      const fix = 'Run patronictl edit-config --pg wal_log_hints=on, then restart the members.';
      return createFinding('patroni.rewind', 'bad', name, text, 'show data_checksums; show wal_log_hints', fix);
    });

  const without = namesOf(settings.filter(({ usesRewind }) => usesRewind === false));
  if (without.length === 0) return unable;
  const text = `pg_rewind is not used by ${formatList(without)}`;
  const how = 'GET /config: postgresql.use_pg_rewind';
  const fix = adviseIfLocal('use_pg_rewind', 'true', snapshot);
  return [createFinding('patroni.rewind', 'warning', null, text, how, fix), ...unable];
}

function checkPendingRestart({ members, read }: Input): readonly Finding[] {
  return members
    .filter(({ status }) => status?.pendingRestart)
    .map((member) => {
      const changes = read(pendingChanges, member) ?? [];
      const text = changes.length === 0 ? 'a restart is pending' : `a restart is pending: ${formatList(changes)}`;
      const command = shell`patronictl restart ${scopeOf([member.polled])} --pending`;
      const fix = `Use the action "Restart pending", or run ${command}.`;
      const how = 'GET /patroni: pending_restart';
      return createFinding('patroni.pending-restart', 'warning', member.name, text, how, fix);
    });
}

/** Tests each image once, because starting Python costs a third of a second of CPU time. */
function checkPatronictl({ members, read }: Input): readonly Finding[] {
  const running = members.filter(({ isRunning }) => isRunning);
  return [...Map.groupBy(running, ({ details }) => details?.container.image).values()].flatMap(([member]) => {
    const error = member === undefined ? null : read(patronictlError, member);
    if (member === undefined || error === null) return [];

    const [, module] = /No module named '?([\w.]+)'?/.exec(error) ?? [];
    const text = `patronictl does not start: ${module === undefined ? error : `the Python module ${module} is missing`}`;
    return createFinding('patroni.patronictl', 'warning', member.name, text, 'patronictl version, in its container');
  });
}
