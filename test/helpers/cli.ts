import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cli, plainEnvironment } from './pty.ts';

export type CliResult = {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly ms: number;
};

export type CliOptions = {
  /** Default: no standard input at all, as in CI. */
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  /** A program to run instead of this Node with dist/cli.js. */
  readonly command?: string;
  /** Default: 60 s. After that the process is killed, and the result's `signal` is set. */
  readonly timeoutMs?: number;
};

/** Runs the built CLI to completion, without a terminal. Never rejects because of an exit code. */
export async function runCli(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  const begun = performance.now();
  const child = spawn(options.command ?? process.execPath, options.command ? args : [cli, ...args], {
    cwd: options.cwd ?? process.cwd(),
    env: plainEnvironment(options.env),
    stdio: [options.stdin === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    timeout: options.timeoutMs ?? 60_000,
    killSignal: 'SIGKILL',
  });
  child.stdin?.end(options.stdin);
  const [stdout, stderr, [code, signal]] = await Promise.all([
    textOf(child.stdout),
    textOf(child.stderr),
    new Promise<[number | null, NodeJS.Signals | null]>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (...result) => resolve(result));
    }),
  ]);
  return { code, signal, stdout, stderr, ms: performance.now() - begun };
}

/** Starts the built CLI without a terminal. `output` grows as it prints. The caller ends the process. */
export function startCli(args: readonly string[], { cwd, env }: Pick<CliOptions, 'cwd' | 'env'> = {}) {
  const child = spawn(process.execPath, [cli, ...args], { cwd, env: plainEnvironment(env) });
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] += text;
    });
  }
  const closed = once(child, 'close') as Promise<[code: number | null, signal: NodeJS.Signals | null]>;
  return { child, output, closed };
}

async function textOf(stream: NodeJS.ReadableStream | null): Promise<string> {
  let text = '';
  for await (const chunk of stream?.setEncoding('utf8') ?? []) text += chunk;
  return text;
}
