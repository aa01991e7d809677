/**
 * Changes containers, and runs commands in them. It also creates and removes the "helpers", which are paws-top's temporary
 * containers, for example one that sets firewall rules in a member's network.
 */
import { randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { createCutOutputError, readFramedOutput } from '../demux.ts';
import type { NetworkAttachment } from '../faults/undo-steps.ts';
import type { ContainerControl } from '../platform.ts';
import { isFailedRequest, isNotFoundError, throwAsNotStarted } from '../platform.ts';
import { type ContainerInspectResponse, helperContainerLabel, isPodmanResponse } from './details.ts';
import type { ExecGate, StartedExec } from './exec-gate.ts';
import { getJson, postForStream, sendMutatingRequest, withEngineTimeout } from './request.ts';

const timeoutMs = 10_000;
/** The engine waits up to 10 s for a killed process to exit (moby daemon/kill.go). */
const killTimeoutMs = 15_000;
/** Seconds until SIGKILL if the container sets no stop timeout (moby container.DefaultStopTimeout). */
const defaultGraceS = 10;
/** On a busy host with cgroup v1, runc may fail to freeze a container, and then thaws it (opencontainers/runc#2791). */
const maxPauseAttempts = 5;
const helperTimeoutMs = 30_000;
const outputLimit = 1024 * 1024;

/** Implements the operations that change containers, using the HTTP API common to Docker and Podman. */
export function createContainerControl(docker: Docker, gate: ExecGate): ContainerControl {
  const containerPath = (id: string, rest: string) => `/containers/${encodeURIComponent(id)}${rest}`;
  const get = <T>(operation: string, path: string) => getJson(docker, { operation, path, timeoutMs }) as Promise<T>;
  const inspect = async (id: string) => get<ContainerInspectResponse>('inspect container', containerPath(id, '/json'));

  const post = (operation: string, path: string, options: { query?: Query; body?: object; timeoutMs?: number } = {}) =>
    sendMutatingRequest(docker, { method: 'POST', operation, path, timeoutMs, ...options }).catch((error: unknown) => {
      throw asNotRunning(error, operation);
    });

  /** Stops or restarts a container. The timeout covers the full grace period plus the kill. */
  async function stopOrRestart(what: 'stop' | 'restart', id: string, graceS: number | undefined): Promise<void> {
    const grace = graceS ?? (await inspect(id)).Config?.StopTimeout ?? defaultGraceS;
    const query = graceS === undefined ? {} : { t: graceS };
    await post(`${what} container`, containerPath(id, `/${what}`), { query, timeoutMs: grace * 1000 + killTimeoutMs });
  }

  async function pause(id: string): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await post('pause container', containerPath(id, '/pause'));
        return;
      } catch (error) {
        const isTransient = engineMessageOf(error).includes('unable to freeze');
        if (!isTransient || attempt === maxPauseAttempts) throw error;
      }
    }
  }

  return {
    kill: async (id, signal = 'SIGKILL') =>
      void (await post('kill container', containerPath(id, '/kill'), { query: { signal }, timeoutMs: killTimeoutMs })),
    stop: (id, graceS) => stopOrRestart('stop', id, graceS),
    start: async (id) =>
      void (await post('start container', containerPath(id, '/start'), { timeoutMs: killTimeoutMs })),
    restart: (id, graceS) => stopOrRestart('restart', id, graceS),
    pause: (id) => gate.pause(id, () => pause(id)),
    unpause: async (id) => void (await post('unpause container', containerPath(id, '/unpause'))),
    networksOf: async (id) => toNetworkAttachments(await inspect(id)),
    disconnect: async (id, network) => {
      const body = { Container: id, Force: false };
      await post('disconnect from network', `/networks/${encodeURIComponent(network)}/disconnect`, { body });
    },
    connect: async (id, settings) => {
      const body = { Container: id, EndpointConfig: toEndpointConfig(settings) };
      await post('connect to network', `/networks/${encodeURIComponent(settings.network)}/connect`, { body });
    },

    // Runs a command in a temporary helper container that shares the network of container `id`, or of the host.
    runSidecar: async (id, { image, argv, project }) => {
      const body = {
        Image: image,
        Entrypoint: [argv[0]],
        Cmd: argv.slice(1),
        User: '0',
        Labels: { [helperContainerLabel]: project, [createdAtLabel]: String(Date.now()) },
        Healthcheck: { Test: ['NONE'] },
        HostConfig: {
          CapDrop: ['ALL'],
          CapAdd: ['NET_ADMIN', 'NET_RAW'],
          AutoRemove: true, // removes the helper even if this process crashes
          RestartPolicy: { Name: 'no' },
          LogConfig: { Type: 'json-file' },
        },
      };
      const Id = await createHelperWithCleanup(docker, id, body).catch(throwAsNotStarted);
      try {
        // Ask for the output and the exit code before the start, because the helper is removed as soon as it exits.
        const query = { stream: true, stdout: true, stderr: true };
        const attach = {
          method: 'POST',
          operation: 'attach to helper',
          path: containerPath(Id, '/attach'),
          query,
        } as const;
        const stream = await postForStream(docker, { ...attach, timeoutMs }).catch(throwAsNotStarted);
        const output = readOutput('run helper', stream, helperTimeoutMs);
        const waitOptions = { query: { condition: 'next-exit' }, timeoutMs: helperTimeoutMs };
        const ended = post('wait for helper', containerPath(Id, '/wait'), waitOptions);
        ended.catch(() => {}); // awaited below, unless the start fails
        output.catch(() => {});

        await post('start helper', containerPath(Id, '/start'), { timeoutMs: killTimeoutMs });
        const { StatusCode = -1 } = (await ended) as { StatusCode?: number };
        return { exitCode: StatusCode, output: await output };
      } finally {
        await removeHelper(docker, containerPath(Id, ''));
        await removeOrphanedHelpers(docker, project);
      }
    },

    emptyFolder: async (id, path) => (await import('./volumes.ts')).emptyFolder(docker, id, path),

    command: async (id, argv, { user } = {}) => {
      const streams = { AttachStdout: true, AttachStderr: true, Tty: false };
      const create = { ...streams, Cmd: argv, ...(user === undefined ? {} : { User: user }) };
      const operation = `run ${argv[0]} in container`;
      const { execId, stream } = await gate.startExec(id, () => startCommand(docker, id, operation, create));
      const output = await readOutput(operation, stream, timeoutMs);
      return { exitCode: await readExecExitCode(docker, execId, operation), output };
    },
  };
}

