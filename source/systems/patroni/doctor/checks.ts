import { isUnknownRecord, recordOrEmpty } from '../../../base/fields.ts';
import { formatBytes, formatDuration, formatList } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { countSystemMembers, listProbeResults } from '../../advice/facts-state.ts';
import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import { createFinding, type DoctorCheck, restateVerdict } from '../../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import { loadPostgresDoctor } from '../../postgres/index.ts';
import { taggedReplicaReasons } from '../failover-candidates.ts';
import { describeSlotLoss, slotsLostByFailover } from '../logical-slots.ts';
import { parsePatroniSettings } from '../probes/settings.ts';
import { toSlotName } from '../rows.ts';
import type { PatroniFacts, PatroniSettings } from '../types.ts';
import { nonStreamingReplicas, patroniStreamCheck } from './checks-streams.ts';

const { createArchiveCheck, createSlotCheck } = await loadPostgresDoctor();

const docs = 'https://patroni.readthedocs.io/en/latest';

export const patroniChecks: readonly DoctorCheck[] = [
  {
    id: 'patroni.ttl-rule',
    area: 'patroni',
    what: 'ttl gives the leader enough time to renew its key',
    why: 'If ttl is too short, the leader key can expire while the leader retries an etcd request, causing a needless demotion.',
    fix: 'Raise ttl, or lower retry_timeout, until loop_wait + 2 × retry_timeout ≤ ttl: patronictl edit-config --set ttl=…',
    source: `${docs}/dynamic_configuration.html (loop_wait + 2 * retry_timeout <= ttl)`,
    find: (facts) => checkSettings(facts, checkTtlRule),
  },
  {
    id: 'patroni.async',
    area: 'patroni',
    what: 'a failover loses no acknowledged writes',
    why: 'Without synchronous mode, a replica that lacks the newest writes may be promoted, and those writes are lost.',
    fix: 'patronictl edit-config --set synchronous_mode=true',
    source: `${docs}/replication_modes.html (asynchronous mode durability)`,
    find: (facts) => (countSystemMembers(facts, 'patroni') < 2 ? [] : checkSettings(facts, checkAsyncReplication)),
  },
  {
    id: 'patroni.synchronous-commit',
    area: 'patroni',
    what: 'commits wait for the sync standby',
    why: 'If synchronous_commit is off or local, a commit is acknowledged before the standby has it, even in synchronous mode.',
    fix: 'patronictl edit-config --pg synchronous_commit=on',
    source: `${docs}/replication_modes.html (synchronous_commit)`,
    find: (facts) => checkSettings(facts, (settings) => checkSynchronousCommit(settings, facts.patroni)),
  },
  {
    id: 'patroni.rewind',
    area: 'patroni',
    what: 'a former leader can be turned back into a replica',
    why: 'After a failover the old leader often has writes that no other member has; without pg_rewind it cannot rejoin until it is reinitialised.',
    fix: 'patronictl edit-config --set postgresql.use_pg_rewind=true',
    source: `${docs}/dynamic_configuration.html (use_pg_rewind); postgresql.org/docs/current/app-pgrewind.html`,
    find: ({ patroni }) => [...checkRewindEnabled(patroni), ...patroni.flatMap(checkRewindPrerequisites)],
  },
  {
    id: 'patroni.checksums',
    area: 'patroni',
    what: 'data checksums detect corrupt pages',
    why: 'Without checksums, a page that is corrupted on disk is served to clients and copied to replicas unnoticed.',
    fix: 'Add data-checksums to bootstrap.initdb for new clusters. For this one, plan a maintenance window with the manual of pg_checksums.',
    source: 'postgresql.org/docs/current/checksums.html',
    find: ({ patroni }) => patroni.flatMap(checkDataChecksums),
  },
  {
    id: 'patroni.pending-restart',
    area: 'patroni',
    what: 'no setting is waiting for a restart',
    why: 'A setting that is waiting for a restart takes effect unexpectedly at the next failover.',
    fix: 'Use the action "Restart pending", or run patronictl restart CLUSTER --pending.',
    source: `${docs}/rest_api.html (pending_restart)`,
    find: ({ patroni }) => patroni.flatMap(checkPendingRestart),
  },
  {
    id: 'patroni.paused',
    area: 'patroni',
    what: 'automatic failover is on',
    why: 'In maintenance mode, no replica is promoted when the leader fails.',
    fix: 'Use the action "Maintenance off", or run patronictl resume.',
    source: `${docs}/pause.html`,
    find: (facts) => restateVerdict(facts, 'patroni.maintenance', 'bad', 'GET /config: pause'),
  },
  {
    id: 'patroni.nofailover',
    area: 'patroni',
    what: 'a replica is a failover candidate',
    why: 'A member tagged nofailover is never promoted. If all replicas have the tag, failover is impossible.',
    fix: 'Remove the nofailover tag from the configuration of a replica and reload it.',
    source: `${docs}/yaml_configuration.html (tags)`,
    find: checkFailoverCandidates,
  },
  {
    id: 'patroni.patronictl',
    area: 'patroni',
    what: 'patronictl starts in the container',
    why: 'Some images lack Python modules that patronictl requires, such as ydiff or cdiff, and an outage is a bad time to find out.',
    fix: 'Install the module in the image, from the same source as Patroni. Until then, use the REST API.',
    source: 'https://github.com/patroni/patroni/issues/3104',
    find: ({ patroni }) => patroni.flatMap(checkPatronictl),
  },
  patroniStreamCheck,
  {
    id: 'patroni.timeline',
    area: 'patroni',
    what: 'all members are on one timeline',
    why: 'A replica that stays on another timeline receives no more writes and cannot take over.',
    fix: adviseOnTimeline('SERVICE'),
    source:
      'https://patroni.readthedocs.io/en/latest/rest_api.html (timeline); postgresql.org/docs/current/app-pgrewind.html',
    find: findDivergedTimelines,
  },
  createArchiveCheck('patroni'),
  createSlotCheck('patroni', (facts) => {
    const owners = findSlotOwners(facts);
    return facts.patroni.map(({ member, postgres, config }) => ({
      member,
      postgres,
      ownerOf: (slot) => owners.get(slot) ?? null,
      // A slot that Patroni's `slots` setting lists is dropped by removing it from that setting.
      howToDrop: (slot) => (slot.name in recordOrEmpty(config?.slots) ? patroniRiskyFixes.dropSlot.advise(slot) : null),
    }));
  }),
  {
    id: 'patroni.logical-slots',
    area: 'patroni',
    what: 'logical replication slots survive a failover',
    why: 'Without its slot, a subscriber or a change data capture tool misses changes and must start over from a new snapshot.',
    fix: 'Add the slot to the `slots` setting: patronictl edit-config',
    source: 'https://patroni.readthedocs.io/en/latest/dynamic_configuration.html (slots)',
    find({ stackState, patroni }) {
      if (stackState === null) return [];
      const fix = adviseOnLogicalSlots(slotsLostByFailover(stackState), patroni);
      const how = 'select * from pg_replication_slots; GET /config: slots';
      return describeSlotLoss(stackState).map((text) =>
        createFinding('patroni.logical-slots', 'warning', null, text, how, fix),
      );
    },
  },
];

