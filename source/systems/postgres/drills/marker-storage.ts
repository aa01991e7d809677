import type { LossUnknown } from '../../../model/drills/outage.ts';
import type { PostgresClient } from '../client.ts';
import {
  avoidsLargeObjectsSql,
  createTestWriteMarkerStore,
  formatMarkerRemoval,
  maxMarkersPerDelete,
} from '../markers.ts';
import { confirmWrite, type TestWriteStorage } from './storage.ts';

/** `lineage` is the system identifier, which physical copies of a server share. It is null if the role may not read it. */
type Server = Readonly<{ started: string; lineage: string | null; is_logical: boolean; avoids_objects: boolean }>;

const serverSql = `select extract(epoch from pg_postmaster_start_time())::text as started,
  (exists (select from pg_catalog.pg_replication_slots where database = current_database())
    or exists (select subname from pg_catalog.pg_subscription)) as is_logical,
  ${avoidsLargeObjectsSql} as avoids_objects,
  has_function_privilege('pg_catalog.pg_control_system()', 'execute') as may_read_lineage`;
const lineageSql = 'select system_identifier::text as lineage from pg_catalog.pg_control_system()';

async function describeServer(client: PostgresClient): Promise<Server | undefined> {
  const [server] = await client.query<Omit<Server, 'lineage'> & { may_read_lineage: boolean }>(serverSql);
  const [control] = server?.may_read_lineage ? await client.query<{ lineage: string }>(lineageSql) : [];
  return server && { ...server, lineage: control?.lineage ?? null };
}

const remedy = 'to measure the loss, use paws-top measure --table NAME';

/** This and the next two explain missing test writes that the failover has not lost. */
const notStored: LossUnknown = {
  cause: 'not-stored',
  text: "the test writes store nothing here, because large objects could break the provider's logical upgrade",
  remedy,
};

const removed: LossUnknown = {
  cause: 'removed',
  text: "the server kept running, but the test writes' large objects were deleted, as vacuumlo does",
  remedy,
};

function describeNotReplicated(prefix: string): LossUnknown {
  const why = "the new server is no physical copy, and logical replication skips the test writes' large objects";
  const removal = `To remove them from the old server, run there: ${formatMarkerRemoval(prefix)};`;
  return { cause: 'not-replicated', text: `${why}. ${removal} this changes nothing else`, remedy };
}

/** Stores each test write as a marker: a small large object with the text `RUN:ID` (see markers.ts). */
export function createMarkerStorage(run: string): TestWriteStorage {
  const prefix = `${run}:`;
  let serverAtStart: Server | undefined;
  let hasUnstoredWrites = false;

  return {
    async prepare(client) {
      serverAtStart = await describeServer(client);
    },
    openWriter(client) {
      const markers = createTestWriteMarkerStore(client);
      return {
        probe: markers.probe,
        warmUp: markers.warmUp,
        async write(id) {
          const result = await markers.create('ledger', `${prefix}${id}`);
          if (result.isUnstored) hasUnstoredWrites = true;
          return result;
        },
      };
    },
    async list(client) {
      const markers = await createTestWriteMarkerStore(client).list('ledger', prefix);
      return markers.map(({ text }) => text.slice(prefix.length));
    },
    async explainMissing(client, isOldestMissing) {
      const serverNow = await describeServer(client);
      if (hasUnstoredWrites || serverAtStart?.avoids_objects || serverNow?.avoids_objects) return notStored;
      // A failover loses only the newest writes. If the oldest is missing too, look for another cause.
      if (!isOldestMissing || serverAtStart === undefined || serverNow === undefined) return null;
      if (serverAtStart.started === serverNow.started) return removed;

      const isPhysicalCopy = serverAtStart.lineage !== null && serverAtStart.lineage === serverNow.lineage;
      const isLogical = serverAtStart.is_logical || serverNow.is_logical;
      return isLogical && !isPhysicalCopy ? describeNotReplicated(prefix) : null;
    },
    async remove(client) {
      const markers = createTestWriteMarkerStore(client);
      const remaining = await markers.list('ledger', prefix);
      // Only the last commit needs to wait for standbys, because it covers all earlier ones.
      for (let index = 0; index < remaining.length; index += maxMarkersPerDelete) {
        await markers.delete(remaining.slice(index, index + maxMarkersPerDelete), { waitsForStandbys: false });
      }

      if (remaining.length > 0) await confirmWrite(markers, 'the removal of the test writes was not confirmed');
    },
  };
}
