/** Describes how the writes of a request whose connection was cut differ from those of a normal (clean) run. */
import { formatList } from '../../base/format.ts';
import { formatDifference } from '../../drills/report/rehearsal-view.ts';
import type { WriteComparison, WriteDifference } from '../../model/drills/rehearsal.ts';
import { compareRequest } from '../../rehearsal/rows/judge.ts';
import { learnProfile } from '../../rehearsal/rows/profile.ts';
import type { ObservedRequest } from '../../rehearsal/rows/types.ts';
import { doubtGuesses } from '../../rehearsal/trace/guesses.ts';

export type CutFinding = {
  readonly level: 'differs' | 'unknown' | 'same' | 'note';
  readonly label: string;
  readonly text: string;
};

const levels = { damage: 'differs', unknown: 'unknown', harmless: 'note' } as const;
const levelOrder: readonly CutFinding['level'][] = ['differs', 'unknown', 'same', 'note'];

const kindLabels: Readonly<Record<WriteDifference['kind'], string>> = {
  repeated: 'sent twice',
  missing: 'not stored',
  changed: 'other values',
  left: 'left over',
  'taken-back': 'taken back',
  unexpected: 'only in the cut run',
  unobserved: 'outcome unknown',
};

const reasonTexts: Readonly<Record<NonNullable<WriteDifference['reason']>, string>> = {
  'same-result': 'with the same result',
  bookkeeping: 'it may only keep a log, a time or an id; check the data',
  cache: 'it may only be a cache entry; check the data',
  transient: 'the request removes it again',
  accepted: 'accepted',
  opaque: 'the trace cannot show the whole effect; check the data',
  'possible-copy': 'it may be the same write with other values; check the data',
  unattributed: 'it carries no id, and so may be of another request; check the data',
};

function describeDifference(difference: WriteDifference): CutFinding {
  const { kind, weight, reason, rows, statement } = difference;
  const text = rows === undefined ? statement : formatDifference(difference);
  const label = kind === 'repeated' && weight === 'damage' ? 'applied twice' : kindLabels[kind];
  return {
    level: levels[weight],
    label: weight === 'harmless' ? label : label.toUpperCase(),
    text: reason === undefined ? text : `${text} (${reasonTexts[reason]})`,
  };
}

/** Summarizes a request that was stored once, partly or not at all. Other results are explained by the differences. */
function describeResult({ result, committed }: WriteComparison): readonly CutFinding[] {
  if (result === 'all') return [{ level: 'same', label: 'STORED ONCE SO FAR', text: formatList(committed) }];
  if (result === 'partial')
    return [{ level: 'differs', label: 'PARTLY STORED', text: `only ${formatList(committed)}` }];
  if (result !== 'nothing') return [];
  return [{ level: 'unknown', label: 'NOTHING STORED', text: 'check that the user was shown an error' }];
}

/** The most serious finding comes first. */
export function listCutFindings(clean: ObservedRequest, cut: ObservedRequest): readonly CutFinding[] {
  const profile = learnProfile([clean]);
  if (profile.writes.length === 0)
    return [{ level: 'note', label: 'NO WRITES', text: 'the clean run stored nothing to compare' }];

  const comparison = doubtGuesses(compareRequest(profile, cut), []);
  const differences = comparison.differences.map(describeDifference);
  const distinct = new Map(differences.map((finding) => [`${finding.label} ${finding.text}`, finding]));
  const findings = [...describeResult(comparison), ...distinct.values()];
  return findings.sort((a, b) => levelOrder.indexOf(a.level) - levelOrder.indexOf(b.level));
}
