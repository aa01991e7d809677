import type { TypesBySystem } from '../../../base/system-types.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import type { SystemDoctor } from '../../system.ts';
import { adviseOnManagedSlot } from '../rows.ts';
import type { PostgresRow } from '../types.ts';
import { readPostgresFacts } from './facts.ts';
import { pausedReplaySearch } from './paused-replay.ts';
import { promotedStandbySearch } from './promoted-standby.ts';
import { createArchiveCheck } from './shared.ts';
import { createSlotCheck } from './slots.ts';
import { createStreamCheck, plainStreamFixes } from './streams.ts';

function brokenStandbys(state: DoctorFacts['stackState']): readonly PostgresRow[] {
  const clusters = (state?.report.clusters ?? []).filter((cluster) => cluster.system === 'postgres');
  const clusterRows = clusters.flatMap(({ members }) => members);
  const rows = clusterRows.length > 0 ? clusterRows : (state?.report.postgres?.members ?? []);
  return rows.filter((row) => row.state === 'not streaming');
}

export const postgresDoctor: SystemDoctor<TypesBySystem['postgres']['doctorFacts']> = {
  checks: [
    createStreamCheck('postgres', brokenStandbys, plainStreamFixes),
    createSlotCheck('postgres', ({ postgres, stackState }) =>
      postgres.map((server) => {
        const status = stackState?.snapshot.postgres?.find(({ name }) => name === server.member)?.reading.value;
        return { ...server, howToDrop: ({ name }) => adviseOnManagedSlot(status, name) };
      }),
    ),
    createArchiveCheck('postgres'),
  ],
  causeSearches: [pausedReplaySearch, promotedStandbySearch],
  brokenReplicas: brokenStandbys,
  async read({ access }, { readFailures }) {
    const member = access.member.name;
    const postgres = await readFailures.attempt(`PostgreSQL settings of ${member}`, () =>
      readPostgresFacts(access, readFailures),
    );
    return postgres && { member, postgres };
  },
};
