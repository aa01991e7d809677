/** The facts and rules of every system of PostgreSQL servers. */
import { createFinding } from '../../contract/diagnosis/check.ts';
import type { Rule } from '../../contract/diagnosis/rule.ts';
import type { PostgresSystemName } from '../servers.ts';

import { postgresFacts } from './facts.ts';

export { createSlotCheck } from './slots.ts';
export { createStreamCheck, plainStreamFixes, streamCauses } from './streams.ts';
export { postgresFacts };

export const createArchiveCheck = (system: PostgresSystemName): Rule => ({
  when: 'doctor',
  id: `${system}.archive`,
  what: 'WAL is archived',
  why: 'Segments that cannot be archived are kept until the disk is full, and they delay a shutdown of the leader.',
  fix: 'Check the log of the leader for the error from archive_command, then correct the command or its destination.',
  source:
    'postgresql.org/docs/current/monitoring-stats.html (pg_stat_archiver); https://github.com/patroni/patroni/issues/1905',
  find: ({ members, readEach }) =>
    readEach(postgresFacts, members)
      .filter(({ value }) => value.archiveFailing)
      .map(({ name }) => {
        const text = 'the last attempt to archive a WAL segment failed';
        return createFinding(`${system}.archive-failing`, 'bad', name, text, 'select * from pg_stat_archiver');
      }),
});
