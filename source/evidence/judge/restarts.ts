/**
 * A server that has crashed or restarted looks healthy seconds later. This file reports that it happened, and finds the
 * clients that have been failing ever since.
 */

import type { EventInput } from '../../base/events.ts';
import { formatDuration, sanitizeLine } from '../../base/format.ts';
import type { Member } from '../../base/topology.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Evidence, RestartEffect } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { listServers, listServingSystems } from '../../systems/advice/client-errors/servers.ts';
import { systemByName } from '../../systems/systems.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';
import { hasExitedWith } from '../classify/collector.ts';
import type { Crash } from '../classify/crashes.ts';
import { sumResponses } from '../classify/responses.ts';
import { logWindowMs } from '../observe/log-source.ts';

export type RestartInput = {
  readonly snapshot: Snapshot;
  readonly details: readonly ContainerDetails[];
  readonly logs: readonly ClassifiedLog[];
};

/** The time in which a server was away, by the engine's clock, which is `skewMs` ahead of ours. */
type Absence = { readonly server: Member; readonly from: number; readonly to: number; readonly isCrash: boolean };

/** A server disconnects its clients a little before it exits, and they notice its absence a little later. */
const marginMs = { before: 5_000, after: 15_000 };
const orphanFix =
  'Add init: true to its service. As PID 1, PostgreSQL takes the death of a process left by docker exec or a health check for a crash.';

/** Adds a note for each server that has crashed, and lists the clients that have failed since a crash or a restart. */
export function withRestarts(evidence: Evidence, input: RestartInput): Evidence {
  const servers = listServers(input.snapshot, null);
  const notes = servers.map((server) => noteCrashes(server, input)).filter((note) => note !== null);
  const absences = servers.flatMap((server) => listAbsences(server, input)).toSorted((a, b) => b.from - a.from);

  const restartEffects: RestartEffect[] = [];
  for (const log of input.logs.filter(({ side }) => side === 'client')) {
    const proven = absences.find((candidate) => hasFailedSince(candidate, log, evidence));
    const absence = proven ?? absences.find((candidate) => mayHaveFailedSince(candidate, log, evidence));
    if (absence === undefined) continue;
    const at = Math.round(absence.to - log.source.skewMs);
    const effect = { client: log.name, member: absence.server.name, at, isCrash: absence.isCrash };
    restartEffects.push(proven === undefined ? { ...effect, isUnconfirmed: true } : effect);
  }
  return {
    ...evidence,
    reasons: [...evidence.reasons, ...notes],
    ...(restartEffects.length > 0 && { restartEffects }),
  };
}

/** Returns the log of a PostgreSQL server. A proxy may share its container, and is told apart by having no leader. */
const findLog = ({ system, container }: Member, { logs }: RestartInput): ClassifiedLog | undefined =>
  listServingSystems('postgres').includes(system) && systemByName(system)?.leader !== undefined
    ? logs.find(({ details }) => details.container.name === container)
    : undefined;

function noteCrashes(server: Member, input: RestartInput): Finding | null {
  const log = findLog(server, input);
  const now = input.snapshot.at + (log?.source.skewMs ?? 0);
  // The kind `server` means that PostgreSQL was killed as a whole. That counts only without a manager, because Patroni
  // itself ends PostgreSQL without a checkpoint when it must demote it at once (patroni/ha.py, demote).
  const counts = ({ kind }: Crash): boolean => kind !== 'server' || server.system === 'postgres';
  const crashes = (log?.crashes ?? []).filter((crash) => counts(crash) && now - crash.recoveredAt < logWindowMs);
  const last = crashes.at(-1);
  if (last === undefined) return null;

  const what = crashes.length > 1 ? `${crashes.length} crashes, the last` : 'a crash';
  const ago = formatDuration(Math.max(1_000, now - last.recoveredAt));
  const effect = last.isStandby ? '' : ' and emptied any unlogged tables';
  const text = sanitizeLine(`${server.name} recovered from ${what} ${ago} ago, which ended all sessions${effect}`);
  const fix = last.kind === 'orphan' ? orphanFix : undefined;
  const note = createReason(`${server.system}.crash-recovery`, 'ok', server.name, text, fix);
  return { ...note, evidence: [sanitizeLine(`${server.name} logged: ${last.message}`)] };
}

/** Lists the recoveries that left the container running. The engine reports the others. */
export function listCrashEvents(input: RestartInput): readonly EventInput[] {
  return listServers(input.snapshot, 'postgres').flatMap((server) => {
    const log = findLog(server, input);
    const toOurClock = (at: number): number => Math.round(at - (log?.source.skewMs ?? 0));
    const crashes = (log?.crashes ?? []).filter(({ kind }) => kind !== 'server');
    return crashes.map(
      ({ at, recoveredAt, message, isStandby }): EventInput => ({
        at: toOurClock(at),
        source: server.system,
        subject: server.name,
        level: 'bad',
        code: `${server.system}.crashed`,
        text: sanitizeLine(`${server.name} crashed (${message.replace(/ \(PID \d+\)/, '')})`),
        mark: 'cause',
        recovery: { at: toOurClock(recoveredAt), wasOutage: !isStandby },
      }),
    );
  });
}

