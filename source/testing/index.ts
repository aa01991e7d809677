/** `paws-top/test`. It only starts the command, so that a test loads nothing of paws-top. api.ts documents it. */

import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type * as Api from './api.ts';

/** The same path from source/testing/ and from dist/testing/. */
const cli = join(import.meta.dirname, '..', '..', 'dist', 'cli.js');
const parentIntervalMs = 500;

type Result = { readonly exitCode: number | string | null; readonly stdout: string; readonly stderr: string };

export class PawsTopError extends Error implements Api.PawsTopError {
  override readonly name = 'PawsTopError';
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** `paws-top break` prints one JSON line when the fault is in place, and holds the fault until its stdin is closed. */
export const holdFault: typeof Api.holdFault = async (fault, target, options = {}) => {
  const { child, firstLine, result } = startCli(['break', fault, toHostAndPort(target), '--yes'], options);
  // A test runner's worker can outlive a runner that was killed, and would keep the input open.
  const parent = process.ppid;
  const parentWatch = setInterval(() => {
    if (process.ppid !== parent && !child.killed) child.kill();
  }, parentIntervalMs).unref();
  const ended = result.finally(() => clearInterval(parentWatch));

  const line = await Promise.race([firstLine, ended]);
  if (typeof line !== 'string') throw toError(line);

  // A fault that is never released must not keep this process alive. Its exit closes the input, which ends the fault.
  const handles = [child, child.stdin as Socket, child.stdout as Socket, child.stderr as Socket];
  for (const handle of handles) handle.unref();

  async function release(): Promise<void> {
    for (const handle of handles) handle.ref();
    child.stdin.end();
    const outcome = await ended;
    if (outcome.exitCode !== 0) throw toError(outcome);
  }

  const confirmation = JSON.parse(line);
  for (const warning of confirmation.warnings) process.emitWarning(warning, 'PawsTopWarning');
  return { ...confirmation, release, [Symbol.asyncDispose]: release };
};

export const readEnvironment: typeof Api.readEnvironment = async (options = {}) => {
  const result = await startCli(['env'], options).result;
  if (result.exitCode !== 0) throw toError(result);
  return JSON.parse(result.stdout).variables;
};

export const runDrill: typeof Api.runDrill = async (id, options = {}) => {
  const result = await startCli(['drill', id, '--yes'], options).result;
  // The exit code is not checked, because a drill that fails still prints its report.
  const hasReport = result.stdout.endsWith('}\n');
  if (!hasReport) throw toError(result);
  return JSON.parse(result.stdout);
};

/** Only the host and port of a URL identify a container, and its password must not appear in `ps`. */
function toHostAndPort(target: string): string {
  if (!target.includes('://')) return target;
  const url = URL.parse(target);
  if (url?.port) return url.host;
  throw new PawsTopError('usage.invalid-value', 'cannot find the container of a URL without a port; add the port');
}

/** `paws-top relay` prints one JSON line when it listens, and one for each instruction. */
export const startRelay: typeof Api.startRelay = async (address, options = {}) => {
  const { child, result } = startCli(['relay'], options, { PAWS_TOP_RELAY_ADDRESS: address });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const handles = [child, child.stdin as Socket, child.stdout as Socket, child.stderr as Socket];
  let waiting = 0;

  /** A relay that is never closed must not keep this process alive, except while it owes an answer. */
  async function keepAlive<T>(answer: Promise<T>): Promise<T> {
    waiting++;
    for (const handle of handles) handle.ref();
    return answer.finally(() => {
      waiting--;
      if (waiting === 0) for (const handle of handles) handle.unref();
    });
  }

  async function readAnswer() {
    const line = await lines.next();
    if (line.done) throw toError(await result);
    const answer = JSON.parse(line.value);
    if (answer.error) throw new PawsTopError(answer.error.code, answer.error.message);
    return answer;
  }

  function send(instruction: string): Promise<{ cuts: number; lastCut: string | null }> {
    child.stdin.write(`${instruction.replace(/\s+/g, ' ')}\n`);
    return keepAlive(readAnswer());
  }

  async function close(): Promise<void> {
    child.stdin.end();
    await keepAlive(result);
  }

  return {
    ...(await keepAlive(readAnswer())),
    async hold(fault) {
      await send(`hold ${fault}`);
      let releasing: Promise<unknown> | undefined;
      async function release(): Promise<void> {
        if (child.stdin.writable) releasing ??= send('release');
        await releasing;
      }
      return { release, [Symbol.asyncDispose]: release };
    },
    loseAnswer: async (text) => void (await send(`lose-answer ${text}`)),
    cutBefore: async (text) => void (await send(`cut-before ${text}`)),
    countCuts: async () => (await send('status')).cuts,
    lastCut: async () => (await send('status')).lastCut,
    close,
    [Symbol.asyncDispose]: close,
  };
};

function startCli(
  command: readonly string[],
  { args = [], cwd, ...flags }: Api.StackOptions,
  variables: NodeJS.ProcessEnv = {},
) {
  // Without the dashes, Node.js would itself read an --env-file, and obey an application's NODE_OPTIONS in it.
  const argv = ['--', cli, ...command, '--json', ...formatFlags(flags), ...args];
  // Jest gives each test file a copy of `process.env`, which `spawn` would not use by itself.
  const child = spawn(process.execPath, argv, { cwd, env: { ...process.env, ...variables } });
  child.stdin.on('error', () => {}); // EPIPE if the command has ended; its exit code says why

  let stdout = '';
  let stderr = '';
  const firstLine = Promise.withResolvers<string>();
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    if (stdout.includes('\n')) firstLine.resolve(stdout.slice(0, stdout.indexOf('\n')));
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });

  const result = new Promise<Result>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ exitCode: code ?? signal, stdout, stderr }));
  });
  return { child, firstLine: firstLine.promise, result };
}

function formatFlags(flags: Readonly<Record<string, string | boolean | undefined>>): readonly string[] {
  return Object.entries(flags)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => {
      const kebabName = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
      return value === true ? `--${kebabName}` : `--${kebabName}=${value}`;
    });
}

/** With `--json`, the last line on stderr describes the error, unless the command was interrupted or has crashed. */
function toError({ exitCode, stderr }: Result): PawsTopError {
  const line = stderr.split('\n').findLast((text) => text.startsWith('{"schema":1,"error":'));
  if (line === undefined) return new PawsTopError('closed', `paws-top ended with ${exitCode}\n${stderr}`.trim());

  const { code, message } = JSON.parse(line).error;
  return new PawsTopError(code, message);
}
