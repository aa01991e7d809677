/**
 * A fix only looks, changes something reversibly, or is risky: it can lose data, take a member out of service, or remove
 * a safeguard. The first two kinds are plain strings. A risky fix is an entry in its system's table in this folder, and
 * has a live test in test/advice/.
 */
import type { Advice } from '../../../model/finding.ts';

type Definition<Facts> = {
  /** Whether the observed facts justify the fix. Null and undefined mean that this could not be checked, which is a no. */
  readonly precondition: (facts: Facts) => boolean | null | undefined;
  /** What to do, in whole sentences. */
  readonly advice: (facts: Facts) => string;
  /** What is lost or endangered, as a clause without a full stop. */
  readonly cost: string;
  /** Printed last, on lines of its own, so that the cost is read first. */
  readonly command?: (facts: Facts) => string;
  /** Printed if the precondition was not observed. It only looks, and tells the possible causes apart. */
  readonly otherwise: (facts: Facts) => string;
};

export type RiskyFix<Facts> = {
  readonly cost: string;
  /** Returns the advice with its cost if the precondition holds, and otherwise the alternative that only looks. */
  readonly advise: (facts: Facts) => Advice;
};

export function defineRiskyFix<Facts>(definition: Definition<Facts>): RiskyFix<Facts> {
  const { precondition, advice, cost, command, otherwise } = definition;

  function advise(facts: Facts): Advice {
    if (precondition(facts) !== true) return { fix: otherwise(facts) };

    // The text repeats the risk, so that no output can show the command without it.
    const text = `${advice(facts)} Risk: ${cost}.`;
    return { fix: command === undefined ? text : `${text}\n${command(facts)}`, risk: cost };
  }

  return { cost, advise };
}

/** What a fix that replaces a member's data must know. `source` is another member that leads its cluster and answers. */
export type CopySource = { readonly source: string | null };
