/** Keeps the errors in the evidence up to date between inspections, which are too rare for that. */
import type { Evidence } from '../model/evidence.ts';
import type { StackState } from '../model/view.ts';
import { createDeferredCall } from '../monitor/deferred-call.ts';
import type { CreateInspector } from '../monitor/types.ts';
import { systemNames } from '../systems/by-system.ts';
import { isRoutineError } from '../systems/kit/client-errors/classify.ts';
import { listClusterLeaders } from './inspect.ts';
import { addErrors } from './judge/clients.ts';
import { ErrorCollector } from './observe/collector.ts';

const refreshMs = 1_000;

/** `onFailingChange` is called when a client begins or ceases to fail, which an inspection may be able to explain. */
export function createErrorWatch(options: Parameters<CreateInspector>[0], onFailingChange: () => void) {
  const { isContinuous, getState, onEvidence, now } = options;
  const nextRefresh = createDeferredCall(refresh);
  const collector = new ErrorCollector(now, isContinuous ? () => nextRefresh.schedule(refreshMs) : null);
  let polled: StackState | null = null;
  let inspected: Evidence | null = null;
  let combined: Evidence | null = null;
  /** The leaders, and the problems of members. The end of one is a recovery. */
  let conditions: readonly string[] = [];

  const listMemberProblems = () =>
    [...(polled?.report.verdict.reasons ?? []), ...(inspected?.reasons ?? [])].filter(
      ({ system, code, level }) =>
        (system !== 'containers' || code === 'containers.proxy-failed') && (level === 'degraded' || level === 'down'),
    );

  function detectRecovery({ report }: StackState): void {
    const previous = conditions;
    const leaders = systemNames.flatMap((system) => listClusterLeaders(report, system));
    conditions = [...leaders, ...listMemberProblems().map(({ code, member }) => `${code} ${member}`)];
    if (previous.some((condition) => !conditions.includes(condition))) collector.noteRecovery();
  }

  function combine(): void {
    combined = inspected;
    if (polled === null || inspected === null) return;

    detectRecovery(polled);
    const errors = collector.listRows();
    const evidence = { ...inspected, unchecked: [...inspected.unchecked, ...collector.listUnchecked()] };
    combined = addErrors(errors, { ...polled, evidence, findInitError: (member) => collector.findInitError(member) });
    if (isContinuous && errors.some(({ perSecond }) => perSecond > 0)) nextRefresh.schedule(refreshMs);
  }

  function refresh(): void {
    const previous = combined;
    combine();
    const hasFailingChanged = summarizeFailing(previous) !== summarizeFailing(combined);
    if (hasFailingChanged) onFailingChange();
    // New counts can wait for the next poll.
    if (hasFailingChanged || previous?.errors?.length !== combined?.errors?.length) onEvidence();
  }

  return {
    /** Takes note of each polled state. */
    follow(state: StackState): void {
      polled = state;
      detectRecovery(state);
      const { platform, details = [], view } = getState();
      if (platform != null && view?.state === 'connected') collector.follow(state.snapshot, platform, details);
    },
    /** If a member has a problem, the verdict does not depend on the errors, so it need not wait for them to recur. */
    collect: () => collector.collect({ confirms: !isContinuous && listMemberProblems().length === 0 }),
    setEvidence(evidence: Evidence | null): void {
      inspected = evidence;
      combine();
    },
    /** Returns the last inspection's evidence, with the current errors and their findings. */
    read: (): { readonly evidence?: Evidence } => (combined === null ? {} : { evidence: combined }),
    stop(): void {
      inspected = null;
      nextRefresh.stop();
      collector.stop();
    },
  };
}

function summarizeFailing(evidence: Evidence | null): string {
  const failing = (evidence?.errors ?? []).filter(
    ({ isOngoing, kind, client }) => isOngoing && client !== null && !isRoutineError(kind),
  );
  return [...new Set(failing.map(({ client, kind }) => `${client} ${kind}`))].sort().join();
}
