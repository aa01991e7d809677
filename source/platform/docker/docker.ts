/** Implements `Platform` for one Docker or Podman engine, through its HTTP API. */

import { posix } from 'node:path';
import type { Duplex } from 'node:stream';
import type Docker from 'dockerode';
import { type ProblemKind, StackError, toProblem } from '../../base/errors.ts';
import { recordRoundTrip } from '../../base/timeout-multiplier.ts';
import { compareByName } from '../../base/topology.ts';
import type {
  ContainerDetails,
  ContainerEvent,
  ContainerSummary,
  ListedContainer,
  PartlyListedContainer,
} from '../container.ts';
import { demuxExecStream } from '../demux.ts';
import { resolveContainerEndpoint } from '../endpoints.ts';
import { listInspected } from '../listing.ts';
import type {
  Capabilities,
  ClockSkew,
  ContainerCondition,
  ExecOptions,
  ImageDetails,
  LogRange,
  LogStream,
  Platform,
} from '../platform.ts';
import { isFailedRequest, isNotFoundError, isUninspected } from '../platform.ts';
import {
  parseListeningPorts,
  parsePeerAddresses,
  parseTopResponse,
  psArguments,
  readProcessTree,
  readTcpSocketTables,
} from '../processes.ts';
import { readTarEntries } from '../tar.ts';
import { closeTunnels } from '../tunnel.ts';
import type { ConfigurationResponse } from './configuration.ts';
import { asNotRunning, createContainerControl, readExecExitCode } from './control.ts';
import { type ContainerInspectResponse, type Labels, toContainerDetails, toEnv } from './details.ts';
import { createHealthEventDeduplicator, parseEngineEvent, readStreamLines, watchedEventActions } from './events.ts';
import { createExecGate, type StartedExec } from './exec-gate.ts';
import { openContainerLog } from './logs.ts';
import { createPublishedPortCheck } from './port-check.ts';
import { getBytes, getJson, getStream, withEngineTimeout } from './request.ts';
import { createUsageSampler, hasCgroup2, unsupportedUsageSampler } from './usage.ts';

const timeoutMs = 5000;
const inspectTimeoutMs = 2000;
/** An inspect call takes the engine about a millisecond; more concurrent calls would only be queued. */
const maxConcurrentInspects = 16;
const fileLimit = 1024 * 1024;
/** Room for the tar headers that come before a file's content. */
const tarOverheadBytes = 8 * 512;
const maxSymlinkLookups = 4;
/** Podman may keep its entire event history. */
const eventsLimit = 16 * fileLimit;

/** A single Docker or Podman engine. `node` is present in swarm mode. */
export type DockerEngine = Platform & Capabilities & { readonly node?: SwarmNodeConnection };
type SwarmNodeConnection = { readonly id: string; readonly isManager: boolean; readonly docker: Docker };

type EngineConnectionInfo = Pick<
  DockerEngine,
  'address' | 'local' | 'machine' | 'node' | 'rootless' | 'version' | 'clientEnvironment'
>;

/** Lists and inspects containers, and remembers the last list. */
class ContainerReader {
  readonly #docker: Docker;
  /** Caches whether each container has a TTY, which never changes. */
  readonly #hasTtyById = new Map<string, boolean>();
  #lastListedById: ReadonlyMap<string, ListedContainer> = new Map();

  constructor(docker: Docker) {
    this.#docker = docker;
  }

  lastListed(id: string): ListedContainer | undefined {
    return this.#lastListedById.get(id);
  }

