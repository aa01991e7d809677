/**
 * `status` asks the open screens and `metrics` processes to check the stack for it, because they are already connected.
 * `--line` only asks what they show. Each listens on a Unix socket. Nothing is stored, so one that has ended or is
 * suspended leaves no stale report behind.
 */

import { once } from 'node:events';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { screenSocketDir } from '../../base/cache-dir.ts';
import { debug, logIgnoredError } from '../../base/debug.ts';
import type { GlobalFlags } from '../flags.ts';
import { buildCommit } from '../version.ts';
import type { StatusFlags } from './declaration.ts';
import type { FormattedReport, ReportFormat } from './status.ts';

export type ReportQuestion = {
  /** From `describeReportSettings`. A screen answers only if its own settings are equal. */
  readonly settings: string;
  /** `project` and `folder` select the stack. */
  readonly project: string | null;
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly isReadOnly: boolean;
  /** Set by `--wait`, which only an ok without a doubt can end. */
  readonly needsOk: boolean;
  readonly format: ReportFormat;
};
export type ReportFlags = Partial<
  Pick<GlobalFlags & StatusFlags, 'host' | 'cluster' | 'heartbeat' | 'clientProbes' | 'sslmode' | 'sslrootcert'>
>;

/** Raise it when the question or the answer changes, because an open screen may be of an earlier release. */
const protocolVersion = 2;
/** A screen sends a space as soon as it has the question, and then at this interval until it has the answer. */
export const signOfLifeMs = 250;
/** How long a screen may be silent. It is suspended or overloaded then, and `status` does the work itself. */
const maxSilenceMs = { first: 250, later: 1_000 };

/** Describes the build, and the flags that can change a report. */
export function describeReportSettings(flags: ReportFlags): string {
  const { host, cluster, heartbeat, clientProbes, sslmode, sslrootcert } = flags;
  return JSON.stringify([protocolVersion, buildCommit, host, cluster, heartbeat, clientProbes, sslmode, sslrootcert]);
}

/** Returns null if no screen makes the report that this process would make. */
export async function askOpenScreens(
  flags: GlobalFlags & StatusFlags,
  env: NodeJS.ProcessEnv,
  format: ReportFormat,
): Promise<FormattedReport | null> {
  // A screen reads the file of `--config` only when it connects.
  if (flags.config !== undefined) return null;

  const question: ReportQuestion = {
    settings: describeReportSettings(flags),
    project: flags.project ?? null,
    folder: process.cwd(),
    env,
    isReadOnly: flags.readOnly,
    needsOk: flags.wait,
    format,
  };
  // They are asked in turn, so that only one of them checks the stack.
  for (const path of listOwnSockets(env)) {
    const answer = await ask(path, question);
    debug?.write('run', `the process at ${path} has ${answer === null ? 'not ' : ''}made the report`);
    if (answer !== null) return answer;
  }
  return null;
}

/** Under sudo, HOME may be another user's, who must neither get this process's variables nor answer for it. */
function listOwnSockets(env: NodeJS.ProcessEnv): readonly string[] {
  const folder = screenSocketDir(env);
  try {
    return statSync(folder).uid === process.getuid?.() ? readdirSync(folder).map((name) => join(folder, name)) : [];
  } catch (error) {
    logIgnoredError('list the open screens', error);
    return [];
  }
}

/** Returns null if the screen declines, which it does by closing the connection without an answer. */
async function ask(path: string, question: ReportQuestion): Promise<FormattedReport | null> {
  const socket = connect({ path, timeout: maxSilenceMs.first }).setEncoding('utf8');
  let text = '';
  socket.on('timeout', () => socket.destroy(new Error('it is silent')));
  socket.on('data', (chunk) => {
    socket.setTimeout(maxSilenceMs.later);
    text += chunk;
  });
  socket.write(`${JSON.stringify(question)}\n`);
  try {
    await once(socket, 'end');
    return text.trim() === '' ? null : (JSON.parse(text) as FormattedReport);
  } catch (error) {
    logIgnoredError('ask an open screen', error);
    // A screen that was killed leaves its socket behind.
    if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') rmSync(path, { force: true });
    return null;
  }
}
