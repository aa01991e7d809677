import type { DoctorFacts } from '../../kit/doctor-facts.ts';
import { loadPostgresDoctor } from '../../postgres/index.ts';
import type { PatroniRow } from '../types.ts';

const { createStreamCheck, plainStreamFixes, streamCauses } = await loadPostgresDoctor();

/** Returns the Patroni replicas that respond but are not streaming from their leader. */
export const nonStreamingReplicas = (stackState: DoctorFacts['stackState']): readonly PatroniRow[] =>
  (stackState?.report.patroni?.members ?? []).filter(
    ({ name, role, state, reading }) =>
      reading === 'ok' && name !== stackState?.report.patroni?.leader && role !== null && state !== 'streaming',
  );

const fixes = {
  password:
    'Reset the password to the one that the containers use, in psql on the leader (key `E`). If it is in their YAML file, use \\password ROLE. If it is in their environment:\n\\getenv it PATRONI_REPLICATION_PASSWORD \\\\ alter role "$1" password :\'it\';',
  hba: plainStreamFixes.hba,
  removedWal:
    'Rebuild the replica with the action "Reinitialise". Unlike patronictl, it first checks that the leader can be copied.',
  diverged:
    'Patroni rewinds the replica if use_pg_rewind is on. Otherwise dump what only the replica has, then rebuild it with the action "Reinitialise".',
  settings: 'Restart the replica with the action "Restart pending", or with patronictl restart CLUSTER --pending.',
};

export const patroniStreamCauses = streamCauses(fixes);
export const patroniStreamCheck = createStreamCheck('patroni', nonStreamingReplicas, fixes);
