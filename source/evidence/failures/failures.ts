/** Quotes the error of a container that has a finding, and adds the cause and the fix that the facts show. */

import { sanitizeLine } from '../../base/format.ts';
import { findErrorChain, findFirstErrorBefore, findWholeError } from '../../logs/last-error.ts';
import type { Explanation } from '../../model/evidence.ts';
import { conditionOf, type Finding, idOf, problemsOf } from '../../model/finding.ts';
import { adviseOnFailure } from '../../model/member-reasons.ts';
import { findQuoteIn, type Quote } from '../../model/quotes.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findContainer } from '../../stack/causes/place.ts';
import { upCommandOf } from '../../stack/project-rules.ts';
import { isCrashLooping } from '../../systems/advice/facts-logs.ts';
import { findEngineError, signalExitCodes } from '../explain/exits.ts';
import { logTimeoutMs } from '../explain/messages.ts';
import { createRedactor, quoteWhole, toQuotedText } from '../explain/quotes.ts';
import { type ExplainInput, isRunning, type Source } from '../explain/scope.ts';
import { Diagnostician } from './diagnose.ts';
import { chooseCheckOutput, chooseError, selectLastWords, unwrapEngineError } from './error-lines.ts';
import { listCheckSubjects, listSubjects, listSuspects } from './subjects.ts';
import type { Diagnosis, ErrorLine, FailingService, Subject } from './types.ts';

/** `logExplanation` is the explanation that a member's log has already given. Only a diagnosis with a fix changes it. */
export type ExplainFailure = (
  finding: Finding,
  source: Source,
  logExplanation: Explanation | null,
  input: ExplainInput,
) => Promise<Explanation | null>;

type Input = ExplainInput & { readonly diagnostician: Diagnostician };
/** An error, with the paths, programs and addresses to examine for its cause. */
type ObservedError = ErrorLine & { readonly subjects: readonly Subject[]; readonly quote?: Quote };

/** An error that fails a health check recurs with each check, which by default is every 30 s. */
const checkWindowMs = 40_000;
const maxLastLines = 3;

export function createFailureExplainer(): ExplainFailure {
  const diagnostician = new Diagnostician();
  return (finding, source, logExplanation, input) =>
    explainFailure(finding, source, logExplanation, { ...input, diagnostician });
}

async function explainFailure(
  finding: Finding,
  source: Source,
  logExplanation: Explanation | null,
  input: Input,
): Promise<Explanation | null> {
  const { name, details, system } = source;
  if (details === null || !needsDiagnosis(finding, source, logExplanation)) return logExplanation;

  const service: FailingService = {
    name,
    details,
    peers: input.containers.filter((other) => other !== details),
    hasBuild: findContainer({ ...finding, member: name }, input.snapshot)?.hasBuild === true,
    isShipped: input.snapshot.project?.isShipped === true,
    upCommand: upCommandOf(input.snapshot),
  };
  const errors = await listErrors(finding, service, source, logExplanation, input);
  const [first, ...others] = errors;
  if (first === undefined) return logExplanation;

  const isMember = system !== null;
  const diagnosis = await findDiagnosis(errors, service, isMember, input);
  if (logExplanation !== null && diagnosis?.fix === undefined) return logExplanation;

  const explainsExit = logExplanation?.exitCode !== undefined;
  const explanation = explainsExit ? logExplanation : quoteErrors([first, ...others], finding, source, input);
  if (diagnosis === null) {
    // A quote without a fix adds nothing to a finding that has evidence of its own.
    const isRedundant = finding.evidence !== undefined && explanation.fix === undefined;
    return isRedundant ? null : explanation;
  }

  // A member's existing fix says whether starting it is safe, so the diagnosis then adds only its text.
  const keepsFix = isMember && (finding.fix !== undefined || logExplanation?.risk !== undefined);
  const addition = keepsFix ? { text: diagnosis.text } : diagnosis;
  return { ...explanation, ...describeDiagnosis(addition, source, input) };
}

/** Returns the diagnosis of the first error that has one. */
async function findDiagnosis(
  errors: readonly ObservedError[],
  service: FailingService,
  isMember: boolean,
  input: Input,
): Promise<Diagnosis | null> {
  // A diagnosis needs the container's files and network routes, which only a container engine provides.
  if (input.platform.openFiles === undefined) return null;

  for (const error of errors) {
    // Addresses in a member's log are left to the log rules of its system, which know more about them.
    const isMemberLog = isMember && error.origin === 'log';
    const subjects = isMemberLog ? error.subjects.filter((subject) => !('host' in subject)) : error.subjects;
    const diagnosis = await input.diagnostician.diagnose(subjects, error, service, input);
    if (diagnosis !== null) return diagnosis;
  }
  return null;
}

const isAboutHealthCheck = ({ code }: Finding): boolean =>
  code === 'containers.unhealthy' || conditionOf(code) === 'member-unhealthy';

