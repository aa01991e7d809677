/** Implements `VolumeShell` with a helper container whose shell reads scripts from its input. */
import { randomUUID } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type Docker from 'dockerode';
import { ignoreError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { waitUntil } from '../../base/wait.ts';
import { demuxExecStream } from '../demux.ts';
import { isNotFoundError } from '../platform.ts';
import type { ContainerPath, ScriptResult, ShellMount, ShellOptions, VolumeShell } from '../volumes.ts';
import { removeHelper } from './control.ts';
import { helperContainerLabel } from './details.ts';
import { getJson, getStream, postForConnection, sendMutatingRequest, withEngineTimeout } from './request.ts';

const timeoutMs = 30_000;
/** Copying hundreds of gigabytes takes hours, and the user can cancel. */
const scriptTimeoutMs = 12 * 3_600_000;
const maxErrorLength = 2_000;

/** They clear the project label, which a helper would inherit from an image that Compose has built. */
export const helperLabels = { [helperContainerLabel]: 'paws-top.volumes', 'com.docker.compose.project': '' };

function describeContainer({ image, mounts }: ShellOptions): object {
  const toVolumeMount = (mount: ShellMount): readonly object[] => {
    if (!('volume' in mount)) return [];
    const { name, driver, options, labels } = mount.volume;
    const VolumeOptions = { NoCopy: true, Labels: labels, DriverConfig: { Name: driver, Options: options } };
    return [{ Type: 'volume', Source: name, Target: mount.target, VolumeOptions }];
  };
  return {
    Image: image,
    Entrypoint: ['sh'],
    Cmd: [],
    User: '0',
    WorkingDir: '/',
    Env: ['LC_ALL=C'],
    Labels: helperLabels,
    Healthcheck: { Test: ['NONE'] },
    // The engine closes the input when this process goes away, even by SIGKILL.
    OpenStdin: true,
    StdinOnce: true,
    HostConfig: {
      NetworkMode: 'none',
      AutoRemove: true,
      // SELinux would keep the helper from files that are labelled for another container.
      SecurityOpt: ['label=disable'],
      LogConfig: { Type: 'none' },
      Mounts: mounts.flatMap(toVolumeMount),
      // Unlike `Mounts`, `Binds` creates a missing folder (docs.docker.com/engine/storage/bind-mounts).
      Binds: mounts.flatMap((mount) => ('folder' in mount ? [`${mount.folder}:${mount.target}`] : [])),
    },
  };
}

const statusOf = (error: unknown): number | undefined =>
  error instanceof StackError ? (error.cause as { statusCode?: number } | undefined)?.statusCode : undefined;

/** Docker answers 409 for a name that is taken, and Podman 500. */
export const isNameTaken = (error: unknown): boolean => /already in use/.test(String((error as Error).cause));

/** Returns the container's ID; null if the image is missing. */
async function createContainer(docker: Docker, options: ShellOptions): Promise<string | null> {
  const { name } = options;
  const call = { method: 'POST', operation: 'create helper', path: '/containers/create', timeoutMs } as const;
  const create = async () =>
    (
      (await sendMutatingRequest(docker, { ...call, query: { name }, body: describeContainer(options) })) as {
        Id: string;
      }
    ).Id;
  try {
    return await create();
  } catch (error) {
    if (isNotFoundError(error)) return null;
    if (!isNameTaken(error)) throw error;
    await removeAndWait(docker, name);
    return create();
  }
}

/** The engine may be removing the container already. Its volumes and its name are in use until it has finished. */
async function removeAndWait(docker: Docker, id: string): Promise<void> {
  await removeHelper(docker, `/containers/${id}`);
  const isGone = () =>
    getJson(docker, { operation: 'inspect helper', path: `/containers/${id}/json`, timeoutMs }).then(
      () => false,
      (error: unknown) => isNotFoundError(error) || Promise.reject(error),
    );
  if (!(await waitUntil(isGone, { intervalMs: 20, timeoutMs })))
    throw new StackError('timeout', `the engine did not remove the helper container ${id}`);
}

/** Streams an archive from one container to another, with the owners, modes and times of its files. */
async function copyBetween(docker: Docker, from: ContainerPath, to: ContainerPath, signal: AbortSignal): Promise<void> {
  const path = `/containers/${encodeURIComponent(from.container)}/archive`;
  const call = { operation: `read ${from.path}`, path, query: { path: from.path }, timeoutMs };
  const archive = await getStream(docker, call, signal);
  const broken = new Promise<never>((_, reject) => archive.on('error', reject));
  const put = () => docker.getContainer(to.container).putArchive(archive, { path: to.path, abortSignal: signal });
  await withEngineTimeout(`write to ${to.path}`, scriptTimeoutMs, () => Promise.race([put(), broken])).catch(
    (error: unknown) => {
      archive.destroy();
      signal.throwIfAborted();
      if (!(error instanceof StackError)) throw error;
      throw new StackError('rejected.copy-failed', sanitizeLine(`cannot copy ${from.path}: ${error.cause ?? error}`));
    },
  );
}

export async function openShell(docker: Docker, options: ShellOptions): Promise<VolumeShell | null> {
  const { signal, cleanup } = options;
  signal.throwIfAborted();
  const id = await createContainer(docker, options);
  if (id === null) return null;

  const call = { method: 'POST', operation: 'start helper', timeoutMs } as const;
  let connection: Duplex | undefined;
  try {
    const query = { stream: true, stdin: true, stdout: true, stderr: true };
    connection = await postForConnection(docker, { ...call, path: `/containers/${id}/attach`, query });
    const { stream, run } = createScriptRunner(connection, signal);
    await sendMutatingRequest(docker, { ...call, path: `/containers/${id}/start` });
    stream.write(`cleanup() { ${cleanup}\n}; trap cleanup EXIT; trap 'kill -KILL -1; wait; exit 1' TERM\n`);
    return {
      run,
      fetch: (from, folder) =>
        copyBetween(docker, from, { container: id, path: folder }, signal).then(
          () => true,
          (error: unknown) => (isNotFoundError(error) ? false : Promise.reject(error)),
        ),
      send: (path, to) => copyBetween(docker, { container: id, path }, to, signal),
      async close() {
        // After a cancellation, the helper cleans up by itself, so that Ctrl+C ends this process at once.
        const terminate = { ...call, path: `/containers/${id}/kill`, query: { signal: 'SIGTERM' } };
        if (signal.aborted) await sendMutatingRequest(docker, terminate).catch(ignoreError('stop a helper'));
        else await run('cleanup').catch(ignoreError('clean up in a helper'));
        stream.destroy();
        if (!signal.aborted) await removeAndWait(docker, id);
      },
    };
  } catch (error) {
    connection?.destroy();
    await removeAndWait(docker, id);
    // Docker answers 400 if the runtime cannot find the program (moby daemon/errors.go, translateContainerdStartErr).
    if (statusOf(error) === 400 || /executable file .*not found/.test(String((error as Error).cause))) return null;
    throw error;
  }
}

/** Ends each script's two outputs with a marker, which tells where they end, and what the exit code was. */
function createScriptRunner(connection: Duplex, signal: AbortSignal): Pick<VolumeShell, 'run'> & { stream: Duplex } {
  const marker = randomUUID();
  const outputEnd = new RegExp(`${marker} (\\d+)\\n$`);
  let chunks: string[] = [];
  let tail = '';
  let errors = '';
  let pending: PromiseWithResolvers<ScriptResult> | undefined;
  let failure: unknown = null;

  function finishIfComplete(): void {
    const [ending, exitCode] = outputEnd.exec(tail) ?? [];
    if (ending === undefined || !errors.endsWith(marker)) return;
    const output = chunks.join('').slice(0, -ending.length);
    pending?.resolve({ exitCode: Number(exitCode), output, errors: errors.slice(0, -marker.length).trim() });
    [chunks, tail, errors] = [[], '', ''];
  }
  function fail(error: unknown): void {
    failure ??= error;
    pending?.reject(failure);
  }

  const stream = demuxExecStream(connection, {
    onStderr(text) {
      errors = `${errors}${text}`.slice(-maxErrorLength);
      finishIfComplete();
    },
  });
  stream.on('data', (chunk: Buffer) => {
    const text = chunk.toString('latin1');
    chunks.push(text);
    tail = `${tail}${text}`.slice(-2 * marker.length);
    finishIfComplete();
  });
  const onEnd = (): void =>
    fail(new StackError('closed', 'the helper container ended before it had finished its work'));
  stream.on('end', onEnd).on('error', onEnd);
  signal.addEventListener('abort', () => fail(signal.reason), { once: true });

  async function run(script: string): Promise<ScriptResult> {
    signal.throwIfAborted();
    if (failure !== null) throw failure;
    const current = Promise.withResolvers<ScriptResult>();
    pending = current;
    // A script that is cut off lacks its closing parenthesis, and so never runs. Unlike a command, `wait` yields to a trap.
    stream.write(`(\n${script}\n) </dev/null & wait $!; echo "${marker} $?"; printf ${marker} >&2\n`, 'latin1');
    return withEngineTimeout('copy files', scriptTimeoutMs, () => current.promise).catch((error: unknown) => {
      throw failure ?? error;
    });
  }
  return { stream, run };
}
