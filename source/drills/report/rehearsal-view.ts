/**
 * Builds the content of a rehearsal's report, which all formats share. A rehearsal consists of trials, each with one
 * fault. A "cut" closes the connection at one statement. A "clean" request is one without a fault.
 */

import { clip, formatSeconds, plural } from '../../base/format.ts';
import { formatAcceptLine } from '../../model/drills/format.ts';
import {
  cutKinds,
  isDamaged,
  isGuessed,
  listNamesToAccept,
  type RehearsalResult,
  relayFaults,
  type TrialCheck,
  type TrialOutcome,
  type TrialResult,
  type WriteDifference,
} from '../../model/drills/rehearsal.ts';
import { listTrialKinds, trialKinds } from '../../model/drills/trial-kinds.ts';
import { systemTitle } from '../../systems/systems.ts';
import { joinSentences } from '../judge/reasons.ts';
import { classifyData, describeTrial, findRemedy, isFailure, nameStatement } from '../judge/trial.ts';
import { classifyOtherRows, groupTrials, listDecisive, listLeftovers, listOtherRows } from '../judge/trial-groups.ts';

/** One row of a table, with a trial for each column. A cell is undefined if no such trial was run. */
type TrialRow = { readonly name: string; readonly trials: readonly (TrialResult | undefined)[] };
export type TrialTable = { readonly titles: readonly string[]; readonly rows: readonly TrialRow[] };

const outcomeLabels: Readonly<Record<TrialOutcome, string>> = {
  duplicated: 'STORED TWICE',
  lost: 'LOST',
  repeated: 'APPLIED TWICE',
  dropped: 'DROPPED',
  partial: 'PARTLY STORED',
  raced: 'WRONG DATA',
  'check-failed': 'CHECK FAILS',
  exited: 'EXITS',
  hanging: 'HANGS',
  failing: 'KEEPS FAILING',
  stalled: 'STOPS STORING',
  'not-reached': 'not reached',
  unread: 'not read back',
  unverified: 'effect unknown',
  unconfirmed: 'not confirmed',
  suspected: 'may exit',
  retried: 'retried',
  stored: 'stored once',
  error: 'honest error',
  recovered: 'recovers',
  serialized: 'as in sequence',
  refused: 'one is refused',
  unaffected: 'no writes here',
};

type Problem = Pick<TrialResult, 'outcome' | 'data'>;

/** Returns the label of a trial's outcome, for the tables and the summary. */
function nameOutcome(problem: Problem): string {
  const otherRows = classifyOtherRows(problem);
  if (otherRows === null) return outcomeLabels[problem.outcome];
  return otherRows === 'extra' ? 'extra row' : 'row differs';
}

export function formatOutcome(trial: TrialResult | undefined): string {
  if (trial === undefined) return '–';
  const { outcome, contact, recoveryMs } = trial;
  if (outcome === 'unaffected' && contact === 'no-connection') return 'connects per request';
  if (outcome === 'error' && trial.data?.result === 'all') return 'error, but stored';
  if (outcome === 'error' && trial.data?.result === 'nothing') return 'error, not stored';
  const label = nameOutcome(trial);
  if (outcome !== 'recovered' || recoveryMs == null) return label;
  // Less than 50 ms would be rounded to "0 s".
  return recoveryMs < 50 ? `${label} at once` : `${label} in ${formatSeconds(recoveryMs)}`;
}

/** Returns one row for each statement or server, with one cell for each of the `kinds` of trial. */
function listRows(trials: readonly TrialResult[], kinds: readonly TrialResult['kind'][]): TrialRow[] {
  const selected = trials.filter(({ kind }) => kinds.includes(kind));
  // A trial without a statement is grouped by its server: `redis` for the id `redis:outage`.
  const groups = Map.groupBy(selected, ({ statement, id }) => statement?.number ?? id.replace(/:.*/, ''));
  return [...groups].map(([server, group]) => ({
    name: (group[0] && nameStatement(group[0])) || systemTitle(String(server)),
    trials: kinds.map((kind) => group.find((trial) => trial.kind === kind)),
  }));
}

const findStatement = ({ trials }: TrialRow) => trials.find((trial) => trial !== undefined)?.statement;