  async inspect(id: string, waitMs: number = inspectTimeoutMs): Promise<ContainerDetails | null> {
    const path = `/containers/${encodeURIComponent(id)}/json`;
    const call = { operation: 'inspect container', path, timeoutMs: waitMs };
    try {
      return toContainerDetails((await getJson(this.#docker, call)) as ContainerInspectResponse);
    } catch (error) {
      if (isNotFoundError(error)) return null;
      throw error;
    }
  }

  /**
   * The engine may hang on a single container, or return 500 for one corrupted by an unclean shutdown ("RWLayer of
   * container … is unexpectedly nil"). That must not hide the others.
   */
  async #inspectListed(summary: ListEntry): Promise<ListedContainer | null> {
    try {
      return await this.inspect(summary.Id);
    } catch (error) {
      if (!(error instanceof StackError) || connectionErrorKinds.has(error.kind)) throw error;
      return { ...toContainerSummary(summary), failure: toProblem(error) };
    }
  }

  async #listSummaries(): Promise<readonly ListEntry[]> {
    const call = { operation: 'list containers', path: '/containers/json', query: { all: 1 }, timeoutMs };
    const summaries = await getJson(this.#docker, call);
    if (!Array.isArray(summaries) || !summaries.every(hasId))
      throw new StackError('garbage', 'the engine sent an invalid container list');
    return summaries;
  }

  /** The list shows the health only in a sentence, such as `Up 2 minutes (unhealthy)` (moby container/state.go). */
  async listConditions(): Promise<ReadonlyMap<string, ContainerCondition>> {
    const toCondition = (summary: ListEntry): ContainerCondition => ({
      state: toContainerSummary(summary).container.state,
      isUnhealthy: summary.Status?.includes('(unhealthy)') === true,
    });
    return new Map((await this.#listSummaries()).map((summary) => [summary.Id, toCondition(summary)]));
  }

  async listAll(): Promise<readonly ListedContainer[]> {
    return this.#inspectAll(await this.#listSummaries());
  }

  async listPartly(needsDetails: (summary: ContainerSummary) => boolean): Promise<readonly PartlyListedContainer[]> {
    const { needed = [], others = [] } = Object.groupBy(await this.#listSummaries(), (entry) =>
      needsDetails(toContainerSummary(entry)) ? 'needed' : 'others',
    );
    return [...(await this.#inspectAll(needed, others)), ...others.map(toContainerSummary)];
  }

  /** The `others` keep what an earlier list has found out about them. */
  async #inspectAll(
    summaries: readonly ListEntry[],
    others: readonly ListEntry[] = [],
  ): Promise<readonly ListedContainer[]> {
    // The workers share this iterator, so each container is inspected once.
    const queue = summaries.values();
    const containers: ListedContainer[] = [];

    const worker = async () => {
      for (const summary of queue) {
        const details = await this.#inspectListed(summary);
        if (details !== null) containers.push(details);
      }
    };

    await Promise.all(Array.from({ length: maxConcurrentInspects }, worker));
    const known = [...others.flatMap(({ Id }) => this.lastListed(Id) ?? []), ...containers];
    this.#lastListedById = new Map(known.map((details) => [details.container.id, details]));
    // The answers arrive in any order, and two plans for an unchanged stack must name its containers alike.
    return containers.sort((a, b) => compareByName(a.container, b.container));
  }

  async logs(id: string, range: LogRange, signal: AbortSignal): Promise<LogStream> {
    let tty = this.#hasTtyById.get(id);
    if (tty === undefined) {
      const listed = this.lastListed(id);
      const details = listed === undefined || isUninspected(listed) ? await this.inspect(id) : listed;
      tty = details?.tty === true;
      this.#hasTtyById.set(id, tty);
    }
    return openContainerLog(this.#docker, { id, tty }, range, signal);
  }
}

/** Matches the error for an invalid image name (distribution/reference), which Podman and old Docker send with status 500. */
const invalidImageName = /reference format|repository name|parsing reference/i;

async function inspectImage(docker: Docker, nameOrId: string): Promise<ImageDetails | null> {
  const call = { operation: 'inspect image', path: `/images/${encodeURI(nameOrId)}/json`, timeoutMs };
  try {
    const { Id = '', Config } = (await getJson(docker, call)) as Pick<ContainerInspectResponse, 'Id' | 'Config'>;
    return {
      id: Id,
      volumes: Object.keys(Config?.Volumes ?? {}),
      env: toEnv(Config?.Env ?? []),
      entrypoint: Config?.Entrypoint ?? [],
      command: Config?.Cmd ?? [],
      workingDirectory: Config?.WorkingDir || '/',
    };
  } catch (error) {
    // Treat an invalid name, as an unset variable can cause, like a missing image. Pulling it reports the error.
    if (!(error instanceof StackError) || error.kind !== 'rejected') throw error;
    if (isFailedRequest(error) && !invalidImageName.test(String(error.cause))) throw error;
    return null;
  }
}

/** Returns a container's name as of the last list, or ''. Network events carry only the container's ID. */
type FindName = (id: string) => string;

const eventFilters = JSON.stringify({ type: ['container', 'network'], event: watchedEventActions });

async function readPastEvents(
  docker: Docker,
  nameOf: FindName,
  since: number,
  until: number,
): Promise<readonly ContainerEvent[]> {
  const query = { filters: eventFilters, since: toApiTimestamp(since), until: toApiTimestamp(until) };
  const body = await getBytes(docker, { operation: 'read events', path: '/events', query, timeoutMs }, eventsLimit);
  const isNew = createHealthEventDeduplicator();

  return body
    .toString()
    .split('\n')
    .map((line) => parseEngineEvent(line, nameOf))
    .filter((event) => event !== null && isNew(event)) as ContainerEvent[];
}

async function* followEvents(
  docker: Docker,
  nameOf: FindName,
  signal: AbortSignal,
  onOpen: () => void,
): AsyncGenerator<ContainerEvent> {
  const operation = 'watch events';
  try {
    const stream = await getStream(
      docker,
      { operation, path: '/events', query: { filters: eventFilters }, timeoutMs },
      signal,
    );
    onOpen();

    const isNew = createHealthEventDeduplicator();
    for await (const line of readStreamLines(stream)) {
      const event = parseEngineEvent(line, nameOf);
      if (event !== null && isNew(event)) yield event;
    }
  } catch (error) {
    if (signal.aborted) return;
    throw error instanceof StackError ? error : new StackError('closed', streamLostMessage, { cause: error });
  }
  if (!signal.aborted) throw new StackError('closed', streamLostMessage);
}

function exec(
  docker: Docker,
  id: string,
  argv: readonly string[],
  options: ExecOptions = {},
): Promise<StartedExec<Duplex>> {
  const { env = {}, onStderr, onExit } = options;
  const operation = `run ${argv[0]} in container`;
  return withEngineTimeout(operation, timeoutMs, async (abortSignal) => {
    const Env = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const streams = { AttachStdin: true, AttachStdout: true, AttachStderr: onStderr !== undefined, Tty: false };
    const process = await docker.getContainer(id).exec({ Cmd: [...argv], Env, ...streams, abortSignal });
    const connection = await process.start({ hijack: true, stdin: true, Tty: false, abortSignal });
    const ended = async () => onExit?.(await readExecExitCode(docker, process.id, operation));

    const stream = demuxExecStream(connection, { ...(onStderr && { onStderr }), ...(onExit && { ended }) });
    return { execId: process.id, stream };
  }).catch((error: unknown) => {
    throw asNotRunning(error, operation);
  });
}

/**
 * Reads a container's file directly if `pid`, its process on this machine, is known. The engine is asked for the file
 * as a tar archive otherwise, or if the direct read returns null, as it does when permission is denied.
 */
async function readFile(docker: Docker, id: string, pid: number | null, path: string): Promise<string> {
  if (pid === null) return readArchivedFile(docker, id, path);
  const { readLocalContainerFile } = await import('./local-file.ts');
  const readLocally = () => readLocalContainerFile({ id, pid }, path, fileLimit);
  return (await withEngineTimeout('read file', timeoutMs, readLocally)) ?? readArchivedFile(docker, id, path);
}

async function readArchivedFile(docker: Docker, id: string, path: string): Promise<string> {
  let currentPath = path;
  for (let lookups = 0; lookups < maxSymlinkLookups; lookups++) {
    const call = { operation: 'read file', path: `/containers/${id}/archive`, query: { path: currentPath }, timeoutMs };
    const archive = await getBytes(docker, call, fileLimit + tarOverheadBytes);
    const entry = (await readTarEntries(archive)).find(({ type }) => type === 'file' || type === 'symlink');
    if (entry === undefined) throw new StackError('rejected.not-a-file', `${path} in the container is not a file`);
    if (entry.type === 'file') {
      if (entry.size > fileLimit) throw tooLargeError(path);
      return entry.content.toString();
    }

    // The entry is a symbolic link, whose target may be relative.
    currentPath = posix.resolve('/', posix.dirname(currentPath), entry.linkname);
  }
  throw new StackError('rejected.symlink-loop', `too many levels of symbolic links at ${path} in the container`);
}

async function listFolder(docker: Docker, id: string, path: string): Promise<readonly string[]> {
  // With a trailing slash, the engine follows the path if it is a symbolic link.
  const query = { path: path.replace(/\/*$/, '/') };
  const call = { operation: 'list folder', path: `/containers/${id}/archive`, query, timeoutMs };
  const archive = await getBytes(docker, call, fileLimit);
  if (archive.length >= fileLimit) throw tooLargeError(path);
  const files = (await readTarEntries(archive)).filter(({ type }) => ['file', 'link', 'symlink'].includes(type));
  // What is directly inside the folder is named FOLDER/NAME.
  return files.flatMap(({ name }) => /^[^/]+\/([^/]+)$/.exec(name)?.[1] ?? []);
}

async function readSystemTime(docker: Docker): Promise<number> {
  const info = await getJson(docker, { operation: 'info', path: '/info', timeoutMs });
  return parseSystemTime(info);
}

export function createDockerEngine(docker: Docker, connection: EngineConnectionInfo): DockerEngine {
  const { address, local, rootless } = connection;
  const containers = new ContainerReader(docker);
  const nameOf: FindName = (id) => containers.lastListed(id)?.container.name ?? '';
  const localPidOf = (id: string): number | null => {
    const listed = containers.lastListed(id);
    return local && listed !== undefined && !isUninspected(listed) ? listed.pid : null;
  };
  const samplers: ReturnType<typeof createUsageSampler>[] = [];
  const gate = createExecGate(docker, address, nameOf);
  const control = createContainerControl(docker, gate);
  // Socket tables are read by a command in the container only if this machine's /proc does not have them.
  const remoteCommand = local ? null : control.command;

  const engine: DockerEngine = {
    ...connection,
    skew: async () => (local ? { ms: 0, halfTripMs: 0 } : measureClockSkew(() => readSystemTime(docker))),
    ping: async () => {
      const requestedAt = performance.now();
      await getBytes(docker, { operation: 'ping', path: '/_ping', timeoutMs: 1500 }, 1024);
      if (!local) recordRoundTrip(address, performance.now() - requestedAt);
    },
    list: (scope) => listInspected(engine, scope),
    listAll: () => containers.listAll(),
    listPartly: (needsDetails) => containers.listPartly(needsDetails),
    listConditions: () => containers.listConditions(),
    inspectImage: (nameOrId) => inspectImage(docker, nameOrId),
    hasVolumes: async (project) => {
      const query = { filters: JSON.stringify({ label: [`com.docker.compose.project=${project}`] }) };
      const response = await getJson(docker, { operation: 'list volumes', path: '/volumes', query, timeoutMs });
      const volumes = (response as { Volumes?: readonly unknown[] | null }).Volumes ?? [];
      return volumes.length > 0;
    },
    configuration: (id) => readConfiguration(docker, id),
    openFiles: async () => (await import('./files.ts')).createFileInspector(docker),
    openVolumes: async () => (await import('./volume-access.ts')).createVolumeAccess(docker),
    isFolderEmpty: async (id, path) => (await import('./volumes.ts')).isFolderEmpty(docker, id, path),
    listWrittenPaths: async (id) => (await import('./volumes.ts')).listWrittenPaths(docker, id),
    async storage(details) {
      const { describeEngineStorage } = await import('./storage.ts');
      const { isVolumeInMemory } = await import('./volumes.ts');
      return describeEngineStorage(details, (name) => isVolumeInMemory(docker, name));
    },
    inspect: (id, waitMs) => containers.inspect(id, waitMs),
    events: (signal, onOpen) => followEvents(docker, nameOf, signal, onOpen),
    pastEvents: (since, until) => readPastEvents(docker, nameOf, since, until),
    endpoint: (details, port) => resolveContainerEndpoint(engine, details, port),
    checkPublishedPort: createPublishedPortCheck(docker, {
      ...connection,
      control,
      inspect: (id) => containers.inspect(id),
    }),
    exec: async (id, argv, options) => (await gate.startExec(id, () => exec(docker, id, argv, options))).stream,
    processes: async ({ id, pid }) => {
      // With a rootless engine, user IDs on the host differ from those in the container.
      const fromProc = local && !rootless && pid !== null ? await readProcessTree(pid) : null;
      if (fromProc !== null) return fromProc;
      const path = `/containers/${encodeURIComponent(id)}/top`;
      const query = { ps_args: psArguments };
      return parseTopResponse(await getJson(docker, { operation: 'list processes', path, query, timeoutMs }));
    },
    listeningPorts: async (container) => parseListeningPorts(await readTcpSocketTables(container, remoteCommand)),
    peers: async (container) => parsePeerAddresses(await readTcpSocketTables(container, remoteCommand)),
    readFile: (id, path) => readFile(docker, id, localPidOf(id), path),
    async connectToSocket(id, path) {
      const pid = localPidOf(id);
      const { connectToLocalSocket } = await import('./local-file.ts');
      return pid === null ? null : connectToLocalSocket({ id, pid }, path);
    },
    listFolder: (id, path) => listFolder(docker, id, path),
    logs: (id, range, signal) => containers.logs(id, range, signal),
    usage: () => {
      if (local && rootless && !hasCgroup2()) return unsupportedUsageSampler;
      const sampler = createUsageSampler(docker, local);
      samplers.push(sampler);
      return sampler;
    },
    control,
    openAttacher: async () => (await import('./attach/attacher.ts')).createEngineAttacher(docker, engine),
    close: () => {
      for (const sampler of samplers) sampler.close();
      closeTunnels(engine);
      (docker.modem as { agent?: { destroy(): void } }).agent?.destroy();
    },
  };
  return engine;
}

/** Error kinds that concern the whole engine connection, not just the request for one container. */
const connectionErrorKinds = new Set<ProblemKind>(['no-engine', 'not-permitted']);
const streamLostMessage = "lost the connection to the engine's event stream";
const tooLargeError = (path: string): StackError =>
  new StackError('rejected.file-too-large', `${path} in the container is larger than 1 MiB`);

/** Formats epoch ms as the engine API expects: `1795492703.274`. */
const toApiTimestamp = (ms: number): string => (ms / 1_000).toFixed(3);

/** An entry of the list response. `Created` is in epoch seconds. */
type ListEntry = {
  Id: string;
  Names?: string[] | null;
  Image?: string;
  State?: string;
  Status?: string;
  Created?: number;
  Labels?: Labels;
} & Pick<ContainerInspectResponse, 'NetworkSettings'>;

const hasId = (entry: Partial<ListEntry> | null): entry is ListEntry => Boolean(entry?.Id);

/** Converts a list entry by presenting it as an incomplete inspect response, so that labels are read in one place. */
function toContainerSummary(summary: ListEntry): ContainerSummary {
  const { Id, Names, Image = '', State = '', Created, Labels, NetworkSettings = null } = summary;
  const Config = { Image, Labels: Labels ?? {} };
  const response = { Id, Name: Names?.[0] ?? '', State: { Status: State }, Config, NetworkSettings };
  const { container, labels, origin, networks } = toContainerDetails(response);
  const { id, name, service, project, image, state } = container;
  return {
    container: { id, name, service, project, image, state },
    labels,
    origin,
    createdAt: Created === undefined ? undefined : Created * 1_000,
    networks,
  };
}

/** Parses the engine's time (`2026-11-23T18:31:04.123456789Z`) from GET /info into epoch ms. */
function parseSystemTime(response: unknown): number {
  const at = Date.parse(String((response as { SystemTime?: unknown } | null)?.SystemTime));
  if (Number.isNaN(at)) throw new StackError('garbage', 'the engine did not report its system time');
  return at;
}

/** Formats the response of GET /version as `Docker 20.10.24` or `Podman 5.2.1`. */
export function formatEngineVersion(response: unknown): string {
  const { Version, Components } = (response ?? {}) as { Version?: unknown; Components?: { Name?: string }[] | null };
  if (typeof Version !== 'string') throw new StackError('garbage', 'the server is not a container engine');
  const isPodman = Components?.some(({ Name }) => Name?.startsWith('Podman')) ?? false;
  return `${isPodman ? 'Podman' : 'Docker'} ${Version.split('+', 1)[0]}`;
}

const skewSampleCount = 3;

/** Measures clock skew at the midpoint of the fastest of three requests. `readRemoteTime` fetches the remote clock in epoch ms. */
async function measureClockSkew(readRemoteTime: () => Promise<number>): Promise<ClockSkew> {
  let best: ClockSkew = { ms: 0, halfTripMs: Number.POSITIVE_INFINITY };
  for (let attempt = 0; attempt < skewSampleCount; attempt++) {
    const sentAt = Date.now();
    const startedAt = performance.now();
    const remoteTime = await readRemoteTime();
    const halfTripMs = (performance.now() - startedAt) / 2;
    if (halfTripMs < best.halfTripMs) best = { ms: remoteTime - (sentAt + halfTripMs), halfTripMs };
  }
  return best;
}

/** Returns the swarm node of a single engine, if it is one. */
export const swarmNodeOf = (platform: Platform & Pick<DockerEngine, 'node'>): SwarmNodeConnection | undefined =>
  platform.node;

async function readConfiguration(docker: Docker, id: string) {
  const { toContainerConfiguration } = await import('./configuration.ts');
  const path = `/containers/${encodeURIComponent(id)}/json`;
  const response = await getJson(docker, { operation: 'inspect a container', path, timeoutMs });
  return toContainerConfiguration(response as ConfigurationResponse);
}
