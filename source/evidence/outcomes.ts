/** Decides when to observe the clients' work, and passes the observations to the judges. */

import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ProbedMember } from '../model/by-system.ts';
import type { ErrorRow } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import type { StackState } from '../model/view.ts';
import type { Platform } from '../platform/platform.ts';
import { isConnectionError, isRoutineError } from '../systems/advice/client-errors/classify.ts';
import type { ClassifiedLog } from './classify/classified-log.ts';
import type { ErrorCollector } from './classify/collector.ts';
import type { ErrorGroup } from './classify/error-list.ts';
import type { Inspections } from './inspect.ts';
import { findFailingCommands, mayCommandFail, minCommandFailures } from './judge/commands.ts';
import { isUnrepaired, listOwnErrors } from './judge/later-work.ts';
import { describeCause, isUndecided, judgeOutcome, type OutcomeInput, type SampledError } from './judge/outcome.ts';
import {
  findWait,
  hasFailedRepeatedly,
  judgeRefusals,
  judgeRequests,
  judgeWait,
  mayHideSuccesses,
  type Period,
} from './judge/symptoms.ts';
import { findLeaderOf } from './leaders.ts';
import { hasAddress } from './links/stack.ts';
import type { ServiceObserver } from './observe/services.ts';
import { type CommandSeries, readStatementWork, Series, type StatementSeries } from './observe/work.ts';
import { RecoveryWatch } from './recoveries.ts';

type Context = StackState & Readonly<{ platform: Platform; access: readonly MemberAccess[]; inspections: Inspections }>;

/** The time between two samples, while the outcome is open and once it is known. */
const intervalMs = { open: 1_500, known: 10_000 };
const maxStatements = 6;
/** After failed requests have stopped, this many samples are taken as if the outcome were open. */
const quickSamples = 3;

/** A busy server may only have been slow, and its catalog has the cause. */
const deservesRetry = ({ attempts, failure }: Series<unknown>): boolean => attempts === 1 && failure !== null;

export class OutcomeWatch {
  readonly #collector: ErrorCollector;
  readonly #services: ServiceObserver;
  readonly #recoveries: RecoveryWatch;
  readonly #now: () => number;
  readonly #judgedAt: () => number;
  #statements = new Map<ErrorGroup, StatementSeries>();
  /** Those of the statements that are only the last known result of a client. */
  #stopped = new Set<ErrorGroup>();
  /** By member. `total` is the number of its errors when it was last asked. */
  readonly #commands = new Map<string, { readonly series: CommandSeries; total: number }>();
  readonly #listeners = new WeakMap<ClassifiedLog, Series<{ readonly isListening: boolean }>>();

  constructor(collector: ErrorCollector, services: ServiceObserver, now: () => number, judgedAt: () => number) {
    this.#collector = collector;
    this.#services = services;
    this.#recoveries = new RecoveryWatch(now);
    this.#now = now;
    this.#judgedAt = judgedAt;
  }

  /** Takes the samples that are due. */
  async observe(context: Context): Promise<void> {
    await Promise.all([
      this.#observeStatements(context),
      this.#observeCommands(context),
      this.#observeListeners(context),
    ]);
    await this.#observeRecoveries(context);
  }

