/** Stores whether the user trusts a project file or a certificate. One file per answer keeps processes from clashing. */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { StackError } from '../base/errors.ts';
import { recordOrEmpty } from '../base/fields.ts';
import { projectStateDir, readStoredJson, writeInStateDir, writePrivateFile } from '../platform/state-dir.ts';
import type { PastAnswer } from './decide.ts';

/** `name` is the path of a project file, or the HOST:PORT of a server. */
export type Subject = { readonly kind: 'file' | 'certificate'; readonly name: string };
/** `summary` describes what was answered, without commands, logins or the values of variables. */
export type Answer = Subject & PastAnswer & { readonly at: number; readonly summary: readonly string[] };
export type UnreadableAnswer = { readonly path: string; readonly problem: 'damaged' | 'newer' };

const version = 1;

/** The folder is beside those of the projects, whose names never begin with a dot. */
const answersDir = (env: NodeJS.ProcessEnv): string => projectStateDir(env, '.trust');

/** A project file is known by its folder, so that renaming it to `.yml` does not escape a "no". */
export function answerPath(env: NodeJS.ProcessEnv, { kind, name }: Subject): string {
  return join(answersDir(env), `${kind}-${hash('sha256', kind === 'file' ? dirname(name) : name)}.json`);
}

const isTextList = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');

function readAnswerAt(path: string): Answer | UnreadableAnswer {
  const stored = readStoredJson(path);
  const { version: storedVersion, kind, name, isAllowed, digests, at, summary } = recordOrEmpty(stored);
  if (typeof storedVersion === 'number' && storedVersion > version) return { path, problem: 'newer' };
  const hasSubject = (kind === 'file' || kind === 'certificate') && typeof name === 'string';
  const hasAnswer = typeof isAllowed === 'boolean' && isTextList(digests) && isTextList(summary);
  if (
    storedVersion !== version ||
    !hasSubject ||
    !hasAnswer ||
    typeof at !== 'number' ||
    Number.isNaN(new Date(at).getTime())
  )
    return { path, problem: 'damaged' };
  return { kind, name, isAllowed, digests, at, summary };
}

export async function readAnswer(env: NodeJS.ProcessEnv, subject: Subject): Promise<Answer | UnreadableAnswer | null> {
  const path = answerPath(env, subject);
  return existsSync(path) ? readAnswerAt(path) : null;
}

export async function listAnswers(env: NodeJS.ProcessEnv): Promise<readonly (Answer | UnreadableAnswer)[]> {
  const folder = answersDir(env);
  if (!existsSync(folder)) return [];

  const names = await readdir(folder).catch((cause: unknown) => {
    throw new StackError('precondition.unreadable-file', `cannot read the answers in ${folder}`, { cause });
  });
  return names.filter((name) => name.endsWith('.json')).map((name) => readAnswerAt(join(folder, name)));
}

/** @throws StackError `precondition` if it cannot be written, or would replace the answer of a newer release */
export async function saveAnswer(env: NodeJS.ProcessEnv, answer: Answer): Promise<void> {
  const path = answerPath(env, answer);
  const previous = await readAnswer(env, answer);
  if (previous !== null && 'problem' in previous && previous.problem === 'newer')
    throw new StackError('precondition.newer-answer', `${path} is from a newer paws-top: upgrade, or remove that file`);
  await writePrivateFile(path, `${JSON.stringify({ version, ...answer }, null, 2)}\n`);
}

/** Returns false if there was no answer. @throws StackError `precondition` */
export async function removeAnswer(env: NodeJS.ProcessEnv, subject: Subject): Promise<boolean> {
  const path = answerPath(env, subject);
  if (!existsSync(path)) return false;
  await writeInStateDir(dirname(path), () => rm(path, { recursive: true }));
  return true;
}
