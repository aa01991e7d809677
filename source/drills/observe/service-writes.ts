/** Sends test writes through Kubernetes Services, as clients do. A connection to a member bypasses the Service. */

import { StackError } from '../../base/errors.ts';
import { findReachableMembers, maxRunIdLength, openIndirectLedger } from '../../ledger/ledgers.ts';
import { proxyWriteSupportOf } from '../../ledger/measured-systems.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Ledger, LedgerOptions } from '../../model/drills/ledger.ts';
import type { StackState } from '../../model/view.ts';
import { openFaultInjector } from '../../platform/faults/open-injector.ts';
import type { ServiceRelay } from '../../platform/orchestrator.ts';
import type { Endpoint } from '../../platform/platform.ts';
import type { DrillContext, DrillPlan, UndoStep } from '../../systems/contract/drills/types.ts';
import type { PlannedCheck } from '../judge/evidence.ts';
import type { DrillSafetyNet } from '../run/safety-net.ts';
import type { DrillRecorder } from './recorder.ts';
import { leaderOf } from './recovery.ts';

export type ServiceWriter = { readonly service: string; readonly ledger: Ledger };

type Options = {
  readonly context: DrillContext;
  readonly plan: DrillPlan;
  readonly state: StackState;
  readonly ledgerOptions: LedgerOptions;
  readonly safety: DrillSafetyNet;
  readonly recorder: DrillRecorder;
  readonly onClose: (close: () => unknown) => void;
  readonly onUnmeasured: (check: Required<PlannedCheck>) => void;
};

/** The deadline of the journal entry that removes the relay pod. The pod ends by itself much earlier. */
const cleanupTimeoutMs = 3_600_000;

const alternative = 'check one of its clients with --app';

/** Opens a ledger for each measured system that has a Service for its leader. */
export async function openServiceWriters(options: Options): Promise<readonly ServiceWriter[]> {
  const { context, plan, state, ledgerOptions, onUnmeasured } = options;
  const { prepareRelay } = context.platform;
  const status = context.platform.status?.();
  if (prepareRelay === undefined || status === undefined) return [];

  const writers: ServiceWriter[] = [];
  const permissionProblem = status.problems.find(({ code }) => code === 'engine.not-permitted');
  if (permissionProblem !== undefined && status.leaderRoutes.length === 0)
    onUnmeasured({ subject: 'The Service', obstacle: { text: permissionProblem.text, alternative } });

  const databases = Object.keys(plan.drill.expects).filter((name) => proxyWriteSupportOf(name) === null);
  for (const system of databases) {
    const leader = ledgerOptions.access.find(
      ({ member }) => member.system === system && member.name === leaderOf(state.report, system),
    );
    const route = status.leaderRoutes.find(
      ({ kind, among }) => kind === 'service' && among.includes(leader?.member.container ?? ''),
    );
    if (leader === undefined || route === undefined) continue;

    try {
      options.recorder.enter('preparing', `a pod that writes through Service ${route.name}`);
      const relay = await prepareRelay(route.name, leader.member.container);
      writers.push({ service: route.name, ledger: await openServiceLedger(route.name, relay, leader, options) });
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      onUnmeasured({ subject: `Service ${route.name}`, obstacle: { text: error.message, alternative } });
    }
  }
  return writers;
}

/**
 * Opens a ledger (a writer that records the outcome of each test write) through `relay`, a pod that forwards
 * connections to the Service. The cleanup is journaled first, so that it also happens if paws-top dies.
 */
async function openServiceLedger(
  service: string,
  relay: ServiceRelay,
  leader: MemberAccess,
  { context, ledgerOptions, safety, onClose }: Options,
): Promise<Ledger> {
  const { system } = leader.member;
  const run = `${ledgerOptions.run}${system}`.slice(-maxRunIdLength);
  const injector = await openFaultInjector(context.platform);
  const undo: readonly UndoStep[] = [
    relay.undo,
    { op: 'clean-ledger', name: `test writes through ${service}`, system, run },
  ];
  const entryId = await safety.recordLedgerCleanup(undo, cleanupTimeoutMs);
  let ledger: Ledger | null = null;
  onClose(async () => {
    await ledger?.stop();
    ledger?.close();
    await Promise.all([injector.undo(relay.undo, context.project), ledger?.clean()]);
    await safety.removeEntry(entryId);
  });

  const port = await relay.open();

  const throughRelay = <Port extends { readonly endpoint: Endpoint | null }>(direct: Port): Port => ({
    ...direct,
    endpoint: direct.endpoint && { ...direct.endpoint, port },
  });

  // Describe the Service as a member, with the leader's login and the relay's port. `server` keeps the real address.
  const server = leader.postgres?.endpoint;
  const access = {
    ...throughRelay(leader),
    member: { ...leader.member, name: service },
    postgres: leader.postgres && { ...throughRelay(leader.postgres), ...(server && { server }) },
  };
  // The ledger writes through the relay and reads back from the members, so `system` is also its own backend.
  ledger = await openIndirectLedger(
    system,
    system,
    { ...ledgerOptions, run, access: [access] },
    findReachableMembers(system, ledgerOptions.access),
  );
  await ledger.open();
  return ledger;
}
