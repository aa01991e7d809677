/**
 * Decides what remains of a finding about a statement, such as "this INSERT ran twice", once the rows have been
 * compared. The rows are the better evidence, so a finding stands only where they cannot refute it. The code is pure.
 */
import type { WriteDifference } from '../../model/drills/rehearsal.ts';
import type { StatementFinding } from '../trace/compare.ts';

/** A finding, and what the rows can tell about its write. */
export type ReviewFacts = StatementFinding & {
  /** The rows show damage, or the same difference, and describe it better. */
  readonly isShownByRows: boolean;
  /** The write may have fired a trigger whose effect the rows cannot rule out. */
  readonly mayHideEffect: boolean;
  /** The readings cover every table that a run of the write can reach. */
  readonly isRead: boolean;
  /** Clean requests agree on the changes to the write's tables. */
  readonly isExact: boolean;
  /** The finding is about a clock or a number of attempts, which the comparison of rows leaves out. */
  readonly concernsIgnoredCell: boolean;
  /** The write may be a queue's script that delivers a job, which leaves no row. */
  readonly mayDeliverJob: boolean;
  /** The rows would show whether the write is stored. */
  readonly leavesRows: boolean;
  /** The write assigns a column whose value differs in every request, and so is not compared. */
  readonly setsFreshColumn: boolean;
  /** The write only counts attempts. */
  readonly adjustsAttempts: boolean;
  /** Another run of the same kind of write is stored. */
  readonly hasSimilarRun: boolean;
};

/** `doubt` makes the finding `unknown` because of a trigger, and `excuse` makes it `harmless`. */
type Decision = 'keep' | 'drop' | 'doubt' | 'excuse';
type Rule = readonly [decision: Decision, applies: (facts: ReviewFacts) => boolean | undefined];

const generalRules: readonly Rule[] = [
  ['drop', ({ isShownByRows }) => isShownByRows],
  // A second `SET state = 'paid'` stores the same value, but fires the table's triggers again.
  ['doubt', ({ difference, mayHideEffect }) => difference.reason === 'same-result' && mayHideEffect],
  // So does a second UPDATE with other values, whose own effect is unknown already.
  [
    'doubt',
    ({ difference: { kind, weight }, write, mayHideEffect }) =>
      kind === 'repeated' && weight === 'unknown' && write.action === 'set' && mayHideEffect,
  ],
  ['keep', ({ isRead }) => !isRead],
  // The rows alone judge a write that no clean request makes.
  ['drop', ({ expected }) => expected === undefined],
  ['keep', ({ difference }) => difference.weight === 'harmless'],
  // Rows without damage prove nothing about what they cannot show.
  ['keep', ({ isExact, concernsIgnoredCell }) => !isExact || concernsIgnoredCell],
  // A `transient` write, such as a job or a lock, is removed by the same request, and so leaves no row either.
  ['keep', ({ expected, mayDeliverJob }) => expected?.purpose === 'transient' || mayDeliverJob],
  // The statement had unusual values, but the rows show no damage from them.
  ['drop', ({ difference }) => difference.kind === 'changed'],
];

/** For a write that ran twice, although the rows show no damage. */
const rulesForRepetitions: readonly Rule[] = [
  ['excuse', ({ write, adjustsAttempts }) => write.action === 'set' || adjustsAttempts],
  ['keep', ({ setsFreshColumn }) => setsFreshColumn],
  // A second `adjust`, such as `SET n = n + 1`, changes the value again, so it is excused only if rows would show that.
  ['excuse', ({ write, leavesRows }) => write.action !== 'adjust' || leavesRows],
];

/** For a write that seems to be missing, or whose commit is in doubt, although the rows show no damage. */
const rulesForOtherKinds: readonly Rule[] = [
  ['keep', ({ leavesRows }) => !leavesRows],
  // The usual rows settle a commit whose answer was not seen, and a write that another one may have replaced.
  ['drop', ({ difference, isReplaced }) => difference.kind === 'unobserved' || isReplaced],
  // The rows are as usual without this UPDATE, so another write has stored its values. That cannot be seen in a column
  // that is not compared, unless a similar UPDATE did run.
  [
    'drop',
    ({ write, hasSimilarRun, setsFreshColumn }) => write.verb === 'UPDATE' && (hasSimilarRun || !setsFreshColumn),
  ],
];

/** The first rule that applies decides. Without one, the finding stays. */
export function reviewFinding(facts: ReviewFacts): WriteDifference | null {
  const { difference } = facts;
  const rules = [...generalRules, ...(difference.kind === 'repeated' ? rulesForRepetitions : rulesForOtherKinds)];
  const [decision = 'keep'] = rules.find(([, applies]) => applies(facts)) ?? [];
  const results: Record<Decision, WriteDifference | null> = {
    keep: difference,
    drop: null,
    doubt: { ...difference, weight: 'unknown', reason: 'opaque', mayFireTrigger: true },
    excuse: { ...difference, weight: 'harmless', reason: 'same-result' },
  };
  return results[decision];
}
