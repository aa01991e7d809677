/**
 * Finds out whether the clients' work gets done. The logs show only that errors occur, so while they do, this takes
 * samples of four things, and passes them to the pure functions in judge/:
 * - statements: PostgreSQL's table counters and system catalog, for each statement that fails
 * - commands: Redis's counts of failed and successful commands
 * - listeners: whether a client that keeps logging a wait has opened a port
 * - hops: whether a client can reach the other services that it has failed to connect to
 *
 * An outcome is "open" while further samples may still decide it. A "group" is all occurrences of one error in one log,
 * and a "series" is the samples of one subject. The "catalog" is PostgreSQL's system catalog, whose `causeState` tells
 * whether an error's cause, such as a missing table, is still `in-place` or is `gone`.
 */

import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ProbedMember } from '../model/by-system.ts';
import type { ErrorRow } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import type { StackState } from '../model/view.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import { isConnectionError, isRoutineError } from '../systems/advice/client-errors/classify.ts';
import { withHttpProxy } from './advise/http-proxy.ts';
import type { ClassifiedLog } from './classify/classified-log.ts';
import type { ErrorCollector } from './classify/collector.ts';
import { type ErrorGroup, identifyGroup, isFailure, isSameError } from './classify/error-list.ts';
import { isLongRun, measureRun, minFailures } from './classify/recurrence.ts';
import type { Inspections } from './inspect.ts';
import {
  findFailingCommands,
  hasWaitedForSuccess,
  haveCommandsRecovered,
  isAboutKey,
  judgeKeyErrors,
  listHistoryWithoutProbes,
  listNeverSucceeded,
  mayCommandFail,
  minCommandFailures,
  noteRefusedCommands,
} from './judge/commands.ts';
import { toLastSeen } from './judge/last-seen.ts';
import { describeCause, ended, hasEnded, isUndecided, judgeOutcome, type OutcomeInput } from './judge/outcome.ts';
import { judgeRequests, noteErrorLines, noteRedirectLoop } from './judge/requests.ts';
import { judgeRounds } from './judge/rounds.ts';
import { findWait, judgeRefusals, judgeWait, type Period } from './judge/symptoms.ts';
import { findLeaderOf } from './leaders.ts';
import { checkHops, type HopReading, listHops } from './links/hops.ts';
import { hasAddress } from './links/stack.ts';
import type { ServiceObserver } from './observe/services.ts';
import { type CommandSeries, readStatementWork, Series, type StatementSeries } from './observe/work.ts';
import { hasRecovered, SavedCounters } from './recoveries.ts';
import { listWithUpstreams, type Peer, sameRequestMs } from './upstreams.ts';

type Context = StackState & {
  readonly platform: Platform;
  readonly details: readonly ContainerDetails[];
  readonly access: readonly MemberAccess[];
  readonly inspections: Inspections;
};

/** The time between two samples: while the outcome is open, once it is known, and while nothing fails. */
const intervalMs = { open: 1_500, known: 5_000, harmless: 30_000 };
const maxStatements = 6;

/**
 * Whether the only attempt to take a sample has failed. A second one is worth waiting for, because the server may just
 * have been slow, and nothing but its catalog can show the error's cause.
 */
const deservesRetry = ({ attempts, failure }: Series<unknown>): boolean => attempts === 1 && failure !== null;

/** Whether an error comes from a server that only counts its errors. PostgreSQL logs them instead. */
const isOfCountingServer = ({ protocol }: Pick<ErrorRow, 'protocol'>): boolean =>
  protocol !== null && protocol !== 'postgres';

export class OutcomeWatch {
  readonly #collector: ErrorCollector;
  readonly #services: ServiceObserver;
  readonly #now: () => number;
  /** The time at which errors are judged. For a single inspection, that is when the logs were read, and not `#now`. */
  readonly #judgedAt: () => number;
  /** The samples for each statement that fails. */
  #statements = new Map<ErrorGroup, StatementSeries>();
  /** The errors that no longer recur, but are not known to be repaired. */
  #stopped = new Set<ErrorGroup>();
  /** By member. `total` is the number of its errors when it was last asked. */
  readonly #commands = new Map<string, { readonly series: CommandSeries; total: number }>();
  readonly #listeners = new WeakMap<ClassifiedLog, Series<{ readonly isListening: boolean }>>();
  readonly #hops = new WeakMap<ClassifiedLog, Series<HopReading>>();

