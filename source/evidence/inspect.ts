/** Runs one inspection: the checks that cost too much for every poll. inspector.ts decides when. */
import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import type { ErrorRow } from '../model/errors.ts';
import type { Evidence, FailoverRow } from '../model/evidence.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { Report } from '../model/report.ts';
import type { StackState } from '../model/view.ts';
import { clustersIn } from '../stack/clusters.ts';
import { listComponentDependencies, systemSupportedBy } from '../stack/components.ts';
import { judgeAttempts } from '../systems/advice/backlogs.ts';
import { systemNames } from '../systems/by-system.ts';
import type { ExaminedMember } from '../systems/clients/connection.ts';
import { createReadFailureCollector } from '../systems/clients/read-failures.ts';
import { isResponding, listRunningMembers } from '../systems/contract/diagnosis/examined-members.ts';
import type { Gauge, InspectionContext, SystemInspection } from '../systems/contract/diagnosis/inspection.ts';
import { systems } from '../systems/systems.ts';
import { createExplainer } from './explain/explain.ts';
import { findRepeatedAttempts } from './judge/attempts.ts';
import { createTrendTracker } from './judge/limits.ts';
import { isOneClientsPassword, isUnusedLogin } from './judge/links.ts';
import { findRecurrences, type MemberRecurrence, recurringLineReasons } from './judge/recurring-lines.ts';
import { listClusterLeaders } from './leaders.ts';
import { LinkInspection } from './links/links.ts';
import { type DiskSpace, findOnlyVolume, hasRoom, readLocalDiskSpace, runDf, toDiskGauge } from './observe/disk.ts';
import { describeUnprobedLogins, entryPointReasons, probeEntryPoint } from './observe/entry-points.ts';
import { observeRefusals } from './observe/listeners.ts';
import { logWindowMs, type ReadLog } from './observe/log-source.ts';
import { createReadCache } from './observe/reuse.ts';
import { createProxyCheck } from './observe/unknown-proxies.ts';
import { checkPrerequisites } from './prerequisites/prerequisites.ts';
import { InspectionFacts, type KeptFacts } from './rules/fact-reads.ts';
import { createKnownProblemCheck } from './rules/input.ts';
import { findCauses, findProblems } from './rules/run.ts';

/**
 * An inspection finds what polling cannot: it connects as a client, and reads disks, logs and what a failover needs.
 * Its input holds the results of polling only, without those of earlier inspections.
 */
export type InspectionInput = StackState &
  Pick<InspectionContext, 'platform' | 'access' | 'containers' | 'allContainers' | 'logins' | 'probesClients'> & {
    readonly readLog: ReadLog;
    readonly isReadOnly?: boolean;
    /** The errors of clients, which are read while the inspection runs. Never rejects. */
    readonly errors?: Promise<readonly ErrorRow[]>;
  };
export type Inspections = ReadonlyMap<SystemName, SystemInspection>;
export type InspectionOptions = {
  readonly now: () => number;
  readonly links?: LinkInspection;
  /** Adds the services and the clients' findings, which are kept current elsewhere but explained here. */
  readonly addClients?: (evidence: Evidence) => Evidence;
  /** Tells whether a drill has verified each cluster's failover. That is shown, but never changes the verdict. */
  readonly readFailovers: (context: Context) => Promise<readonly FailoverRow[]>;
};

const engineTimeoutMs = 2_000;
const probesOffText = 'client probes are off, so it is not checked whether new clients can log in and write';

/** Loads the inspections of the systems that the stack has, or of all systems. */
export async function loadInspections(state?: StackState): Promise<Inspections> {
  const names = systemNames.filter((system) => state === undefined || state.snapshot[system]?.length);
  const entries = names.map(async (name) => {
    const inspection = await systems[name].inspection?.();
    return [name, inspection ?? { log: {} }] as const;
  });
  return new Map(await Promise.all(entries));
}

/** Returns a function that inspects a stack. It remembers earlier results, for trends and to skip expensive reads. */
export function createStackInspection(options: InspectionOptions): StackInspection['inspect'] {
  const inspection = new StackInspection(options);
  return (input, inspections) => inspection.inspect(input, inspections);
}

