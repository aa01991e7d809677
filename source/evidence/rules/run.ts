/** Runs the systems' rules in an inspection. The doctor runs the remaining ones. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { FoundCause } from '../../model/evidence.ts';
import { adviceOf, type Finding, problemsOf, withFix } from '../../model/finding.ts';
import { clusterAround } from '../../stack/causes/place.ts';
import type { InspectionContext } from '../../systems/contract/diagnosis/inspection.ts';
import type { Cause, CauseRule, CheckRule, Rule, RuleInput } from '../../systems/contract/diagnosis/rule.ts';
import { createLostNameRule } from '../lost-networks.ts';
import { toRuleInput } from './input.ts';

type Context = Omit<InspectionContext, 'members'>;

const listRules = (system: SystemName, { inspections }: Context): readonly Rule[] =>
  inspections.get(system)?.rules ?? [];

/** Runs the rules for every inspection. Of the system's members, only those in `members` count as responding. */
export async function findProblems(system: SystemName, context: InspectionContext): Promise<readonly Finding[]> {
  const names = context.members.map(({ access }) => access.member.name);
  const findings = listRules(system, context).map((rule) =>
    context.facts.judge((read) => {
      const whole = toRuleInput(system, context, read);
      const members = whole.members.map((member) =>
        names.includes(member.name) ? member : { ...member, isResponding: false, isHealthy: false },
      );
      const input = { ...whole, members };
      if (rule.when === 'always') return rule.find(input);
      return rule.when === 'doctor' && rule.addsNote ? findSevere(rule, input).map(toNote) : [];
    }),
  );
  return (await Promise.all(findings)).flat();
}

/** A check's warnings prove nothing about an outage or the next failover. */
const findSevere = (check: CheckRule<SystemName>, input: RuleInput): readonly Finding[] =>
  (check.find?.(input) ?? [])
    .filter(({ level }) => level === 'down')
    .map((finding) => withFix(finding, adviceOf(finding) ?? check.fix));

const toNote = ({ evidence: _, ...finding }: Finding): Finding => ({ ...finding, level: 'ok' });

/** Runs the rules that could explain a problem. For a healthy stack, it reads nothing. */
export async function findCauses(context: Context): Promise<readonly FoundCause[]> {
  const searches: Promise<readonly FoundCause[]>[] = [];
  for (const system of context.inspections.keys()) {
    const unexplained = problemsOf(context.report.verdict).filter(
      (finding) => finding.system === system && finding.cause === undefined,
    );
    for (const problems of Map.groupBy(unexplained, ({ cluster }) => cluster).values()) {
      const rules = [createLostNameRule(system), ...listRules(system, context)].filter(
        (rule) => rule.when !== 'always',
      );
      searches.push(...rules.map((rule) => searchCluster(system, rule, problems, context)));
    }
  }
  return (await Promise.all(searches)).flat();
}

async function searchCluster(
  system: SystemName,
  rule: CauseRule<SystemName> | CheckRule<SystemName>,
  unexplained: readonly Finding[],
  context: Context,
): Promise<readonly FoundCause[]> {
  const { explains = [] } = rule;
  const problems = unexplained.filter(({ code }) => explains.includes(code));
  const [first] = problems;
  if (first === undefined) return [];

  const around = clusterAround(first, context.snapshot);
  const causes = await context.facts.judge((read) => {
    const whole = toRuleInput(system, context, read);
    const toSubjects = (members: typeof around.cluster) =>
      members.flatMap(([name, member]) => whole.membersOf(name).filter(({ polled }) => polled === member));
    const coordinators = toSubjects(around.coordinators).filter(({ isResponding }) => isResponding);
    const input = { ...whole, members: toSubjects(around.cluster), coordinators, problems };
    return rule.when === 'trouble' ? rule.find(input) : toCauses(findSevere(rule, input), explains);
  });

  return causes.map(({ text, evidence = [], fix, ...cause }) => ({
    ...cause,
    system,
    ...(first.cluster !== undefined && { cluster: first.cluster }),
    explains,
    text: sanitizeLine(text),
    evidence: evidence.map((line) => sanitizeLine(line)),
    ...(fix !== undefined && { fix: fix.replace(/[^\n]+/g, (line) => sanitizeLine(line)) }),
  }));
}

/** Members with the same finding share one cause. */
function toCauses(findings: readonly Finding[], explains: readonly Finding['code'][]): readonly Cause[] {
  const causes: Cause[] = [];
  for (const [first, ...others] of Map.groupBy(findings, ({ text, fix }) => `${text} ${fix}`).values()) {
    if (first === undefined) continue;

    const { code, text } = first;
    // A finding that the verdict already has keeps its own text there, and gets only the cause's evidence.
    const evidence = explains.includes(code) ? [text] : (first.evidence ?? []);
    const members = [first, ...others].map(({ member }) => member).filter((member) => member !== undefined);
    const subject = members.length === 0 ? { text } : { members, text: `${formatList(members)}: ${text}` };
    causes.push({ code, ...subject, evidence, ...adviceOf(first) });
  }
  return causes;
}
