/** Words the judge's comparison for a request whose answer to its user is unknown. */
import { formatList } from '../../base/format.ts';
import type { LiveStatement } from '../../drills/attach/types.ts';
import { compareWrites } from '../../drills/trace/compare.ts';
import { learnWrites } from '../../drills/trace/expected.ts';
import type { WriteComparison, WriteDifference } from '../../systems/kit/drills/rehearsal-types.ts';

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
  bookkeeping: 'it only records a time or draws an id',
  cache: 'a cache entry',
  transient: 'the request removes it again',
  accepted: 'accepted',
  opaque: 'the trace cannot show the whole effect; check the data',
};

function describeDifference({ kind, weight, reason, statement }: WriteDifference): CutFinding {
  const label = kind === 'repeated' && weight === 'damage' ? 'applied twice' : kindLabels[kind];
  return {
    level: levels[weight],
    label: weight === 'harmless' ? label : label.toUpperCase(),
    text: reason === undefined ? statement : `${statement} (${reasonTexts[reason]})`,
  };
}

/** The differences speak for the other results. */
function describeResult({ result, committed }: WriteComparison): readonly CutFinding[] {
  if (result === 'all') return [{ level: 'same', label: 'STORED ONCE', text: formatList(committed) }];
  if (result === 'partial')
    return [{ level: 'differs', label: 'PARTLY STORED', text: `only ${formatList(committed)}` }];
  if (result !== 'nothing') return [];
  return [{ level: 'unknown', label: 'NOTHING STORED', text: 'check that the user was shown an error' }];
}

/** The most serious finding comes first. */
export function listCutFindings(clean: readonly LiveStatement[], cut: readonly LiveStatement[]): readonly CutFinding[] {
  const expected = learnWrites([{ statements: clean }]);
  if (expected.length === 0)
    return [{ level: 'note', label: 'NO WRITES', text: 'the clean run stored nothing to compare' }];

  const comparison = compareWrites(expected, { statements: cut });
  // One clean run does not tell which values differ between any two requests.
  const differences = comparison.differences.filter(({ kind }) => kind !== 'changed').map(describeDifference);
  const distinct = new Map(differences.map((finding) => [`${finding.label} ${finding.text}`, finding]));
  const findings = [...describeResult(comparison), ...distinct.values()];
  return findings.sort((a, b) => levelOrder.indexOf(a.level) - levelOrder.indexOf(b.level));
}
