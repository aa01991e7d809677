/** What the scorecard of a rehearsal shows, in every format. */
import { clip, formatSeconds, plural } from '../../base/format.ts';
import {
  cutKinds,
  type RehearsalResult,
  relayFaults,
  type TrialOutcome,
  type TrialResult,
  type WriteDifference,
} from '../../systems/kit/drills/rehearsal-types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { joinSentences } from '../judge/reasons.ts';
import { classifyData, describeTrial, isFailure } from '../judge/trial.ts';

/** A trial is undefined if it does not exist, or was not selected. */
type TrialRow = { readonly name: string; readonly trials: readonly (TrialResult | undefined)[] };
export type TrialTable = { readonly titles: readonly string[]; readonly rows: readonly TrialRow[] };

const outcomeLabels: Readonly<Record<TrialOutcome, string>> = {
  duplicated: 'STORED TWICE',
  lost: 'LOST',
  repeated: 'APPLIED TWICE',
  dropped: 'DROPPED',
  partial: 'PARTLY STORED',
  'check-failed': 'CHECK FAILS',
  exited: 'EXITS',
  hanging: 'HANGS',
  failing: 'KEEPS FAILING',
  stalled: 'STOPS STORING',
  'not-reached': 'not reached',
  unread: 'not read back',
  unverified: 'effect unknown',
  unconfirmed: 'not confirmed',
  retried: 'retried',
  stored: 'stored once',
  error: 'honest error',
  recovered: 'recovers',
  unaffected: 'no writes here',
};

export function formatOutcome(trial: TrialResult | undefined): string {
  if (trial === undefined) return '–';
  const { outcome, contact, recoveryMs } = trial;
  if (outcome === 'unaffected' && contact === 'no-connection') return 'connects per request';
  if (outcome === 'error' && trial.data?.result === 'all') return 'error, but stored';
  if (outcome === 'error' && trial.data?.result === 'nothing') return 'error, not stored';
  const label = outcomeLabels[outcome];
  if (outcome !== 'recovered' || recoveryMs == null) return label;
  return recoveryMs < 50 ? `${label} at once` : `${label} in ${formatSeconds(recoveryMs)}`;
}

function listRows(trials: readonly TrialResult[], kinds: readonly TrialResult['kind'][]): TrialRow[] {
  const selected = trials.filter(({ kind }) => kinds.includes(kind));
  const groups = Map.groupBy(selected, ({ statement, id }) => statement?.number ?? id.replace(/:.*/, ''));
  return [...groups].map(([server, group]) => ({
    name: group[0]?.statement?.summary ?? group[0]?.statement?.text ?? systemTitle(String(server)),
    trials: kinds.map((kind) => group.find((trial) => trial.kind === kind)),
  }));
}

const findStatement = ({ trials }: TrialRow) => trials.find((trial) => trial !== undefined)?.statement;

/** Keeps each transaction's rows together, and draws a bracket beside them. The reads that passed have no row. */
function listStatementRows(trials: readonly TrialResult[]): TrialRow[] {
  const rows = listRows(trials, cutKinds);
  const isPassedRead = (row: TrialRow): boolean =>
    findStatement(row)?.isRead === true && row.trials.every((trial) => (trial?.verdict ?? 'passed') === 'passed');
  const folded = rows.filter(isPassedRead);
  const shown = folded.length > 1 ? rows.filter((row) => !isPassedRead(row)) : rows;

  const transactions = [...Map.groupBy(shown, (row) => findStatement(row)?.transaction ?? row).values()];
  const grouped = transactions.flatMap((group) =>
    group.map((row, index) => ({ ...row, name: drawBracket(index, group.length) + row.name })),
  );
  if (shown === rows) return grouped;
  return [...grouped, { name: `and ${plural(folded.length, 'read')}, which passed`, trials: [undefined, undefined] }];
}

function drawBracket(index: number, length: number): string {
  if (length === 1) return '';
  if (index === 0) return '┌ ';
  return index === length - 1 ? '└ ' : '│ ';
}

function countOutcomes(outcomes: readonly TrialOutcome[]): string {
  const groups = [...Map.groupBy(outcomes, (outcome) => outcomeLabels[outcome])];
  return groups.map(([label, { length }]) => `${length} ${label}`).join(', ');
}

