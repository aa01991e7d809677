/** Adds to each root cause what the logs say, what has changed, and what differs. A healthy stack costs no request. */

import { formatList, sanitizeLine } from '../../base/format.ts';
import type { Evidence, Fact } from '../../model/evidence.ts';
import { type Finding, hasTrait, idOf, kindOf, problemsOf } from '../../model/finding.ts';
import { isSameFinding } from '../../model/member-reasons.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { assessSnapshot } from '../../stack/assess.ts';
import { assessContainers } from '../../stack/container-rules.ts';
import { createReadFailureCollector } from '../../systems/clients/read-failures.ts';
import { expensiveCheckIntervalMs } from '../../systems/contract/diagnosis/inspection.ts';
import { findKnownFix } from '../advise/known-fix.ts';
import type { ExplainFailure } from '../failures/failures.ts';
import { type ChangeInput, listChanges, listVacantAddresses } from './changes.ts';
import { type Difference, listDifferences } from './differences.ts';
import { quoteExit, quoteLastRun } from './exits.ts';
import { createMessageReader } from './messages.ts';
import { createRedactor, type Quotes, quoteOngoing } from './quotes.ts';
import { type ExplainInput, isRunning, listScopes, mayBeExplainedByLog, type Scope, type Vocabulary } from './scope.ts';
import { createSettingsReader, type ReadSettings } from './settings.ts';
import { classifyWording } from './wording.ts';

type Explain = (polled: Omit<ExplainInput, 'unchecked' | keyof Vocabulary>, evidence: Evidence) => Promise<Evidence>;
type Input = ChangeInput & { readonly readSettings: ReadSettings; readonly explainFailure: ExplainFailure };

const maxFindings = 12;
const maxDifferences = 3;
const maxChanges = 2;
/** A problem may have begun this long before an inspection notices it. */
const detectionMs = expensiveCheckIntervalMs;

/** Returns a function that completes an inspection's evidence. It remembers the stack as it was without a problem. */
export function createExplainer(vocabulary: Vocabulary = { classifyWording, findKnownFix }): Explain {
  const readSettings = createSettingsReader();
  let explainFailure: ExplainFailure | undefined;
  // The last time at which the stack was certainly healthy. Only later changes are listed.
  let healthyAt = 0;
  let healthyContainers: readonly ContainerDetails[] = [];

  return async (polled, evidence) => {
    const snapshot = { ...polled.snapshot, evidence };
    const findings = [...polled.report.verdict.reasons, ...evidence.reasons, ...assessContainers(snapshot).reasons];
    if (findings.every(({ level }) => level === 'ok')) {
      healthyAt = evidence.at - detectionMs;
      healthyContainers = polled.containers;
      return evidence;
    }

    explainFailure ??= (await import('../failures/failures.ts')).createFailureExplainer();
    const report = assessSnapshot(snapshot);
    const stack = { ...polled, ...vocabulary, report, unchecked: createReadFailureCollector() };
    const input = {
      ...stack,
      healthyAt,
      healthyContainers,
      readSettings,
      explainFailure,
      readMessages: createMessageReader(stack),
    };
    const searches = problemsOf(report.verdict)
      .filter((finding, index, all) => all.findIndex((other) => isSameFinding(other, finding)) === index)
      .map((finding) => ({ finding, scopes: listScopes(finding, input) }))
      .filter(({ scopes }) => scopes.length > 0)
      .slice(0, maxFindings);
    const results = await Promise.all(searches.map(({ finding, scopes }) => explainFinding(finding, scopes, input)));

    const explanations = results.map(({ explanation }) => explanation).filter((explanation) => explanation !== null);
    const contexts = results.map(({ context }) => context).filter(({ facts }) => facts.length > 0);
    return {
      ...evidence,
      unchecked: [...new Set([...evidence.unchecked, ...stack.unchecked.messages().map(sanitizeLine)])],
      ...(explanations.length > 0 && { explanations }),
      ...(contexts.length > 0 && { contexts }),
    };
  };
}

/**
 * Returns the line that quotes a finding's cause (`explanation`), and other unusual facts around it (`context`).
 * A scope names the containers to examine: the `subjects` that the finding is about, their `peers` in the cluster, and
 * their `dependencies`.
 */
