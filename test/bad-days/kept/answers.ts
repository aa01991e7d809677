/** Answers a refusal of `up` as a user would, from nothing but its text. */

export type Answer =
  | { readonly kind: 'leader'; readonly member: string }
  | { readonly kind: 'stop'; readonly members: readonly string[] }
  | { readonly kind: 'failover'; readonly member: string };

const memberName = /\b(?:redis|patroni|sentinel)\d\b/g;

/** A higher list is the better choice: sound data, then the later data. Sizes are ignored, so some choices are wrong. */
function scoreHolding(text: string): readonly number[] {
  const [, timeline = 0, high = '0', low = '0'] = /timeline (\d+)(?: up to (\w+)\/(\w+))?/.exec(text) ?? [];
  return [
    /no data/.test(text) ? 0 : 1,
    /damaged|truncated|cannot/.test(text) ? 0 : 1,
    Number(/(\d+) keys/.exec(text)?.[1] ?? 0),
    Date.parse(/\d{4}-\d\d-\d\dT[\d:.]+Z/.exec(text)?.[0] ?? '') || Number(timeline),
    Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16),
  ];
}

function compareHoldings(a: string, b: string): number {
  const other = scoreHolding(b);
  const differences = scoreHolding(a).map((value, index) => (other[index] ?? 0) - value);
  return differences.find((difference) => difference !== 0) ?? 0;
}

/** Returns null if the text offers no way to go on. */
export function chooseAnswer(output: string): Answer | null {
  const text = output.replace(/\s+/g, ' ');
  // The included stack's nodes may ask only after the start, and the verdict then has their question.
  const [, inRefusal, inVerdict] =
    /\(((?:redis|patroni)\d [^()]*)\)\. Choose with|found: (redis\d .*?) fix: To choose/.exec(text) ?? [];
  const holdings = (inRefusal ?? inVerdict)?.split('; ');
  const leader = holdings?.toSorted(compareHoldings)[0]?.match(memberName)?.[0] ?? /--leader (\w+\d)/.exec(text)?.[1];
  if (leader !== undefined) return { kind: 'leader', member: leader };

  const candidate = /--candidate (\w+)/.exec(text)?.[1];
  if (candidate !== undefined) return { kind: 'failover', member: candidate };
  const members = /\bstop ((?:[\w-]*\d(?:-1)?(?:, | and | )?)+)/i.exec(text)?.[1]?.match(memberName);
  return members ? { kind: 'stop', members } : null;
}