async function startCommand(
  docker: Docker,
  id: string,
  operation: string,
  body: object,
): Promise<StartedExec<Readable>> {
  const call = { method: 'POST', operation, timeoutMs } as const;
  try {
    const created = await sendMutatingRequest(docker, {
      ...call,
      path: `/containers/${encodeURIComponent(id)}/exec`,
      body,
    });
    const { Id: execId = '' } = created as { Id?: string };
    const path = `/exec/${encodeURIComponent(execId)}/start`;
    return { execId, stream: await postForStream(docker, { ...call, path, body: { Detach: false, Tty: false } }) };
  } catch (error) {
    throw asNotRunning(error, operation);
  }
}

/**
 * Reads an exec's exit code after its output has ended. Docker stores the code before it ends the output (moby
 * daemon/monitor.go, ProcessEvent), so a missing code means that the connection broke off. @throws StackError
 */
export async function readExecExitCode(docker: Docker, execId: string, operation: string): Promise<number> {
  const path = `/exec/${encodeURIComponent(execId)}/json`;
  const { ExitCode } = (await getJson(docker, { operation, path, timeoutMs })) as { ExitCode?: number | null };
  if (typeof ExitCode !== 'number') throw createCutOutputError();
  return ExitCode;
}

type Query = Readonly<Record<string, string | number | boolean>>;

/** Label with the helper's creation time, in epoch ms on this machine's clock. */
export const createdAtLabel = 'paws-top.made';
/** A helper that has not started after this long was left by a process that died. */
const orphanedAfterMs = 1_500;

/** Returns a container's configured network attachments, excluding the `host` and `none` networks. */
function toNetworkAttachments(raw: ContainerInspectResponse): readonly NetworkAttachment[] {
  const shortId = (raw.Id ?? '').slice(0, 12);
  // Podman does not report whether an address is static, so the current address is always restored.
  const podmanAddress = (address: string | undefined) => (isPodmanResponse(raw) && address) || null;
  return Object.entries(raw.NetworkSettings?.Networks ?? {})
    .filter(([network]) => network !== 'host' && network !== 'none')
    .map(([network, endpoint]) => ({
      network,
      ipv4: endpoint?.IPAMConfig?.IPv4Address || podmanAddress(endpoint?.IPAddress),
      ipv6: endpoint?.IPAMConfig?.IPv6Address || podmanAddress(endpoint?.GlobalIPv6Address),
      aliases: [...new Set(endpoint?.Aliases)].filter((alias) => alias !== shortId),
      links: endpoint?.Links ?? [],
    }));
}