/** Runs `check` on the dynamic configuration. It is cluster-wide, so any member's copy will do. */
function checkSettings(
  { patroni }: DoctorFacts,
  check: (settings: PatroniSettings, config: Readonly<Record<string, unknown>>) => readonly Finding[],
): readonly Finding[] {
  const config = patroni.find((member) => member.config !== null)?.config;
  if (!isUnknownRecord(config)) return [];
  const settings = parsePatroniSettings(config);
  return settings === null ? [] : check(settings, config);
}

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

function checkSynchronousCommit(
  { synchronousMode }: PatroniSettings,
  patroni: readonly PatroniFacts[],
): readonly Finding[] {
  if (synchronousMode === 'off') return [];
  return patroni.flatMap(({ member, postgres }) => {
    const value = postgres?.settings.synchronous_commit;
    if (value !== 'off' && value !== 'local') return [];
    const text = `synchronous_commit is ${value}, so synchronous mode does not prevent data loss`;
    return [createFinding('patroni.synchronous-commit', 'bad', member, text, 'show synchronous_commit')];
  });
}

function checkRewindEnabled(patroni: readonly PatroniFacts[]): readonly Finding[] {
  const names = patroni.filter(({ usesRewind }) => usesRewind === false).map(({ member }) => member);
  if (names.length === 0) return [];
  const text = `pg_rewind is not used by ${formatList(names)}`;
  return [createFinding('patroni.rewind', 'warning', null, text, 'GET /config: postgresql.use_pg_rewind')];
}

function checkRewindPrerequisites({ member, usesRewind, postgres }: PatroniFacts): readonly Finding[] {
  if (usesRewind !== true || postgres === null || postgres.dataChecksums || postgres.walLogHints) return [];
  const text = 'pg_rewind requires data checksums or wal_log_hints, but both are off';
  const fix = 'Run patronictl edit-config --pg wal_log_hints=on, then restart the members.';
  return [createFinding('patroni.rewind', 'bad', member, text, 'show data_checksums; show wal_log_hints', fix)];
}

function checkDataChecksums({ member, postgres }: PatroniFacts): readonly Finding[] {
  if (postgres === null || postgres.dataChecksums) return [];
  return [createFinding('patroni.checksums', 'warning', member, 'data checksums are off', 'show data_checksums')];
}

