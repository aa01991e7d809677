/** Prepares `drill suite`, which runs every drill that applies: reads its baseline, and announces its plan. */

import { isUnknownRecord } from '../../base/fields.ts';
import { plural } from '../../base/format.ts';
import { readText } from '../../config/text-file.ts';
import { listReasons } from '../../drills/judge/judgement.ts';
import type { PlanningSession } from '../../drills/plan/when-ready.ts';
import { type PlannedSuite, planSuite } from '../../drills/suite/plan.ts';
import { measuredSystems, membersOf } from '../../ledger/measured-systems.ts';
import { migrateDrillReport } from '../../migration/migrate.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import { invalidValueError } from '../flags.ts';
import type { DrillFlags } from './declaration.ts';
import { parseTargets } from './drill-limits.ts';

/** Plans the suite with the limits that the flags give, and announces it. @throws StackError */
export async function prepareSuite(
  options: PlanningSession & { readonly flags: DrillFlags },
  firstState: StackState,
  hasApps: boolean,
): Promise<PlannedSuite> {
  const { flags, stderr } = options;
  const systems = measuredSystems().filter((system) => membersOf(firstState.snapshot, system).length > 0);
  const targets = parseTargets(flags, { systems, hasApps, scope: 'this stack' });
  const baseline = flags.baseline === undefined ? [] : await readBaseline(flags.baseline);
  const planned = await planSuite(options, firstState, { targets, baseline, rate: flags.rate, hasApps });

  // Conclude without any runs, to learn which drills are skipped and which checks are impossible.
  const { suite, coverage } = planned.conclude([]);
  const ids = suite.drills.map(({ id }) => id);
  if (flags.baseline !== undefined && !baseline.some(({ drill }) => ids.includes(drill)))
    throw invalidValueError(`the baseline ${flags.baseline} has no run of a drill that applies to this stack`);

  stderr.write(`The suite has ${plural(ids.length, 'drill')}: ${ids.join(', ')}\n`);
  for (const { drill, why } of suite.skipped) stderr.write(`Skipping ${drill}: ${why}\n`);
  for (const { text } of listReasons(coverage)) stderr.write(`The suite cannot pass: ${text}\n`);
  return planned;
}

const maxBaselineBytes = 64 * 2 ** 20;

/** Reads the output of `drill --json`, for a suite or a single drill. @throws StackError `usage` */
async function readBaseline(path: string): Promise<readonly DrillReport[]> {
  const invalid = (why: string) =>
    invalidValueError(`the baseline ${path} ${why}; create one with: paws-top drill suite --json > FILE`);
  const text = await readText(path, maxBaselineBytes);
  let value: unknown;

  try {
    value = JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw invalid('is not valid JSON');
  }

  const stored: unknown = isUnknownRecord(value) ? (value.runs ?? [value]) : null;
  const runs = Array.isArray(stored) ? stored.map(migrateDrillReport) : null;
  if (runs === null || !runs.every((report) => report !== null) || !runs.every(hasValidFigures))
    throw invalid('does not contain drill results');
  return runs;
}

const isNumberOrUnmeasured = (value: unknown): boolean => value == null || Number.isFinite(value);

function hasValidFigures({ systems, services = [] }: DrillReport): boolean {
  const areSystemsValid = systems.every(
    ({ outageMs, writes, predicted: { minMs, maxMs } }) =>
      [outageMs, writes.lost].every(isNumberOrUnmeasured) && [minMs, maxMs].every(Number.isFinite),
  );
  if (!areSystemsValid || !Array.isArray(services)) return false;

  return services.every(
    (result) => isUnknownRecord(result) && [result.outageMs, result.lost].every(isNumberOrUnmeasured),
  );
}