class StackInspection {
  readonly #options: InspectionOptions;
  readonly #links: LinkInspection;
  readonly #checkProxies = createProxyCheck();
  readonly #explain = createExplainer();
  readonly #addTrends = createTrendTracker();
  readonly #keptFacts: KeptFacts = new Map();
  readonly #cachedDisks = createReadCache<DiskSpace>();
  readonly #cachedVolatileData = createReadCache<readonly Finding[]>();
  readonly #cachedLogs = createReadCache<LogResult>();

  constructor(options: InspectionOptions) {
    this.#options = options;
    this.#links = options.links ?? new LinkInspection();
  }

  /** Runs all checks at the same time, turns their results into findings, and then looks for their explanations. */
  async inspect(input: InspectionInput, inspections: Inspections): Promise<Evidence> {
    // Collects what could not be read, which the evidence lists as not checked.
    const unchecked = createReadFailureCollector();
    const clustersOf: Context['clustersOf'] = (system) => clustersIn(input.report, system).map(({ report }) => report);
    const context = {
      ...input,
      inspections,
      unchecked,
      clustersOf,
      facts: new InspectionFacts({ ...input, inspections, unchecked }, this.#keptFacts, this.#options.now()),
      hasKnownProblem: createKnownProblemCheck(input.report),
    };
    const pendingCauses = findCauses(context);
    const probes = new Map(
      [...inspections].map(([system, inspection]) => [system, this.#inspectSystem(system, inspection, context)]),
    );
    const [systemResults, { links, reasons: linkReasons }, proxies, logs, failovers, volatileData] = await Promise.all([
      Promise.all(probes.values()),
      this.#links.inspect(context, input.errors ?? Promise.resolve([]), probes),
      this.#checkProxies(context, input.errors ?? Promise.resolve([])),
      this.#readLogs(context),
      this.#options.readFailovers(context),
      this.#findVolatileData(context),
      pendingCauses,
    ]);
    if (input.probesClients === false) unchecked.add('the entry points: client probes are off');

    const causes = await pendingCauses;
    const refusals = await observeRefusals(context, links);
    const at = this.#options.now();
    const recurrences = logs.flatMap((log) => log.recurrences);
    const gauges = systemResults.flatMap((result) => result.gauges);
    const limits = this.#addTrends(gauges, at);
    const reasons = [
      ...limits.flatMap((row, index) => gauges[index]?.judge?.(row) ?? []),
      ...systemResults.flatMap(({ rows, knownErrors }) =>
        entryPointReasons(
          rows.filter((row) => !isUnusedLogin(row, links) && !isOneClientsPassword(row, links)),
          knownErrors,
        ),
      ),
      ...systemResults.flatMap((result) => result.reasons),
      ...linkReasons,
      ...proxies.reasons,
      ...volatileData,
      ...logs.flatMap((log) => log.findings),
      ...recurringLineReasons(recurrences, (system) => inspections.get(system)?.log, input.snapshot, at),
      ...(input.probesClients === false ? [createReason('engine.client-probes-off', 'ok', null, probesOffText)] : []),
    ];

    const entryPoints = [...systemResults, proxies].flatMap(({ rows }) => rows);
    const recurringLogLines = recurrences.map(({ obstacleOf: _, ...line }) => line);
    const notChecked = [...unchecked.messages(), ...describeUnprobedLogins(input, entryPoints)].map(sanitizeLine);
    const evidence = { at, entryPoints, limits, recurringLogLines, failovers, unchecked: notChecked, reasons };
    const inspected: Evidence = {
      ...evidence,
      ...(unchecked.hasFailure() && { hasFailedRead: true }),
      ...(causes.length > 0 && { causes }),
      ...(links.length > 0 && { links }),
      ...(refusals.length > 0 && { refusals }),
    };
    // The clients' findings and the services are explained too, but are not returned: watch.ts keeps them up to date,
    // and adds them itself.
    await input.errors;
    const { reasons: allReasons, services = [] } = this.#options.addClients?.(inspected) ?? inspected;
    const { services: _, ...explained } = await this.#explain(context, { ...inspected, reasons: allReasons, services });
    return { ...explained, reasons };
  }

  /** Probes one system's entry points, and checks its limits, its disks and whether a failover would work. */
  async #inspectSystem(system: SystemName, inspection: SystemInspection, shared: Context) {
    const members = listRunningMembers(system, shared);
    const context = { ...shared, members: members.filter((member) => isResponding(member, shared)) };
    const [{ rows, gauges, reasons }, disks] = await Promise.all([
      this.#probeSystem(system, inspection, context, members),
      Promise.all(members.map((member) => this.#readDisk(system, inspection, context, member))),
    ]);

    return {
      rows,
      gauges: [...gauges, ...disks.filter((disk) => disk !== null)].map((gauge) => ({ ...gauge, system })),
      knownErrors: inspection.knownErrors ?? [],
      reasons,
    };
  }

  /**
   * Runs the system's own inspection, probes the entry points that it lists, and then runs its rules.
   * `context.members` are those of the `running` members that respond.
   */
  async #probeSystem(
    system: SystemName,
    inspection: SystemInspection,
    context: InspectionContext,
    running: readonly ExaminedMember[],
  ): Promise<ProbeResult> {
    const { entryPoints = [], gauges = [], findings = [] } = (await inspection.inspect?.(context)) ?? {};
    const rows = await Promise.all(entryPoints.map((entry) => probeEntryPoint(system, entry, context)));
    // The facts are read after the probes, because a role's connection limit may leave no room for both.
    // Members on which a probe hung are left out, since this read would hang too.
    const hanging = rows.filter(({ hasTimedOut }) => hasTimedOut);
    const members = context.members.filter(
      ({ access }) => !hanging.some(({ member }) => member === access.member.name),
    );
    const [unmet, problems] = await Promise.all([
      checkPrerequisites(system, inspection.prerequisites ?? [], running, { ...context, members }, this.#options.now),
      findProblems(system, { ...context, members }),
    ]);
    return { rows, gauges, reasons: [...unmet, ...problems, ...findings] };
  }

  async #readDisk(system: SystemName, inspection: SystemInspection, context: Context, target: ExaminedMember) {
    const { platform, details, access } = target;
    const { name } = access.member;

    const read = async (): Promise<Gauge | null> => {
      if (details === null || inspection.dataDirectory === undefined) return null;
      const directory = (await inspection.dataDirectory(platform, details)) ?? findOnlyVolume(details);
      if (directory === null) throw new StackError('rejected.setting-unknown', 'its data directory is unknown');

      const isLeader = listClusterLeaders(context.report, system).includes(name);
      const stopsWrites = isLeader && inspection.needsDiskForWrites === true;
      const toGauge = (space: DiskSpace): Gauge => toDiskGauge(name, directory, space, stopsWrites);
      const local = await readLocalDiskSpace(platform, details, directory);
      if (local !== null) return toGauge(local);

      // An exec is expensive for the engine, so it is used only where a full disk would matter most.
      if (!isLeader && !context.hasKnownProblem(system, name)) {
        context.unchecked.add("the disks of healthy members that do not lead: that needs root on the engine's machine");
        return null;
      }
      const readSpace = () => runDf(platform, details, directory);
      return toGauge(await this.#cachedDisks([system, name], this.#options.now(), readSpace, hasRoom));
    };

    return context.unchecked.attempt(`the disk of ${name}`, read, engineTimeoutMs);
  }

  async #findVolatileData({ platform, containers, snapshot, report, unchecked }: Context): Promise<readonly Finding[]> {
    if (platform.storage === undefined || containers.every(({ origin }) => origin.isShipped)) return [];
    // The guard loads the clients of all systems.
    const { findVolatileData, isComposeServer } = await import('./observe/volatile-data.ts');
    const servers = containers.filter(isComposeServer);
    if (servers.length === 0) return [];
    const runs = servers.map(({ container }) => [container.id, container.startedAt]);
    const find = () => findVolatileData(platform, servers, { snapshot, report });
    const findIfDue = () => this.#cachedVolatileData(runs, this.#options.now(), find);
    return (await unchecked.attempt("whether the servers' data is in volumes", findIfDue)) ?? [];
  }

  async #readLogs(context: Context): Promise<readonly LogResult[]> {
    const { snapshot, inspections } = context;
    // Members log errors while a peer starts, so earlier lines say nothing about the stack as it is now.
    const startTimes = snapshot.containers.filter(({ role }) => role).map(({ startedAt }) => startedAt || 0);
    const lastStartAt = Math.max(0, ...startTimes);

    const members = [...inspections.keys()].flatMap((system) => listRunningMembers(system, context));
    const membersByContainer = Map.groupBy(members, ({ details }) => details);
    const reads = [...membersByContainer].map(([details, containerMembers]) =>
      this.#readLog(details, containerMembers, lastStartAt, context),
    );
    return (await Promise.all(reads)).filter((result) => result !== null);
  }

  /** A container may run several members. They share one log, which is attributed to the first of them. */
  async #readLog(
    details: ExaminedMember['details'],
    containerMembers: readonly ExaminedMember[],
    lastStartAt: number,
    { readLog, report, inspections, unchecked }: Context,
  ): Promise<LogResult | null> {
    const residents = containerMembers.map(({ access }) => access.member);
    const [first] = residents;
    if (details === null || first === undefined) return null;

    const isHealthy = residents.every(({ system }) => looksHealthy(system, report));
    const needsExplanation = report.verdict.reasons.some(
      (reason) =>
        reason.level !== 'ok' &&
        residents.some(({ system, name }) => system === reason.system && name === reason.member),
    );
    if (!isHealthy && !needsExplanation) {
      const { title } = systems[first.system];
      unchecked.add(`recurring errors in ${title}: while it is not healthy, logs are searched only for the cause`);
      return null;
    }

    const rules = residents.flatMap(({ system }) => inspections.get(system)?.log ?? []);

    const read = async (): Promise<LogResult> => {
      const { lines: recent, now: engineNow, skewMs } = await readLog(details);
      const lines = recent.filter(({ at }) => at >= Math.max(lastStartAt, engineNow - logWindowMs));
      const recurrences = findRecurrences(lines, rules, details.env, engineNow).map((line) => ({
        system: first.system,
        member: first.name,
        ...line,
        since: Math.round(line.since - skewMs),
        // The errors of an unhealthy member explain its state. They stay out of the verdict, which must clear when it recovers.
        affectsVerdict: isHealthy && line.affectsVerdict,
      }));
      const attempts = findRepeatedAttempts(lines, rules, engineNow);
      const findings = attempts.flatMap((repeated) => judgeAttempts(first.system, first.name, repeated));
      return { recurrences, findings };
    };

    const readIfDue = () => this.#cachedLogs([first.system, first.name], this.#options.now(), read, isQuiet);
    return unchecked.attempt(`the log of ${first.name}`, readIfDue, engineTimeoutMs);
  }
}

type Context = Omit<InspectionContext, 'members'> & Pick<InspectionInput, 'readLog'>;

type ProbeResult = {
  readonly rows: Evidence['entryPoints'];
  readonly gauges: readonly Gauge[];
  readonly reasons: readonly Finding[];
};

type LogResult = { readonly recurrences: readonly MemberRecurrence[]; readonly findings: readonly Finding[] };

const isQuiet = ({ recurrences, findings }: LogResult): boolean => recurrences.length + findings.length === 0;

/** Whether polling finds no problem in a system or its dependencies. For Sentinel, which has no leader, Redis counts too. */
function looksHealthy(system: SystemName, { verdict }: Report): boolean {
  const related = [system, ...listComponentDependencies(system), systemSupportedBy(system)];
  return !verdict.reasons.some((reason) => reason.level !== 'ok' && related.includes(reason.system));
}
