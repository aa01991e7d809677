/** Explains a service's error by observing and judging its *subjects*: the files and addresses that it is about. */
import { existsSync } from 'node:fs';
import { isApplication } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { type Listeners, readListeners } from '../../platform/sockets.ts';
import { isNameOf } from '../../systems/clients/addresses.ts';
import type { ExplainInput } from '../explain/scope.ts';
import { createReadCache } from '../observe/reuse.ts';
import { isReachable, judgeAddress } from './judge-address.ts';
import { judgeFile } from './judge-file.ts';
import { type FileAccess, type FileFacts, observeFile } from './observe-file.ts';
import type { Diagnosis, ErrorLine, FailingService, FileSubject, NetworkSubject, Subject } from './types.ts';

export type NetworkInput = Pick<ExplainInput, 'platform' | 'unchecked' | 'snapshot' | 'containers' | 'allContainers'>;

/**
 * The limit for examining a container's files. It lets a helper container be removed before a single `status` exits.
 */
const lookTimeoutMs = 30_000;
const socketTimeoutMs = 3_000;
const maxSubjects = 5;
const maxSocketReads = 12;
/** Files are read anew after each start. This only bounds the memory. */
const maxFileAgeMs = 3_600_000;

/** Remembers what it has read, so that a failure that lasts costs the engine nothing more. */
export class Diagnostician {
  readonly #files = createReadCache<FileFacts | null>(maxFileAgeMs);
  readonly #images = createReadCache<readonly string[]>(maxFileAgeMs);
  readonly #ports = createReadCache<Listeners>(lookTimeoutMs);

  /** Returns the first diagnosis that has a fix, or else the first at all. */
  async diagnose(
    subjects: readonly Subject[],
    { origin, text }: ErrorLine,
    service: FailingService,
    input: ExplainInput,
  ): Promise<Diagnosis | null> {
    let first: Diagnosis | null = null;
    for (const subject of subjects.slice(0, maxSubjects)) {
      let diagnosis: Diagnosis | null;
      if ('host' in subject) {
        const facts = await this.#observeNetwork(subject, service, input);
        diagnosis = judgeAddress({ ...subject, ...facts, origin, text, service });
      } else {
        const observe = () => this.#observeFile(subject, service, input);
        const facts = await input.unchecked.attempt(`the files of ${service.name}`, observe, lookTimeoutMs);
        // `hidden` lists the image's files that a mount covers. It is null if the image could not be searched.
        if (facts?.hidden === null)
          input.unchecked.add(`the image of ${service.name}: --read-only allows no temporary container`);
        diagnosis = facts && judgeFile({ ...subject, ...facts, origin, service });
      }
      if (diagnosis?.fix !== undefined) return diagnosis;
      first ??= diagnosis;
    }
    return first;
  }

  /** Judges whether the service can reach an address, without an error line to go by. */
  async checkAddress(subject: NetworkSubject, service: FailingService, input: NetworkInput) {
    const observed = await this.#observeNetwork(subject, service, input);
    const facts = { ...subject, ...observed, origin: 'log', text: '', service } as const;
    return { diagnosis: judgeAddress(facts), isReachable: isReachable(facts) };
  }

  async #observeFile(
    subject: FileSubject,
    { details }: FailingService,
    input: ExplainInput,
  ): Promise<FileFacts | null> {
    const { platform, snapshot, isReadOnly } = input;
    const files = await platform.openFiles?.();
    if (files === undefined) return null;

    const access: FileAccess = {
      ...files,
      sharesHostFiles:
        (platform.local || platform.machine.forwardsPorts === true) && existsSync(details.origin.folder ?? '/'),
      findInImage: async (id, paths) =>
        isReadOnly ? null : this.#images([id, paths], snapshot.at, () => files.findInImage(id, paths)),
    };
    const key = [details.container.id, details.lastStartAt, details.startError, subject];
    return this.#files(key, snapshot.at, () => observeFile(subject, details, access));
  }

  /** Reads which ports the service and its peers listen on, and lists the peers that it depends on. */
  async #observeNetwork({ kind, host }: NetworkSubject, service: FailingService, input: NetworkInput) {
    const { platform, unchecked, snapshot, allContainers = input.containers } = input;
    const { details, peers } = service;
    const ports = new Map<ContainerDetails, Listeners>();
    if (kind !== 'address') return { ports, dependencies: [], allContainers };

    const needed = snapshot.containers.find(({ id }) => id === details.container.id)?.dependencies ?? [];
    const servers = snapshot.containers.filter((other) => needed.includes(other.service ?? '') && !other.isJob);
    const dependencies = peers.filter(({ container }) => servers.some(({ id }) => id === container.id));
    const likeliestFirst = new Set([
      details,
      ...peers.filter((peer) => isNameOf(host, peer)),
      ...dependencies,
      ...peers,
    ]);
    const running = [...likeliestFirst].filter(({ container }) => container.state === 'running');
    // This is part of the cache's key. On a remote engine, each read starts a process, so it is reused for a while.
    const period = platform.local ? snapshot.at : Math.floor(snapshot.at / lookTimeoutMs);
    const reads = running.slice(0, maxSocketReads).map(async (other) => {
      const container = { id: other.container.id, pid: other.pid };
      const read = () =>
        this.#ports([container, period], snapshot.at, () => readListeners(platform, container, () => false));
      const open = await unchecked.attempt(`the listeners of ${other.container.name}`, read, socketTimeoutMs);
      if (open !== null) ports.set(other, open);
    });
    await Promise.all(reads);
    const applicationIds = servers.filter(isApplication).map(({ id }) => id);
    const neededApplications = dependencies.filter(({ container }) => applicationIds.includes(container.id));
    return { ports, dependencies, neededApplications, allContainers };
  }
}
