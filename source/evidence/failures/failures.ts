/** Quotes the error of a container that has a finding, and adds the cause and the fix that the facts show. */
import { sanitizeLine } from '../../base/format.ts';
import type { Explanation } from '../../model/evidence.ts';
import { type Finding, idOf, problemsOf } from '../../model/finding.ts';
import { adviseOnFailure } from '../../model/member-reasons.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findContainer } from '../../stack/causes/place.ts';
import { upCommandOf } from '../../stack/project-rules.ts';
import { isCrashLooping } from '../../systems/advice/facts-logs.ts';
import { findEngineError, signalExitCodes } from '../explain/exits.ts';
import { logTimeoutMs } from '../explain/messages.ts';
import { createRedactor, toQuotedText } from '../explain/quotes.ts';
import { exitWindowMs } from '../explain/rank.ts';
import { type ExplainInput, isRunning, type Source } from '../explain/scope.ts';
import { Diagnostician } from './diagnose.ts';
import { chooseCheckOutput, chooseError, selectLastWords, unwrapEngineError } from './error-lines.ts';
import { listCheckSubjects, listSubjects, listSuspects } from './subjects.ts';
import type { Diagnosis, ErrorLine, FailingService, Subject } from './types.ts';

/** `quoted` is what the logs of a member have given. It is kept unless the facts say more. */
export type ExplainFailure = (
  finding: Finding,
  source: Source,
  quoted: Explanation | null,
  input: ExplainInput,
) => Promise<Explanation | null>;

type Input = ExplainInput & { readonly diagnostician: Diagnostician };
type Lead = ErrorLine & { readonly subjects: readonly Subject[] };

/** An error that fails a health check recurs with each check, which by default is every 30 s. */
const checkWindowMs = 40_000;

export function createFailureExplainer(): ExplainFailure {
  const diagnostician = new Diagnostician();
  return (finding, source, quoted, input) => explainFailure(finding, source, quoted, { ...input, diagnostician });
}

async function explainFailure(
  finding: Finding,
  source: Source,
  quoted: Explanation | null,
  input: Input,
): Promise<Explanation | null> {
  const { name, details, system } = source;
  if (details === null || !needsLook(finding, source, quoted)) return quoted;

  const service: FailingService = {
    name,
    details,
    peers: input.containers.filter((other) => other !== details),
    hasBuild: findContainer({ ...finding, member: name }, input.snapshot)?.hasBuild === true,
    upCommand: upCommandOf(input.snapshot),
  };
  const leads = await listLeads(finding, service, quoted, input);
  const [first, ...others] = leads;
  if (first === undefined) return quoted;

  const diagnosis = await findDiagnosis(leads, service, system !== null, input);
  const explanation = quoted?.exitCode === undefined ? quote([first, ...others], finding, source, input) : quoted;
  if (quoted !== null && diagnosis?.fix === undefined) return quoted;
  if (diagnosis === null) return finding.evidence !== undefined && explanation.fix === undefined ? null : explanation;

  // The fix of a member's own finding says whether starting it is safe.
  const keepsFix = system !== null && (finding.fix ?? quoted?.risk) !== undefined;
  return { ...explanation, ...toCause(keepsFix ? { text: diagnosis.text } : diagnosis, source, input) };
}

async function findDiagnosis(
  leads: readonly Lead[],
  service: FailingService,
  isMember: boolean,
  input: Input,
): Promise<Diagnosis | null> {
  // Only an engine shows a container's files, and all of its routes.
  if (input.platform.openFiles === undefined) return null;

  for (const lead of leads) {
    // The rules of its system know more about the addresses in a member's log.
    const subjects = lead.subjects.filter((subject) => !(isMember && lead.origin === 'log' && 'host' in subject));
    const diagnosis = await input.diagnostician.diagnose(subjects, lead, service, input);
    if (diagnosis !== null) return diagnosis;
  }
  return null;
}

const isAboutHealthCheck = ({ code }: Finding): boolean => code.endsWith('unhealthy');

function needsLook(finding: Finding, source: Source, quoted: Explanation | null): boolean {
  if (source.system !== null) return isAboutHealthCheck(finding) || quoted?.exitCode !== undefined;
  // A running service has a fix only if its cause is known.
  return finding.fix === undefined || !isRunning(source);
}

