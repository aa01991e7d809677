import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { arrayOrEmpty, numberOrZero } from '../../../base/fields.ts';
import type { OpenProbe } from '../../clients/connection.ts';
import type { KeyScanResult, LargeKey } from '../../contract/sessions.ts';
import { createRedisCommandProbe, type SendRedisCommands } from '../probes/client.ts';

/** Keys per SCAN call. Redis blocks other clients during the call, and this many keys take less than a millisecond. */
const scanBatchSize = '100';
const maxKeys = 100;
/** How long each poll scans. The next poll continues where it left off, so nothing is scanned between polls. */
const scanSliceMs = 900;

/** Finds the largest keys in all databases of a master. MEMORY USAGE estimates a collection's size from five elements. */
export const openLargestKeysProbe: OpenProbe<KeyScanResult> = (access, timeoutMs) => {
  // One scan spans many polls, and these variables hold its progress. The list is null until the first poll. SCAN
  // begins each database with the cursor 0, and returns 0 again at its end.
  let pendingDatabases: string[] | null = null;
  let cursor = '0';
  let total = 0;
  let scanned = 0;
  let largest: readonly LargeKey[] = [];

  /** Counts the keys, and returns the numbers of the databases that have any. */
  async function beginScan(send: SendRedisCommands): Promise<string[]> {
    const [reply] = await send([['info']]);
    const info = String(reply);
    // Skip replicas, which hold the same keys as their master.
    const keyspaces = /^role:slave/m.test(info) ? [] : [...info.matchAll(/^db(\d+):keys=(\d+)/gm)];
    total = keyspaces.reduce((sum, [, , keys]) => sum + Number(keys), 0);
    return keyspaces.map(([, database = '0']) => database);
  }

  async function scanBatch(send: SendRedisCommands, database: string): Promise<void> {
    // Read the names as bytes, because a key name may be binary.
    const [reply] = await send([['scanBuffer', cursor, 'count', scanBatchSize]]);
    const [nextCursor, keyNames] = arrayOrEmpty(reply);
    const names = arrayOrEmpty(keyNames).filter((name) => Buffer.isBuffer(name));
    const sizes = await send(names.map((name) => ['memory', 'usage', name]));

    const minBytes = largest[maxKeys - 1]?.bytes ?? 0;
    const larger = names
      .map((name, index) => ({ name, bytes: numberOrZero(sizes[index]) }))
      .filter(({ bytes }) => bytes > minBytes);
    if (larger.length > 0) {
      const types = await send(larger.map(({ name }) => ['type', name]));
      const added = larger.map(({ name, bytes }, index) => ({
        id: `${database} ${hash('sha256', name)}`,
        name: isUtf8(name) ? name.toString('utf8', 0, 1_000) : `0x${name.toString('hex', 0, 500)}`,
        database: `db${database}`,
        type: String(types[index]),
        bytes,
      }));

      // SCAN may return the same key twice.
      const keysById = new Map([...largest, ...added].map((key) => [key.id, key]));
      largest = [...keysById.values()].sort((a, b) => b.bytes - a.bytes).slice(0, maxKeys);
    }

    scanned += names.length;
    cursor = String(nextCursor);
  }

  return createRedisCommandProbe(access, scanSliceMs + timeoutMs, async (send) => {
    const deadline = performance.now() + scanSliceMs;
    pendingDatabases ??= await beginScan(send);

    while (performance.now() < deadline) {
      const [database] = pendingDatabases;
      if (database === undefined) break;

      await send([['select', database]]);
      do {
        await scanBatch(send, database);
        await sleep(1);
      } while (cursor !== '0' && performance.now() < deadline);
      if (cursor === '0') pendingDatabases.shift();
    }
    return { largest, scanned, total, done: pendingDatabases.length === 0 };
  });
};
