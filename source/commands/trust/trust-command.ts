/** `paws-top trust`: lists, saves and removes the user's decisions on trusting project files and certificates. */

import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { hostOfAddress } from '../../base/members.ts';
import { parseProjectFile } from '../../config/project-file.ts';
import { projectFileNames } from '../../config/startup.ts';
import { readText } from '../../config/text-file.ts';
import { projectFileIn, projectFileName } from '../../systems/find/project-config.ts';
import { type Answer, listAnswers, removeAnswer, type Subject, saveAnswer } from '../../trust/answers.ts';
import { appTlsOptions } from '../../trust/app-certificates.ts';
import { describeCertificate } from '../../trust/certificates.ts';
import { ask, type Question, toAnswer } from '../../trust/consent.ts';
import { createFileQuestion, identifyFile } from '../../trust/found-file.ts';
import { tryHandshake } from '../../trust/handshake.ts';
import { formatServer, type Server } from '../../trust/own-addresses.ts';
import { findTerminal, showControls } from '../../trust/terminal.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { invalidValueError } from '../flags.ts';
import type { TrustFlags } from './declaration.ts';

type Target = { readonly path: string } | Server;

/** Parses HOST:PORT, a project file, or a folder, which stands for its project file. @throws StackError `usage` */
function parseTarget(text = '.'): Target {
  const port = Number(/^[^/]+:(\d{1,5})$/.exec(text)?.[1]);
  if (port > 0 && port <= 65_535 && !existsSync(text)) return { host: hostOfAddress(text), port };

  const path = resolve(text);
  if (text !== '' && existsSync(path) && statSync(path).isDirectory())
    return { path: projectFileIn(path) ?? join(path, projectFileName) };
  if (projectFileNames.some((name) => path === join(dirname(path), name))) return { path };
  throw invalidValueError(`trust requires a file named ${projectFileName}, its folder, or a server's HOST:PORT`);
}

function toSubject(target: Target): Subject {
  if (!('path' in target)) return { kind: 'certificate', name: formatServer(target) };
  // If the folder has been deleted, use the path as given, so that its answer can still be removed.
  return existsSync(dirname(target.path)) ? identifyFile(target.path) : { kind: 'file', name: target.path };
}

/** @throws StackError */
async function createQuestion(target: Target, env: NodeJS.ProcessEnv): Promise<Question> {
  if ('path' in target) return createFileQuestion(parseProjectFile(await readText(target.path), target.path, env), env);

  const socket = await tryHandshake(target, appTlsOptions());
  if (socket === null) {
    const problem = `cannot get the certificate of ${formatServer(target)}: the TLS handshake failed`;
    throw new StackError('unreachable.no-certificate', `${problem}; check the address, and that the server uses TLS`);
  }
  try {
    return describeCertificate(socket, target);
  } finally {
    socket.destroy();
  }
}

const toJson = ({ kind, name, isAllowed, at, summary }: Answer) => ({
  kind,
  name,
  answer: isAllowed ? 'yes' : 'no',
  at,
  covers: summary,
});

function formatAnswer({ name, isAllowed, at, summary }: Answer): readonly string[] {
  const heading = `${isAllowed ? 'yes' : 'no '}  ${new Date(at).toISOString().slice(0, 10)}  ${name}`;
  return [heading, ...summary.map((line) => `       ${line}`)];
}

function print(
  { flags, stdout }: CommandDependencies<TrustFlags>,
  fields: object,
  lines: readonly string[],
): Promise<void> {
  const text = flags.json ? JSON.stringify({ schema: 1, ...fields }, null, 2) : lines.map(showControls).join('\n');
  return stdout.write(`${text}\n`);
}

async function list(dependencies: CommandDependencies<TrustFlags>): Promise<number> {
  if (dependencies.args.length > 1) throw new StackError('usage.unexpected-argument', 'trust list takes no argument');
  const stored = await listAnswers(dependencies.env);
  const answers = stored.filter((entry) => 'kind' in entry).sort((a, b) => a.name.localeCompare(b.name));
  const unreadable = stored.filter((entry) => 'problem' in entry);

  const problems = { damaged: 'is damaged', newer: 'is from a newer paws-top' };
  const lines = [
    ...answers.flatMap(formatAnswer),
    ...unreadable.map(({ path, problem }) => `${path} ${problems[problem]}, and allows nothing until you remove it`),
  ];
  await print(dependencies, { answers: answers.map(toJson), unreadable }, lines.length > 0 ? lines : ['no answers']);
  return 0;
}

async function allow(dependencies: CommandDependencies<TrustFlags>): Promise<number> {
  const { flags, args, env, stderr } = dependencies;
  const question = await createQuestion(parseTarget(args[1]), env);
  if (question.digests.length === 0) {
    await print(dependencies, { answers: [] }, [`${question.name} has no address or command that needs your trust`]);
    return 0;
  }

  const isAsked = !flags.yes && findTerminal(env) !== null;
  // Print only the summary, because full commands and URLs may contain secrets, and CI keeps its logs.
  if (!isAsked && !flags.yes) {
    stderr.write(question.summary.map((line) => `${showControls(line)}\n`).join(''));
    throw new StackError('usage.confirmation-required', 'nothing was allowed: without a terminal, this requires --yes');
  }
  const isAllowed = isAsked ? await ask(question, env) : true;
  if (isAllowed === null) throw new StackError('precondition.not-confirmed', 'cancelled; nothing was changed');

  const answer = toAnswer(question, isAllowed);
  await saveAnswer(env, answer);
  await print(dependencies, { answers: [toJson(answer)] }, formatAnswer(answer));
  return isAllowed ? 0 : 1;
}

async function forget(dependencies: CommandDependencies<TrustFlags>): Promise<number> {
  const subject = toSubject(parseTarget(dependencies.args[1]));
  if (!(await removeAnswer(dependencies.env, subject))) {
    const message = `there is no answer about ${subject.name}; "paws-top trust" lists your answers`;
    throw new StackError('precondition.no-answer', showControls(message));
  }
  await print(dependencies, { forgotten: subject }, [`forgot the answer about ${subject.name}`]);
  return 0;
}

export function trustCommand(dependencies: CommandDependencies<TrustFlags>): Promise<number> {
  const [action = 'list'] = dependencies.args;
  const run = new Map(Object.entries({ list, allow, forget })).get(action);
  if (run === undefined) throw invalidValueError('the ACTION of trust must be list, allow or forget');
  return run(dependencies);
}
