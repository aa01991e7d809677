import { duration } from '../../base/format.ts';
import type { Operations } from '../kit/actions/operations.ts';
import { backupAction, prepareLeaderDump } from './actions/backup.ts';
import { patroniEdit } from './actions/edit.ts';
import { endSession } from './actions/end-session.ts';
import { patroniModeActions } from './actions/mode.ts';
import { patroniReinitialise } from './actions/reinitialise.ts';
import { patroniRestartActions } from './actions/restart.ts';
import { checkRestorable, createRestoreAction, restoreAction } from './actions/restore.ts';
import { patroniSwitchoverAction } from './actions/switch.ts';
import { postgresConnections } from './connections.ts';
import { patronictl, psql } from './console.ts';
import { patroniSettings } from './drills/settings.ts';
import { describeReplicaImpact, isReplicationRestored, patroniLeadership } from './leadership.ts';
import { patroniScaleDown } from './scale-down.ts';
import { patroniRequirements } from './stored-state.ts';

const formatLeaseTtl = (state: Parameters<typeof patroniSettings>[0]): string => duration(patroniSettings(state).ttlMs);

export const operations: Operations = {
  actions: {
    above: [...patroniRestartActions, endSession, patroniReinitialise, patroniSwitchoverAction],
    below: [patroniEdit, ...patroniModeActions, backupAction, restoreAction],
  },
  spares: describeReplicaImpact,
  breaks: (remaining, { passing }) =>
    passing || remaining > 0 ? null : 'No database server would be left: reads and writes fail until one is started',
  bereft: (state) => `the Patroni leader steps down within its lease of ${formatLeaseTtl(state)}, and writes fail`,
  asleep: {
    before: (state) =>
      `Patroni's lease of ${formatLeaseTtl(state)} usually survives, because etcd is paused too; otherwise a new leader is elected on resume.`,
    after: 'Patroni elects a new leader if the lease has expired',
  },
  leadership: patroniLeadership,
  leaving: patroniScaleDown,
  needed: patroniRequirements,
  settled: isReplicationRestored,
  dump: { from: prepareLeaderDump, check: checkRestorable, restore: createRestoreAction },
  console: psql,
  clusterConsole: patronictl,
  connections: postgresConnections,
};