  /** Whether further samples may change the verdict. */
  isOpen(): boolean {
    if ([...this.#statements.values()].some(deservesRetry)) return true;

    const hasOpenCommand = [...this.#commands.keys()].some((member) => mayCommandFail(this.#listCounts(member)));
    const isOpen = hasOpenCommand || [...this.#statements.keys()].some((group) => this.#isStatementOpen(group));
    return isOpen && !this.listRows().some(({ outcome }) => outcome?.result === 'failing');
  }

  listRows(): readonly ErrorRow[] {
    const rows = this.#collector.listRows((group, client) => judgeOutcome(this.#describe(group, client)));
    const commands = [...this.#commands.keys()].flatMap((member) =>
      findFailingCommands(member, this.#listCounts(member), this.#judgedAt()),
    );
    const isCounted = (row: ErrorRow): boolean =>
      commands.some(({ member, text }) => member === row.member && text === row.text);
    return [...commands, ...rows.filter((row) => !isCounted(row))];
  }

  /** Lists the clients that fail their requests, or never start. */
  listSymptoms(): readonly Finding[] {
    const running = this.#listRunningClients();
    const changeTimes = running.map(({ details: { container }, source, reloadedAt }) => {
      // A restart by the engine repairs nothing.
      const startedAt = container.restarts === 0 ? (container.startedAt ?? 0) - source.skewMs : 0;
      return Math.max(startedAt, reloadedAt, this.#services.findRecoveredAt(container.id));
    });
    const changedAt = Math.max(0, ...changeTimes);
    const findings = running.map((log) => {
      const period = this.#findPeriod(log);
      const isClosed = this.#listeners.get(log)?.samples.at(-1)?.isListening === false;
      const symptoms = [
        judgeRefusals(log, period, changedAt),
        this.#judgeRequests(log, period, changedAt),
        isClosed ? judgeWait(log, running, period) : null,
      ].filter((symptom) => symptom !== null);
      // A note must not hide a problem.
      return symptoms.find(({ level }) => level !== 'ok') ?? symptoms[0];
    });
    return findings.filter((finding) => finding !== undefined);
  }

  listUnchecked(): readonly string[] {
    const failures = new Map<string, string | null | undefined>();
    for (const [{ origin }, { failure }] of this.#statements)
      failures.set(`the failing statements on ${origin.member}`, failure);
    for (const [member, { series }] of this.#commands)
      failures.set(`the failing commands on ${member}`, series.failure);
    for (const log of this.#listRunningClients())
      failures.set(`whether ${log.name} listens`, this.#listeners.get(log)?.failure);
    for (const log of this.#listSilentClients())
      failures.set(`whether ${log.name} has recovered`, this.#recoveries.findReadFailure(log));
    return [...failures].filter(([, failure]) => failure != null).map((entry) => sanitizeLine(entry.join(': ')));
  }

  #listSilentClients(): readonly ClassifiedLog[] {
    return this.#listRunningClients().filter((log) => mayHideSuccesses(log) && hasFailedRepeatedly(log));
  }

  #listOwnErrors(log: ClassifiedLog): readonly SampledError[] {
    const groups = this.#collector.listLastErrors(log);
    const errors = groups.map((group) => ({ group, samples: this.#statements.get(group)?.samples ?? [] }));
    return listOwnErrors(log, errors);
  }

  #judgeRequests(log: ClassifiedLog, period: Period, changedAt: number): Finding | null {
    const unrepaired = this.#listOwnErrors(log).filter((error) => isUnrepaired(log, error));
    const hasRecovered =
      mayHideSuccesses(log) && unrepaired.length === 0 && this.#recoveries.hasRecovered(log, period.now);
    const finding = judgeRequests(log, period, changedAt, hasRecovered);
    const confirmed = unrepaired.find(({ samples }) => samples.at(-1)?.isCauseInPlace);
    const cause = confirmed && describeCause(confirmed);
    if (finding === null || cause === undefined) return finding;

    const evidence = [cause.text, ...(finding.evidence ?? [])];
    return { ...finding, evidence, fix: `${cause.fix}\nThen repeat the request.` };
  }

  #listCounts(member: string): CommandSeries['samples'] {
    const since = this.#collector.recoveredAt;
    return this.#commands.get(member)?.series.samples.filter(({ at }) => at > since) ?? [];
  }

  #listRunningClients(): readonly ClassifiedLog[] {
    return this.#collector.listClientLogs().filter(({ details }) => details.container.state === 'running');
  }

  #findPeriod({ source }: ClassifiedLog): Period {
    return { since: this.#collector.findCalmSince(source.skewMs), now: this.#judgedAt() };
  }

  #describe(group: ErrorGroup, loggedBy: string | null): OutcomeInput {
    const series = this.#statements.get(group);
    const samples = series?.samples ?? [];
    const clients = this.#listRunningClients();
    const address = samples.at(-1)?.session?.address ?? null;
    const client = loggedBy ?? clients.find(({ details }) => hasAddress(details, address))?.name ?? null;
    return { group, client, clients, samples, isSampled: series?.failure === null };
  }

  #isStatementOpen(group: ErrorGroup): boolean {
    if (this.#stopped.has(group)) return false;

    const { kind } = group.last;
    return (isRoutineError(kind) || kind === 'read-only') && isUndecided(this.#describe(group, group.origin.client));
  }

  #isDue({ triedAt }: Series<unknown>, isOpen: boolean): boolean {
    return this.#now() - triedAt >= (isOpen ? intervalMs.open : intervalMs.known);
  }

  /** The queries take turns, so that they need only one connection. */
  async #observeStatements(context: Context): Promise<void> {
    const recurring = this.#collector.listRecurring().toSorted((a, b) => b.count - a.count);
    const failing = this.#listRunningClients().filter(hasFailedRepeatedly);
    this.#stopped = new Set(failing.flatMap((log) => this.#collector.listLastErrors(log)));
    const groups = [...recurring, ...this.#stopped].filter(isAboutWork).slice(0, maxStatements);
    this.#statements = new Map(groups.map((group) => [group, this.#statements.get(group) ?? new Series()]));
    for (const [group, series] of this.#statements) {
      const access = findServerToAsk(group, context);
      const load = access && context.inspections.get(access.member.system)?.loadStatementWork;
      // Only a sample from after the last failure shows what the client did next.
      const isOutdated = this.#stopped.has(group) && series.triedAt < group.lastAt + intervalMs.open;
      const isNew = this.#stopped.has(group) && series.attempts < quickSamples;
      const isOpen = isOutdated || isNew || deservesRetry(series) || this.#isStatementOpen(group);
      if (access === undefined || load === undefined || !this.#isDue(series, isOpen)) continue;

      const pid = access.member.name === group.origin.member ? group.last.pid : undefined;
      await series.add(this.#now(), () => readStatementWork(load, access, group.last, pid));
      // A server that has stopped answering must not hold us up once for each statement.
      if (series.failure !== null) break;
    }
  }

  async #observeRecoveries({ access, snapshot, inspections }: Context): Promise<void> {
    const counts = [...this.#commands.values()].map(({ series }) => series.samples.at(-1)?.commands ?? {});
    for (const log of this.#listSilentClients())
      await this.#recoveries.observe(log, this.#listOwnErrors(log), {
        servers: access.filter(({ member }) => isResponding(member, snapshot)),
        inspections,
        clients: this.#listRunningClients(),
        failedCommands: counts.flatMap(Object.keys),
        isDue: (series) => this.#isDue(series, series.attempts < quickSamples),
      });
  }

  async #observeCommands({ snapshot, access: allAccess, inspections }: Context): Promise<void> {
    const members = (snapshot.redis ?? []).filter(({ reading }) => reading.status === 'ok');
    for (const name of this.#commands.keys())
      if (!members.some((member) => member.name === name)) this.#commands.delete(name);

    // A silent client's recovery shows in the commands that have failed, however rarely.
    const minFailures = this.#listSilentClients().length > 0 ? 1 : minCommandFailures;
    const reads = members.map(async ({ name, reading }) => {
      const total = Object.values(reading.value?.errorCounts ?? {}).reduce((sum, count) => sum + count, 0);
      const access = allAccess.find(
        ({ member }) => member.name === name && inspections.get(member.system)?.countCommands,
      );
      const count = access && inspections.get(access.member.system)?.countCommands;
      if (access === undefined || count === undefined || total < minFailures) return;

      const watched = this.#commands.get(name) ?? { series: new Series(), total: 0 };
      this.#commands.set(name, watched);
      const isOpen = mayCommandFail(watched.series.samples);
      if ((total === watched.total && !isOpen) || !this.#isDue(watched.series, isOpen)) return;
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

/** A server that has run out of connections, or rejects a login, is not asked. */
function isAboutWork({ origin, last }: ErrorGroup): boolean {
  if (origin.side !== 'server' || last.severity === undefined || isConnectionError(last.kind)) return false;
  return last.statement !== null || last.text.endsWith(' timeout');
}

/** A write that a replica rejects may then succeed on its leader, so that is where to look. */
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
