/** Orders linked findings by their root causes. */

import type { Level } from '../../base/levels.ts';
import { findWorstLevel, levelRanks } from '../../base/levels.ts';
import { adviceOf, type Finding, fixOf } from '../../model/finding.ts';
import { isSameFinding } from '../../model/member-reasons.ts';
import { hasEvidence } from './explanations.ts';

/** Root causes of one kind, such as two stopped voters, with all that follows from them. `level` is the worst of all. */
export type CauseGroup = {
  readonly level: Level;
  readonly roots: readonly Finding[];
  /** The direct consequences come first. */
  readonly consequences: readonly Finding[];
};

/** Follows a finding's causes to their end. `depth` is the number of links; a cycle ends the chain. */
function traceRootCause(finding: Finding, findings: readonly Finding[]): { root: Finding; depth: number } {
  const visited = new Set([finding]);
  let root = finding;
  for (;;) {
    const { cause } = root;
    const next = findings.find((other) => cause && isSameFinding(other, cause));
    if (next === undefined || visited.has(next)) return { root, depth: visited.size - 1 };

    visited.add(next);
    root = next;
  }
}

/** Groups findings by their root cause, the worst group first. Among equals, one with evidence comes first. */
export function groupByCause(findings: readonly Finding[]): readonly CauseGroup[] {
  const chains = findings.map((finding) => ({ finding, ...traceRootCause(finding, findings) }));

  const byRoot = Map.groupBy(chains, ({ root }) => JSON.stringify([root.code, root.cluster, root.level]));
  const groups = [...byRoot.values()].map((groupChains): CauseGroup => {
    const ordered = groupChains.toSorted((a, b) => a.depth - b.depth);
    const roots = ordered.filter(({ depth }) => depth === 0).map(({ finding }) => finding);
    return {
      level: findWorstLevel(ordered.map(({ finding }) => finding)),
      roots: roots.toSorted((a, b) => Number(hasEvidence(b)) - Number(hasEvidence(a))),
      consequences: ordered.slice(roots.length).map(({ finding }) => finding),
    };
  });

  // The factor makes the level decide, so that evidence only breaks a tie.
  const rankOf = ({ level, roots }: CauseGroup): number => 2 * levelRanks[level] + Number(roots.some(hasEvidence));
  return groups.toSorted((a, b) => rankOf(b) - rankOf(a));
}

/** Returns the same findings, each root cause before its consequences. */
export const orderByCause = (findings: readonly Finding[]): readonly Finding[] =>
  groupByCause(findings).flatMap(({ roots, consequences }) => [...roots, ...consequences]);

/** Gives each consequence the fix of its root cause, for scripts that read one finding at a time. */
export const withFixesOfCauses = (findings: readonly Finding[]): readonly Finding[] =>
  findings.map((finding) => {
    const { root } = traceRootCause(finding, findings);
    if (root === finding || finding.fix !== undefined) return finding;

    // A fix such as "start it" must not seem to be about the consequence's member.
    return { ...finding, ...adviceOf(root), fix: `The cause: ${root.text}\n${fixOf(root)}` };
  });
