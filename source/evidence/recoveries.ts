/**
 * Stores two things on disk for later commands, which could not see them by themselves: that a failed request succeeded
 * when the user repeated it, and a server's earlier counters.
 */
import { createHash } from 'node:crypto';
import { listOf, objectWith, validate } from '../base/validators.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { createObservationStore } from '../platform/observations.ts';
import { Series } from './observe/work.ts';

type Container = ContainerDetails['container'];
/** `succeededAt` is when the repeated request succeeded, by our clock. */
type Recovery = { readonly succeededAt: number | null };
type SavedSeries = { readonly key: string; readonly history: readonly { readonly at: number }[] };

const maxSavedSeries = 8;

const isRecovery = objectWith({ succeededAt: validate.numberOrNull });
const recoveries = createObservationStore<Recovery>('recoveries', isRecovery);
const isSavedSeries = objectWith({ key: validate.string, history: listOf(objectWith({ at: validate.number })) });
const savedSeries = createObservationStore<readonly SavedSeries[]>('counters', listOf(isSavedSeries));

export const saveRecovery = (container: Container, succeededAt: number): Promise<void> =>
  recoveries.save(container, { succeededAt });

/** Whether a repeated request has succeeded after `failedAt`, which is by our clock. */
export const hasRecovered = (container: Container, failedAt: number): boolean =>
  (recoveries.read(container)?.succeededAt ?? 0) > failedAt;

/** `subject` may quote a statement, so only its hash is saved. */
const toKey = (server: Container, subject: string): string =>
  createHash('sha256').update(`${server.id} ${server.startedAt} ${subject}`).digest('hex');

/** Returns a test for the subjects whose counters a command has saved; null if there are none. */
export function findSavedSubjects(server: Container): ((subject: string) => boolean) | null {
  const saved = savedSeries.read(server) ?? [];
  return saved.length === 0 ? null : (subject) => saved.map(({ key }) => key).includes(toKey(server, subject));
}

/** The counters of one run of a server. A success shows only in their difference from earlier ones. */
export class SavedCounters<Reading> extends Series<Reading> {
  readonly #server: Container;
  readonly #key: string;

  constructor(server: Container, subject: string) {
    const key = toKey(server, subject);
    const saved = savedSeries.read(server)?.find((series) => series.key === key);
    super(saved?.history as Series<Reading>['history'] | undefined);
    this.#server = server;
    this.#key = key;
  }

  override async add(at: number, read: () => Promise<Reading>): Promise<void> {
    await super.add(at, read);
    const others = (savedSeries.read(this.#server) ?? []).filter(({ key }) => key !== this.#key);
    await savedSeries.save(this.#server, [...others, { key: this.#key, history: this.history }].slice(-maxSavedSeries));
  }
}