function checkPendingRestart({ member, pendingRestart }: PatroniFacts): readonly Finding[] {
  if (pendingRestart === null) return [];
  const changes = Object.entries(pendingRestart).map(([name, change]) => `${name} ${change.old} → ${change.new}`);
  const text = changes.length === 0 ? 'a restart is pending' : `a restart is pending: ${formatList(changes)}`;
  return [createFinding('patroni.pending-restart', 'warning', member, text, 'GET /patroni: pending_restart')];
}

function checkFailoverCandidates(facts: DoctorFacts): readonly Finding[] {
  const isLeader = (role: string) => /^(primary|master|standby_leader)$/.test(role);
  const results = listProbeResults(facts, 'patroni');
  const replicas = results.filter(({ status }) => !isLeader(status.role));

  // The nofailover tag is a problem only if every replica has it. If there is a leader and a member does not answer,
  // that member may be a replica without the tag, so report nothing.
  const isSomeMemberSilent = results.length < countSystemMembers(facts, 'patroni');
  const hasLeader = facts.stackState?.report.patroni?.leader != null;
  if (isSomeMemberSilent && hasLeader) return [];

  const reasons = taggedReplicaReasons(replicas.map(({ member, status }) => ({ name: member, tags: status.tags })));
  return reasons.map(({ code, text, fix }) => createFinding(code, 'bad', null, text, 'GET /patroni: tags', fix));
}

function checkPatronictl({ member, patronictl }: PatroniFacts): readonly Finding[] {
  if (patronictl === null || patronictl.works) return [];
  const [, module] = /No module named '?([\w.]+)'?/.exec(patronictl.lastOutputLine) ?? [];
  const cause = module === undefined ? patronictl.lastOutputLine : `the Python module ${module} is missing`;
  const text = `patronictl does not start: ${cause}`;
  return [createFinding('patroni.patronictl', 'warning', member, text, 'patronictl version, in its container')];
}

export function adviseOnLogicalSlots(names: readonly string[], patroni: readonly PatroniFacts[]): string {
  const slots = patroni.flatMap(({ postgres }) => postgres?.slots ?? []);
  const flags = names.flatMap((name) => {
    const slot = slots.find((candidate) => candidate.name === name);
    const settings = ['type=logical', `database=${slot?.database ?? 'DATABASE'}`, `plugin=${slot?.plugin ?? 'PLUGIN'}`];
    return settings.map((setting) => shell`--set ${`slots.${name}.${setting}`}`);
  });
  return `Let Patroni copy each slot to the replicas:\npatronictl edit-config ${flags.join(' ')}`;
}

function adviseOnTimeline(member: string): string {
  return `A replica follows by itself once it can stream and replay. Its log says why it cannot: ${shell`paws-top logs ${member}`}`;
}

/** Reports the replicas that are stuck on another timeline than the leader's. This needs exactly one primary to compare with. */
function findDivergedTimelines(facts: DoctorFacts): readonly Finding[] {
  const { patroni } = facts;
  const leaders = patroni.filter(({ postgres }) => postgres?.inRecovery === false);
  const [leader] = leaders;
  const results = listProbeResults(facts, 'patroni');
  const leaderTimeline = results.find(({ member }) => member === leader?.member)?.status.timeline;
  if (leader === undefined || leaders.length > 1 || leaderTimeline == null) return [];

  const notStreaming = nonStreamingReplicas(facts.stackState).map(({ name }) => name);
  const diverged = results.filter(({ member, status: { timeline } }) => {
    if (timeline === null || timeline === leaderTimeline) return false;
    // A replica that streams on an older timeline is catching up.
    return timeline > leaderTimeline || notStreaming.includes(member);
  });

  const streamProblems = patroniStreamCheck.find(facts);
  return diverged.map(({ member, status: { timeline, state } }) => {
    const text = `the replica is on timeline ${timeline} (state: ${state}), but the leader ${leader.member} is on ${leaderTimeline}`;
    const finding = createFinding(
      'patroni.old-timeline',
      'bad',
      member,
      text,
      'GET /patroni: timeline',
      adviseOnTimeline(member),
    );
    const cause = streamProblems.find((problem) => problem.member === member);
    return cause === undefined ? finding : { ...finding, cause: { code: cause.code, member } };
  });
}

/** Maps slot names to members, including members that are stopped or belong to other profiles. */
function findSlotOwners({ stackState, patroni, compose }: DoctorFacts): ReadonlyMap<string, string> {
  const owners = new Map<string, string>();
  for (const { name } of compose?.file.services ?? []) owners.set(toSlotName(name), name);
  for (const { member } of patroni) owners.set(toSlotName(member), member);
  for (const { name, reading } of stackState?.snapshot.patroni ?? []) {
    const patroniName = reading.value?.name || name;
    owners.set(toSlotName(patroniName), name);
  }
  return owners;
}