/** Groups the rows by transaction, with a bracket beside each group. Several reads that passed share one row. */
function listStatementRows(trials: readonly TrialResult[], kinds: readonly TrialResult['kind'][]): TrialRow[] {
  const rows = listRows(trials, kinds);
  const isPassedRead = (row: TrialRow): boolean =>
    findStatement(row)?.isRead === true && row.trials.every((trial) => (trial?.verdict ?? 'passed') === 'passed');
  const folded = rows.filter(isPassedRead);
  const shown = folded.length > 1 ? rows.filter((row) => !isPassedRead(row)) : rows;

  const transactions = [...Map.groupBy(shown, (row) => findStatement(row)?.transaction ?? row).values()];
  const grouped = transactions.flatMap((group) =>
    group.map((row, index) => ({ ...row, name: drawBracket(index, group.length) + row.name })),
  );
  if (shown === rows) return grouped;
  return [
    ...grouped,
    { name: `and ${plural(folded.length, 'read')}, which passed`, trials: kinds.map(() => undefined) },
  ];
}

function drawBracket(index: number, length: number): string {
  if (length === 1) return '';
  if (index === 0) return '┌ ';
  return index === length - 1 ? '└ ' : '│ ';
}

function countOutcomes(problems: readonly Problem[]): string {
  const groups = [...Map.groupBy(problems, nameOutcome)];
  return groups.map(([label, { length }]) => `${length} ${label}`).join(', ');
}

/** Returns the two summary lines: whether data was damaged, and whether the application recovered. */
export function listHeadlines({ trials, requests, isComplete }: RehearsalResult): readonly Fact[] {
  if (trials.length === 0) return [];
  const total = plural(trials.length, 'trial');
  function describe(problems: readonly Problem[], success: string): string {
    if (problems.length === 0) return success;
    const hasFailed = problems.some(({ outcome }) => isFailure(outcome));
    return `${hasFailed ? 'failed' : 'inconclusive'}: ${countOutcomes(problems)}, in ${total}`;
  }

  const missed = trials.filter(({ outcome }) => outcome === 'not-reached');
  // A cut that was not reached leaves the data untested, and a fault that was not reached leaves the recovery untested.
  const missedCuts = missed.filter(({ statement }) => statement !== undefined);
  const missedFaults = missed.filter(({ statement }) => statement === undefined);
  const dataOutcomes = trials.map((trial) => ({ ...trial, outcome: classifyData(trial) }));
  const dataProblems = [...dataOutcomes.filter((trial): trial is TrialResult => trial.outcome !== null), ...missedCuts];
  const healths = trials.map(({ health }) => health).filter((health) => health !== 'working');
  const healthProblems = [
    ...healths.map((outcome) => ({ outcome })),
    ...trials.filter(({ outcome }) => outcome === 'suspected'),
    ...missedFaults,
  ];
  const intact = isComplete === false ? 'inconclusive: not every write was tested' : `no damage in ${total}`;
  const hasFaults = trials.some(({ statement }) => statement === undefined);
  const recovered = hasFaults ? 'works again after each trial' : 'works again after each trial; no fault was held';
  const recovery: Fact = ['recovery', describe(healthProblems, recovered)];
  // Health checks alone store nothing.
  return requests === 0 && dataProblems.length === 0
    ? [recovery]
    : [['data', describe(dataProblems, intact)], recovery];
}

export function listTrialTables({ trials }: RehearsalResult): readonly TrialTable[] {
  const has = (family: string): boolean => trials.some(({ kind }) => trialKinds[kind].family === family);
  const atStatements = [...(has('cut') ? cutKinds : []), ...(has('race') ? listTrialKinds('race') : [])];
  const toTitle = (kind: TrialResult['kind']): string => trialKinds[kind].title;
  const tables = [
    { titles: ['statement', ...atStatements.map(toTitle)], rows: listStatementRows(trials, atStatements) },
    { titles: ['server', ...relayFaults.map(toTitle)], rows: listRows(trials, relayFaults) },
  ];
  return tables.filter(({ rows }) => rows.length > 0);
}

type Fact = readonly [label: string, text: string];

export type TrialProblem = {
  readonly title: string;
  readonly facts: readonly Fact[];
  readonly output: readonly string[];
  readonly repeat: string;
};

const maxIdsShown = 3;
const maxDifferencesShown = 6;