async function explainFinding(finding: Finding, scopes: readonly Scope[], input: Input) {
  const results = await Promise.all(scopes.map((scope) => explainScope(scope, input)));
  const quoted = results.find((result) => result?.explanation)?.explanation ?? null;
  const subject = scopes[0]?.subjects.find(({ name, system }) => system === null || name === finding.member);
  const explanation = subject === undefined ? quoted : await input.explainFailure(finding, subject, quoted, input);
  const facts = new Map(results.flatMap((result) => result?.facts ?? []).map((fact) => [fact.text, fact]));
  return { explanation, context: { ...idOf(finding), facts: [...facts.values()] } };
}

async function explainScope(scope: Scope, input: Input): Promise<Quotes | null> {
  // An application gets only its recent changes here. The ranking of lines to quote needs a server's log, and
  // `explainFailure` reads an application's.
  if (scope.finding.system === 'containers' && scope.finding.code !== 'containers.proxy-failed')
    return { explanation: null, facts: (await listChanges(scope, input)).slice(0, maxChanges) };

  const stopped = scope.subjects.find((source) => !isRunning(source));
  const quotes = await (stopped ? quoteExit(stopped, scope, input) : quoteRunning(scope, input));
  if (quotes === null || scope.finding.system === 'containers') return quotes;

  const { explanation } = quotes;
  const quoted = [explanation?.quote, ...(explanation?.otherQuotes ?? []), ...quotes.facts.map(({ text }) => text)];
  // A setting or an address that appears in this text is likely to matter.
  const mentions = [scope.finding.text, ...quoted].join(' ');
  const [differences, changes] = await Promise.all([
    findDifferences(scope, mentions, input),
    listChanges(scope, input),
  ]);
  // An address that no container has suggests a change only if all members run, because a stopped one has none either.
  const areAllRunning = [...scope.subjects, ...scope.peers, ...scope.dependencies].every(isRunning);
  const vacancies = areAllRunning ? listVacantAddresses(mentions, input.containers) : [];

  // Few lines are shown, so the best fact of each kind comes before the second of any.
  const kinds = [quotes.facts, differences, [...vacancies, ...changes].slice(0, maxChanges)];
  const facts = [...kinds.flatMap((kind) => kind.slice(0, 1)), ...kinds.flatMap((kind) => kind.slice(1))];
  const hasQuote = explanation !== null || quotes.facts.length > 0;
  return { explanation, facts: hasQuote ? facts : [...facts, ...(await describeQuietLogs(scope, input))] };
}

/** If the present run of a member that does not serve shows no cause, its previous run may. */
async function quoteRunning(scope: Scope, input: Input): Promise<Quotes> {
  const ongoing = await quoteOngoing(scope, input);
  const member = scope.subjects.find(({ name }) => name === scope.finding.member);
  const isSilent = kindOf(scope.finding) === 'silent' || hasTrait(scope.finding, 'failed-poll');
  if (ongoing.explanation !== null || member === undefined || !isSilent) return ongoing;
  return (await quoteLastRun(member, scope, input)) ?? ongoing;
}

/** Says that the logs show nothing unusual, because the general fix would send the user to read them. */
async function describeQuietLogs({ finding, subjects }: Scope, { readMessages }: Input): Promise<readonly Fact[]> {
  if (finding.fix !== undefined || !mayBeExplainedByLog(finding)) return [];
  const logs = await Promise.all(subjects.map(readMessages));
  const names = logs.filter((log) => log !== null).map(({ source }) => source.name);
  return names.length === 0
    ? []
    : [{ text: sanitizeLine(`nothing stands out in the recent log of ${formatList(names)}`) }];
}

/** Compares a member with its healthy peers. If there are none, each member in trouble is compared with all others. */
async function findDifferences(scope: Scope, mentions: string, input: Input): Promise<readonly Fact[]> {
  const { subjects, peers, healthyPeers } = scope;
  const sources = [...subjects, ...(healthyPeers.length > 0 ? healthyPeers : peers)];
  if (sources.length < 2) return [];

  const members = await Promise.all(sources.map((source) => input.readSettings(source, input)));
  const differences = new Map<string, Difference>();
  for (const member of members.slice(0, subjects.length)) {
    const others = members.filter((other) => other !== member);
    const redact = createRedactor(member.source, input);
    for (const difference of listDifferences({ member, peers: others, mentions, redact }))
      if (!differences.has(difference.setting)) differences.set(difference.setting, difference);
  }
  return [...differences.values()]
    .sort((a, b) => Number(b.isMentioned) - Number(a.isMentioned))
    .slice(0, maxDifferences)
    .map(({ text }) => ({ text }));
}
