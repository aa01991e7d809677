/** Gathers the facts for `decideTrust` about a project file or a certificate, then asks and stores the answer. */

import process from 'node:process';
import { debug } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { shell } from '../base/quoting.ts';
import { areWarningsRedirected, warnOnce } from '../base/warnings.ts';
import { type Answer, answerPath, readAnswer, type Subject, saveAnswer } from './answers.ts';
import { decideTrust, type TrustDecision, type TrustFacts } from './decide.ts';
import { askYesOrNo, findTerminal, mayAskNow, showControls } from './terminal.ts';

/** All that the user is shown about a subject, and that their answer then covers. */
export type Question = Subject & Pick<Answer, 'digests' | 'summary'> & { readonly details: readonly string[] };

export type ConsentRequest = {
  readonly question: Question;
  /** The hashes of the addresses, commands or certificate that need consent now: a subset of `question.digests`. */
  readonly digests: readonly string[];
  readonly mayAsk: boolean;
};

/** The answers that could not be written, keyed by their file's path. They apply until this process ends. */
const unsaved = new Map<string, Answer>();
/** Requests wait for each other, so that two questions never share the terminal. */
let lastRequest: Promise<unknown> = Promise.resolve();

export const toAnswer = ({ kind, name, digests, summary }: Question, isAllowed: boolean): Answer => ({
  kind,
  name,
  isAllowed,
  digests,
  at: Date.now(),
  summary,
});

async function recall(subject: Subject, env: NodeJS.ProcessEnv): Promise<TrustFacts['answer']> {
  const answer = unsaved.get(answerPath(env, subject)) ?? (await readAnswer(env, subject));
  if (answer === null || !('problem' in answer)) return answer;

  const problem = answer.problem === 'newer' ? 'is from a newer paws-top' : 'is damaged';
  warnOnce(showControls(`the answer about ${subject.name} in ${answer.path} ${problem}, so it allows nothing`));
  return null;
}

/** Stores an answer. If that fails, it warns, and the answer holds for this process. */
export async function remember(answer: Answer, env: NodeJS.ProcessEnv): Promise<void> {
  await saveAnswer(env, answer).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    unsaved.set(answerPath(env, answer), answer);
    warnOnce(`the answer holds only for this run: ${error.message}`);
  });
}

/** Returns null if the user gave no answer, or if there is no terminal. */
export async function ask(question: Question, env: NodeJS.ProcessEnv): Promise<boolean | null> {
  const { kind, details } = question;
  const terminal = findTerminal(env);
  if (terminal === null) return null;
  const change = (await hasChanged(question, env)) ? [`This ${kind} has CHANGED since your last answer.`] : [];
  return askYesOrNo(terminal, [...details, ...change], `Trust this ${kind}?`);
}

/** Another certificate at a known address is the main sign of an interception. */
async function hasChanged(question: Question, env: NodeJS.ProcessEnv): Promise<boolean> {
  const answer = await recall(question, env);
  if (answer === null) return false;
  return question.digests.some((digest) => !answer.digests.includes(digest));
}

/** Returns the decision, without acting on it. */
export async function previewConsent(
  { question, digests, mayAsk }: ConsentRequest,
  env: NodeJS.ProcessEnv = process.env,
): Promise<TrustDecision> {
  // Warnings are redirected while the screen has the terminal.
  const canAsk = mayAsk && mayAskNow() && !areWarningsRedirected() && findTerminal(env) !== null;
  const answer = digests.length === 0 ? null : await recall(question, env);
  return decideTrust({ digests, answer, canAsk });
}

async function resolveRequest(request: ConsentRequest, env: NodeJS.ProcessEnv): Promise<boolean> {
  const { question } = request;
  const decision = await previewConsent(request, env);
  debug?.writeIfNew('login', `trust in the ${question.kind} ${question.name}: ${decision}`);
  if (decision !== 'ask') return decision === 'allow';

  const isAllowed = await ask(question, env);
  if (isAllowed !== null) await remember(toAnswer(question, isAllowed), env);
  return isAllowed === true;
}

/** Returns whether the request is allowed. If `decideTrust` says to ask, it asks, and remembers the answer. */
export function seekConsent(request: ConsentRequest, env: NodeJS.ProcessEnv = process.env): Promise<boolean> {
  const resolve = (): Promise<boolean> => resolveRequest(request, env);
  const decision = lastRequest.then(resolve, resolve);
  lastRequest = decision;
  return decision;
}

export const formatAllowCommand = ({ name }: Subject): string => shell`paws-top trust allow ${name}`;