function needsDiagnosis(finding: Finding, source: Source, logExplanation: Explanation | null): boolean {
  const isMember = source.system !== null;
  if (isMember) return isAboutHealthCheck(finding) || logExplanation?.exitCode !== undefined;
  // If the finding of a running service has a fix, its cause is already known.
  return finding.fix === undefined || !isRunning(source);
}

/** Lists the errors, the most direct first. A container that was stopped on request has none. */
async function listErrors(
  finding: Finding,
  service: FailingService,
  source: Source,
  logExplanation: Explanation | null,
  input: ExplainInput,
): Promise<readonly ObservedError[]> {
  const { details, name } = service;
  const { id } = details.container;
  const toError = (
    origin: ObservedError['origin'],
    text: string,
    suspects: readonly Subject[] = listSuspects(text, details),
  ): ObservedError => ({
    origin,
    text,
    subjects: [...listSubjects(text), ...suspects],
  });
  const engineError = findEngineError(details);
  if (engineError !== null) return [toError('engine', unwrapEngineError(engineError))];

  const errors: ObservedError[] = [];
  if (isAboutHealthCheck(finding)) {
    const read = async () => (await input.platform.configuration?.(id))?.healthCheck;
    const check = await input.unchecked.attempt(`the health check of ${name}`, read, logTimeoutMs);
    if (check)
      errors.push(toError('health-check', unwrapEngineError(chooseCheckOutput(check)), listCheckSubjects(check.argv)));
  }
  const logged = logExplanation === null ? await readLoggedErrors(finding, service, input) : [];
  const quoted = findQuoteIn(logExplanation?.quote ?? finding.evidence?.[0], logExplanation ?? finding);
  // If no error was read from the log, use the line that the explanation or the finding already quotes.
  if (logged.length === 0 && quoted?.author === name)
    return [...errors, { ...toError('log', quoted.text), quote: quoted }];
  return [
    ...errors,
    ...logged.map((lines) => ({ ...toError('log', lines[0] ?? ''), quote: quoteWhole(lines, source, input) })),
  ];
}

/** Returns the first error, the last, and its innermost cause, each with its details. Of a failed run without an error, it returns the last lines. */
async function readLoggedErrors(
  finding: Finding,
  { name, details }: FailingService,
  input: ExplainInput,
): Promise<readonly (readonly string[])[]> {
  const { container } = details;
  const { state, exitCode } = container;
  if (state !== 'running' && (exitCode === 0 || signalExitCodes.includes(exitCode))) return [];

  const log = await input.unchecked.attempt(`the log of ${name}`, () => input.readLog(details), logTimeoutMs);
  if (log === null) return [];

  const since = isAboutHealthCheck(finding) ? log.now - checkWindowMs : 0;
  const lines = log.lines.filter(({ at }) => at >= since);
  const hasExited = state !== 'running' || isCrashLooping(container, log.now);
  const texts = selectLastWords(lines, details, hasExited);
  const error = chooseError(texts);
  if (error !== null) {
    const chain = [hasExited ? findFirstErrorBefore(texts, error) : error, error, ...findErrorChain(texts).slice(-1)];
    return [...new Set(chain)].map((line) => findWholeError(texts, line));
  }
  if (state === 'running' || container.finishedAt == null) return [];
  return texts.length === 0 ? [['(nothing)']] : texts.slice(-maxLastLines).map((text) => [text]);
}

function quoteErrors(
  [first, ...others]: readonly [ObservedError, ...ObservedError[]],
  finding: Finding,
  source: Source,
  input: ExplainInput,
): Explanation {
  const { name, details } = source;
  const prefixes = { log: `${name} logs`, engine: 'the engine reports', 'health-check': 'the health check reports' };
  const format = ({ origin, text, quote }: ObservedError): string =>
    `${prefixes[origin]}: ${quote?.text ?? toQuotedText(text, source, input)}`;
  const needsAdvice = finding.fix === undefined && finding.code === 'containers.not-running';
  return {
    ...idOf({ ...finding, member: name }),
    quote: format(first),
    ...(others.length > 0 && { otherQuotes: others.map(format) }),
    quotes: [first, ...others].map(({ quote }) => quote).filter((quote) => quote !== undefined),
    ...(needsAdvice && { fix: adviseOnFailure(name, details?.startError) }),
    ...(first.origin !== 'health-check' && input.findKnownFix(toQuotedText(first.text, source, input), source, input)),
  };
}

function describeDiagnosis(
  { text, fix, risk, culprit }: Diagnosis,
  source: Source,
  input: ExplainInput,
): Partial<Explanation> {
  const redact = createRedactor(source, input);
  const clean = (line: string): string => redact(sanitizeLine(line));
  const cause = culprit && findContainerProblem(culprit, input);
  return {
    diagnosis: clean(text),
    ...(fix !== undefined && { fix: fix.split('\n').map(clean).join('\n') }),
    ...(risk !== undefined && { risk }),
    ...(cause !== undefined && { cause: idOf(cause) }),
  };
}

const findContainerProblem = (
  { container }: ContainerDetails,
  { report, snapshot }: ExplainInput,
): Finding | undefined =>
  problemsOf(report.verdict).find((finding) => findContainer(finding, snapshot)?.name === container.name);
