/** Guesses from its name what a table, a key or a column is for. guesses.ts keeps a guess from excusing a difference. */
import { removeSchema } from '../../systems/contract/relay/rows.ts';

/**
 * Only a difference in `data` fails a trial. `accepted` is a table or key whose differences the user has accepted.
 * `bookkeeping` logs, records when something was last used, or hands out ids. A `transient` write is removed by the same
 * request, as a job or a lock is, and is judged by the data that it leads to.
 */
export type WritePurpose = 'data' | 'accepted' | 'bookkeeping' | 'cache' | 'transient';

/**
 * `name` is a table, or a Redis key without its ids. Only a key has an `exactKey`, which keeps its ids, except that the
 * request's own id is written as `{id}`.
 */
export type NamedObject = { readonly name: string; readonly exactKey?: string | undefined };

export const isActivityColumn = (column: string): boolean =>
  /updat|modif|last|seen|touch|access|activity|heartbeat/i.test(column);
/** Optimistic locks and queues count attempts, so these differ after any harmless repetition. */
export const countsAttempts = (column: string): boolean =>
  /^((lock_?|row_?)?version|attempts?|retr(ies|y_?count))$/i.test(column);
export const holdsLogins = (name: string): boolean => /session|token|api_?key/i.test(name);
/** Such a key, as `celery-task-meta-?`, shows that a job has run, but not how often. */
export const holdsJobResults = (name: string): boolean => /(task|job)[-_:.](meta|results?)\b/.test(name);
export const isErrorLog = (name: string): boolean => /(^|[^a-z])(logs?|errors?|failures?|audit)($|[^a-z])/i.test(name);

const cacheName = /[cC]ache[ds]?(?![a-z])|CACHE/;
/** A gap in a counter such as `user:next_id` does no more harm than one in a sequence. BullMQ logs each attempt. */
const bookkeepingKey = /(^|[^a-z]|next)(id|seq|sequence)$|^bull:.*:(events|marker)$/;

/** In a pattern, `*` stands for any text. A table also matches without its schema. */
export function isAccepted({ name, exactKey }: NamedObject, patterns: readonly string[]): boolean {
  const names = [name, exactKey ?? removeSchema(name)];
  return patterns.some((pattern) => {
    const source = pattern.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '.*');
    return names.some((candidate) => new RegExp(`^${source}$`, 'is').test(candidate));
  });
}

/**
 * `accepted` has the user's patterns. `isExpiringCopy` means that the key expires like a cached value or a rate limit.
 * It is false for a key that accumulates data for longer, such as a shopping cart.
 */
export function findPurposeByName(
  object: NamedObject,
  accepted: readonly string[],
  { isExpiringCopy, isCounter }: { isExpiringCopy: boolean; isCounter: boolean },
): WritePurpose {
  const { name, exactKey } = object;
  if (isAccepted(object, accepted)) return 'accepted';
  if (cacheName.test(exactKey ?? name)) return 'cache';
  if (exactKey === undefined || holdsJobResults(name)) return 'data';
  if (bookkeepingKey.test(name) && (isCounter || name.startsWith('bull:'))) return 'bookkeeping';
  // What is stored under the request's own id, such as a reset token, cannot be computed again.
  return isExpiringCopy && !exactKey.includes('{id}') ? 'cache' : 'data';
}

/** A counter that lives longer is no rate limit. */
export const maxRateWindowMs = 3_600_000;
