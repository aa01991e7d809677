/**
 * Runs a command once on a healthy engine, and then once for each request and fault. The healthy run is the measure.
 *
 * PAWS_TEST_FAULTS  a pattern that selects cases by their description, such as `/pause, hang`
 * PAWS_TEST_LOG     a file to which each case's output is appended
 */
import { appendFileSync } from 'node:fs';
import type { FaultyEngine } from '../../helpers/faulty-engine.ts';
import { type FaultCase, formatCase, listCases, type RequestLog, recordRequests } from './cases.ts';
import { type Facts, listDeviations, listJournalFiles, listRemoved, type ProjectState } from './state.ts';
import { type Outcome, runCommand, type Shell } from './user.ts';

/** A project behind its own proxy. It runs one case at a time. */
export type Subject = {
  readonly name: string;
  readonly engine: FaultyEngine;
  readonly shell: Shell;
  readonly stateHome: string;
  readState(): Promise<ProjectState>;
};

export type Run = Outcome & {
  readonly requests: RequestLog;
  readonly before: ProjectState;
  /** After `heal`, if the command left something in the journal. */
  readonly after: ProjectState;
};

export type Scenario<S extends Subject> = {
  readonly name: string;
  /** Brings the project from any state into the one in which the command starts. */
  arrange(subject: S): Promise<void>;
  run(subject: S, requests: RequestLog): Promise<Outcome>;
  readonly healthyCode: number;
  /** The exit codes that are true whatever the command has achieved. */
  readonly failureCodes: readonly number[];
  /** The project must end as it began or as after the healthy run. Compose, in contrast, may stop halfway. */
  readonly isAtomic: boolean;
  findOtherProblems?(run: Run): readonly string[];
  /** The settings that are right for this run, if it has stopped halfway. */
  findHalfwaySettings?(run: Run): Facts | null;
};

export type MatrixOptions<S extends Subject> = {
  /** Each opens its project on the first call. Cases that compute use two of them, and those that hang use all. */
  readonly subjects: readonly (() => Promise<S>)[];
  readonly isSelected?: (description: string) => boolean;
};

/** `reachedCount` leaves out the cases whose request did not come again, as one that depends on timing may not. */
export type MatrixResult = { caseCount: number; reachedCount: number; readonly failures: string[] };

const busySubjectCount = 2;

export const selectsAllCases = !process.env.PAWS_TEST_FAULTS;

export const isSelectedByVariable = (description: string): boolean =>
  new RegExp(process.env.PAWS_TEST_FAULTS ?? '').test(description);

/** Runs the scenarios of one command. */
export async function runMatrix<S extends Subject>(
  scenarios: readonly Scenario<S>[],
  { subjects, isSelected = isSelectedByVariable }: MatrixOptions<S>,
): Promise<MatrixResult> {
  const result: MatrixResult = { caseCount: 0, reachedCount: 0, failures: [] };
  const coveredKinds = new Set<string>();
  const [openFirst] = subjects;
  if (openFirst === undefined) throw new Error('the matrix needs a project');

  for (const scenario of scenarios) {
    const describe = (faultCase: FaultCase): string => `${scenario.name}: ${formatCase(faultCase)}`;
    const runOnce = createRunner(scenario);
    const healthy = await runOnce(await openFirst(), null);
    log(`${scenario.name}: healthy`, healthy, healthy.problems);
    if (healthy.code !== scenario.healthyCode || healthy.problems.length > 0)
      throw new Error(`${scenario.name} fails on a healthy engine: ${healthy.problems}\n${healthy.output}`);

    const allCases = listCases(healthy.requests.places, coveredKinds);
    const cases = allCases.filter((faultCase) => isSelected(describe(faultCase)));
    for (const { kind } of healthy.requests.places) coveredKinds.add(kind);

    await distribute(cases, subjects, async (subject, faultCase) => {
      const run = await runOnce(subject, faultCase);
      const problems = judge(scenario, run, healthy);
      log(describe(faultCase), run, problems);
      result.caseCount += 1;
      if (run.requests.firstFaultAt() !== null) result.reachedCount += 1;
      if (problems.length > 0) result.failures.push(`${describe(faultCase)}: ${problems.join('; ')}\n${run.output}`);
    });
  }
  return result;
}

