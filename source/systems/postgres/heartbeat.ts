import type { HeartbeatOutcome, OpenHeartbeatConnection, OpenWriteTest } from '../contract/heartbeat.ts';
import { openMemberPostgresClient } from './drills/ledger.ts';
import { createTestWriteMarkerStore, isPostgresWritable } from './markers.ts';

/** A marker is overwritten in place, so every value must have the same length. */
const valueDigits = 16;

/**
 * Keeps one marker (a tiny large object) per process, `NAME:VALUE`. Each write returns the previous value, which
 * reveals a lost write. `sweep` removes the markers that other processes have left behind.
 */
export const openPostgresHeartbeat: OpenHeartbeatConnection = (access, name) => {
  const client = openMemberPostgresClient(access, 'heartbeat');
  const markers = createTestWriteMarkerStore(client);
  const prefix = `${encodeURIComponent(name)}:`;

  return {
    check: () => isPostgresWritable(client),
    async write(value): Promise<HeartbeatOutcome> {
      const text = `${prefix}${String(value).padStart(valueDigits, '0')}`;
      const replaced = await markers.replace('heartbeat', prefix, text);
      // `previous` is null if there is no marker to overwrite. It is undefined if the write failed for another reason.
      const result = replaced.previous === null ? await markers.create('heartbeat', text) : replaced;
      if (result.outcome !== 'acked') return result.isForbidden ? { ...result, forbidden: true } : result;
      if (result.isUnstored) return { outcome: 'acked', before: 'unknown' };
      const before = result.previous == null ? null : Number(result.previous.slice(prefix.length));
      return { outcome: 'acked', before };
    },
    async sweep(isAbandoned) {
      for (const marker of await markers.list('heartbeat', '')) {
        const [owner = '', value] = marker.text.split(':');
        const isOwn = marker.text.startsWith(prefix);
        if (!isOwn && (await isAbandoned(decodeURIComponent(owner), Number(value)))) await markers.delete([marker]);
      }
    },
    remove: async () => markers.delete(await markers.list('heartbeat', prefix)),
    isDead: () => client.isDead?.() ?? false,
    onEnd: client.onEnd,
    close: () => client.close(),
  };
};

export const openPostgresWriteTest: OpenWriteTest = (access) => {
  const client = openMemberPostgresClient(access, 'heartbeat');
  return {
    ready: () => client.ready().then(() => true),
    write: createTestWriteMarkerStore(client).probe,
    close: () => client.close(),
  };
};
