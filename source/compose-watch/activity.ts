/** Keeps what last happened to each watched service, from Compose's output and from the session's own steps. */
import type { ServiceWatch, WatchActivity } from '../model/compose-watch.ts';
import { parseRestartStep, type WatchLine } from './output.ts';

export type FailedActivity = Extract<WatchActivity, `${string}-failed`>;

export type WatchFailure = {
  readonly service: string;
  readonly activity: FailedActivity;
  readonly error: string;
  readonly output: readonly string[];
};

export type ActivityChange = Pick<ServiceWatch, 'service' | 'activity' | 'restart'> & {
  readonly failure?: WatchFailure;
};

const maxOutputLines = 20;

export class ActivityLog {
  readonly #onChange: (change: ActivityChange) => void;
  readonly #now: () => number;
  readonly #services = new Map<string, ServiceWatch>();
  /** By service. A new build clears any failure. A sync clears only a failed sync, because it does not repair an image. */
  readonly #failures = new Map<string, WatchFailure>();
  /** The services that Compose last said it was syncing or building. Its failure messages name no service. */
  #announced: readonly string[] = [];
  /** Compose's last lines since that announcement, which are shown with a failure. */
  #output: readonly string[] = [];

  constructor(onChange: (change: ActivityChange) => void, now: () => number) {
    this.#onChange = onChange;
    this.#now = now;
  }

  list(): readonly ServiceWatch[] {
    return [...this.#services.values()].map((entry) => ({
      ...entry,
      activity: this.#failures.get(entry.service)?.activity ?? entry.activity,
    }));
  }

  listFailures(): readonly WatchFailure[] {
    return [...this.#failures.values()];
  }

  listServices(activity: WatchActivity): readonly string[] {
    return [...this.#services.values()].filter((entry) => entry.activity === activity).map(({ service }) => service);
  }

  hasSyncedWithin(ms: number): boolean {
    return [...this.#services.values()].some(
      ({ activity, since }) => activity === 'synced' && this.#now() - since < ms,
    );
  }

  /** Forgets the previous process's work. */
  reset(services: readonly string[]): void {
    this.#services.clear();
    this.#failures.clear();
    this.set(services, 'watching');
  }

  set(services: readonly string[], activity: WatchActivity): void {
    for (const service of services) {
      const hasSyncFailed = this.#failures.get(service)?.activity === 'sync-failed';
      if (activity === 'building' || (activity === 'synced' && hasSyncFailed)) this.#failures.delete(service);
      this.#services.set(service, { service, activity, since: this.#now() });
      this.#onChange({ service, activity });
    }
  }

  fail(services: readonly string[], cause: Omit<WatchFailure, 'service'>): void {
    const { activity } = cause;
    for (const service of services) {
      const failure = { ...cause, service };
      // A failed sync does not replace an earlier failure, which the next sync would then clear.
      if (activity !== 'sync-failed' || !this.#failures.has(service)) this.#failures.set(service, failure);
      this.#services.set(service, { service, activity, since: this.#now() });
      this.#onChange({ service, activity, failure });
    }
  }

  follow(line: WatchLine): void {
    switch (line.kind) {
      case 'syncing':
      case 'building':
      case 'built':
        this.#announced = line.services;
        this.#output = [];
        this.set(line.services, announcedActivities[line.kind]);
        break;
      case 'build-failed':
      case 'start-failed':
        this.fail(this.#announced, { activity: line.kind, error: line.text, output: this.#output });
        this.#announced = [];
        break;
      case 'batch-failed':
        this.#failBatch(line.text);
        break;
      case 'output':
        this.#followRestart(parseRestartStep(line.text));
        if (line.text.trim() !== '') this.#output = [...this.#output.slice(1 - maxOutputLines), line.text];
        break;
      case 'enabled':
      case 'warning':
        break;
    }
  }

  /** Records the restart that follows a sync under a `sync+restart` rule. `step` is `Restarting` or `Started`. */
  #followRestart(step: string | null): void {
    if (step === null) return;
    for (const service of this.#announced) {
      const entry = this.#services.get(service);
      if (entry?.activity !== 'synced') continue;
      // `Started` ends a restart only if `Restarting` came before it.
      if (step === 'Started' && entry.restart === undefined) continue;

      const restart = { endedAt: step === 'Started' ? this.#now() : null };
      this.#services.set(service, { ...entry, restart });
      this.#onChange({ service, activity: entry.activity, restart });
    }
  }

  /** Compose has failed to handle a batch of saved files. Each service's last activity shows which step has failed. */
  #failBatch(error: string): void {
    for (const service of this.#announced) {
      const activity = this.#services.get(service)?.activity === 'synced' ? 'sync-failed' : 'start-failed';
      this.fail([service], { activity, error, output: this.#output });
    }
    this.#announced = [];
  }
}

const announcedActivities = { syncing: 'synced', building: 'building', built: 'replacing' } as const;