const differenceLabels: Readonly<Record<WriteDifference['kind'], string>> = {
  missing: 'not stored',
  repeated: 'twice',
  changed: 'other data',
  left: 'left over',
  'taken-back': 'taken back',
  unexpected: 'extra',
  unobserved: 'not seen',
};

/** Returns a text such as `stock.sold  clean +1  cut +2`, or the statement if no row shows the difference. */
export function formatDifference({ target, rows, statement }: WriteDifference, isRace = false): string {
  if (rows === undefined) return clip(statement, 100);
  const name = rows.column === null ? target : `${target}.${rows.column}`;
  return isRace
    ? `${name}  in sequence ${rows.clean}  race ${rows.trial}`
    : `${name}  clean ${rows.clean}  cut ${rows.trial}`;
}

/** A write is called "not stored" only if the rows or the statements prove that. */
function labelDifference(difference: WriteDifference): string {
  const { kind, weight, rows } = difference;
  const isUnproven = kind === 'missing' && weight === 'unknown' && rows === undefined && !isGuessed(difference);
  return isUnproven ? 'unproven' : differenceLabels[kind];
}

function listDifferenceFacts({ data, kind }: TrialResult): Fact[] {
  const serious = data === undefined ? [] : [...listDecisive(data), ...listLeftovers(data), ...listOtherRows(data)];
  const labels = new Map(serious.map((item) => [formatDifference(item, kind === 'race'), labelDifference(item)]));
  const facts = [...labels].slice(0, maxDifferencesShown).map(([text, label]): Fact => [label, text]);
  if (labels.size > facts.length) facts.push(['and', `${labels.size - facts.length} more`]);
  if (data?.result === 'partial') facts.push(['stored', clip(data.committed.join(', '), 160)]);
  return facts;
}

/** Returns the line for .paws-top.yaml that accepts these trials' differences as harmless; empty if there are none. */
function formatAcceptance(trials: readonly TrialResult[]): string {
  const judged = trials.filter(
    ({ outcome, data }) => outcome === 'unverified' || (isDamaged(data) && outcome === data.result),
  );
  const serious = judged.flatMap(({ data }) => data?.differences.filter(({ weight }) => weight !== 'harmless') ?? []);
  return serious.length === 0 ? '' : formatAcceptLine(serious.flatMap(listNamesToAccept));
}

/** Suggests accepting only the smallest damage, the group's last, which may be harmless even if the rest is not. */
function formatLeastAcceptance(group: readonly TrialResult[]): string {
  const least = formatAcceptance(group.slice(-1));
  // A trial is covered if accepting its differences too would add nothing to the line.
  const covered = group.filter((trial) => formatAcceptance([...group.slice(-1), trial]) === least);
  if (least === '' || covered.length === group.length) return least;
  return `${least}  # covers only ${clip(covered.map(({ id }) => id).join(', '), 60)}`;
}

const checkNotes: Readonly<Partial<Record<TrialCheck['result'], string>>> = {
  skipped: 'The check had already failed before this trial; repair the data, and run the trial alone.',
  shared: 'The check failed after the late writes of several trials; repair the data, and run this one alone.',
};

/** Describes one trial in detail. The facts that do not apply have an empty text, and are left out. */
export function toTrialProblem(trial: TrialResult): TrialProblem {
  const { lostIds, duplicatedIds, why, fixes = [], output = [], repeat = '' } = trial;
  const facts: TrialProblem['facts'] = [
    ['missing', lostIds.slice(0, maxIdsShown).join(', ')],
    ['duplicated', duplicatedIds.slice(0, maxIdsShown).join(', ')],
    ...listDifferenceFacts(trial),
    ['id', lostIds.length + duplicatedIds.length === 0 ? (trial.writeId ?? '') : ''],
    ['check', trial.check?.why ?? ''],
    ['error', why ?? ''],
    ['note', trial.needsEarlierTrials ? 'This trial passes alone, so the failure needs the earlier cuts too.' : ''],
    ['note', trial.needsRestart ? 'The work was done only after paws-top had restarted the application.' : ''],
    ['note', trial.needsRelease ? 'The work was done only after paws-top had ended the fault.' : ''],
    ['note', trial.isInterrupted ? 'The failure of another trial ended the wait for this work; run it alone.' : ''],
    ['note', trial.isSuspected ? 'The application exited after this trial and others, but not after it alone.' : ''],
    ['note', checkNotes[trial.check?.result ?? 'passed'] ?? ''],
    ...fixes.map((text) => ['fix', text] as const),
    ['to decide', fixes.length === 0 ? (findRemedy(trial.outcome) ?? '') : ''],
  ];
  return { title: describeTrial(trial), facts: facts.filter(([, text]) => text !== ''), output, repeat };
}

