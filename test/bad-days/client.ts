/** Runs client-program.ts in its container. Its answers are kept outside the engine, so they survive every fault. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { build } from 'esbuild';
import type { Requests } from './client-program.ts';
import { docker, readVariable, type Stack } from './stack.ts';

export type Answer<T> = { readonly value: T; readonly error?: undefined } | { readonly error: string };

export type Client = {
  /** Starts the container if it does not run. A server's error or silence is an answer; a failure of the client rejects. */
  ask<Method extends keyof Requests>(
    method: Method,
    ...args: Parameters<Requests[Method]>
  ): Promise<Answer<Awaited<ReturnType<Requests[Method]>>>>;
  /** Removes the container, which would keep the network from being removed. */
  close(): Promise<void>;
};

/** A container inherits these from an image that Compose has built. */
const composeLabels = ['project', 'service', 'version'].map((name) => `com.docker.compose.${name}`);

/** The stack must run, because the passwords are read from its containers. */
export async function createClient(stack: Stack, folder: string, timeoutMs: number): Promise<Client> {
  const program = join(folder, 'client.cjs');
  const entryPoints = [join(import.meta.dirname, 'client-program.ts')];
  await build({ entryPoints, outfile: program, bundle: true, platform: 'node', external: ['pg-native'] });

  const name = `outsider-of-${stack.project}`;
  const variables = {
    SUBNET_PREFIX: stack.subnetPrefix,
    TIMEOUT_MS: String(timeoutMs),
    POSTGRES_PASSWORD: await readVariable(stack, 'backend', 'POSTGRES_PASSWORD'),
    REDIS_PASSWORD: await readVariable(stack, 'backend', 'REDIS_PASSWORD'),
  };
  const runArgs = [
    ...['run', '--interactive', '--init', '--name', name, '--log-driver', 'none'],
    ...['--network', stack.project, '--ip', `${stack.subnetPrefix}.9.9`],
    ...['--user', 'root', '--volume', `${program}:/client.cjs:ro`],
    ...composeLabels.flatMap((label) => ['--label', `${label}=`]),
    ...Object.keys(variables).flatMap((variable) => ['--env', variable]),
    // The image serves only as an installation of Node.js.
    ...[`paws-top/backend:${process.env.PAWS_IMAGE_TAG ?? 'latest'}`, 'node', '/client.cjs'],
  ];

  let session: Session | null = null;
  async function close(): Promise<void> {
    session?.end();
    session = null;
    await docker('rm', '--force', name);
  }

  await close(); // left over from an interrupted run
  return {
    ask(method, ...args) {
      session ??= openSession(spawn('docker', runArgs, { env: { ...process.env, ...variables } }));
      return session.send(method, args);
    },
    close,
  };
}

type Session = { send<T>(method: string, args: readonly unknown[]): Promise<T>; end(): void };

/** Far longer than the client's own timeouts and its start. */
const answerTimeoutMs = 120_000;

function openSession(child: ChildProcessWithoutNullStreams): Session {
  const waiting = new Map<number, (answer: never) => void>();
  let count = 0;
  let stderr = '';
  let exitCode: number | null | undefined;
  const failures = new Set<() => void>();

  child.stderr.on('data', (data) => {
    stderr += data;
  });
  child.stdin.on('error', () => {}); // the exit is reported instead
  child.once('close', (code) => {
    exitCode = code;
    for (const fail of failures) fail();
  });
  createInterface({ input: child.stdout }).on('line', (line) => {
    const answer = JSON.parse(line);
    waiting.get(answer.number)?.(answer as never);
  });

  function send<T>(method: string, args: readonly unknown[]): Promise<T> {
    const number = count++;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const fail = () => reject(new Error(`the client did not answer "${method}" (exit code ${exitCode}): ${stderr}`));
    const timer = setTimeout(fail, answerTimeoutMs);
    waiting.set(number, resolve);
    failures.add(fail);
    if (exitCode === undefined) child.stdin.write(`${JSON.stringify({ number, method, args })}\n`);
    else fail();
    return promise.finally(() => {
      clearTimeout(timer);
      waiting.delete(number);
      failures.delete(fail);
    });
  }

  return { send, end: () => void child.stdin.end() };
}
