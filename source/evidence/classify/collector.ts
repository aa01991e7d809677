/**
 * Collects the errors of a stack from the logs of its servers and clients and from Redis's counters, and decides for
 * each whether it is still going on. It also owns the readers of all logs, so that no line is fetched twice.
 *
 * An error is "recurring" while it keeps coming, and "unresolved" if it has stopped but nothing shows that it was
 * repaired. Times are by our clock. A log's times are by the engine's clock, which is `skewMs` ahead.
 */

import { StackError } from '../../base/errors.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { isObserver } from '../../base/topology.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { classifyErrorCounter, isSetupError } from '../../systems/advice/client-errors/classify.ts';
import {
  isGateway,
  isReplicaGone,
  listLoggingServers,
  listServers,
  noLogByAddress,
} from '../../systems/advice/client-errors/servers.ts';
import { isCrashLooping } from '../../systems/advice/facts-logs.ts';
import { takeOwnRefusal } from '../../systems/clients/own-statements.ts';
import { createReadQueue, LogSource, logWindowMs, type ReadLog } from '../observe/log-source.ts';
import { findSavedSubjects } from '../recoveries.ts';
import { ClassifiedLog } from './classified-log.ts';
import {
  createErrorList,
  type ErrorGroup,
  type ErrorOrigin,
  identifyGroup,
  isFailure,
  isRecurring,
  type RowState,
  toErrorRows,
} from './error-list.ts';
import { findServerErrors, type Occurrence } from './occurrences.ts';
import { minFailures } from './recurrence.ts';

/** An error explains an exit if it was logged at most this long before. */
const exitWindowMs = 3_000;
/** A failed request and its error are logged within this time of each other. */
const sameAttemptMs = 300;
/** A restarted client has got over its error once it has run for this long. */
const stableMs = 10_000;
/** The limit of `stableMs` for a client that starts slowly, because the verdict must clear within 30 s of a fix. */
const maxStableMs = 25_000;

export class ErrorCollector {
  /** The errors of failed requests, as set by `OutcomeWatch`. They never expire, as they show if those are repaired. */
  ofFailedRequests: readonly ErrorGroup[] = [];
  /** When a server last recovered, or another one began to lead. Earlier errors say nothing about the present. */
  recoveredAt = 0;
  readonly #now: () => number;
  /** Null if logs are read only on request. */
  readonly #onNewErrors: (() => void) | null;
  readonly #list = createErrorList();
  readonly #inTurn = createReadQueue();
  /** The logs that are searched for errors, by container name. */
  readonly #logs = new Map<string, ClassifiedLog>();
  /** The servers' logs that `#readOlderErrors` has handled. */
  readonly #withOlderErrors = new WeakSet<ClassifiedLog>();
  /** The other logs, which are read only on request, by container ID. */
  readonly #otherSources = new Map<string, LogSource>();
  /** The containers whose logs the screen follows. */
  #followedIds: readonly string[] = [];
  /** Redis's error counts at the previous poll, by member and run ID, because a restart resets them. */
  #counters = new Map<string, Readonly<Record<string, number>>>();
  #platform: Platform | null = null;
  #snapshot: Snapshot | null = null;

  constructor(now: () => number, onNewErrors: (() => void) | null) {
    this.#now = now;
    this.#onNewErrors = onNewErrors;
  }