function listAbsences(server: Member, input: RestartInput): readonly Absence[] {
  const crashes = (findLog(server, input)?.crashes ?? []).filter(({ kind }) => kind !== 'server');
  const absences = crashes.map(({ at, recoveredAt }) => ({ server, from: at, to: recoveredAt, isCrash: true }));
  const details = input.details.find(({ container }) => container.name === server.container);
  // A container that has never exited may be a replacement. Compose creates it just before it stops the old one, so its
  // creation stands for the start of the absence.
  const from = details?.lastExitAt ?? details?.createdAt;
  const to = details?.container.startedAt;
  return from === undefined || to == null ? absences : [...absences, { server, from, to, isCrash: false }];
}

/** A client that started after the server had gone had no connection to lose. */
const hasStartedBefore = (time: number, { lastStartAt, container }: ContainerDetails): boolean =>
  (lastStartAt ?? container.startedAt ?? Infinity) < time;

/** Whether a client's present trouble, if it has any, began while its server was away. */
function hasFailedSince({ server, from, to }: Absence, log: ClassifiedLog, evidence: Evidence): boolean {
  if (!hasStartedBefore(from, log.details)) return false;

  const { container } = log.details;
  const { lines, skewMs } = log.source;
  const begin = from - marginMs.before;
  const isDuring = (at: number): boolean => at >= begin && at <= to + marginMs.after;
  const isLinked = evidence.links?.some(({ client, member }) => client === log.name && member === server.name) === true;
  const isAboutServer = ({ member, protocol }: ErrorRow): boolean =>
    member === null ? isLinked && listServingSystems(protocol).includes(server.system) : member === server.name;
  const errors = (evidence.errors ?? []).filter(({ client }) => client === log.name);
  const endsWithError = errors.some((error) => isAboutServer(error) && isDuring(error.lastAt + skewMs));
  if (container.state !== 'running') {
    const exitAt = container.finishedAt ?? 0;
    // A link is not enough with exit code 255, which Docker records after a reboot that has restarted the server too.
    const mayHaveLostServer = endsWithError || (isLinked && container.exitCode !== 255);
    return mayHaveLostServer && isDuring(exitAt) && hasExitedWith(container, exitAt);
  }

  const [oldestError] = errors.filter(({ isOngoing }) => isOngoing).toSorted((a, b) => a.firstAt - b.firstAt);
  if (oldestError !== undefined) {
    const errorBeganAt = oldestError.firstAt + skewMs;
    if (errorBeganAt < begin || mayHaveLaterCause(oldestError, to, log)) return false;
    if (isDuring(errorBeganAt)) return isAboutServer(oldestError);
  }
  // A program that has died under a file watcher logs nothing more.
  if (endsWithError && isDuring(lines.at(-1)?.at ?? 0)) return true;

  // No error dates the trouble, so the requests must: they worked before the absence, and have all failed since.
  const lastBefore = log.responses.findLast(({ at }) => at + skewMs < begin);
  const hadServed = log.responses.some(({ at, served }) => served > 0 && at + skewMs <= to);
  // Only the latest answers are kept, so the lost connection may be all that is left of the time before.
  const hadWorked = lastBefore === undefined ? hadServed || endsWithError : lastBefore.failed === 0;
  return isLinked && hadWorked && hasOnlyFailedAfter(to, log);
}

/** A table or privilege may have gone after the restart, if requests were served between the restart and the error. */
function mayHaveLaterCause(error: ErrorRow, restartedAt: number, { responses, source }: ClassifiedLog): boolean {
  if (error.kind !== 'missing-object' && error.kind !== 'privilege') return false;
  return responses.some(({ at, served }) => served > 0 && at + source.skewMs > restartedAt && at < error.firstAt);
}

function hasOnlyFailedAfter(time: number, { responses, source }: ClassifiedLog): boolean {
  const after = responses.filter(({ at }) => at + source.skewMs > time);
  return Boolean(after[0]?.failed) && sumResponses(after, 'served') === 0;
}

/** Whether a client fails and has no connection, but its log is too busy to show whether that began with the restart. */
function mayHaveFailedSince({ server, from, to }: Absence, log: ClassifiedLog, { links = [] }: Evidence): boolean {
  const { details, source, name } = log;
  // The server returned before the first line that was read, but within `logWindowMs` of the last one.
  const isUnread = (source.lines[0]?.at ?? 0) > to && to > (source.lines.at(-1)?.at ?? 0) - logWindowMs;
  const serverLinks = links.filter(({ client, member }) => client === name && member === server.name);
  const isUnconnected =
    serverLinks.length > 0 && serverLinks.every(({ connections, problem }) => connections === 0 && !problem);
  return hasStartedBefore(from, details) && isUnread && isUnconnected && hasOnlyFailedAfter(to, log);
}
