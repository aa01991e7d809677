/** What every judge returns, and the one function that turns it into a verdict. */
import type { DrillReason, DrillVerdict } from '../../model/drills/report.ts';

/** Something that the user asked to test, and that was not established. `remedy` says what would establish it. */
export type Doubt = { readonly code: string; readonly problem: string; readonly remedy: string };

export type Judgement = {
  /** Sentences about what was seen to work. */
  readonly proved: readonly string[];
  /** What certainly went wrong. */
  readonly failures: readonly DrillReason[];
  readonly doubts: readonly Doubt[];
};

export const emptyJudgement: Judgement = { proved: [], failures: [], doubts: [] };

export const doubtIf = (condition: boolean, code: string, problem: string, remedy: string): readonly Doubt[] =>
  condition ? [{ code, problem, remedy }] : [];

export const doubtToReason = ({ code, problem, remedy }: Doubt): DrillReason => ({
  code,
  text: `${problem.replace(/\.$/, '')}; ${remedy}`,
});

export const combineJudgements = (judgements: readonly Judgement[]): Judgement => ({
  proved: judgements.flatMap(({ proved }) => proved),
  failures: judgements.flatMap(({ failures }) => failures),
  doubts: judgements.flatMap(({ doubts }) => doubts),
});

/** Lists why the verdict is no pass, with the failures first. */
export const listReasons = ({ failures, doubts }: Judgement): readonly DrillReason[] => [
  ...failures,
  ...doubts.map(doubtToReason),
];

/** No doubt removes a failure, and a pass needs proof as well as the absence of both. */
export function decideVerdict({ proved, failures, doubts }: Judgement): Exclude<DrillVerdict, 'not-run'> {
  if (failures.length > 0) return 'failed';
  return doubts.length === 0 && proved.length > 0 ? 'passed' : 'inconclusive';
}
