/** Proves that a master accepts writes: with the heartbeat, which writes once a second, or with a single test write. */
import { arrayOrEmpty } from '../../base/fields.ts';
import { errorMessageOf } from '../clients/failures.ts';
import type { HeartbeatOutcome, OpenHeartbeatConnection, OpenWriteTest } from '../contract/heartbeat.ts';
import { classifyRedisWriteError, isRedisMaster, openRedisMemberClient } from './drills/ledger.ts';

const key = 'paws-top:heartbeat';
const testKey = 'paws-top:proof';
/** This timeout matters only for a client that is shutting down. */
const timeoutMs = 5_000;

/** Each paws-top process writes its heartbeat to its own field of one shared hash. Redis deletes the hash once it is empty. */
export const openRedisHeartbeatConnection: OpenHeartbeatConnection = (access, name) => {
  const client = openRedisMemberClient(access, timeoutMs, 'heartbeat');

  async function removeField(field: string): Promise<void> {
    const [reply] = await client.send([['hdel', key, field]]);
    if (reply instanceof Error) throw reply;
  }

  return {
    check: () => isRedisMaster(client),
    async write(value): Promise<HeartbeatOutcome> {
      try {
        const [before, written] = await client.send([
          ['hget', key, name],
          ['hset', key, name, String(value)],
        ]);
        if (written instanceof Error) return toFailedOutcome(written);
        return { outcome: 'acked', before: typeof before === 'string' ? Number(before) : null };
      } catch (error) {
        return toFailedOutcome(error);
      }
    },
    // Removes the fields that other paws-top processes have left behind.
    async sweep(isAbandoned) {
      const [fields, values] = await client.send([
        ['hkeys', key],
        ['hvals', key],
      ]);
      if (fields instanceof Error) throw fields;
      if (values instanceof Error) throw values;

      for (const [index, field] of arrayOrEmpty(fields).map(String).entries()) {
        const isStale = field !== name && (await isAbandoned(field, Number(arrayOrEmpty(values)[index])));
        if (isStale) await removeField(field);
      }
    },
    remove: () => removeField(name),
    isDead: () => client.isDead?.() ?? false,
    onEnd: client.onEnd,
    close: () => client.close(),
  };
};

function toFailedOutcome(error: unknown): HeartbeatOutcome {
  const answer = classifyRedisWriteError(error);
  if (answer.outcome === 'failed' && /^NOPERM/.test(errorMessageOf(error))) return { ...answer, forbidden: true };
  return answer as HeartbeatOutcome;
}

/** Verifies that writes work by setting a key and deleting it in the same round trip. */
export const openRedisWriteTest: OpenWriteTest = (access) => {
  const client = openRedisMemberClient(access, timeoutMs, 'heartbeat');
  return {
    ready: () => client.send([['ping']]).then(() => true),
    async write() {
      const set = ['set', testKey, '1', 'px', '1000'] as const;
      const [reply] = await client.send([set, ['del', testKey]]).catch((error: unknown) => [error]);
      if (reply === 'OK') return { outcome: 'acked' };

      // A shard that was not recognised as one answers MOVED, because it takes only the keys of its slots.
      // A command that `rename-command` has renamed or disabled is unknown.
      const isForbidden = /^(NOPERM|MOVED|ERR unknown command)/.test(errorMessageOf(reply));
      return { ...classifyRedisWriteError(reply), ...(isForbidden && { isForbidden }) };
    },
    close: () => client.close(),
  };
};
