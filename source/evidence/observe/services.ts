/** Keeps an observation of each of the user's services, for the judge in `stack/services/`. */
import { fallbackOnStackError, type StackError } from '../../base/errors.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import type { ServiceObservation } from '../../model/service.ts';
import type { ContainerEvent } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { isObservationOf } from '../../stack/services/inputs.ts';
import { type ObservedService, ServiceRun, sharesNetwork } from './service-run.ts';

/**
 * How many services a second have their sockets counted, which is a cheap test for a change. They take turns, so that a
 * large project costs no more than a small one. Their logs tell of most changes.
 */
const countsPerSecond = 4;
/** The time after which a service is observed again without any sign of a change. */
const routineLookMs = { least: 60_000, perService: 10_000 };
const maxConcurrentLooks = 8;
const minCountPauseMs = 900;
const eventHistoryMs = 3_600_000;

type Entry = { readonly service: ObservedService; readonly run: ServiceRun };

export class ServiceObserver {
  #entries = new Map<string, Entry>();
  #orchestrated: readonly ObservedService[] = [];
  /** The index of the service whose sockets were counted last, at the time `#countedAt`. */
  #turn = 0;
  #countedAt = 0;
  /** How far each engine's clock is ahead of ours. */
  readonly #skews = new WeakMap<Platform, Promise<{ readonly ms: number }>>();

  /** Looks at all services, or at those that may have changed. Returns whether it has looked at any. */
  async observe(platform: Platform, services: readonly ObservedService[], scope: 'all' | 'due'): Promise<boolean> {
    this.#orchestrated = services.filter((service) => isOrchestrated(service) && service.container.state === 'running');
    const entries = services.filter(isObservable).map((service) => {
      const known = this.#entries.get(service.container.id)?.run;
      const isSameRun = known !== undefined && isObservationOf(known.observed, service.container);
      return { service, run: isSameRun ? known : new ServiceRun() };
    });
    this.#entries = new Map(entries.map((entry) => [entry.service.container.id, entry]));
    const due = scope === 'all' ? entries : await this.#listDue(entries);
    if (due.length === 0) return false;

    const events = new Map<Platform, Promise<readonly ContainerEvent[]>>();
    // The workers share this iterator.
    const queue = due.values();
    const work = async (): Promise<void> => {
      for (const { service, run } of queue) {
        const host = platform.hosts?.of(service.container.id) ?? platform;
        const skew = await this.#readSkew(host);
        const now = (): number => Date.now() + skew.ms;
        const readEvents = (): Promise<readonly ContainerEvent[]> => {
          const reading = events.get(host) ?? host.pastEvents(now() - eventHistoryMs, now());
          events.set(host, reading);
          return reading;
        };
        await run.observe(service, { platform: host, now, readEvents });
      }
    };
    await Promise.all(Array.from({ length: maxConcurrentLooks }, work));
    return true;
  }

  list(): readonly ServiceObservation[] {
    return [...this.#entries.values()].map(({ run }) => run.observed).filter((observed) => observed !== undefined);
  }

  /** Whether a service's state may change merely because a time limit runs out. */
  isAnyChanging(): boolean {
    return [...this.#entries.values()].some(({ run }) => run.isChanging);
  }

  /** Returns when the container last resumed serving a port, in epoch ms; 0 if it never has. */
  findRecoveredAt(containerId: string): number {
    return this.#entries.get(containerId)?.run.sockets.recoveredAt ?? 0;
  }

  /** Returns why the container's ports could not be read at the last look, if they could not. */
  findPortFailure(containerId: string): StackError | undefined {
    return this.#entries.get(containerId)?.run.failures.get('ports');
  }

  /** Lists what could not be read and why, as in `the ports of web: WHY`. */
  listUnchecked(): readonly string[] {
    return [...this.#entries.values()].flatMap(({ service, run }) =>
      [...run.failures].map(([subject, { message }]) =>
        sanitizeLine(`the ${subject} of ${displayName(service.container)}: ${message}`),
      ),
    );
  }

  /** Lists what cannot be checked about the running services, although no read has failed. */
  listLimits(): readonly string[] {
    const running = [...this.#entries.values()].filter(({ service }) => service.container.state === 'running');
    const select = (test: (entry: Entry) => boolean) => running.filter(test).map(({ service }) => service);
    const limits = [
      [
        'hangs',
        select(({ run }) => run.sockets.probedAt !== null),
        'without `cat` in the image, only the published port is tried',
      ],
      ['the UDP ports', select(({ service }) => service.details.hasUdpPort === true), 'only TCP ports are read'],
      [
        'the ports',
        select(({ service }) => sharesNetwork(service.container)),
        'the network is shared with other programs',
      ],
      ['the ports', this.#orchestrated, "that is left to the orchestrator's probes"],
    ] as const;
    return limits
      .filter(([, services]) => services.length > 0)
      .map(([subject, services, why]) => {
        const names = formatList(services.map(({ container }) => displayName(container)));
        return sanitizeLine(`${subject} of ${names}: ${why}`);
      });
  }

  /** Whether a read has failed. A log that is not kept is no such case, nor are unpublished ports that cannot be shown. */
  hasFailedRead(): boolean {
    return [...this.#entries.values()].some(({ service, run }) =>
      [...run.failures.values()].some(({ kind, code }) =>
        kind === 'precondition' ? service.container.ports !== undefined : code !== 'rejected.logs-unreadable',
      ),
    );
  }

  async #listDue(entries: readonly Entry[]): Promise<readonly Entry[]> {
    const maxAgeMs = Math.max(routineLookMs.least, routineLookMs.perService * entries.length);
    const due = new Set(entries.filter(({ service, run }) => run.isDue(service, maxAgeMs)));
    if (Date.now() - this.#countedAt < minCountPauseMs) return [...due];

    this.#countedAt = Date.now();
    const listening = entries.filter(({ run }) => run.observed?.listeners);
    for (let count = 0; count < Math.min(countsPerSecond, listening.length); count++) {
      this.#turn = (this.#turn + 1) % listening.length;
      const entry = listening[this.#turn];
      if (entry && (await entry.run.sockets.mayHaveChanged(entry.service.details.pid))) due.add(entry);
    }
    return [...due];
  }

  #readSkew(host: Platform): Promise<{ readonly ms: number }> {
    const reading = this.#skews.get(host) ?? host.skew();
    this.#skews.set(host, reading);
    // A failed reading is repeated at the next look.
    reading.catch(() => this.#skews.delete(host));
    return reading.catch(fallbackOnStackError({ ms: 0 }));
  }
}

const isOrchestrated = ({ details: { origin } }: ObservedService): boolean =>
  Boolean(origin.isReplaceable || origin.isNamespaced);

/**
 * Whether a container needs an observation. An orchestrator has its own probes and routes, so its containers need none.
 * Of a container that does not run, only an exit with 0 is ambiguous.
 */
function isObservable(service: ObservedService): boolean {
  const { container, details } = service;
  if (isOrchestrated(service) || container.isJob) return false;
  if (container.state !== details.container.state) return false;
  // Just after an exit, only its event is known, and not yet whether the engine restarts the container.
  return container.state === 'running' || (container.exitCode === 0 && details.container.finishedAt != null);
}
