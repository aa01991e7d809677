/** Test writes through an orchestrator's Services. They take the clients' path, which a connection to a member bypasses. */
import { StackError } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { StackState } from '../../model/view.ts';
import type { Orchestrator } from '../../platform/orchestrator.ts';
import type { Endpoint } from '../../platform/platform.ts';
import type {
  DrillPlan,
  DrillReason,
  DrillReport,
  Ledger,
  LedgerOptions,
  ServiceDrillResult,
  UndoStep,
} from '../../systems/kit/drills/types.ts';
import { formatDrillDuration } from '../format-durations.ts';
import type { DrillSafetyNet } from '../journal/safety-net.ts';
import { joinSentences, reasonCodes, reasonIf, reasonTexts } from '../judge.ts';
import { openIndirectLedger, reachableMembersOf } from '../ledgers.ts';
import { proxyWriteSupportOf } from '../measured-systems.ts';
import type { DrillRecorder } from '../recorder.ts';
import { leaderOf, readBackWrites } from '../recovery.ts';
import { tallyWrites } from '../report/tally.ts';

export type ServiceWriter = { readonly service: string; readonly ledger: Ledger };

type Options = {
  readonly orchestrator: Orchestrator;
  readonly plan: DrillPlan;
  readonly state: StackState;
  readonly ledgerOptions: LedgerOptions;
  readonly safety: DrillSafetyNet;
  readonly recorder: DrillRecorder;
  readonly onClose: (close: () => unknown) => void;
  readonly onUnmeasured: (text: string) => void;
};

/** The helper ends by itself much earlier; this only bounds the journal entry. */
const cleanupTimeoutMs = 3_600_000;

/** Opens a ledger for each measured system that has a Service for its leader. */
export async function openServiceWriters(options: Options): Promise<readonly ServiceWriter[]> {
  const { orchestrator, plan, state, ledgerOptions, onUnmeasured } = options;
  const writers: ServiceWriter[] = [];
  const unchecked = orchestrator.status().problems.find(({ code }) => code === 'engine.not-permitted');
  if (unchecked !== undefined) onUnmeasured(`Services may not be measured: ${unchecked.text}`);
  for (const system of Object.keys(plan.drill.expects).filter((each) => proxyWriteSupportOf(each) === null)) {
    const leader = ledgerOptions.access.find(
      ({ member }) => member.system === system && member.name === leaderOf(state.report, system),
    );
    const route = orchestrator
      .status()
      .leaderRoutes.find(({ kind, among }) => kind === 'service' && among.includes(leader?.member.container ?? ''));
    if (leader === undefined || route === undefined) continue;
    try {
      writers.push({ service: route.name, ledger: await openServiceLedger(route.name, leader, options) });
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      onUnmeasured(`Service ${route.name} is not measured: ${error.message}`);
    }
  }
  return writers;
}

async function openServiceLedger(service: string, leader: MemberAccess, options: Options): Promise<Ledger> {
  const { orchestrator, ledgerOptions, safety, recorder, onClose } = options;
  const { system, container } = leader.member;
  const run = `${ledgerOptions.run}${system}`.slice(-48);
  recorder.enter('preparing', `a pod that writes through Service ${service}`);
  const relay = await orchestrator.prepareRelay(service, container);
  const undo: readonly UndoStep[] = [
    { op: 'orchestrator', name: `the writer for ${service}`, data: relay.undo },
    { op: 'clean-ledger', name: `test writes through ${service}`, system, run },
  ];
  const entry = await safety.recordLedgerCleanup(undo, cleanupTimeoutMs);
  let ledger: Ledger | null = null;
  onClose(async () => {
    await ledger?.stop();
    ledger?.close();
    await Promise.all([orchestrator.undo(relay.undo), ledger?.clean()]);
    await safety.removeEntry(entry);
  });
  const port = await relay.open();
  const relayed = <Port extends { readonly endpoint: Endpoint | null }>(own: Port): Port => ({
    ...own,
    endpoint: own.endpoint && { ...own.endpoint, port },
  });
  const access = {
    ...relayed(leader),
    member: { ...leader.member, name: service },
    postgres: leader.postgres && relayed(leader.postgres),
  };
  ledger = await openIndirectLedger(
    system,
    system,
    { ...ledgerOptions, run, access: [access] },
    reachableMembersOf(system, ledgerOptions.access),
  );
  await ledger.open();
  return ledger;
}

type Ending = {
  readonly plan: DrillPlan;
  readonly recorder: DrillRecorder;
  readonly after: StackState | null;
  readonly perSecond: number;
  readonly writtenUntil: number;
  readonly healingAt: number | null;
  readonly skipRead: boolean;
};

async function measure({ service, ledger }: ServiceWriter, ending: Ending): Promise<ServiceDrillResult> {
  const { recorder, after, perSecond, writtenUntil: to, healingAt, skipRead } = ending;
  const injectedAt = recorder.injectedAt() ?? to;
  const read = skipRead ? null : await readBackWrites(ledger, after, recorder, `Service ${service}`);
  const history = { attempts: ledger.attempts(), read, from: recorder.begunAt, injectedAt, healingAt, to, perSecond };
  const { outageMs, writes } = tallyWrites(history);
  return {
    service,
    system: ledger.system,
    outageMs: outageMs === null ? null : Math.round(outageMs),
    acked: writes.acked,
    lost: writes.lost,
  };
}

/** A Service is held to its system's expectation and limits. */
function failuresOf(
  { service, system, outageMs, lost }: ServiceDrillResult,
  { drill }: DrillPlan,
): readonly DrillReason[] {
  const [expected, limits] = [drill.expects[system], drill.limits?.[system]];
  const maxLost = limits?.lost ?? (expected?.loss === 'none' ? 0 : Number.POSITIVE_INFINITY);
  const maxMs =
    limits?.outageMs ??
    (expected?.outage === 'until-healed' ? undefined : expected?.targetMs) ??
    Number.POSITIVE_INFINITY;
  return [
    ...reasonIf((lost ?? 0) > maxLost, 'drill.data-loss', `Service ${service} lost acknowledged writes`),
    ...reasonIf(
      (outageMs ?? 0) > maxMs,
      'drill.long-downtime',
      `Service ${service} was down for longer than ${formatDrillDuration(maxMs)}`,
    ),
  ];
}

export async function addServiceResults(
  report: DrillReport,
  writers: readonly ServiceWriter[],
  ending: Ending,
): Promise<DrillReport> {
  if (writers.length === 0) return report;
  const services = await Promise.all(writers.map((writer) => measure(writer, ending)));
  const failures = services.flatMap((result) => failuresOf(result, ending.plan));
  const unknown = services.flatMap(({ service, outageMs, lost }) =>
    reasonIf(
      outageMs === null || lost === null,
      'drill.loss-unknown',
      `The writes through Service ${service} could not be verified`,
    ),
  );
  const summaries = services.flatMap(({ service, outageMs, lost, acked }) =>
    lost === null
      ? []
      : `Clients of Service ${service} saw ${formatDrillDuration(outageMs)} of downtime, and lost ${lost} of ${acked} acknowledged writes`,
  );
  const reasons = [...failures, ...unknown];
  const verdict =
    failures.length > 0
      ? 'failed'
      : unknown.length > 0 && report.verdict === 'passed'
        ? 'inconclusive'
        : report.verdict;
  const why = joinSentences([report.why, ...summaries, ...reasonTexts(reasons)]);
  return { ...report, services, verdict, why, codes: [...(report.codes ?? []), ...reasonCodes(reasons)] };
}
