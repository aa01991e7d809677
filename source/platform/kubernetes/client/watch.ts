/**
 * Keeps a local copy of a collection, such as the pods of a namespace. It lists the collection once, and then applies the
 * events of one watch request after another (kubernetes.io, "Efficient detection of changes"). A connection can die
 * unnoticed, so much of this file decides whether the copy is still current, and sets `problem` if it may not be.
 */

import type { IncomingMessage } from 'node:http';
import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { isUnknownRecord } from '../../../base/fields.ts';
import { reportInternalError, restartOnError } from '../../../base/internal-errors.ts';
import { pause } from '../../../base/wait.ts';
import type { KubernetesObject } from '../objects.ts';
import { type Api, statusCodeOf } from './api.ts';

export type Collection<T> = {
  /** By name. */
  readonly items: ReadonlyMap<string, T>;
  /** Why the copy is not current; null if it is. */
  readonly problem: StackError | null;
  /** Resolves once the copy is current, or `problem` says why it is not. If there is a problem, it first retries at once. */
  settle(): Promise<void>;
  /** Drops the connection, which may be dead without having been closed, and resumes. */
  interrupt(reason: StackError): void;
};

export type WatchOptions<T> = {
  /** Objects that it rejects take no memory and cause no `onChange`. */
  readonly isWanted?: (item: T) => boolean;
  readonly onChange: () => void;
  readonly signal: AbortSignal;
};

type List<T> = {
  readonly items: readonly T[] | null;
  readonly metadata: { resourceVersion: string; continue?: string };
};
type WatchEvent<T> = { readonly type: string; readonly object: T & { readonly code?: number } };

const pageSize = 250;
/**
 * The `timeoutSeconds` after which the server ends a watch (Kubernetes API reference, "Common Parameters"). Only that
 * ending proves that a quiet watch was alive. After a broken watch, a short timeout gives this proof sooner.
 */
const watchSeconds = { normal: 20, afterFailure: 1 };
/** A watch counts as silent if nothing arrives for its timeout plus this time. */
const endGraceMs = 5_000;
const minRetryMs = 250;
const maxRetryMs = { unavailable: 2_000, refused: 60_000 };
/** The resource version is too old to resume from. */
const httpGone = 410;
/** The server also gives this status if the resource version is too new, as after a restore of etcd. */
const httpGatewayTimeout = 504;
/** After a refusal, `settle` does not retry for this long, because a role may deny a collection permanently. */
const refusalValidMs = 5_000;

/** The role denies the collection, or the cluster does not have it. */
export const isRefusal = (error: unknown): boolean => [403, 404].includes(statusCodeOf(error) ?? 0);
const hasMetadata = (value: unknown): boolean => isUnknownRecord(value) && isUnknownRecord(value.metadata);

export function watchCollection<T extends KubernetesObject>(
  api: Api,
  path: string,
  options: WatchOptions<T>,
): Collection<T> {
  return new WatchedCollection(api, path, options);
}

class WatchedCollection<T extends KubernetesObject> implements Collection<T> {
  items = new Map<string, T>();
  problem: StackError | null = null;

  readonly #api: Api;
  readonly #path: string;
  readonly #isWanted: (item: T) => boolean;
  readonly #onChange: () => void;
  readonly #signal: AbortSignal;
  /** The resource version from which the next watch resumes; null if the collection must be listed first. */
  #version: string | null = null;
  /** Resolves when an attempt to watch has opened or failed. */
  #attempt = Promise.withResolvers<void>();
  /** The early retry that callers of `settle` are waiting for. */
  #retry: Promise<void> | null = null;
  /** Aborted by `interrupt`, to end the current attempt. */
  #connection = new AbortController();
  /** Aborted by `settle`, to shorten the wait before the next attempt. */
  #backoff = new AbortController();
  /** When the last failure was reported, in epoch ms. */
  #failedAt = 0;
  /** The last attempt failed because its version was too old. Only a second such failure in a row is reported. */
  #hasJustExpired = false;
  /** How many watches in a row have broken off without delivering an event. */
  #brokenCount = 0;
  /** A watch stayed silent past its timeout. The next may too, so `problem` stays set until a watch delivers data or ends. */
  #hasBeenSilent = false;
  /** The last watch was not ended by the server, so it may have been dead for a while. The next one gets the short timeout. */
  #wasCutShort = false;
  #isReadingWatch = false;
  #isFirstAttempt = true;

