/** Decides when the services of a monitored stack are observed: on request, and after each poll if it is continuous. */
import type { Snapshot } from '../model/snapshot.ts';
import { createDeferredCall } from '../monitor/deferred-call.ts';
import type { CreateInspector } from '../monitor/types.ts';
import { listServiceInputs } from '../stack/services/inputs.ts';
import { judgeService } from '../stack/services/state.ts';
import type { ErrorCollector } from './classify/collector.ts';
import type { ObservedService } from './observe/service-run.ts';
import { ServiceObserver } from './observe/services.ts';

type Options = Pick<Parameters<CreateInspector>[0], 'getState' | 'isContinuous'> & {
  readonly collector: ErrorCollector;
  /** Returns null once the watch has stopped. */
  readonly readSnapshot: () => Snapshot | null;
  /** `hasFailureChanged` means that a service has begun or ceased to fail. */
  readonly onChange: (hasFailureChanged: boolean) => void;
  /** Asks for an inspection, which reports the error. */
  readonly onError: () => void;
};

/** How often to observe while a service's state may change merely because a time limit runs out. */
const changingIntervalMs = 500;

export class ServiceWatch {
  readonly observer = new ServiceObserver();
  readonly #options: Options;
  readonly #nextLook = createDeferredCall(() => this.follow());
  /** The observation that is under way. */
  #looking: Promise<void> | null = null;
  /** The failing services with their errors, as one text, so that a change can be noticed. */
  #failing = '';
  /** An unexpected error between two inspections, which the next one reports. */
  #error: unknown;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Observes the services that may have changed, in the background. */
  follow(): void {
    if (!this.#options.isContinuous || this.#looking !== null) return;
    this.#look('due').catch((error: unknown) => {
      this.#error = error;
      this.#options.onError();
    });
  }

  /** Observes the services for an inspection, or throws the error that `follow` has stored since the last one. */
  async inspect(): Promise<void> {
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
    await (this.#looking ?? this.#look(this.#options.isContinuous ? 'due' : 'all'));
  }

  /** The scope `due` is only the services that may have changed. */
  #look(scope: 'all' | 'due'): Promise<void> {
    this.#looking = this.#observe(scope).finally(() => {
      this.#looking = null;
    });
    return this.#looking;
  }

  async #observe(scope: 'all' | 'due'): Promise<void> {
    const { getState, readSnapshot, isContinuous, onChange } = this.#options;
    const { platform, view } = getState();
    const snapshot = readSnapshot();
    if (snapshot === null || platform == null || view?.state !== 'connected') return;

    const services = this.#listServices(snapshot);
    const hasLooked = await this.observer.observe(platform, services, scope);
    if (!isContinuous) return;
    if (this.observer.isAnyChanging()) this.#nextLook.schedule(changingIntervalMs);
    if (!hasLooked) return;

    const observations = new Map(this.observer.list().map((observed) => [observed.id, observed]));
    const previous = this.#failing;
    this.#failing = services
      .filter(
        (service) => judgeService({ ...service, observed: observations.get(service.container.id) }).state === 'failing',
      )
      .map(({ container: { id } }) => `${id} ${observations.get(id)?.log?.error}`)
      .join();
    onChange(this.#failing !== previous);
  }

  #listServices(snapshot: Snapshot): readonly ObservedService[] {
    const { getState, collector } = this.#options;
    const detailsById = new Map(getState().details?.map((details) => [details.container.id, details]));
    const services: ObservedService[] = [];
    for (const input of listServiceInputs(snapshot)) {
      const details = detailsById.get(input.container.id);
      if (input.isMember || details === undefined) continue;

      const memoryBytes = input.container.usage.value?.memoryBytes;
      services.push({ ...input, details, memoryBytes, lines: collector.findLines(details) });
    }
    return services;
  }
}