/** Lists the errors, the most direct first. A container that was stopped on request has none. */
async function listLeads(
  finding: Finding,
  service: FailingService,
  quoted: Explanation | null,
  input: ExplainInput,
): Promise<readonly Lead[]> {
  const { details, name } = service;
  const { id } = details.container;
  const toLead = (
    origin: Lead['origin'],
    text: string,
    suspects: readonly Subject[] = listSuspects(text, details),
  ): Lead => ({
    origin,
    text,
    subjects: [...listSubjects(text), ...suspects],
  });
  const engineError = findEngineError(details);
  if (engineError !== null) return [toLead('engine', unwrapEngineError(engineError))];

  const leads: Lead[] = [];
  if (isAboutHealthCheck(finding)) {
    const read = async () => (await input.platform.configuration?.(id))?.healthCheck;
    const check = await input.unchecked.attempt(`the health check of ${name}`, read, logTimeoutMs);
    if (check)
      leads.push(toLead('health-check', unwrapEngineError(chooseCheckOutput(check)), listCheckSubjects(check.argv)));
  }
  const read = quoted === null ? await readLoggedError(finding, service, input) : null;
  const logged = read ?? /^\S+ logs: (.*)/.exec(quoted?.quote ?? finding.evidence?.[0] ?? '')?.[1];
  return logged === undefined ? leads : [...leads, toLead('log', logged)];
}

async function readLoggedError(
  finding: Finding,
  { name, details }: FailingService,
  input: ExplainInput,
): Promise<string | null> {
  const { container, lastStartAt = 0 } = details;
  const { id, state, exitCode, finishedAt } = container;
  if (state !== 'running' && (exitCode === 0 || signalExitCodes.includes(exitCode))) return null;

  const log = await input.unchecked.attempt(`the log of ${name}`, () => input.readLog(details), logTimeoutMs);
  if (log === null) return null;

  const since = isAboutHealthCheck(finding) ? log.now - checkWindowMs : 0;
  const lines = log.lines.filter(({ at }) => at >= since);
  const texts = selectLastWords(lines, details, state !== 'running' || isCrashLooping(container, log.now));
  // A job, or a script that gives up at once, may say why in any words.
  const isJob = input.report.containers.some((row) => row.id === id && row.isJob);
  const hasGivenUp = finishedAt != null && (isJob || finishedAt - lastStartAt < exitWindowMs);
  return chooseError(texts) ?? (hasGivenUp ? (texts.at(-1) ?? '(nothing)') : null);
}

function quote(
  [first, ...others]: readonly [Lead, ...Lead[]],
  finding: Finding,
  source: Source,
  input: ExplainInput,
): Explanation {
  const { name, details } = source;
  const speakers = { log: `${name} logs`, engine: 'the engine reports', 'health-check': 'the health check reports' };
  const format = ({ origin, text }: Lead): string => `${speakers[origin]}: ${toQuotedText(text, source, input)}`;
  const needsAdvice = finding.fix === undefined && finding.code === 'containers.not-running';
  return {
    ...idOf({ ...finding, member: name }),
    quote: format(first),
    ...(others.length > 0 && { otherQuotes: others.map(format) }),
    ...(needsAdvice && { fix: adviseOnFailure(name, details?.startError) }),
    ...(first.origin !== 'health-check' && input.findKnownFix(toQuotedText(first.text, source, input), source, input)),
  };
}

function toCause({ text, fix, risk, culprit }: Diagnosis, source: Source, input: ExplainInput): Partial<Explanation> {
  const redact = createRedactor(source, input);
  const clean = (line: string): string => redact(sanitizeLine(line));
  const cause = culprit && findOwnProblem(culprit, input);
  return {
    diagnosis: clean(text),
    ...(fix !== undefined && { fix: fix.split('\n').map(clean).join('\n') }),
    ...(risk !== undefined && { risk }),
    ...(cause !== undefined && { cause: idOf(cause) }),
  };
}

const findOwnProblem = ({ container }: ContainerDetails, { report, snapshot }: ExplainInput): Finding | undefined =>
  problemsOf(report.verdict).find((finding) => findContainer(finding, snapshot)?.name === container.name);
