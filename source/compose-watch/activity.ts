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
      case 'restarting':
      case 'building':
      case 'built':
        this.#announced = line.services;
        this.#output = [];
        this.set(line.services, announcedActivities[line.kind]);
        if (line.kind === 'restarting') this.#setRestart(line.services, null);
        break;
      case 'restarted':
        this.#setRestart(line.services, this.#now());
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
    const restarting = this.#announced.filter((service) => {
      const entry = this.#services.get(service);
      // `Started` ends a restart only if `Restarting` came before it.
      return entry?.activity === 'synced' && (step !== 'Started' || entry.restart !== undefined);
    });
    this.#setRestart(restarting, step === 'Started' ? this.#now() : null);
  }

  #setRestart(services: readonly string[], endedAt: number | null): void {
    for (const service of services) {
      const entry = this.#services.get(service);
      // Compose 5 reports the end twice. A replacement in the same batch of files is still being followed.
      const hasJustEnded = endedAt !== null && endedAt - (entry?.restart?.endedAt ?? -Infinity) < 1_000;
      if (hasJustEnded || entry?.activity === 'replacing') continue;
      const change = { service, activity: 'synced', restart: { endedAt } } as const;
      this.#services.set(service, { ...change, since: this.#now() });
      this.#onChange(change);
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

const announcedActivities = {
  syncing: 'synced',
  restarting: 'synced',
  building: 'building',
  built: 'replacing',
} as const;