  constructor(api: Api, path: string, { isWanted = () => true, onChange, signal }: WatchOptions<T>) {
    this.#api = api;
    this.#path = path;
    this.#isWanted = isWanted;
    this.#onChange = onChange;
    this.#signal = signal;

    void restartOnError("watch the cluster's objects", () => this.#run(), signal);
    void this.#attempt.promise.then(() => {
      this.#isFirstAttempt = false;
    });
  }

  settle(): Promise<void> {
    // There is nothing to retry. Without a problem, this promise has already resolved, except during the first attempt.
    if (this.#isFirstAttempt || this.problem === null || this.#signal.aborted) return this.#attempt.promise;

    const wasJustRefused = isRefusal(this.problem) && Math.abs(Date.now() - this.#failedAt) < refusalValidMs;
    if (wasJustRefused) return Promise.resolve();

    if (this.#retry === null) {
      this.#attempt = Promise.withResolvers();
      this.#retry = this.#attempt.promise.then(() => {
        this.#retry = null;
      });
      this.#backoff.abort();
    }
    return this.#retry;
  }

  interrupt(reason: StackError): void {
    if (!this.#isReadingWatch) return;
    this.problem = reason;
    this.#connection.abort();
  }

  /** Opens one watch after another until the signal aborts. The delay between them doubles after each reported failure. */
  async #run(): Promise<void> {
    let retryMs = minRetryMs;
    while (!this.#signal.aborted) {
      this.#connection = new AbortController();
      const attemptSignal = AbortSignal.any([this.#signal, this.#connection.signal]);
      const startedAt = performance.now();
      // `error` is undefined if the watch opened, and then ended or broke off.
      const error = await this.#watchOnce(attemptSignal).catch(toWatchError);

      this.#backoff = new AbortController();
      if (error === undefined && this.#brokenCount > 1) {
        // Watches keep breaking off before they deliver anything, so fetch the changes with a new list.
        retryMs = maxRetryMs.unavailable;
        this.#version = null;
      } else if (error === undefined) {
        retryMs = minRetryMs;
        this.#hasJustExpired = false;
      } else if (attemptSignal.aborted) {
        // The collection was closed, or `interrupt` ended the attempt and has set `problem` itself.
        retryMs = minRetryMs;
      } else if (statusCodeOf(error) === httpGone && !this.#hasJustExpired) {
        // Versions expire routinely, and a new list resolves that.
        retryMs = minRetryMs;
        this.#version = null;
        this.#hasJustExpired = true;
      } else {
        retryMs = Math.min(2 * retryMs, isRefusal(error) ? maxRetryMs.refused : maxRetryMs.unavailable);
        this.#reportFailure(error);
      }

      const remainingMs = (ms: number): number => Math.max(0, ms - (performance.now() - startedAt));
      // Only the second pause can be shortened by `settle`.
      await pause(remainingMs(minRetryMs), this.#signal);
      await pause(remainingMs(retryMs), AbortSignal.any([this.#signal, this.#backoff.signal]));
    }
    this.#attempt.resolve();
  }

  /** Replaces `items` with a complete list, and returns its resource version. */
  async #list(signal: AbortSignal): Promise<string> {
    const itemsByName = new Map<string, T>();
    let page: List<T>;
    let nextPageToken = '';
    do {
      page = await this.#api.json<List<T>>({
        path: this.#path,
        query: { limit: pageSize, ...(nextPageToken && { continue: nextPageToken }) },
        signal,
      });
      const listed = page.items ?? [];
      if (!hasMetadata(page) || !Array.isArray(listed) || !listed.every(hasMetadata))
        throw new StackError('garbage.not-a-list', `the API server did not send a list of objects (${this.#path})`);

      for (const item of listed)
        if (this.#isWanted(item)) itemsByName.set(item.metadata.name, withoutManagedFields(item));
      nextPageToken = page.metadata.continue ?? '';
    } while (nextPageToken !== '');

    this.items = itemsByName;
    return page.metadata.resourceVersion;
  }

  #apply({ type, object }: WatchEvent<T>): void {
    if (type === 'ERROR')
      throw Object.assign(new StackError('rejected', 'the watch failed'), { statusCode: object.code });
    const { name, resourceVersion = null } = object.metadata;
    this.#version = resourceVersion;
    this.#hasJustExpired = false;
    this.#brokenCount = 0;
    // A bookmark only advances the resource version.
    if (type === 'BOOKMARK') return;

    if (type !== 'DELETED' && this.#isWanted(object)) {
      this.items.set(name, withoutManagedFields(object));
      this.#onChange();
    } else if (this.items.delete(name)) {
      this.#onChange();
    }
  }

  /** Makes one attempt: lists the collection if there is no version to resume from, and reads one watch to its end. */
  async #watchOnce(signal: AbortSignal): Promise<undefined> {
    this.#version ??= await this.#list(signal);
    const timeoutSeconds = this.#wasCutShort ? watchSeconds.afterFailure : watchSeconds.normal;
    const query = {
      watch: true,
      resourceVersion: this.#version,
      allowWatchBookmarks: true,
      timeoutSeconds,
    };
    const response = await this.#api.open({ path: this.#path, query, signal });
    this.#isReadingWatch = true;
    this.#wasCutShort = true; // until `#readEvents` sees the server end the watch
    if (!this.#hasBeenSilent) this.#markCurrent();
    await this.#readEvents(response, timeoutSeconds, signal);
  }

  async #readEvents(response: IncomingMessage, timeoutSeconds: number, signal: AbortSignal): Promise<void> {
    // A NAT, a proxy or a load balancer may drop a connection without closing it.
    const silenceTimer = setTimeout(
      () => {
        this.#hasBeenSilent = true;
        response.destroy();
      },
      timeoutSeconds * 1_000 + endGraceMs,
    ).unref();
    let partialLine = '';
    const chunks = response.setEncoding('utf8')[Symbol.asyncIterator]();
    try {
      for (;;) {
        // A broken connection ends the watch like its timeout does. The next request tells whether the server is gone.
        const next = await chunks.next().catch(ignoreError('continue a watch', null));
        const isBroken = next === null;
        if (this.#hasBeenSilent) {
          // After a silent watch, only data or a regular end proves that the copy is current again.
          if (isBroken) throw new StackError('timeout', `the watch has fallen silent (${this.#path})`);
          this.#markCurrent();
        }
        if (isBroken || next.done) {
          this.#wasCutShort = isBroken;
          this.#brokenCount = isBroken && !signal.aborted ? this.#brokenCount + 1 : 0;
          return;
        }

        silenceTimer.refresh();
        const lines = (partialLine + next.value).split('\n');
        partialLine = lines.pop() ?? '';
        for (const line of lines) if (line !== '') this.#apply(parseEvent(line));
      }
    } finally {
      this.#isReadingWatch = false;
      clearTimeout(silenceTimer);
      response.destroy();
    }
  }

  #markCurrent(): void {
    this.#hasBeenSilent = false;
    this.problem = null;
    this.#attempt.resolve();
    this.#onChange();
  }

  #reportFailure(error: StackError): void {
    const status = statusCodeOf(error);
    // Resuming from the same version would fail in the same way.
    const isVersionRejected = status === httpGone || status === httpGatewayTimeout;
    const isDataUnusable = error.kind === 'garbage' || error.kind === 'internal';
    if (isVersionRejected || isDataUnusable) this.#version = null;
    this.#hasJustExpired = status === httpGone;

    this.problem = error;
    this.#failedAt = Date.now();
    this.#attempt.resolve();
    this.#onChange();
  }
}

/** Wraps a bug in paws-top as a StackError, so that the watch reports it and retries like after any other failure. */
function toWatchError(error: unknown): StackError {
  if (error instanceof StackError) return error;
  return new StackError('internal', reportInternalError("watch the cluster's objects", error));
}

/** Drops `managedFields`, which paws-top never reads, so that it takes no memory. */
const withoutManagedFields = <T extends KubernetesObject>(item: T): T => ({
  ...item,
  metadata: { ...item.metadata, managedFields: undefined },
});

function parseEvent<T>(line: string): WatchEvent<T> {
  try {
    const event: WatchEvent<T> = JSON.parse(line);
    const isValid = event.type === 'ERROR' ? isUnknownRecord(event.object) : hasMetadata(event.object);
    if (isValid) return event;
  } catch {} // reported below
  throw new StackError('garbage.not-json', 'the API server sent an invalid watch event');
}
