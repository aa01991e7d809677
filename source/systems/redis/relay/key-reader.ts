/**
 * Finds the keys that change during a rehearsal, and reports them as changed rows of a table, as for PostgreSQL. A key
 * without its ids is the table. A string or a hash is one row, and other types have a row for each element.
 *
 * Redis cannot read past values, so the reader keeps a copy of them. Since Redis 6, the server names each key that any
 * client or script changes, though not its database (Redis documentation, "Client-side caching reference", on the
 * broadcasting mode).
 */
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty } from '../../../base/fields.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import {
  keyValueColumn,
  maxChangedRows,
  type Row,
  type RowChange,
  type RowReader,
  type RowReading,
  readingTimeoutMs,
  type UnreadTable,
  type WritingStatement,
} from '../../contract/relay/rows.ts';
import { openRedisMemberClient } from '../drills/ledger.ts';
import { type RedisClient, type RedisCommand, translateRedisError } from '../probes/client.ts';
import { nameKey } from './commands.ts';

const maxKeys = 50_000;
const maxCopiedCharacters = 32_000_000;
/** A longer string is reported as unread, and so is a collection with more than `maxChangedRows` elements. */
const maxStringBytes = 262_144;
const keysPerBatch = 100;

/** A key's rows, each with a name that is unique within the key. That name is empty for a string or a hash. */
type Rows = readonly (readonly [element: string, row: Row])[];
/** `rows` is null if the key cannot be read. */
type Content = { readonly rows: Rows | null; readonly ttlMs: number | null; readonly characters: number };
/**
 * `size` and `read` are the commands that measure and read a key of this type. The key is inserted as their first
 * argument.
 */
type KeyType = { readonly size: string; readonly read: RedisCommand; toRows(reply: unknown): Rows };

const absent: Content = { rows: [], ttlMs: null, characters: 0 };
const unreadable: Content = { ...absent, rows: null };

const toRow = (value: string): Row => ({ [keyValueColumn]: value });

function listPairs(reply: unknown): [string, string][] {
  const words = arrayOrEmpty(reply).map(String);
  return words.filter((_, index) => index % 2 === 0).map((name, index) => [name, words[2 * index + 1] ?? '']);
}

/** Equal elements of a list are numbered, so that each is a row. */
function toElementRows(reply: unknown): Rows {
  const groups = Map.groupBy(arrayOrEmpty(reply).map(String), (value) => value);
  return [...groups.values()].flatMap((equal) =>
    equal.map((value, index) => [`${index} ${value}`, toRow(value)] as const),
  );
}

const toEntryRow = ([id, fields]: readonly unknown[]) =>
  [String(id), toRow(JSON.stringify(Object.fromEntries(listPairs(fields))))] as const;

const keyTypes: Readonly<Record<string, KeyType>> = {
  string: { size: 'strlen', read: ['get'], toRows: (reply) => (reply === null ? [] : [['', toRow(String(reply))]]) },
  // ioredis turns this reply into an object.
  hash: { size: 'hlen', read: ['hgetall'], toRows: (reply) => [['', toRow(JSON.stringify(reply))]] },
  list: { size: 'llen', read: ['lrange', '0', '-1'], toRows: toElementRows },
  set: { size: 'scard', read: ['smembers'], toRows: toElementRows },
  zset: {
    size: 'zcard',
    read: ['zrange', '0', '-1', 'withscores'],
    toRows: (reply) => listPairs(reply).map(([value, score]) => [value, { ...toRow(value), score }]),
  },
  stream: {
    size: 'xlen',
    read: ['xrange', '-', '+'],
    toRows: (reply) => arrayOrEmpty(reply).map(arrayOrEmpty).map(toEntryRow),
  },
};

/** Compares two copies of a key. `place` is its database and its name. */
function listChanges(place: string, exactKey: string, earlier: Content, later: Content): RowChange[] {
  const before = new Map(earlier.rows);
  const after = new Map(later.rows);
  const common = { table: nameKey(exactKey), exactKey, ttlMs: after.size > 0 ? later.ttlMs : earlier.ttlMs };
  // A string or a hash is listed even with its old value, since it is known to have been written.
  const isChanged = (element: string): boolean =>
    element === '' || JSON.stringify(before.get(element)) !== JSON.stringify(after.get(element));
  return [...new Set([...before.keys(), ...after.keys()])].filter(isChanged).map((element) => ({
    ...common,
    key: `${place} ${element}`,
    isElement: element !== '',
    before: before.get(element) ?? null,
    after: after.get(element) ?? null,
  }));
}

export class RedisKeyReader implements RowReader {
  readonly #name: string;
  readonly #client: RedisClient;
  readonly #subscriber: RedisClient;
  /** By database and key. */
  readonly #copy = new Map<string, Content>();
  readonly #databases = new Set<string>();
  /** The keys that the server has named since the last reading. */
  readonly #changedKeys = new Set<string>();
  #copiedCharacters = 0;
  #isStarted = false;
  /** A flush or too many changes have made `#changedKeys` incomplete, so every further reading fails. */
  #hasMissedKeys = false;

  constructor(access: MemberAccess) {
    this.#name = access.member.name;
    this.#client = openRedisMemberClient(access, readingTimeoutMs, 'probe');
    this.#subscriber = openRedisMemberClient(access, readingTimeoutMs, 'probe');
  }