  constructor(collector: ErrorCollector, services: ServiceObserver, now: () => number, judgedAt: () => number) {
    this.#collector = collector;
    this.#services = services;
    this.#now = now;
    this.#judgedAt = judgedAt;
  }

  /** Takes the samples that are due. */
  async observe(context: Context): Promise<void> {
    const peers = this.#listPeers();
    for (const peer of peers) {
      const { log } = peer;
      const changedAt = this.#findUpstreamChangedAt(peer, peers);
      log.requests.changedAt = Math.max(changedAt, log.startedAt, this.#findPeriod(log).since);
    }
    await Promise.all([
      this.#observeStatements(context),
      this.#observeCommands(context),
      this.#observeListeners(context),
      this.#observeHops(context),
    ]);
  }

  /** Whether further samples may change the verdict. */
  isOpen(): boolean {
    if ([...this.#statements.values()].some(deservesRetry)) return true;

    const hasOpenCommand = [...this.#commands].some(
      ([member, { series }]) =>
        mayCommandFail(this.#listSinceRecovery(series.samples)) || this.#mayDisproveRefusals(member, series),
    );
    const isOpen = hasOpenCommand || [...this.#statements.keys()].some((group) => this.#isStatementOpen(group));
    // Once any work is known to fail, the other outcomes cannot change the verdict.
    return isOpen && !this.listRows().some(({ outcome }) => outcome?.result === 'failing');
  }

  /** Lists the errors with their outcomes. The row of a failing Redis command replaces that of its bare error count. */
  listRows(): readonly ErrorRow[] {
    const recovered = this.#listFailingClients().filter((log) => this.#hasClientRecovered(log));
    const belongsToRecoveredClient = ({ client, outcome, isUnresolved, isLastResult }: ErrorRow): boolean =>
      Boolean(isUnresolved || isLastResult) && recovered.some(({ name }) => name === (outcome?.client ?? client));
    const rows = this.#collector
      .listRows((group, { client, isOngoing }) => judgeOutcome({ ...this.#toOutcomeInput(group, client), isOngoing }))
      .map((row) => (belongsToRecoveredClient(row) ? { ...row, outcome: ended } : row));
    const commands = [...this.#commands].flatMap(([member, { series }]) =>
      findFailingCommands(
        member,
        this.#listSinceRecovery(listHistoryWithoutProbes(series)),
        this.#judgedAt(),
        series.samples[0]?.at,
      ),
    );
    const isCounted = (row: ErrorRow): boolean =>
      commands.some(({ member, text }) => member === row.member && text === row.text);
    // Redis does not say whose command has failed, so a change of any client may have been the repair.
    const clients = this.#listRunningClients();
    return [
      ...commands.filter(({ isOngoing, lastAt }) => isOngoing || lastAt > this.#findChangedAt(clients)),
      ...rows.filter((row) => !isCounted(row)),
    ];
  }

  /**
   * Returns at most one finding for each client that fails requests, cannot reach a service, waits, or logs errors, and
   * one for each Redis server that has refused or keeps rejecting commands.
   */
  listSymptoms(): readonly Finding[] {
    const running = this.#listRunningClients();
    const peers = this.#listPeers();
    const anyChangedAt = this.#findChangedAt(running);
    const endTimes = new Map(running.map((log) => [log, this.#findEndedAt(log)]));
    const findings = peers.map((peer) => {
      const { log } = peer;
      const changedAt = this.#findUpstreamChangedAt(peer, peers);
      const period = this.#findPeriod(log);
      const isClosed = this.#listeners.get(log)?.samples.at(-1)?.isListening === false;
      const endedAt = endTimes.get(log) ?? 0;
      // A proxy fails at the same time as the application behind it. So if a client that has recovered last failed at
      // the same time as this one, this one may be repaired too. Passing Infinity as the time of the last change then
      // makes its failures count as older than a possible repair.
      const failedUntil = (log.requests.unresolved.at(-1)?.at ?? 0) + sameRequestMs;
      const sharesRepair = [...endTimes.values()].some((at) => at > 0 && Math.abs(at - failedUntil) <= sameRequestMs);
      const repairedAt = Math.max(period.since, this.#findHopRepairedAt(log), endedAt);
      const symptoms = [
        this.#judgeHops(log, changedAt),
        log.lastRefusal && judgeRefusals(log, this.#findDownstreamChangedAt(peer, peers)),
        this.#judgeRequests(log, period, sharesRepair ? Infinity : changedAt),
        isClosed ? judgeWait(log, running, period) : null,
        judgeRounds(log, { ...period, since: Math.max(repairedAt, changedAt) }),
        noteRedirectLoop(log, period, anyChangedAt),
        noteErrorLines(log, { ...period, since: repairedAt }),
      ].filter((symptom) => symptom !== null);
      // A note must not hide a problem.
      const worst =
        symptoms.find(({ level }) => level === 'degraded') ??
        symptoms.find(({ level }) => level !== 'ok') ??
        symptoms[0];
      return worst && withHttpProxy(worst, log, running);
    });
    return [...findings.filter((finding) => finding !== undefined), ...this.#listCommandDoubts()];
  }

  /** Lists what could not be checked, each as `WHAT: WHY`. */
  listUnchecked(rows: readonly ErrorRow[]): readonly string[] {
    const failures = new Map<string, string | null | undefined>();
    for (const [{ origin }, { failure }] of this.#statements)
      failures.set(`the failing statements on ${origin.member}`, failure);
    for (const [member, { series }] of this.#commands) {
      const isJudged = rows.some((row) => row.member === member && isFailure(row));
      const commands = isJudged ? [] : listNeverSucceeded(series.samples);
      failures.set(`the failing commands on ${member}`, series.failure);
      failures.set(`whether a client still needs these commands on ${member}`, commands.join(', ') || null);
    }
    for (const { kind, member, isOngoing, isUnresolved, outcome } of rows) {
      if (kind === 'read-only' && isUnresolved && outcome?.result === 'unknown' && this.#hasKeptRejecting(member))
        failures.set(
          `the writes that ${member ?? 'a replica'} has rejected`,
          'nothing shows whether they reached the primary',
        );
      if (isOngoing && outcome?.result === 'typed')
        failures.set(`the errors that a console keeps causing on ${member}`, 'it may be running a script that fails');
    }
    for (const log of this.#listRunningClients()) {
      failures.set(`whether ${log.name} listens`, this.#listeners.get(log)?.failure);
      failures.set(`the links of ${log.name} to other services`, this.#hops.get(log)?.failure);
    }
    const hops = this.#listRunningClients().flatMap((log) => this.#hops.get(log)?.samples.at(-1)?.unchecked ?? []);
    const messages = [...failures].filter(([, failure]) => failure != null).map((entry) => entry.join(': '));
    return [...messages, ...hops].map(sanitizeLine);
  }

  /** Leaves out the errors that already count as a failure, or that are judged by a client's log. */
  #listCommandDoubts(): readonly Finding[] {
    const doubts = [...this.#commands].map(([member, { series }]) => {
      const refusals = this.#noteRefusals(member, series);
      const keyErrors = this.#judgeKeyErrors(member, series);
      if (refusals === null && keyErrors === null) return null;

      const rows = this.listRows().filter((row) => isOfCountingServer(row) && (row.member ?? member) === member);
      if (rows.some((row) => row.kind === 'privilege' && isFailure(row))) return null;
      const isJudged = (row: ErrorRow): boolean => isFailure(row) || (row.isOngoing && row.log !== null);
      return rows.some((row) => isAboutKey(row.text) && isJudged(row)) ? refusals : (keyErrors ?? refusals);
    });
    return doubts.filter((doubt) => doubt !== null);
  }

  #judgeKeyErrors(member: string, series: CommandSeries): Finding | null {
    const since = Math.max(this.#collector.recoveredAt, this.#findChangedAt(this.#listRunningClients()));
    return judgeKeyErrors(member, series, { since, now: this.#judgedAt() });
  }

  #noteRefusals(member: string, series: CommandSeries): Finding | null {
    return noteRefusedCommands(member, listHistoryWithoutProbes(series), this.#judgedAt());
  }

  /** Whether the next samples may show that the refused commands work again. */
  #mayDisproveRefusals(member: string, series: CommandSeries): boolean {
    return series.failure === null && !hasWaitedForSuccess(series.samples) && this.#hasDoubt(member, series);
  }

  #hasDoubt(member: string, series: CommandSeries): boolean {
    return (this.#noteRefusals(member, series) ?? this.#judgeKeyErrors(member, series)) !== null;
  }

  /** Whether a standby has rejected writes for longer than a client needs to find the primary by trying each server. */
  #hasKeptRejecting(member: string | null): boolean {
    return [...this.#stopped].some(({ origin, last, seconds }) => {
      const times = seconds
        .map(({ at }) => at)
        .filter((at) => at > this.#collector.findServersStableSince(origin.skewMs));
      return origin.member === member && last.kind === 'read-only' && isLongRun(measureRun(times));
    });
  }

  /** Returns when one of these services was last restarted or reloaded, or began to serve. */
  #findChangedAt(logs: readonly ClassifiedLog[]): number {
    const times = logs.map((log) => Math.max(log.changedAt, this.#services.findRecoveredAt(log.details.container.id)));
    return Math.max(0, ...times);
  }

  /** Returns when a service, or one that it needs, last changed. Those are looked up only if something has failed. */
  #findUpstreamChangedAt(peer: Peer, peers: readonly Peer[]): number {
    const { requests, responses, errorLines } = peer.log;
    const hasFailed =
      requests.unresolved.length + errorLines.connections.size + errorLines.lines.length > 0 ||
      responses.some(({ failed }) => failed > 0);
    return this.#findChangedAt((hasFailed ? listWithUpstreams(peer, peers) : [peer]).map(({ log }) => log));
  }

  /** Returns when a service, or one in front of it, last changed. A proxy sets the headers that a service may refuse. */
  #findDownstreamChangedAt(peer: Peer, peers: readonly Peer[]): number {
    const inFront = peers.filter((other) => listWithUpstreams(other, peers).includes(peer));
    return this.#findChangedAt(inFront.map(({ log }) => log));
  }

  #listPeers(): readonly Peer[] {
    const observations = new Map(this.#services.list().map((observed) => [observed.id, observed]));
    return this.#listRunningClients().map((log) => {
      const { id } = log.details.container;
      const moved = this.#hops.get(log)?.samples.at(-1)?.failure?.movedService;
      const dependencies = this.#collector.listDependencies(id).concat(moved ?? []);
      return { log, dependencies, observed: observations.get(id) };
    });
  }

  /** Returns the time up to which a client's failed requests are seen to have ended; 0 if they are not. */
  #findEndedAt(log: ClassifiedLog): number {
    return this.#hasClientRecovered(log) ? (log.requests.unresolved.at(-1)?.at ?? 0) + sameRequestMs : 0;
  }

  /** Returns the finding that a client cannot reach another service, with the age of its last failed connection. */
  #judgeHops(log: ClassifiedLog, changedAt: number): Finding | null {
    const failure = this.#hops.get(log)?.samples.at(-1)?.failure ?? null;
    // `failedAt` is null if the hop is known only from a proxy's label, and not from a failed connection.
    if (failure === null || failure.failedAt === null) return failure?.finding ?? null;
    // If the target has been replaced since, a client that looks its name up for each request has its new IP address.
    // Any other address has just been found to be wrong still, so only a change of the client itself can repair it.
    if (failure.failedAt < (failure.isMovable ? changedAt : this.#findChangedAt([log]))) return null;
    return toLastSeen(failure.finding, this.#judgedAt() - failure.failedAt, true);
  }

  #judgeRequests(log: ClassifiedLog, period: Period, changedAt: number): Finding | null {
    const errors = this.#listOwnErrors(log);
    const repairedAt = Math.max(0, ...errors.map(({ group }) => group.repairedAt ?? 0));
    const unrepaired = errors.find(({ samples }) => samples.at(-1)?.causeState === 'in-place');
    const isAnyStalled = this.#services.list().some(({ listeners }) => listeners?.stalls.length);
    // A command may have succeeded on another key, so Redis's counters only turn such a failure into a note.
    const isOfKey = errors.some(({ group }) => isAboutKey(group.last.text));
    const isGone = isOfKey ? this.#isRepairSeen(log) : this.#hasClientRecovered(log);
    const stateWithoutCatalog = isGone ? 'gone' : 'unknown';
    const finding = judgeRequests(log, period, {
      changedAt,
      repairedAt,
      isAnyStalled,
      cause: unrepaired ? 'in-place' : stateWithoutCatalog,
    });
    const cause = unrepaired && describeCause(unrepaired);
    if (finding === null || cause === undefined) return finding;

    const evidence = [cause.text, ...(finding.evidence ?? [])];
    return { ...finding, evidence, fix: `${cause.fix}\nThen repeat the request.` };
  }

  /** Lists the errors that were logged with a client's last failed request, except those known to be another's. */
  #listOwnErrors(log: ClassifiedLog): readonly OutcomeInput[] {
    const errors = this.#collector.listLastErrors(log).map((group) => this.#toOutcomeInput(group, group.origin.client));
    return errors.filter(({ client }) => client === null || client === log.name);
  }

  /** Returns the time up to which a client's failures were due to a target that it can reach now. */
  #findHopRepairedAt(log: ClassifiedLog): number {
    return (this.#hops.get(log)?.samples.at(-1)?.repairedFailureAt ?? 0) + sameRequestMs;
  }

  /** Whether a hop was repaired, or the user has repeated the request with success, since a client last failed. */
  #isRepairSeen(log: ClassifiedLog): boolean {
    const failedAt = log.requests.unresolved.at(-1)?.at ?? Infinity;
    return failedAt < this.#findHopRepairedAt(log) || hasRecovered(log.details.container, failedAt);
  }

  /**
   * Whether something other than its log shows that a client's last failed request would now succeed: a repaired hop, a
   * request that the user has repeated, Redis's counters, or PostgreSQL's counters or catalog.
   */
  #hasClientRecovered(log: ClassifiedLog): boolean {
    const failure = log.requests.unresolved.at(-1);
    if (failure === undefined) return false;
    if (this.#isRepairSeen(log)) return true;

    const errors = this.#listOwnErrors(log);
    const logged = errors.filter(({ group }) => group.origin.side === 'client');
    const ofRedis = logged.find(({ group }) => isOfCountingServer(group.last));
    if (ofRedis !== undefined) {
      const { unresolved } = log.requests;
      const servers = [...this.#commands.values()].map(({ series }) => series);
      return haveCommandsRecovered(servers, {
        error: ofRedis.group.last,
        count: Math.min(minFailures, unresolved.length, ofRedis.group.count),
        since: (unresolved[0] ?? failure).at - sameRequestMs,
        until: failure.at,
      });
    }
    // The samples belong to the server's record of an error, so that is matched with the client's.
    const isLogged = ({ group }: OutcomeInput): boolean => logged.some((own) => isSameError(group, own.group));
    return errors.some((error) => (error.client === log.name || isLogged(error)) && hasEnded(error));
  }

  #listSinceRecovery(samples: CommandSeries['samples']): CommandSeries['samples'] {
    return samples.filter(({ at }) => at > this.#collector.recoveredAt);
  }

  #listFailingClients(): readonly ClassifiedLog[] {
    return this.#listRunningClients().filter(({ requests }) => requests.unresolved.length >= minFailures);
  }

  #listRunningClients(): readonly ClassifiedLog[] {
    return this.#collector.listClientLogs().filter(({ details }) => details.container.state === 'running');
  }

  #findPeriod({ source }: ClassifiedLog): Period {
    return { since: this.#collector.findServersStableSince(source.skewMs), now: this.#judgedAt() };
  }

  #toOutcomeInput(group: ErrorGroup, loggedBy: string | null): OutcomeInput {
    const series = this.#statements.get(group);
    const samples = series?.samples ?? [];
    const clients = this.#listRunningClients();
    const address = samples.at(-1)?.session?.address ?? null;
    const client = loggedBy ?? clients.find(({ details }) => hasAddress(details, address))?.name ?? null;
    const history = samples.length === 0 ? [] : (series?.history ?? []);
    const isOngoing = !this.#stopped.has(group);
    const isSkipped = series === undefined && group.origin.side === 'server';
    return { group, client, clients, samples, history, isOngoing, isSampled: series?.failure === null, isSkipped };
  }

  #isStatementOpen(group: ErrorGroup): boolean {
    if (this.#stopped.has(group)) return false;

    const { kind } = group.last;
    return (
      (isRoutineError(kind) || kind === 'read-only') && isUndecided(this.#toOutcomeInput(group, group.origin.client))
    );
  }

  #isDue({ triedAt }: Series<unknown>, isOpen: boolean): boolean {
    return this.#now() - triedAt >= (isOpen ? intervalMs.open : intervalMs.known);
  }

  /**
   * Samples the most frequent failing statements, one after the other, so that they need only one connection. It also
   * tells the collector what the catalog shows: when an error was repaired.
   */
  async #observeStatements(context: Context): Promise<void> {
    const recurring = this.#collector.listRecurring().toSorted((a, b) => b.count - a.count);
    const lastErrors = this.#listFailingClients().flatMap((log) => this.#collector.listLastErrors(log));
    this.#stopped = new Set([...lastErrors, ...this.#collector.listUnresolved()]);
    const previous = this.#statements;
    this.#statements = new Map();
    for (const group of [...recurring, ...this.#stopped].filter(isAboutWork).slice(0, maxStatements)) {
      const server = findContainer(group.origin.container, context);
      if (server !== undefined)
        this.#statements.set(group, previous.get(group) ?? new SavedCounters(server, identifyGroup(group)));
    }

    for (const [group, series] of this.#statements) {
      const access = findServerToAsk(group, context);
      const load = access && context.inspections.get(access.member.system)?.loadStatementWork;
      const isOpen = deservesRetry(series) || this.#isStatementOpen(group);
      if (access === undefined || load === undefined || !this.#isDue(series, isOpen)) continue;
      if (this.#needsNoMoreSamples(group, series, lastErrors.includes(group))) continue;

      // The process ID means something only on the server that logged the error.
      const pid = access.member.name === group.origin.member ? group.last.pid : undefined;
      await series.add(this.#now(), () => readStatementWork(load, access, group.last, pid));
      // A server that has stopped answering must not hold us up once for each statement.
      if (series.failure !== null) break;

      const repairedAt = findRepairedAt(series);
      const ofClients = recurring.filter((other) => other.origin.side === 'client' && isSameError(group, other));
      for (const same of [group, ...ofClients]) same.repairedAt = repairedAt;
    }
    this.#collector.ofFailedRequests = lastErrors;
  }

  /**
   * An error that recurs always needs more samples. One that has stopped needs one after its last occurrence, and more
   * only while it has not been seen to end, and either came with a failed request or counts as a failure by itself.
   */
  #needsNoMoreSamples(group: ErrorGroup, series: StatementSeries, failsRequests: boolean): boolean {
    if (!this.#stopped.has(group) || (series.samples.at(-1)?.at ?? 0) <= group.lastAt) return false;
    const input = this.#toOutcomeInput(group, group.origin.client);
    const outcome = judgeOutcome(input);
    return hasEnded(input) || !(failsRequests || isFailure({ isUnresolved: true, kind: group.last.kind, outcome }));
  }

  async #observeHops({ platform, snapshot, details }: Context): Promise<void> {
    const containers = details.filter(({ container }) => snapshot.containers.some(({ id }) => id === container.id));
    const reads = this.#listRunningClients().map(async (log) => {
      const hops = listHops(log, containers);
      if (hops.length === 0 || platform.openFiles === undefined) return void this.#hops.delete(log);

      const series = this.#hops.get(log) ?? new Series();
      this.#hops.set(log, series);
      const last = series.samples.at(-1);
      const isFailing = last?.failure != null || (log.lastFailure !== null && !last?.repairedFailureAt);
      if (this.#now() - series.triedAt < (isFailing ? intervalMs.open : intervalMs.harmless)) return;
      const context = { platform, snapshot, containers, allContainers: details };
      await series.add(this.#now(), () => checkHops(log, hops, context));
    });
    await Promise.all(reads);
  }

  async #observeCommands(context: Context): Promise<void> {
    const { snapshot, access: allAccess, inspections } = context;
    const members = (snapshot.redis ?? []).filter(({ reading }) => reading.status === 'ok');
    for (const name of this.#commands.keys())
      if (!members.some((member) => member.name === name)) this.#commands.delete(name);

    // The recovery of a client whose requests fail shows in the commands that have failed, however rarely.
    const hasFailingClient = this.#listFailingClients().length > 0;
    const reads = members.map(async ({ name, container, reading }) => {
      const total = Object.values(reading.value?.errorCounts ?? {}).reduce((sum, count) => sum + count, 0);
      const access = allAccess.find(
        ({ member }) => member.name === name && inspections.get(member.system)?.countCommands,
      );
      const count = access && inspections.get(access.member.system)?.countCommands;
      if (access === undefined || count === undefined || total < (hasFailingClient ? 1 : minCommandFailures)) return;

      // Without a container, nothing would show whether saved counters are from the server's present run.
      const server = findContainer(container, context);
      const createSeries = (): CommandSeries => (server === undefined ? new Series() : new SavedCounters(server, name));
      const watched = this.#commands.get(name) ?? { series: createSeries(), total: 0 };
      this.#commands.set(name, watched);
      const isOpen = mayCommandFail(watched.series.samples) || this.#mayDisproveRefusals(name, watched.series);
      const isFailing =
        hasFailingClient ||
        findFailingCommands(name, listHistoryWithoutProbes(watched.series), this.#now()).length > 0 ||
        this.#hasDoubt(name, watched.series);
      // Without new errors, only an open outcome or the end of a failure is worth a sample.
      if ((total === watched.total && !isOpen && !isFailing) || !this.#isDue(watched.series, isOpen)) return;
      watched.total = total;
      await watched.series.add(this.#now(), () => count(access));
    });
    await Promise.all(reads);
  }

  async #observeListeners({ platform }: Context): Promise<void> {
    const waiting = this.#listRunningClients().filter((log) => findWait(log, this.#findPeriod(log)) !== null);
    const reads = waiting.map(async (log) => {
      const series = this.#listeners.get(log) ?? new Series();
      this.#listeners.set(log, series);
      if (!this.#isDue(series, false)) return;

      await series.add(this.#now(), async () => {
        const ports = await platform.listeningPorts?.({ id: log.details.container.id, pid: log.details.pid });
        if (ports == null) throw new StackError('precondition', 'the platform does not list its ports');
        return { isListening: ports.length > 0 };
      });
    });
    await Promise.all(reads);
  }
}

/** Returns when the catalog first showed that a cause, which it had shown before, is gone. */
function findRepairedAt({ history }: StatementSeries): number | undefined {
  const lastInPlace = history.findLastIndex(({ causeState }) => causeState === 'in-place');
  const next = lastInPlace < 0 ? undefined : history[lastInPlace + 1];
  return next?.causeState === 'gone' ? next.at : undefined;
}

const findContainer = (name: string, { details }: Context): ContainerDetails['container'] | undefined =>
  details.find(({ container }) => container.name === name)?.container;

/** Whether a server has logged this error for a statement or a timeout. A failed connection has no work to sample. */
function isAboutWork({ origin, last }: ErrorGroup): boolean {
  if (origin.side !== 'server' || last.severity === undefined || isConnectionError(last.kind)) return false;
  return last.statement !== null || last.text.endsWith(' timeout');
}

/**
 * Returns the server whose counters would show a statement's success, if it responds. For a write, that is the leader,
 * even if a replica has logged the error. For any other statement, it is the server that has logged it.
 */
function findServerToAsk(
  { origin, last }: ErrorGroup,
  { access, report, snapshot }: Context,
): MemberAccess | undefined {
  const own = access.find(({ member, postgres }) => member.name === origin.member && postgres !== null);
  if (own === undefined) return undefined;

  const { system } = own.member;
  const isWrite = last.kind === 'read-only' || /^\s*(?:insert|update|delete)\b/i.test(last.statement ?? '');
  const name = isWrite ? findLeaderOf(report, system, origin.member) : origin.member;
  return access.find(
    ({ member }) => member.system === system && member.name === name && isResponding(member, snapshot),
  );
}

function isResponding({ system, name }: MemberAccess['member'], snapshot: Context['snapshot']): boolean {
  const members: readonly ProbedMember<unknown>[] = snapshot[system] ?? [];
  return members.some((member) => member.name === name && member.reading.status === 'ok');
}
