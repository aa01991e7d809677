/**
 * A name such as `cache` or `audit`, or an expiry, suggests that a write does not matter, but a cart expires too. The
 * comparison weighs such a difference as harmless, so that no trial waits or fails for it. Only the user can accept it.
 */
import {
  isDamaged,
  isGuessed,
  listNamesToAccept,
  type WriteComparison,
  type WriteDifference,
} from '../../model/drills/rehearsal.ts';
import { isAccepted } from './purpose.ts';

/** Lists the guessed differences. A request that stored none of its data rightly lacks these writes too. */
export const listOpenGuesses = ({ result, differences }: WriteComparison): WriteDifference[] =>
  differences.filter((difference) => isGuessed(difference) && !(result === 'nothing' && difference.kind === 'missing'));

/** Turns each guess into a doubt, unless it matches the user's `accepted` patterns. Call it before judging or showing. */
export function doubtGuesses(comparison: WriteComparison, accepted: readonly string[]): WriteComparison {
  const { result } = comparison;
  const guesses = listOpenGuesses(comparison);
  function review(difference: WriteDifference): WriteDifference {
    if (!guesses.includes(difference)) return difference;
    const isAllowed = listNamesToAccept(difference).every((name) => isAccepted({ name }, accepted));
    return isAllowed ? { ...difference, reason: 'accepted' } : { ...difference, weight: 'unknown' };
  }

  const differences = comparison.differences.map(review);
  const isInDoubt = !isDamaged(comparison) && differences.some(({ weight }) => weight === 'unknown');
  return { ...comparison, result: isInDoubt ? 'unknown' : result, differences };
}
