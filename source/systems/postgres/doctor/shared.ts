/** The doctor's facts and checks for every system of PostgreSQL servers. */
import { createFinding, type DoctorCheck } from '../../contract/diagnosis/check.ts';
import type { PostgresSystemName } from '../servers.ts';

export { readPostgresFacts } from './facts.ts';
export { createSlotCheck } from './slots.ts';
export { createStreamCheck, plainStreamFixes, streamCauses } from './streams.ts';

export const createArchiveCheck = (system: PostgresSystemName): DoctorCheck => ({
  id: `${system}.archive`,
  area: system,
  what: 'WAL is archived',
  why: 'Segments that cannot be archived are kept until the disk is full, and they delay a shutdown of the leader.',
  fix: 'Check the log of the leader for the error from archive_command, then correct the command or its destination.',
  source:
    'postgresql.org/docs/current/monitoring-stats.html (pg_stat_archiver); https://github.com/patroni/patroni/issues/1905',
  find: (facts) =>
    facts[system]
      .filter(({ postgres }) => postgres?.archiveFailing === true)
      .map(({ member }) => {
        const text = 'the last attempt to archive a WAL segment failed';
        return createFinding(`${system}.archive-failing`, 'bad', member, text, 'select * from pg_stat_archiver');
      }),
});
