/**
 * `status --line` asks the open screens for their verdict. Each listens on a Unix socket, and nothing is stored, so a
 * screen that has ended or is suspended cannot leave a stale verdict behind.
 */

import { once } from 'node:events';
import { readdir, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { cacheDir } from '../../base/cache-dir.ts';
import { ignoreError, logIgnoredError } from '../../base/debug.ts';
import { hasFileFlags } from '../../config/startup.ts';
import { engineDirName, selectedEngineEnvVar } from '../../platform/state-dir.ts';
import { conflictingFlagsError, type GlobalFlags } from '../flags.ts';
import type { StatusFlags } from './declaration.ts';

export type VerdictQuestion = {
  /** From `describeVerdictSettings`. A screen answers only if its own settings are equal. */
  readonly settings: string;
  /** `project`, `folder` and `composeVariables` select the stack. */
  readonly project: string | null;
  readonly folder: string;
  readonly composeVariables: NodeJS.ProcessEnv;
};
export type VerdictAnswer = { readonly line: string; readonly exitCode: number };
export type VerdictFlags = Partial<
  Pick<GlobalFlags & StatusFlags, 'cluster' | 'heartbeat' | 'clientProbes' | 'sslmode' | 'sslrootcert'>
>;

/** Raise it when the question or the answer changes, because an open screen may be of an earlier release. */
const protocolVersion = 1;
export const selectingVariable = /^(COMPOSE_|PAWS_PROJECT$)/;
export const answerTimeoutMs = 1_000;

export const screenSocketDir = (env: NodeJS.ProcessEnv): string => join(cacheDir(env), 'screens');

/** Describes the engine, and the flags that can change a verdict. */
export function describeVerdictSettings(flags: VerdictFlags, env: NodeJS.ProcessEnv): string {
  const engine = engineDirName(env[selectedEngineEnvVar] ?? '');
  const { cluster, heartbeat, clientProbes, sslmode, sslrootcert } = flags;
  return JSON.stringify([protocolVersion, engine, cluster, heartbeat, clientProbes, sslmode, sslrootcert]);
}

/** Returns null if no screen has a current verdict on the selected stack. @throws StackError `usage` */
export async function askOpenScreens(
  flags: GlobalFlags & StatusFlags,
  env: NodeJS.ProcessEnv,
): Promise<VerdictAnswer | null> {
  if (flags.json || flags.verbose) throw conflictingFlagsError('--line cannot be combined with --json or --verbose');
  if (flags.wait || flags.from !== undefined || flags.at !== undefined || hasFileFlags(env)) return null;

  const question: VerdictQuestion = {
    settings: describeVerdictSettings(flags, env),
    project: flags.project ?? null,
    folder: process.cwd(),
    composeVariables: Object.fromEntries(Object.entries(env).filter(([name]) => selectingVariable.test(name))),
  };
  const folder = screenSocketDir(env);
  const names = await readdir(folder).catch(ignoreError('list the open screens', []));
  const answers = names.map((name) => ask(join(folder, name), question));
  return Promise.any(answers).catch(ignoreError('get a verdict from an open screen', null));
}

/** Rejects if the screen declines, which it does by closing the connection without an answer. */
async function ask(path: string, question: VerdictQuestion): Promise<VerdictAnswer> {
  const socket = connect({ path, signal: AbortSignal.timeout(answerTimeoutMs) }).setEncoding('utf8');
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  socket.end(JSON.stringify(question));
  try {
    await once(socket, 'close');
  } catch (error) {
    logIgnoredError('ask an open screen', error);
    // A screen that was killed leaves its socket behind.
    if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') await rm(path, { force: true });
    throw error;
  }
  return JSON.parse(text) as VerdictAnswer;
}