  /**
   * The first call copies all keys, and reports nothing. Each later one reports the changes since the previous call.
   */
  async read(): Promise<RowReading> {
    try {
      const reading = this.#isStarted ? this.#readChangedKeys() : this.#copyAllKeys();
      return await withRequestTimeout(reading, readingTimeoutMs, this.#name);
    } catch (error) {
      if (error instanceof StackError || error instanceof TypeError) throw error;
      throw translateRedisError(error, this.#name) ?? error;
    }
  }

  /**
   * Whether the statement can change the keys named `table`. Commands such as DEL, MSET and RENAME have further keys
   * among their `values`. The name `?` stands for any id, so a value proves nothing about it.
   */
  mayChange({ changes }: WritingStatement, table: string): boolean {
    return changes.some(
      ({ action, target, values }) =>
        action === 'opaque' || target === table || (table !== '?' && values.some((value) => nameKey(value) === table)),
    );
  }

  close(): void {
    this.#client.close();
    this.#subscriber.close();
  }

  async #send(command: RedisCommand, client = this.#client): Promise<unknown> {
    const [reply] = await client.send([command]);
    if (reply instanceof Error) throw reply;
    return reply;
  }

  async #copyAllKeys(): Promise<RowReading> {
    this.#isStarted = true;
    await this.#findDatabases();
    const id = await this.#send(['client', 'id'], this.#subscriber);
    await this.#subscriber.followChangedKeys?.((keys) => {
      this.#hasMissedKeys ||= keys === null || this.#changedKeys.size > maxKeys;
      if (!this.#hasMissedKeys) for (const key of keys ?? []) this.#changedKeys.add(key);
    });
    await this.#send(['client', 'tracking', 'on', 'redirect', String(id), 'bcast']);

    for (const database of this.#databases) {
      await this.#send(['select', database]);
      let cursor = '0';
      do {
        const [next, keys] = arrayOrEmpty(await this.#send(['scan', cursor, 'count', String(keysPerBatch)]));
        await this.#update(database, arrayOrEmpty(keys).map(String));
        cursor = String(next);
      } while (cursor !== '0');
    }
    return { changes: [], unread: [] };
  }

  async #findDatabases(): Promise<void> {
    const found = [...String(await this.#send(['info', 'keyspace'])).matchAll(/^db(\d+):keys=(\d+)/gm)];
    if (found.reduce((sum, [, , keys]) => sum + Number(keys), 0) > maxKeys)
      throw new StackError('precondition', `it has more than ${maxKeys} keys`);
    for (const [, database = '0'] of found) this.#databases.add(database);
  }

  async #readChangedKeys(): Promise<RowReading> {
    // The answer to PING arrives after the notifications of all earlier changes, so `#changedKeys` is complete then.
    await this.#send(['ping'], this.#subscriber);
    if (this.#hasMissedKeys) throw new StackError('precondition', 'it was flushed, or too many keys changed');
    const keys = [...this.#changedKeys];
    this.#changedKeys.clear();
    if (keys.length === 0) return { changes: [], unread: [] };

    await this.#findDatabases();
    const readings: RowReading[] = [];
    for (const database of this.#databases) {
      await this.#send(['select', database]);
      for (let start = 0; start < keys.length; start += keysPerBatch)
        readings.push(await this.#update(database, keys.slice(start, start + keysPerBatch)));
    }
    return { changes: readings.flatMap(({ changes }) => changes), unread: readings.flatMap(({ unread }) => unread) };
  }

  /** Copies these keys of the selected database, and returns how they differ from their last copies. */
  async #update(database: string, keys: readonly string[]): Promise<RowReading> {
    const contents = await Promise.all(keys.map((key) => this.#readKey(key)));
    const changes: RowChange[] = [];
    const unread: UnreadTable[] = [];
    for (const [index, key] of keys.entries()) {
      const place = `${database} ${key}`;
      const earlier = this.#copy.get(place) ?? absent;
      const later = contents[index] ?? absent;
      this.#copiedCharacters += later.characters - earlier.characters;
      if (later === absent) this.#copy.delete(place);
      else this.#copy.set(place, later);

      if (earlier.rows !== null && later.rows !== null) changes.push(...listChanges(place, key, earlier, later));
      else unread.push({ table: nameKey(key), why: 'it is too large, forbidden, or of an unknown type' });
    }
    if (this.#copiedCharacters > maxCopiedCharacters)
      throw new StackError('precondition', `it has more than ${maxCopiedCharacters / 1e6} MB of data`);
    return { changes, unread };
  }

  async #readKey(key: string): Promise<Content> {
    // A name that is not UTF-8 has lost bytes in decoding, so the key cannot be addressed.
    if (key.includes('\ufffd')) return unreadable;
    const [name, ttlMs] = await this.#client.send([
      ['type', key],
      ['pttl', key],
    ]);
    const type = keyTypes[String(name)];
    if (type === undefined) return name === 'none' ? absent : unreadable;
    const [size] = await this.#client.send([[type.size, key]]);
    if (typeof size !== 'number' || size > (name === 'string' ? maxStringBytes : maxChangedRows)) return unreadable;

    const [command, ...options] = type.read;
    const [reply] = await this.#client.send([[command, key, ...options]]);
    if (reply instanceof Error) return unreadable;
    const rows = type.toRows(reply);
    return { rows, ttlMs: Number(ttlMs) < 0 ? null : Number(ttlMs), characters: JSON.stringify(rows).length };
  }
}
