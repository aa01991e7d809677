import type { Answer } from '../kit/drills/ledger-store.ts';
import { messageOf } from '../kit/failures.ts';
import type { BeatAnswer, OpenBeatLine, OpenProof } from '../kit/heartbeat.ts';
import { classify, isMaster, openClient } from './drills/ledger.ts';

const key = 'paws-top:heartbeat';
/** This timeout matters only for a client that is shutting down. */
const deadlineMs = 5_000;

/** Writes the heartbeat to our own field of a hash shared by all paws-top instances. Redis deletes the hash when it is empty. */
export const openRedisLine: OpenBeatLine = (way, name) => {
  const client = openClient(way, deadlineMs);
  return {
    check: () => isMaster(client),
    async write(value): Promise<BeatAnswer> {
      try {
        const [before, written] = await client.send([
          ['hget', key, name],
          ['hset', key, name, String(value)],
        ]);
        if (written instanceof Error) return refused(written);
        return { outcome: 'acked', before: typeof before === 'string' ? Number(before) : null };
      } catch (error) {
        return refused(error);
      }
    },
    async sweep(isLeft) {
      const [fields, values] = (await client.send([
        ['hkeys', key],
        ['hvals', key],
      ])) as readonly string[][];
      for (const [index, field] of fields?.entries() ?? []) {
        const left = field !== name && (await isLeft(field, Number(values?.[index])));
        if (left) await client.send([['hdel', key, field]]);
      }
    },
    async remove() {
      await client.send([['hdel', key, name]]);
    },
    isDead: () => client.isDead?.() ?? false,
    onEnd: client.onEnd,
    close: () => client.close(),
  };
};

function refused(error: unknown): BeatAnswer {
  const answer = classify(error);
  if (answer.outcome === 'failed' && /^NOPERM/.test(messageOf(error))) return { ...answer, forbidden: true };
  return answer as BeatAnswer;
}

/** Verifies that writes work by setting a key and deleting it in the same round trip. */
export const openRedisProof: OpenProof = (way) => {
  const client = openClient(way, deadlineMs);
  const proof = 'paws-top:proof';
  return {
    ready: async () => {
      await client.send([['ping']]);
      return true;
    },
    write: () =>
      client
        .send([
          ['set', proof, '1', 'px', '1000'],
          ['del', proof],
        ])
        .then(([reply]): Answer => (reply === 'OK' ? { outcome: 'acked' } : classify(reply)), classify),
    close: () => client.close(),
  };
};