/** Returns one row for each group of failed trials, for a summary that fits on one screen. */
export function listProblemRows({ trials }: RehearsalResult) {
  return groupTrials(trials).flatMap((group) =>
    group.slice(0, 1).map((trial) => {
      const [first, ...others] = trial.data && trial.health === 'working' ? listDecisive(trial.data) : [];
      const place = nameStatement(trial) || systemTitle(trial.system);
      const damage = first
        ? formatDifference(first, trial.kind === 'race')
        : `${trialKinds[trial.kind].title}: ${place}`;
      return {
        trial,
        count: group.length,
        text: others.length === 0 ? damage : `${damage}, and ${others.length} more`,
      };
    }),
  );
}

/** Describes each group of failed trials, worst first. A fix or the application's output is shown only once. */
export function listTrialProblems({ trials }: RehearsalResult): readonly TrialProblem[] {
  const shown: TrialResult[] = [];
  const problems: TrialProblem[] = [];
  for (const [trial, ...alike] of groupTrials(trials)) {
    if (trial === undefined) continue;
    const fixes = (trial.fixes ?? []).filter((text) => !shown.some((other) => other.fixes?.includes(text)));
    const output = shown.some((other) => other.output !== undefined) ? [] : (trial.output ?? []);
    const problem = toTrialProblem({ ...trial, fixes, output });
    const ids = alike.slice(0, maxIdsShown).map(({ id }) => id);
    if (alike.length > ids.length) ids.push(`and ${alike.length - ids.length} more`);
    const ofGroup: Fact[] = [
      ['also in', ids.join(', ')],
      ['to accept', formatLeastAcceptance([trial, ...alike])],
    ];
    problems.push({ ...problem, facts: [...problem.facts, ...ofGroup.filter(([, text]) => text !== '')] });
    shown.push(trial);
  }
  return problems;
}

const harmlessTexts: Readonly<Record<string, string>> = {
  'same-result': 'repeated with the same result',
  transient: 'job or lock',
  accepted: 'accepted',
  'taken-back': 'taken back',
  changed: 'other data after an error',
};

/** Lists the harmless differences, except for the missing writes of a failed request that stored nothing. */
function listHarmlessDifferences(trials: readonly TrialResult[]): string[] {
  const notes = new Set<string>();
  for (const { data } of trials) {
    for (const { kind, weight, reason, target } of data?.differences ?? []) {
      const text = harmlessTexts[reason ?? kind];
      const isExpected = kind === 'missing' && data?.result === 'nothing';
      if (weight === 'harmless' && text !== undefined && !isExpected) notes.add(`${target} (${text})`);
    }
  }
  return notes.size === 0 ? [] : [clip(`Differences that count as harmless: ${[...notes].join(', ')}`, 600)];
}

/** Names the writes whose effect is unknown, in the trials that passed because of the user's own check. */
function listVouchedWrites(trials: readonly TrialResult[]): string[] {
  const vouched = trials.filter((trial) => trial.data?.result === 'unknown' && classifyData(trial) === null);
  const doubts = vouched.flatMap(({ data }) => data?.differences.filter(({ weight }) => weight === 'unknown') ?? []);
  const targets = clip([...new Set(doubts.map(({ target }) => target))].join(', '), 400);
  if (targets === '') return [];
  return [`Your own check decided the result for ${targets}, so it must show a repeated or missing write there`];
}

export function listRemarks({ trials, remarks, idPrefix, requests }: RehearsalResult): readonly string[] {
  const ids = idPrefix === null ? '' : `; their ids match ${idPrefix}*`;
  const testData = requests
    ? [`The data of up to ${plural(requests, 'test request')} stays in the database${ids}`]
    : [];
  const accepting =
    formatAcceptance(trials) === '' ? [] : ['If a difference does no harm, add its "to accept" line to .paws-top.yaml'];
  const texts = [...listVouchedWrites(trials), ...listHarmlessDifferences(trials), ...accepting, ...remarks];
  return [...texts, ...testData].map((text) => joinSentences([text]));
}