async function distribute<S>(
  cases: readonly FaultCase[],
  subjects: readonly (() => Promise<S>)[],
  run: (subject: S, faultCase: FaultCase) => Promise<void>,
): Promise<void> {
  const hanging = cases.filter(({ fault }) => fault === 'hang');
  const others = cases.filter(({ fault }) => fault !== 'hang');
  const work = async (open: () => Promise<S>, index: number): Promise<void> => {
    const takeNext = () => (index < busySubjectCount ? others.shift() : undefined) ?? hanging.shift();
    for (let next = takeNext(); next !== undefined; next = takeNext()) await run(await open(), next);
  };
  await Promise.all(subjects.map(work));
}

function createRunner<S extends Subject>(scenario: Scenario<S>) {
  /** Most cases change nothing, so the next one can start from the same state. */
  const unchanged = new Map<S, ProjectState>();

  return async (subject: S, faultCase: FaultCase | null): Promise<Run> => {
    if (!unchanged.has(subject)) await scenario.arrange(subject);
    const before = unchanged.get(subject) ?? (await subject.readState());
    const malformedCount = subject.engine.malformed.length;

    // No scenario lacks an image, and a pull would leave this machine.
    const downloads = subject.engine.inject({ fault: '500', match: /^POST \S*\/(images\/(create|load)|build)\b/ });
    const requests = recordRequests(subject.engine, faultCase);
    const outcome = await scenario.run(subject, requests).finally(requests.stop);
    downloads.remove();
    const healProblems = await heal(subject);
    const after = await subject.readState();
    if (JSON.stringify(after) === JSON.stringify(before)) unchanged.set(subject, after);
    else unchanged.delete(subject);

    const malformed = new Set(subject.engine.malformed.slice(malformedCount));
    const problems = [...outcome.problems, ...healProblems, ...[...malformed].map((line) => `sent ${line}`)];
    if (downloads.hits() > 0) problems.push('took an image for missing');
    const project = /^project: (\S+)/m.exec(outcome.output)?.[1] ?? subject.name;
    if (project !== subject.name) problems.push(`chose the project ${project}`);
    return { ...outcome, problems, requests, before, after };
  };
}

async function heal({ shell, stateHome }: Subject): Promise<readonly string[]> {
  if (listJournalFiles(stateHome).length === 0) return [];
  const { code, output } = await runCommand('heal', shell);
  const isHealed = code === 0 && listJournalFiles(stateHome).length === 0;
  return isHealed ? [] : [`heal left an entry, and exited with ${code}: ${output}`];
}

const internalErrorPattern =
  /(\.[cm]?js|node:[\w/]+):\d+:\d+|TypeError|Cannot read properties|is not (a function|iterable)|internal error/;

function judge<S extends Subject>(scenario: Scenario<S>, run: Run, healthy: Run): readonly string[] {
  const { code, before, after } = run;
  const problems = [...run.problems, ...(scenario.findOtherProblems?.(run) ?? [])];
  if (internalErrorPattern.test(run.output)) problems.push('printed an internal error');
  if (code === null) problems.push('did not end');
  else if (code !== scenario.healthyCode && !scenario.failureCodes.includes(code)) problems.push(`exited with ${code}`);

  const allowedRemovals = listRemoved(healthy.before, healthy.after);
  for (const object of listRemoved(before, after))
    if (!allowedRemovals.includes(object)) problems.push(`removed ${object}`);

  const halfway = scenario.findHalfwaySettings?.(run) ?? before.settings;
  problems.push(...listDeviations(after.settings, before.settings, halfway, healthy.after.settings));
  if (code === 0) {
    const deviations = listDeviations(after.conditions, healthy.after.conditions);
    problems.push(...deviations.map((deviation) => `reported success, but ${deviation}`));
  } else if (scenario.isAtomic) {
    problems.push(...listDeviations(after.conditions, before.conditions, healthy.after.conditions));
  }
  return problems;
}

function log(description: string, { code, output, requests }: Run, problems: readonly string[]): void {
  const path = process.env.PAWS_TEST_LOG;
  if (path === undefined) return;
  const reach = requests.firstFaultAt() === null ? ', no fault' : '';
  const verdict = problems.length === 0 ? 'passed' : `FAILED: ${problems.join('; ')}`;
  appendFileSync(path, `=== ${description} (exit ${code}${reach}) ${verdict}\n${output}\n`);
}
