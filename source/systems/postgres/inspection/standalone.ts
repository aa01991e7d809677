import type { PrerequisiteReader, SystemInspection } from '../../contract/diagnosis/inspection.ts';
import { findConfiguredDataDirectory } from '../data.ts';
import { pausedReplayRule } from '../diagnosis/paused-replay.ts';
import { promotedStandbyRule } from '../diagnosis/promoted-standby.ts';
import {
  createArchiveCheck,
  createSlotCheck,
  createStreamCheck,
  plainStreamFixes,
  streamCauses,
} from '../diagnosis/shared.ts';
import { adviseOnManagedSlot } from '../rows.ts';
import { createPostgresInspection, postgresLogRules } from './inspection.ts';
import { readServerPrerequisites } from './prerequisites.ts';

/**
 * Lists the address that a failover manager advertises and, for a standby, the programs that it runs in a failover. It
 * uses the last poll, and so works without a primary.
 */
const readManagerPrerequisites: PrerequisiteReader = async ({ access }, { snapshot }) => {
  const server = snapshot.postgres?.find(({ name }) => name === access.member.name)?.reading.value;
  const { programs = [], address } = server?.manager ?? {};
  return { programs: server?.inRecovery ? programs : [], addresses: address === undefined ? [] : [address] };
};

/** Inspects PostgreSQL without Patroni. A standby is a failover candidate only if a manager would promote it. */
export const postgresInspection: SystemInspection = {
  ...createPostgresInspection({
    system: 'postgres',
    candidates(primary, { snapshot, clustersOf, hasKnownProblem }) {
      const rows = clustersOf('postgres').find(({ leader }) => leader === primary)?.members ?? [];
      const canTakeOver = (name: string) =>
        snapshot.postgres?.find((server) => server.name === name)?.reading.value?.manager?.failover != null;
      return rows
        .map(({ name }) => name)
        .filter((name) => name !== primary && canTakeOver(name) && !hasKnownProblem('postgres', name));
    },
  }),
  rules: [
    createStreamCheck('postgres', 'postgres.not-streaming'),
    createSlotCheck('postgres', ({ status }) => ({ howToDrop: ({ name }) => adviseOnManagedSlot(status, name) })),
    createArchiveCheck('postgres'),
    pausedReplayRule,
    promotedStandbyRule,
  ],
  // The log line of a requested stop. Exit code 0 may also come from recovery_target_action = shutdown.
  stopRequest: /received \w+ shutdown request/,
  log: {
    ...postgresLogRules,
    knownCauses: [
      {
        pattern: /promote command (?:failed|exited)/,
        cause: "repmgr's promote_command failed",
        fix: 'Correct promote_command in repmgr.conf on every node, and restart repmgrd. To see whether a standby can take over, run on it:\nrepmgr standby promote --dry-run',
        source: 'verified by experiment',
      },
      ...streamCauses(plainStreamFixes),
    ],
  },
  prerequisites: [readServerPrerequisites, readManagerPrerequisites],
  dataDirectory: async (_, details) => findConfiguredDataDirectory(details),
  needsDiskForWrites: true,
};
