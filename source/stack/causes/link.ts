/** Links each finding to the one that explains it. */

import { conditionOf, type Finding, idOf, withoutFix } from '../../model/finding.ts';
import type { LinkStep } from '../../model/link.ts';
import { isSameFinding } from '../../model/member-reasons.ts';
import type { Report } from '../../model/report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { findExplanation, withExplanation } from './explanations.ts';
import { type PlacedFinding, placeFinding } from './place.ts';
import { type Explains, possibleCauses, rulesDespiteQuote } from './rules.ts';

// Each finding gets a kind from its code, and a place in the stack. `possibleCauses` lists rules for each kind, and the
// first other finding that satisfies one becomes the cause. For example, a stopped primary explains a replica that does
// not stream, which in turn explains that replica's lag.

/** Adds to each finding what an inspection has quoted for it, and its cause. A finding with a quote explains itself. */
export function linkFindings(findings: readonly Finding[], snapshot: Snapshot, report: Report): readonly Finding[] {
  const explained = findings.map((finding) => withLinkCause(withExplanation(finding, snapshot), snapshot));
  const problems = explained.filter(({ level }) => level !== 'ok');
  if (problems.length < 2) return explained;

  const placed = problems.map((finding) => placeFinding(finding, snapshot, report));
  const causes = new Map<Finding, Finding>();
  const leadsTo = (from: Finding | undefined, to: Finding): boolean =>
    from !== undefined && (isSameFinding(from, to) || leadsTo(causes.get(from), to));

  for (const effect of placed) {
    const { finding, kind } = effect;
    const hasQuote = !findings.includes(finding); // `withExplanation` copies only the findings that it adds a quote to
    if (kind === undefined || finding.cause !== undefined) continue;

    // A finding's own consequences are left out, so that the links form no cycle.
    const candidates = placed.filter((other) => !leadsTo(other.finding, finding));
    const rules = (possibleCauses[kind] ?? []).filter((rule) => !hasQuote || rulesDespiteQuote.includes(rule));
    const named = findExplanation(finding, snapshot)?.cause;
    const isNamedInError: Explains = (other) => named !== undefined && isSameFinding(other.finding, named);
    const cause = findMostDirectCause(effect, [...rules, isNamedInError], candidates);
    if (cause !== undefined) causes.set(finding, cause.finding);
  }

  return explained.map((finding) => {
    const cause = causes.get(finding);
    return withoutOwnFix(cause === undefined ? finding : { ...finding, cause: idOf(cause) }, problems);
  });
}

/** A consequence gives no fix: that of its cause repairs both, and its own could do harm. */
function withoutOwnFix(finding: Finding, problems: readonly Finding[]): Finding {
  return problems.some((other) => finding.cause && isSameFinding(other, finding.cause)) ? withoutFix(finding) : finding;
}

/** The findings about a server that show paws-top failing at the same step as one of its clients. */
const conditionsByStep: Readonly<Partial<Record<LinkStep, readonly string[]>>> = {
  listener: ['member-refusing', 'member-error', 'leader-down', 'state-unknown', 'entry-point-failed'],
  pg_hba: ['member-unauthorized', 'state-unknown', 'entry-point-failed'],
  login: ['member-unauthorized', 'state-unknown', 'entry-point-failed'],
  database: ['entry-point-failed'],
  privileges: ['entry-point-failed'],
};

/** A failing link says more than paws-top's own failure at the same server. */
function withLinkCause(finding: Finding, { evidence }: Snapshot): Finding {
  const link = evidence?.links?.find(({ system, member, state, problem }) => {
    const isSameServer = system === finding.system && member === (finding.member ?? member);
    return (
      isSameServer &&
      state === 'failing' &&
      problem !== null &&
      conditionsByStep[problem.step]?.includes(conditionOf(finding.code))
    );
  });
  return link === undefined ? finding : { ...finding, cause: { code: 'containers.link-failed', member: link.client } };
}

function findMostDirectCause(
  effect: PlacedFinding,
  rules: readonly Explains[],
  candidates: readonly PlacedFinding[],
): PlacedFinding | undefined {
  for (const explains of rules) {
    const cause = candidates.find((candidate) => explains(candidate, effect));
    if (cause !== undefined) return cause;
  }
  return undefined;
}
