/** Tells whether a drill has verified each cluster's failover, and which settings a failover has lost. */
import type { EventInput } from '../base/events.ts';
import { formatList, sanitizeLine } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import { type Configuration, describeLostSettings, readConfiguration } from '../drills/configuration.ts';
import { createRecentReportsReader } from '../drills/report/history.ts';
import type { FailoverRow } from '../model/evidence.ts';
import { clustersIn } from '../stack/clusters.ts';
import { systemNames } from '../systems/by-system.ts';
import type { DrillReport } from '../systems/kit/drills/types.ts';
import { expensiveCheckIntervalMs, type InspectionContext, probeTimeoutMs } from '../systems/kit/inspection.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

export type FailoverTrackerOptions = {
  readonly env: NodeJS.ProcessEnv;
  /** Whether to compare the settings of successive leaders. */
  readonly isContinuous: boolean;
  readonly emit: (event: EventInput) => void;
  readonly now: () => number;
};
type Context = Pick<InspectionContext, 'snapshot' | 'report' | 'access' | 'hasKnownProblem' | 'unchecked'>;

/** A drill that made a system fail over, or in which the system failed its expectations. */
type FailoverTest = Pick<FailoverRow, 'drill' | 'at'> & {
  readonly system: string;
  readonly oldLeader: string | null;
  readonly hasPassed: boolean;
  readonly digest: string | undefined;
};

const failoverTestsIn = ({ drill, endedAt, verdict, systems: results, configurations }: DrillReport): FailoverTest[] =>
  (verdict === 'passed' || verdict === 'failed' ? results : []).flatMap(
    ({ system, leaderBefore: oldLeader, leaderAfter, failures }) => {
      const hasNewLeader = leaderAfter !== null && leaderAfter !== oldLeader;
      const hasFailures = Array.isArray(failures) && failures.length > 0;
      if (!hasNewLeader && !hasFailures) return [];
      const test = { drill: sanitizeLine(drill), at: Date.parse(endedAt), digest: configurations?.[system] };
      return { ...test, system, oldLeader, hasPassed: verdict === 'passed' };
    },
  );

export function createFailoverTracker({ env, isContinuous, emit, now }: FailoverTrackerOptions) {
  const readTests = createRecentReportsReader(env, failoverTestsIn);
  const lastRead = new Map<string, Configuration & { readonly at: number }>();

  async function currentDigest(system: SystemName, cluster: string, leader: string, since: number, context: Context) {
    const key = `${system} ${cluster}`;
    const was = lastRead.get(key);
    if (was?.leader === leader && was.at > Math.max(since, now() - expensiveCheckIntervalMs)) return was.digest;
    if (context.hasKnownProblem(system, leader)) return null;
    const read = () => readConfiguration(system, leader, context, context.access);
    const is = await context.unchecked.attempt(`the settings of ${leader}`, read, probeTimeoutMs);
    if (is === null) return null;
    lastRead.set(key, { ...is, at: now() });
    const lost = was === undefined ? [] : describeLostSettings(was, is);
    if (lost.length > 0) {
      const text = sanitizeLine(`the new leader ${leader} lacks ${formatList(lost)}`);
      const code = `${system}.settings-lost` as const;
      emit({ at: now(), source: 'paws-top', system, subject: leader, level: 'warning', code, text });
    }
    return is.digest;
  }

  return async (context: Context): Promise<readonly FailoverRow[]> => {
    const tests = await context.unchecked.attempt('the drill history', () => readTests(context.snapshot.stack), 10_000);
    const rows = systemNames.flatMap((system) =>
      clustersIn(context.report, system).map(async ({ name: cluster, report }): Promise<FailoverRow[]> => {
        const member = (systems[system] as System).leader?.(report) ?? null;
        if (tests === null || member === null || report.members.length < 2) return [];
        const last = tests
          .flat()
          .findLast((test) => test.system === system && report.members.some(({ name }) => name === test.oldLeader));
        const isNeeded = isContinuous || last?.digest !== undefined;
        const digest = isNeeded ? await currentDigest(system, cluster, member, last?.at ?? 0, context) : null;
        return [{ system, member, result: resultOf(last, digest), drill: last?.drill ?? null, at: last?.at ?? null }];
      }),
    );
    return (await Promise.all(rows)).flat();
  };
}

function resultOf(test: FailoverTest | undefined, digest: string | null): FailoverRow['result'] {
  if (test === undefined) return 'not-tested';
  if (!test.hasPassed) return 'failed';
  if (test.digest === undefined || digest === null) return 'configuration-unknown';
  return test.digest === digest ? 'verified' : 'configuration-changed';
}
