/** Tells whether a drill has verified each cluster's failover, and which settings a failover has lost. */

import type { EventInput } from '../../base/events.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { DrillReport, SystemDrillResult } from '../../model/drills/report.ts';
import type { FailoverRow } from '../../model/evidence.ts';
import { clustersIn } from '../../stack/clusters.ts';
import { systemNames } from '../../systems/by-system.ts';
import {
  expensiveCheckIntervalMs,
  type InspectionContext,
  probeTimeoutMs,
} from '../../systems/contract/diagnosis/inspection.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { isUnplannedFault } from '../inject/request-faults.ts';
import { type Configuration, describeLostSettings, readConfiguration } from '../plan/configuration.ts';
import { createRecentReportsReader } from './history.ts';

type FailoverTrackerOptions = {
  readonly env: NodeJS.ProcessEnv;
  /** Whether to compare the settings of successive leaders. */
  readonly isContinuous: boolean;
  readonly emit: (event: EventInput) => void;
  readonly now: () => number;
};
type Context = Pick<InspectionContext, 'snapshot' | 'report' | 'access' | 'hasKnownProblem' | 'unchecked'>;

/** What one drill showed about one system. */
type FailoverTest = Pick<FailoverRow, 'drill' | 'at'> & {
  readonly system: string;
  readonly oldLeader: string | null;
  /**
   * `failed-over`: a new leader took over by itself after an unplanned fault. `passed`: any other drill that passed.
   */
  readonly outcome: 'failed' | 'failed-over' | 'passed';
  /** A hash of the configuration that the drill tested. If today's differs, the drill no longer verifies it. */
  readonly digest: string | undefined;
  readonly measured: Pick<FailoverRow, 'downtimeMs' | 'lostWrites'>;
};

function listFailoverTests(report: DrillReport): FailoverTest[] {
  const { drill, endedAt, verdict, configurations } = report;
  if (report.isImitation || (verdict !== 'passed' && verdict !== 'failed')) return [];

  const tests: FailoverTest[] = [];
  for (const result of report.systems) {
    const { system, leaderBefore: oldLeader, leaderAfter, failures } = result;
    const hasNewLeader = leaderAfter !== null && leaderAfter !== oldLeader;
    const hasFailures = Array.isArray(failures) && failures.length > 0;
    // Skip a failed drill that left this system's leader in place and found no failure in this system.
    if (verdict === 'failed' && !hasNewLeader && !hasFailures) continue;

    const passedAs = hasNewLeader && isAutomaticFailover(report, result) ? 'failed-over' : 'passed';
    const outcome = verdict === 'failed' ? 'failed' : passedAs;
    const digest = configurations?.[system];
    const measured = { downtimeMs: result.outageMs ?? null, lostWrites: result.writes.lost ?? null };
    tests.push({ drill: sanitizeLine(drill), at: Date.parse(endedAt), system, oldLeader, outcome, digest, measured });
  }
  return tests;
}

/** Whether only unplanned faults were injected, one hit the leader, and writes resumed while they were still in place. */
function isAutomaticFailover({ fault, target, healedMs }: DrillReport, result: SystemDrillResult): boolean {
  // Reports store their faults and targets as lists in words, such as `kill, partition from etcd`.
  const kinds = String(fault)
    .split(', ')
    .map((text) => text.replace(/ .*/, ''));
  const wasLeaderHit = String(target)
    .split(', ')
    .includes(result.leaderBefore ?? '');
  const resumedMs = result.phases.writableMs ?? Number.POSITIVE_INFINITY;
  return kinds.every(isUnplannedFault) && wasLeaderHit && resumedMs < (healedMs ?? Number.POSITIVE_INFINITY);
}

/**
 * Returns the newest failure whose drill has not passed since, or else the newest failover. `tests` is oldest first.
 */
function findDecidingTest(tests: readonly FailoverTest[]): FailoverTest | undefined {
  const isLatestOfDrill = (test: FailoverTest): boolean => tests.findLast(({ drill }) => drill === test.drill) === test;
  const failure = tests.findLast((test) => test.outcome === 'failed' && isLatestOfDrill(test));
  return failure ?? tests.findLast(({ outcome }) => outcome === 'failed-over');
}

const historyTimeoutMs = 10_000;

/** Returns a function that each inspection calls. It gives one row for each cluster: what the saved drill reports prove. */
export function createFailoverTracker({ env, isContinuous, emit, now }: FailoverTrackerOptions) {
  const readTests = createRecentReportsReader(env, listFailoverTests);
  /** The settings last read from each cluster's leader, kept as a cache and to compare the next leader with. */
  const lastRead = new Map<string, Configuration & { readonly at: number }>();

  /**
   * Returns the hash of the leader's settings, read after the time `since`; null if they cannot be read. It also emits
   * an event if the leader lacks settings that its predecessor had.
   */
  async function readCurrentDigest(
    system: SystemName,
    cluster: string,
    leader: string,
    since: number,
    context: Context,
  ) {
    const key = `${system} ${cluster}`;
    const previous = lastRead.get(key);
    const isCacheFresh = previous?.leader === leader && previous.at > Math.max(since, now() - expensiveCheckIntervalMs);
    if (isCacheFresh) return previous.digest;
    if (context.hasKnownProblem(system, leader)) return null;

    const read = () => readConfiguration(system, leader, context, context.access);
    const current = await context.unchecked.attempt(`the settings of ${leader}`, read, probeTimeoutMs);
    if (current === null) return null;

    lastRead.set(key, { ...current, at: now() });
    const lost = previous === undefined ? [] : describeLostSettings(previous, current);
    if (lost.length > 0) {
      const text = sanitizeLine(`the new leader ${leader} lacks ${formatList(lost)}`);
      const code = `${system}.settings-lost` as const;
      emit({ at: now(), source: 'paws-top', system, subject: leader, level: 'warning', code, text });
    }
    return current.digest;
  }

  return async (context: Context): Promise<readonly FailoverRow[]> => {
    const tests = await context.unchecked.attempt(
      'the drill history',
      () => readTests(context.snapshot.stack),
      historyTimeoutMs,
    );
    const rows = systemNames.flatMap((system) =>
      clustersIn(context.report, system).map(async ({ name: cluster, report }): Promise<FailoverRow | null> => {
        const member = (systems[system] as System).leader?.(report) ?? null;
        // A single server has no failover to verify.
        if (tests === null || member === null || report.members.length < 2) return null;

        const clusterTests = tests.filter(
          (test) => test.system === system && report.members.some(({ name }) => name === test.oldLeader),
        );
        const test = findDecidingTest(clusterTests);
        const needsDigest = isContinuous || test?.digest !== undefined;
        const digest = needsDigest ? await readCurrentDigest(system, cluster, member, test?.at ?? 0, context) : null;
        const result = classifyTest(test, digest);
        return { system, member, result, drill: test?.drill ?? null, at: test?.at ?? null, ...test?.measured };
      }),
    );
    return (await Promise.all(rows)).filter((row) => row !== null);
  };
}

function classifyTest(test: FailoverTest | undefined, digest: string | null): FailoverRow['result'] {
  if (test === undefined) return 'not-tested';
  if (test.outcome === 'failed') return 'failed';
  if (test.digest === undefined || digest === null) return 'configuration-unknown';
  return test.digest === digest ? 'verified' : 'configuration-changed';
}
