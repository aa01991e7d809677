/** Runs programs in pods. The exec API cannot choose the user or pass environment variables, so a shell sets the variables. */

import { randomUUID } from 'node:crypto';
import { openSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { ReadStream } from 'node:tty';
import { StackError } from '../../base/errors.ts';
import { quoteForShell } from '../../base/quoting.ts';
import type { ContainerProcess } from '../container.ts';
import type { CommandOutput, ExecOptions, TerminalCommand } from '../platform.ts';
import { withCallTimeout } from './client/api.ts';
import { type ExecRequest, openExec } from './client/channels.ts';
import { type Namespace, requireInstance } from './namespace.ts';
import type { Labels } from './objects.ts';
import { execPermission } from './permissions.ts';
import { stateOf } from './pods.ts';

export type ExecTarget = Pick<ExecRequest, 'pod' | 'container'>;

const maxOutputBytes = 2 ** 20;

/**
 * Returns the pod and the container in which to run a command for the container `id`.
 * @throws StackError `rejected` if no command can run there, so that discovery goes on without it
 */
export async function requireExecTarget(namespace: Namespace, id: string): Promise<ExecTarget> {
  const instance = requireInstance(namespace, id);
  const { pod, spec, name } = instance;
  if (stateOf(instance) !== 'running') throw new StackError('rejected', `${name} is not running`);
  if (namespace.isNodeUnreachable(pod.spec.nodeName ?? ''))
    throw new StackError('unreachable', `the node of ${name} does not answer`);

  const missing = await namespace.permissions.describeMissing([execPermission]);
  if (missing !== null) throw new StackError('rejected.forbidden', missing);
  return { pod: pod.metadata.name, container: spec.name };
}

const startProcess = (namespace: Namespace, request: ExecRequest) =>
  namespace.throughKubelet(request.pod, (signal) => openExec(namespace.api, request, signal));

/** Runs a command to its end. `onOutput` receives all output so far. @throws StackError */
export async function runCommand(
  namespace: Namespace,
  request: ExecTarget & Pick<ExecRequest, 'argv'>,
  { input, onOutput }: { readonly input?: string; readonly onOutput?: (output: string) => void } = {},
): Promise<CommandOutput> {
  const result = { exitCode: -1, output: '' };

  const onExit = (exitCode: number): void => {
    result.exitCode = exitCode;
  };

  const { stream } = await startProcess(namespace, { ...request, hasStdin: input !== undefined, onExit });
  if (input !== undefined) stream.write(input);

  async function read() {
    for await (const text of stream.setEncoding('utf8')) {
      result.output += text;
      if (result.output.length > maxOutputBytes)
        throw new StackError('rejected.file-too-large', `${request.argv[0]} printed more than 1 MiB`);
      onOutput?.(result.output);
    }
    return result;
  }

  return withCallTimeout({ path: `${request.argv[0]} in ${request.pod}` }, read).finally(() => stream.destroy());
}

/** One line of shell that exports variables. It travels on stdin, because arguments appear in `ps` and in the audit log. */
function exportLine(env: Labels): string {
  // `withVariables` defines this variable.
  const newline = '"$newline"';
  const statements = Object.entries(env).map(([name, value]) => `export ${name}=${quoteForShell(value, { newline })};`);
  return `${statements.join(' ')}\n`;
}

/**
 * Returns the start of a command line: a shell that loads variables with `script`, and then runs a program. The caller
 * appends the shell's `$0`, and then the program with its arguments.
 */
const withVariables = (script: string): readonly string[] => ['sh', '-c', `newline='\n'; ${script}; exec "$@"`];

/** Starts a program, and returns a stream of its stdin and stdout. The first line of stdin, sent here, sets its variables. */
export async function execInContainer(
  namespace: Namespace,
  id: string,
  argv: readonly string[],
  options: ExecOptions = {},
): Promise<Duplex> {
  const { env = {}, onStderr = () => {}, onExit = () => {} } = options;
  const command = [...withVariables('IFS= read -r line; eval "$line"'), 'sh', ...argv];
  const target = await requireExecTarget(namespace, id);
  const { stream } = await startProcess(namespace, { ...target, argv: command, hasStdin: true, onStderr, onExit });
  stream.write(exportLine(env));
  return stream;
}

/** Saves one line of stdin in the private file `$0`, and removes it if it is still there after 20 s. */
const storeLineScript = `trap '' PIPE; umask 077; IFS= read -r line; printf '%s\\n' "$line" >"$0" || exit; echo stored
n=0; while [ -e "$0" ] && [ $((n += 1)) -le 20 ]; do sleep 1; done; rm -f "$0"`;

/**
 * Writes the variables to a file in the container. Resolves with true as soon as the file is written, and with false if
 * that fails. The script stays in the foreground, because PID 1 would inherit a background process.
 */
function storeVariables(namespace: Namespace, target: ExecTarget, file: string, env: Labels): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const request = { ...target, argv: ['sh', '-c', storeLineScript, file] };
    const onOutput = (output: string): void => {
      if (output.includes('stored')) resolve(true);
    };
    runCommand(namespace, request, { input: exportLine(env), onOutput }).then(() => resolve(false), reject);
  });
}