function toEndpointConfig({ ipv4, ipv6, aliases, links }: NetworkAttachment): object {
  const addresses = {
    ...(ipv4 === null ? {} : { IPv4Address: ipv4 }),
    ...(ipv6 === null ? {} : { IPv6Address: ipv6 }),
  };
  return {
    // Omit an empty IPAMConfig: it would request a static address, which the default network does not support.
    ...(ipv4 === null && ipv6 === null ? {} : { IPAMConfig: addresses }),
    ...(aliases.length === 0 ? {} : { Aliases: aliases }),
    ...(links.length === 0 ? {} : { Links: links }),
  };
}

function engineMessageOf(error: unknown): string {
  type Cause = { readonly json?: { readonly message?: string } | null; readonly message?: string };
  const cause = error instanceof StackError ? (error.cause as Cause | undefined) : undefined;
  // docker-modem does not parse the answer to a request for a stream, and only quotes it.
  return cause?.json?.message ?? cause?.message ?? '';
}

/** Converts container state errors, which engines may return as HTTP 500 with a message, to `not-running`. */
export function asNotRunning(error: unknown, what: string): unknown {
  const isStateError = /is not paused|is not running|already paused|container state improper/i.test(
    engineMessageOf(error),
  );
  if (!(error instanceof StackError) || !isStateError) return error;
  return new StackError('not-running', `the container's state does not allow this (${what})`, { cause: error.cause });
}

/** Collects stdout and stderr in arrival order. On timeout, destroys the stream and rejects. */
function readOutput(what: string, stream: Readable, timeoutMs: number): Promise<string> {
  return withEngineTimeout(what, timeoutMs, async (signal) => {
    signal.addEventListener('abort', () => stream.destroy(), { once: true });
    return readFramedOutput(stream, outputLimit);
  });
}

/** Creates a container in the network namespace of container `id`, or of the `host`. Returns its ID. */
export async function createHelper(
  docker: Docker,
  id: string,
  config: { readonly HostConfig: object },
  query: Query = {},
): Promise<string> {
  const call = { operation: 'create helper', timeoutMs };
  async function create(NetworkMode: string): Promise<string> {
    const body = { ...config, HostConfig: { ...config.HostConfig, NetworkMode } };
    const created = await sendMutatingRequest(docker, {
      ...call,
      method: 'POST',
      path: '/containers/create',
      query,
      body,
    });
    return (created as { Id?: string }).Id ?? '';
  }

  try {
    return await create(id === 'host' ? id : `container:${id}`);
  } catch (error) {
    // podman-compose puts its containers in a pod, and Podman 5.4 lets no container outside the pod depend on them.
    if (!engineMessageOf(error).includes('part of a pod')) throw asNotRunning(error, call.operation);
    const response = await getJson(docker, { ...call, path: `/containers/${encodeURIComponent(id)}/json` });
    const namespace = (response as { NetworkSettings?: { SandboxKey?: string } }).NetworkSettings?.SandboxKey;
    if (!namespace) throw error;
    return create(`ns:${namespace}`);
  }
}

/** Creates a helper with a random name, so that it can be removed if the engine creates it but the response is lost. */
async function createHelperWithCleanup(docker: Docker, id: string, config: { readonly HostConfig: object }) {
  const name = `paws-top-helper-${randomUUID().slice(0, 8)}`;
  try {
    return await createHelper(docker, id, config, { name });
  } catch (error) {
    // If this fails too, the next helper removes it as an orphan.
    if (isFailedRequest(error)) await removeHelper(docker, `/containers/${name}`).catch(fallbackOnStackError(null));
    throw error;
  }
}

/** Removes a container. It is not an error if the container is already removed or being removed. */
export async function removeHelper(docker: Docker, path: string): Promise<void> {
  const query = { force: true, v: true };
  const call = { method: 'DELETE', operation: 'remove helper', path, query, timeoutMs } as const;
  await sendMutatingRequest(docker, call).catch((error: unknown) => {
    if (!isNotFoundError(error) && !(error instanceof StackError && error.kind === 'not-running')) throw error;
  });
}

/** Removes orphaned helpers. The engine auto-removes a helper when it exits, but not one that never started. */
export async function removeOrphanedHelpers(
  docker: Docker,
  project: string,
  minAgeMs = orphanedAfterMs,
): Promise<void> {
  const filters = JSON.stringify({ label: [`${helperContainerLabel}=${project}`], status: ['created'] });
  const list = { operation: 'list helpers', path: '/containers/json', query: { all: 1, filters }, timeoutMs };
  const helpers = (await getJson(docker, list)) as { Id?: string; Labels?: Readonly<Record<string, string>> | null }[];
  const orphaned = helpers.filter(({ Labels }) => Date.now() - Number(Labels?.[createdAtLabel]) > minAgeMs);
  for (const { Id = '' } of orphaned) await removeHelper(docker, `/containers/${encodeURIComponent(Id)}`);
}