  /** Takes note of each polled state. */
  follow(snapshot: Snapshot, platform: Platform, details: readonly ContainerDetails[]): void {
    if (platform !== this.#platform) this.stop();
    this.#platform = platform;
    this.#snapshot = snapshot;
    this.#countRedisErrors(snapshot);
    if (platform.logs !== undefined && !platform.lacks?.includes('logs'))
      this.#updateSources(snapshot, platform, details);
  }

  noteRecovery(at: number): void {
    this.recoveredAt = at;
  }

  /** Catches up with the logs of the servers and clients. Never rejects. */
  async read(): Promise<void> {
    await Promise.all([...this.#logs.values()].map(({ source }) => source.read()));
    await Promise.all([...this.#logs.values()].filter(({ side }) => side === 'server').map(this.#readOlderErrors));
  }

  /** Returns the last lines of any container of the stack. No line is fetched twice. */
  readonly readLog: ReadLog = async (details) => {
    if (this.#platform === null) throw new StackError('closed', 'the engine is not connected');
    return this.#findSource(this.#platform, details).readRecent();
  };

  /** Follows these containers' logs for the screen, and closes those that only the screen needed before. */
  followLogs(ids: readonly string[], allDetails: readonly ContainerDetails[]): ReadonlyMap<string, LogSource> {
    for (const id of this.#followedIds) if (!ids.includes(id)) this.#closeOtherSource(id);
    this.#followedIds = ids;

    const sources = new Map<string, LogSource>();
    if (this.#platform?.logs === undefined || this.#platform.lacks?.includes('logs')) return sources;
    for (const details of allDetails) {
      if (!ids.includes(details.container.id)) continue;
      const source = this.#findSource(this.#platform, details);
      source.details = details;
      void source.follow();
      sources.set(details.container.id, source);
    }
    return sources;
  }

  /** Returns a container's last lines, if its log is being read. */
  findLines({ container }: ContainerDetails): readonly TimedLine[] | undefined {
    const source = this.#logs.get(container.name)?.source;
    return source?.failure === null ? source.lines : undefined;
  }

  listAllLogs(): readonly ClassifiedLog[] {
    return [...this.#logs.values()];
  }

  listClientLogs(): readonly ClassifiedLog[] {
    return [...this.#logs.values()].filter(({ side }) => side === 'client');
  }

  /** Lists the services that a container's Compose file requires. */
  listDependencies(containerId: string): readonly string[] {
    return this.#snapshot?.containers.find(({ id }) => id === containerId)?.dependencies ?? [];
  }

  listRecurring(): readonly ErrorGroup[] {
    return this.#listGroups().filter((group) => this.#isRecurring(group));
  }

  /** Lists the errors that have stopped after several failures, although no log shows their end. The latest is first. */
  listUnresolved(): readonly ErrorGroup[] {
    return this.#listGroups()
      .filter((group) => !this.#isRecurring(group) && this.#isUnresolved(group))
      .reverse();
  }

  /** Lists the errors that were logged with a client's last failed request, and that have stopped. */
  listLastErrors({ lastFailure, source }: ClassifiedLog): readonly ErrorGroup[] {
    if (lastFailure === null) return [];
    const failedAt = lastFailure.at - source.skewMs;
    // The error need not be the group's last, because the user may have repeated the statement by hand since. The
    // group's `seconds` keep only one time for each second, so the comparison allows one second more.
    const coincides = ({ lastAt, seconds }: ErrorGroup): boolean =>
      lastAt > failedAt - sameAttemptMs && seconds.some(({ at }) => Math.abs(at - failedAt) < 1_000 + sameAttemptMs);
    return this.#listGroups().filter((group) => coincides(group) && !this.#isRecurring(group));
  }

  /**
   * Returns the errors for the report. An old unresolved one stays only if it is a failure, a client's last result,
   * or without any sign of success.
   */
  listRows(judge: Parameters<typeof toErrorRows>[3]): readonly ErrorRow[] {
    const findState = (group: ErrorGroup): RowState => {
      if (this.#isRecurring(group) || this.#keepsClientDown(group)) return { isOngoing: true };
      return {
        isOngoing: false,
        ...(this.#isLastResult(group) && { isLastResult: true }),
        ...(this.#isUnresolved(group) && { isUnresolved: true }),
      };
    };
    const rows = toErrorRows(this.#listGroups(), findState, this.#now(), judge);
    return rows.filter(
      (row) =>
        !row.isUnresolved ||
        row.isLastResult ||
        isFailure(row) ||
        row.outcome?.isUnproven ||
        this.#now() - row.lastAt < logWindowMs,
    );
  }

  /** Returns the time since which all servers have been ready, and none has recovered. */
  findServersStableSince(skewMs: number): number {
    return Math.max(this.recoveredAt, this.#findReadyAt(null, skewMs));
  }

  listUnchecked(): readonly string[] {
    const failed = [...this.#logs.values()].filter(({ source }) => source.failure !== null);
    return failed.map(({ name, source }) => sanitizeLine(`the errors in the log of ${name}: ${source.failure}`));
  }

  hasFailedRead(): boolean {
    return this.#logs.values().some(({ source }) => source.failure !== null && !source.isUnreadable);
  }

  /** Lists the errors that cannot be seen in full, although no read has failed. */
  listLimits(): readonly string[] {
    const sampled = [...this.#logs.values()].filter(({ source }) => source.isSampled).map(({ name }) => name);
    const servers = this.#snapshot === null ? [] : listLoggingServers(this.#snapshot);
    const listed = servers.filter(({ container }) => container === '').map(({ name }) => name);
    return [
      ...(sampled.length === 0 ? [] : [`rare errors of ${formatList(sampled)}: a log that grows so fast is sampled`]),
      ...(listed.length === 0 ? [] : [`errors in the log of ${formatList(listed)}: ${noLogByAddress}`]),
    ].map(sanitizeLine);
  }

  /** Returns the error with which an init script (docker-entrypoint-initdb.d) of this member ended, if any. */
  findInitError(member: string | null): string | null {
    return [...this.#logs.values()].find(({ name }) => name === member)?.initError ?? null;
  }

  stop(): void {
    for (const { source } of this.#logs.values()) source.stop();
    for (const source of this.#otherSources.values()) source.stop();
    this.#otherSources.clear();
    this.#logs.clear();
    this.#list.retain(() => false);
  }

  #findSource(platform: Platform, details: ContainerDetails): LogSource {
    const { id, name } = details.container;
    const classified = this.#logs.get(name)?.source;
    if (classified?.details.container.id === id) return classified;

    const source = this.#otherSources.get(id) ?? new LogSource(this.#createSourceOptions(platform, details));
    this.#otherSources.set(id, source);
    return source;
  }

  #closeOtherSource(id: string): void {
    this.#otherSources.get(id)?.stop();
    this.#otherSources.delete(id);
  }

  #updateSources(snapshot: Snapshot, platform: Platform, allDetails: readonly ContainerDetails[]): void {
    for (const id of this.#otherSources.keys())
      if (!allDetails.some(({ container }) => container.id === id)) this.#closeOtherSource(id);

    const wanted = listLogs(snapshot);
    for (const [container, log] of this.#logs) {
      if (wanted.some(({ id, name }) => id === log.details.container.id && name === log.name)) continue;
      log.source.stop();
      this.#logs.delete(container);
      // The container's errors are forgotten, because its replacement may have another configuration.
      this.#list.retain(({ origin }) => origin.container !== container);
    }

    for (const { id, ...kind } of wanted) {
      const details = allDetails.find(({ container }) => container.id === id);
      if (details === undefined) continue;

      const log =
        this.#logs.get(details.container.name) ??
        new ClassifiedLog({ ...this.#createSourceOptions(platform, details), ...kind, onErrors: this.#addErrors });
      this.#closeOtherSource(id);
      log.source.details = details;
      this.#logs.set(details.container.name, log);
      if (this.#onNewErrors !== null) void log.source.follow();
    }
  }

  /**
   * `peerLostAt` is when the last of the stopped containers with a known role has exited. A log is read from before
   * that time, to include the reaction to it.
   */
  #createSourceOptions(platform: Platform, details: ContainerDetails) {
    const stopped = (this.#snapshot?.containers ?? []).filter(({ role, state }) => role && state !== 'running');
    const peerLostAt = Math.max(0, ...stopped.map(({ finishedAt }) => finishedAt ?? 0)) || undefined;
    return { platform, details, now: this.#now, peerLostAt, inTurn: this.#inTurn };
  }

  readonly #addErrors = (log: ClassifiedLog, occurrences: readonly Occurrence[], hasUnreadPast: boolean): void => {
    const { skewMs } = log.source;
    for (const occurrence of occurrences) {
      // paws-top's own rejected logins are left out, unless the reason is a fault of the server.
      const mayBeOwn = occurrence.severity === 'FATAL' && occurrence.kind !== 'server-fault';
      if (mayBeOwn && takeOwnRefusal(occurrence.text, occurrence.at - skewMs)) continue;

      this.#list.add(this.#findOrigin(log, occurrence), occurrence, { hasUnreadPast });
    }
    this.#onNewErrors?.();
  };

  #findOrigin({ side, name, redact, details, source }: ClassifiedLog, occurrence: Occurrence): ErrorOrigin {
    const servers = this.#snapshot === null || side === 'server' ? [] : listServers(this.#snapshot, null);
    const member = side === 'server' ? name : (findMemberByAddress(servers, occurrence.address)?.name ?? null);
    const client = side === 'client' ? name : this.#nameClient(occurrence.clientAddress);
    return { side, member, client, container: details.container.name, skewMs: source.skewMs, redact };
  }

  /**
   * Only the last minutes of a server's log are read, but time alone must not change what an error means. So this adds
   * the older errors that an earlier command has examined, and those of a client's requests that still count as failed.
   */
  readonly #readOlderErrors = async (log: ClassifiedLog): Promise<void> => {
    if (this.#withOlderErrors.has(log)) return;
    this.#withOlderErrors.add(log);
    const { source, details } = log;
    const wasExamined = findSavedSubjects(details.container);
    const failedTimes = this.listClientLogs().flatMap(({ requests }) => requests.unresolved.map(({ at }) => at));
    if (wasExamined === null && failedTimes.every((at) => this.#now() - at < logWindowMs)) return;

    const older = findServerErrors(await source.readOlder());
    const recent = new Set(this.#listGroups().map(identifyGroup));
    for (const last of older) {
      const origin = this.#findOrigin(log, last);
      const subject = identifyGroup({ origin, last });
      const isOfRequest = failedTimes.some((at) => Math.abs(last.at - source.skewMs - at) < sameAttemptMs);
      if (!recent.has(subject) && (isOfRequest || wasExamined?.(subject))) this.#list.add(origin, last);
    }
  };

  #nameClient(address: string | undefined): string | null {
    if (address === undefined) return null;
    const hasAddress = ({ details }: ClassifiedLog) => details.networks.some((network) => network.address === address);
    return [...this.#logs.values()].find(hasAddress)?.name ?? sanitizeLine(address);
  }

  /** The counters have no times, so only their growth between two polls is listed. */
  #countRedisErrors({ redis, at }: Snapshot): void {
    const previous = this.#counters;
    this.#counters = new Map();
    for (const { name, container, reading } of redis ?? []) {
      if (reading.value === null) continue;
      const { runId, errorCounts = {} } = reading.value;
      const before = previous.get(name + runId);
      this.#counters.set(name + runId, errorCounts);
      if (before === undefined) continue;

      for (const [code, total] of Object.entries(errorCounts)) {
        const count = total - (before[code] ?? 0);
        if (count <= 0) continue;

        this.#list.add(
          { side: 'counter', member: name, client: null, container, skewMs: 0, redact: String },
          { ...classifyErrorCounter(code), at, signature: code, text: code, address: null, statement: null },
          { count },
        );
        this.#onNewErrors?.();
      }
    }
  }

  #listGroups(): readonly ErrorGroup[] {
    const isKept = (group: ErrorGroup): boolean =>
      this.#now() - group.lastAt < logWindowMs ||
      this.ofFailedRequests.includes(group) ||
      this.#hasMadeClientExit(group) ||
      this.#isUnresolved(group);
    return this.#list.retain(isKept);
  }

  /**
   * Returns the time before which an error may be due to a server that was starting, failing or being replaced. A
   * recovery does not count for an error of the set-up, which no failure of a server explains.
   */
  #findServersUpAt({ origin, last }: ErrorGroup): number {
    return Math.max(isSetupError(last.kind) ? 0 : this.recoveredAt, this.#findReadyAt(last.protocol, origin.skewMs));
  }

  /** Returns when the last server for this protocol started or became ready. Null stands for all protocols. */
  #findReadyAt(protocol: ErrorRow['protocol'], skewMs: number): number {
    const servers = new Set(this.#snapshot && listServers(this.#snapshot, protocol).map(({ container }) => container));
    const times = (this.#snapshot?.containers ?? [])
      .filter(({ name }) => servers.has(name))
      .flatMap(({ name, startedAt }) => [(startedAt ?? 0) - skewMs, this.#logs.get(name)?.readyAt ?? 0]);
    return Math.max(0, ...times);
  }

  #isRecurring(group: ErrorGroup): boolean {
    const log = this.#logs.get(group.origin.container);
    if (log !== undefined && log.details.container.state !== 'running') return false;
    if (this.#awaitsMigration(group)) return false;

    // A client that the user has restarted begins anew, unlike one that the engine keeps restarting.
    const startedAt = log?.details.container.restarts === 0 ? log.startedAt : 0;
    const since = Math.max(startedAt, group.repairedAt ?? 0, this.#findServersUpAt(group));
    return isRecurring(group, since, this.#now());
  }

  /** Whether a client's log ends with this error or, if it is an access log, its last failed request had the error. */
  #isLastResult({ origin, last, lastAt }: ErrorGroup): boolean {
    if (this.#snapshot !== null && isReplicaGone(last, this.#snapshot)) return false;
    const log = this.#logs.get(origin.container);
    if (log?.side !== 'client' || log.startedAt > lastAt || this.findServersStableSince(origin.skewMs) > lastAt)
      return false;

    const lastLine = log.responses.length > 0 ? log.lastFailure : log.source.lines.at(-1);
    return lastLine != null && Math.abs(lastLine.at - last.at) < sameAttemptMs;
  }

  /**
   * Whether the error has occurred several times since anything that may have ended it. A server's log rarely names the
   * client, and then the restart or the success of any client counts.
   */
  #isUnresolved(group: ErrorGroup): boolean {
    const { origin, seconds } = group;
    if (origin.side === 'counter' || !this.#isRunning(origin.container)) return false;
    if (origin.side === 'client' && !this.#isLastResult(group)) return false;
    if (this.#awaitsMigration(group)) return false;

    const clients = this.listClientLogs().filter(({ name }) => origin.client === null || name === origin.client);
    const endTimes = clients.flatMap(({ changedAt, requests }) => [changedAt, requests.servedAt]);
    const endedAt = Math.max(this.#findServersUpAt(group), ...endTimes);
    const failures = seconds.filter(({ at }) => at > endedAt).reduce((sum, { count }) => sum + count, 0);
    return failures >= minFailures;
  }

  #isRunning(container: string): boolean {
    return this.#logs.get(container)?.details.container.state === 'running';
  }

  /** Whether a migration may be about to create the table or other object that an error reports as missing. */
  #awaitsMigration({ last }: ErrorGroup): boolean {
    return last.kind === 'missing-object' && this.listAllLogs().some((log) => log.isNewMigration(this.#now()));
  }

  /** Whether a client has exited with this error, and has not run for long since. */
  #hasMadeClientExit(group: ErrorGroup): boolean {
    const { origin, last } = group;
    const details = this.#logs.get(origin.container)?.details;
    if (origin.side !== 'client' || details === undefined) return false;

    const { container } = details;
    if (container.state !== 'running') return hasExitedWith(container, last.at);
    return hasJustCrashedWith(details, group, this.#now() + origin.skewMs);
  }

  /**
   * Whether a client has exited with this error, and no start or recovery of its servers may have repaired that since.
   * An error of the set-up, such as a wrong password, counts for as long as the client is not running.
   */
  #keepsClientDown(group: ErrorGroup): boolean {
    if (!this.#hasMadeClientExit(group)) return false;
    if (isSetupError(group.last.kind) && !this.#isRunning(group.origin.container)) return true;
    return group.lastAt > this.#findServersUpAt(group);
  }
}

/** Whether the engine has restarted a running client after this error, too recently to tell that it now works. */
export function hasJustCrashedWith(
  { container, lastExitAt }: ContainerDetails,
  { last, seconds }: ErrorGroup,
  now: number,
): boolean {
  const { restarts, startedAt } = container;
  if (restarts === 0 || startedAt === null || lastExitAt === undefined) return false;
  if (lastExitAt - last.at >= exitWindowMs) return false;

  const uptimeMs = now - startedAt;
  // An error of the present run has not made the client exit yet, so it counts only in a crash loop.
  if (last.at >= startedAt) return isCrashLooping(container, now) && uptimeMs < stableMs;

  // The pause between two crashes shows how long the client takes to get to its error.
  const pauseMs = (seconds.at(-1)?.at ?? 0) - (seconds.slice(-2)[0]?.at ?? 0);
  return uptimeMs < Math.min(maxStableMs, stableMs + pauseMs);
}

/**
 * Whether a container failed by itself just after it logged a line. 130, 137 and 143 are the signals that stop it.
 * Unlike in `isErrorExit`, 255 counts, because PHP exits with it after a fatal error.
 */
export function hasExitedWith(
  { state, exitCode, finishedAt }: ContainerDetails['container'],
  loggedAt: number,
): boolean {
  const hasFailed = state === 'restarting' || (state === 'exited' && ![0, 130, 137, 143].includes(exitCode ?? 0));
  return hasFailed && (finishedAt ?? loggedAt) - loggedAt < exitWindowMs;
}

type WantedLog = Readonly<{ id: string; name: string; side: ClassifiedLog['side']; hasOnlyAnswers?: boolean }>;

/**
 * Lists the logs that may have errors of clients. They are read in turns, so the servers come first, and
 * then the clients with published ports. The role `backend` is the included stack's sample application.
 */
function listLogs(snapshot: Snapshot): readonly WantedLog[] {
  const servers = listLoggingServers(snapshot);
  const logs = [];
  const publishedFirst = snapshot.containers.toSorted((a, b) => Number(!a.ports) - Number(!b.ports));
  for (const container of publishedFirst) {
    const { id, role, state } = container;
    if (state === 'missing' || state === 'created') continue;

    // A gateway's other lines are about health checks, which fail by design.
    const hasOnlyAnswers = isGateway(container, snapshot);
    const isClient = role === null || role === 'backend' || hasOnlyAnswers;
    const server = servers.findLast((member) => member.container === container.name);
    if (server !== undefined) logs.unshift({ id, name: server.name, side: 'server' as const });
    // Monitors probe servers that may not exist, and log shippers repeat the lines of others.
    else if (isClient && !isObserver(container))
      logs.push({ id, name: formatContainerLabel(container), side: 'client' as const, hasOnlyAnswers });
  }
  return logs;
}