/** Connects this process's terminal to a program in the container, and resolves with its exit code. */
export async function runInTerminal(
  namespace: Namespace,
  id: string,
  { argv, env }: TerminalCommand,
  signal: AbortSignal,
): Promise<number> {
  const target = await requireExecTarget(namespace, id);
  // A terminal would echo the variables, so they pass through a file in the pod's memory, which a timer removes if all else fails.
  const file = `/dev/shm/paws-top-${randomUUID()}`;
  const isStored = await storeVariables(namespace, target, file, { TERM: 'xterm', ...env });
  if (!isStored && Object.keys(env).length > 0)
    throw new StackError(
      'precondition.no-shell',
      `cannot pass the login to ${target.pod}: it needs sh and a writable /dev/shm`,
    );

  // The shell loads the file and deletes it. If it could not be stored, no variables were needed, so no shell is used.
  const command = isStored ? [...withVariables('. "$0"; rm -f "$0"'), file, ...argv] : argv;
  const ended = Promise.withResolvers<number>();
  let exitCode = 0;

  const onExit = (code: number): void => {
    exitCode = code;
  };

  const { stream, resize } = await startProcess(namespace, {
    ...target,
    argv: command,
    hasStdin: true,
    hasTty: true,
    onExit,
  });
  const { stdout } = process;

  // A second stream, because the screen would receive no more keys if process.stdin were switched to flowing mode.
  const input = new ReadStream(openSync('/dev/tty', 'r'));
  const sendSize = (): void => resize(stdout.columns, stdout.rows);
  const sendInput = (data: Buffer | string): void => void stream.write(data);
  const abort = (): void => ended.resolve(0);

  // The connection to a lost node never closes, and Ctrl+C is only sent into it, so the user could not leave the terminal.
  const endIfNodeIsLost = (): void => {
    const node = namespace.pods.items.get(target.pod)?.spec.nodeName ?? '';
    if (namespace.isNodeUnreachable(node)) ended.reject(new StackError('unreachable', 'its node does not answer'));
  };

  stream
    .on('data', (data) => stdout.write(data))
    .on('error', ended.reject)
    .on('end', () => ended.resolve(exitCode));
  namespace.notifications.on('change', endIfNodeIsLost).on('lost', ended.reject);
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  stdout.on('resize', sendSize);
  sendSize();
  input.setRawMode(true).on('data', sendInput).on('error', abort).on('end', abort);

  try {
    return await ended.promise;
  } finally {
    if (!input.destroyed) input.setRawMode(false).destroy();
    stdout.off('resize', sendSize);
    signal.removeEventListener('abort', abort);
    namespace.notifications.off('change', endIfNodeIsLost).off('lost', ended.reject);
    stream.destroy();
  }
}

/** Defines `cgroup_of PID`, which sets `cgroup`. It tells a container's processes from the others in a shared PID namespace. */
export const cgroupFunction = `cgroup_of() { cgroup=; { while read -r line; do cgroup="$cgroup$line"; done <"/proc/$1/cgroup"; } 2>/dev/null; }`;

/** Prints the command line of every other process in the shell's own cgroup, one per line. */
const processListScript = `${cgroupFunction}
cgroup_of $$; own=$cgroup
for folder in /proc/[0-9]*; do
  cgroup_of "\${folder#/proc/}"
  [ "$cgroup" = "$own" ] && [ "$folder" != /proc/$$ ] && tr '\\0\\n' '  ' 2>/dev/null <"$folder/cmdline" && echo
done`;

export async function listProcesses(namespace: Namespace, id: string): Promise<readonly ContainerProcess[]> {
  const target = await requireExecTarget(namespace, id);
  const { output, exitCode } = await runCommand(namespace, { ...target, argv: ['sh', '-c', processListScript] });
  // The script exits with 1 if it merely skipped the last process. A higher code means that it could not run.
  if (exitCode > 1) return [];

  // A line with `cgroup_of` belongs to one of paws-top's own scripts.
  const lines = output.split('\n').filter((line) => line.trim() !== '' && !line.includes('cgroup_of'));
  return lines.map((line) => ({ owner: '', argv: line.trim().split(/\s+/) }));
}