/** Damaged data and a slow recovery are different work, so each has a line of its own. */
export function listHeadlines({ trials, requests, isComplete }: RehearsalResult): readonly Fact[] {
  if (trials.length === 0) return [];
  const total = plural(trials.length, 'trial');
  function describe(problems: readonly TrialOutcome[], success: string): string {
    if (problems.length === 0) return success;
    return `${problems.some(isFailure) ? 'failed' : 'inconclusive'}: ${countOutcomes(problems)}, in ${total}`;
  }

  const missed = trials.filter(({ outcome }) => outcome === 'not-reached');
  const listMissed = (isCut: boolean) =>
    missed.filter(({ statement }) => isCut === (statement !== undefined)).map(({ outcome }) => outcome);
  const dataProblems = [...trials.map(classifyData).filter((outcome) => outcome !== null), ...listMissed(true)];
  const healthProblems = [
    ...trials.map(({ health }) => health).filter((health) => health !== 'working'),
    ...listMissed(false),
  ];
  const intact = isComplete === false ? 'inconclusive: not every write was tested' : `no damage in ${total}`;
  const hasFaults = trials.some(({ statement }) => statement === undefined);
  return [
    ['data', describe(dataProblems, requests === 0 ? 'not tested' : intact)],
    [
      'recovery',
      describe(
        healthProblems,
        hasFaults ? 'works again after each trial' : 'works again after each cut; no fault was held',
      ),
    ],
  ];
}

export function listTrialTables({ trials }: RehearsalResult): readonly TrialTable[] {
  const tables = [
    { titles: ['statement', 'cut before', 'answer lost'], rows: listStatementRows(trials) },
    { titles: ['server', 'outage', 'demotion', 'black hole'], rows: listRows(trials, relayFaults) },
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

function listDifferenceFacts({ data }: TrialResult): Fact[] {
  const serious = data?.differences.filter(({ weight }) => weight !== 'harmless') ?? [];
  const facts = serious
    .slice(0, maxDifferencesShown)
    .map(({ kind, statement }): Fact => [differenceLabels[kind], clip(statement, 100)]);
  if (serious.length > facts.length) facts.push(['and', `${serious.length - facts.length} more`]);
  if (serious.some(({ kind }) => kind === 'missing'))
    facts.push(['stored', clip(data?.committed.join(', ') ?? '', 300)]);
  return facts;
}

export function toTrialProblem(trial: TrialResult): TrialProblem {
  const { lostIds, duplicatedIds, why, fixes = [], output = [], repeat = '' } = trial;
  const facts: TrialProblem['facts'] = [
    ['missing', lostIds.slice(0, maxIdsShown).join(', ')],
    ['duplicated', duplicatedIds.slice(0, maxIdsShown).join(', ')],
    ...listDifferenceFacts(trial),
    ['id', lostIds.length + duplicatedIds.length === 0 ? (trial.writeId ?? '') : ''],
    ['check', trial.check?.why ?? ''],
    ['error', why ?? ''],
    ...fixes.map((text) => ['fix', text] as const),
  ];
  return { title: describeTrial(trial), facts: facts.filter(([, text]) => text !== ''), output, repeat };
}

/** Trials with the same damage have one cause. */
function identifyCause({ id, outcome, data }: TrialResult): string {
  const serious = data?.differences.filter(({ weight }) => weight !== 'harmless') ?? [];
  return serious.length === 0 ? id : JSON.stringify([outcome, serious]);
}

/** Failures come first. One cause often fails many trials, so it, a fix and the application's output are shown once. */
export function listTrialProblems({ trials }: RehearsalResult): readonly TrialProblem[] {
  const ordered = ['failed', 'inconclusive'].flatMap((wanted) => trials.filter(({ verdict }) => verdict === wanted));
  const shown: TrialResult[] = [];
  const problems: TrialProblem[] = [];
  for (const [trial, ...alike] of Map.groupBy(ordered, identifyCause).values()) {
    if (trial === undefined) continue;
    const fixes = (trial.fixes ?? []).filter((text) => !shown.some((other) => other.fixes?.includes(text)));
    const output = shown.some((other) => other.output !== undefined) ? [] : (trial.output ?? []);
    const problem = toTrialProblem({ ...trial, fixes, output });
    const others: Fact[] = alike.length === 0 ? [] : [['also in', alike.map(({ id }) => id).join(', ')]];
    problems.push({ ...problem, facts: [...problem.facts, ...others] });
    shown.push(trial);
  }
  return problems;
}

const harmlessTexts: Readonly<Record<string, string>> = {
  'same-result': 'repeated with the same result',
  bookkeeping: 'bookkeeping',
  cache: 'cache entry',
  transient: 'job or lock',
  accepted: 'accepted',
  'taken-back': 'taken back',
  unexpected: 'not part of a clean request',
  changed: 'other data after an error',
};

/** That a failed request stored nothing is no difference worth a note. */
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

export function listRemarks({ trials, remarks, idPrefix, requests }: RehearsalResult): readonly string[] {
  const ids = idPrefix === null ? '' : `; their ids match ${idPrefix}*`;
  const testData = requests
    ? [`The data of up to ${plural(requests, 'test request')} stays in the database${ids}`]
    : [];
  return [...listHarmlessDifferences(trials), ...remarks, ...testData].map((text) => joinSentences([text]));
}
