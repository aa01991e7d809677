import { formatDuration } from '../../base/format.ts';
import type { SystemOperations } from '../contract/actions/operations.ts';
import { loadPostgresOperations } from '../postgres/index.ts';
import { editPatroniSettingAction } from './actions/edit-setting.ts';
import { maintenanceModeActions } from './actions/maintenance-mode.ts';
import { reinitialiseReplicaAction } from './actions/reinitialise.ts';
import { patroniRestartActions } from './actions/restart.ts';
import { patroniSwitchoverAction } from './actions/switchover-action.ts';
import { patronictlConsole } from './console.ts';
import { patroniRestartRequirements } from './dcs/etcd/stored-state.ts';
import { describeReplicaImpact, isReplicationRestored, patroniLeadership } from './leadership.ts';
import { effectivePatroniSettings } from './probes/settings.ts';
import { patroniScaleDown } from './scale-down.ts';

const { createPostgresOperations } = await loadPostgresOperations();
const postgres = createPostgresOperations(
  { name: 'patroni', title: 'Patroni', leaderRole: 'leader' },
  isReplicationRestored,
);

const formatLeaseTtl = (state: Parameters<typeof effectivePatroniSettings>[0]): string =>
  formatDuration(effectivePatroniSettings(state).ttlMs);

export const patroniOperations: SystemOperations = {
  actions: {
    common: [...patroniRestartActions, postgres.endSession, reinitialiseReplicaAction, patroniSwitchoverAction],
    occasional: [
      editPatroniSettingAction,
      ...maintenanceModeActions,
      postgres.backup,
      postgres.operations.dump.createRestoreAction({ isAlwaysInPlace: false }),
    ],
  },
  describeImpact: describeReplicaImpact,
  describeOutage: (remaining, { isTemporary }) =>
    isTemporary || remaining > 0
      ? null
      : 'No database server would be left: reads and writes fail until one is started',
  dependencyLossImpact: (state) =>
    `the Patroni leader steps down within its lease of ${formatLeaseTtl(state)}, and writes fail`,
  pauseImpact: {
    before: (state) =>
      `Patroni's lease of ${formatLeaseTtl(state)} usually does not expire, because etcd is paused too. If it does, a new leader is elected on resume.`,
    after: 'Patroni elects a new leader if the lease has expired',
  },
  leadership: patroniLeadership,
  scaleDown: patroniScaleDown,
  coldStartRequirements: patroniRestartRequirements,
  ...postgres.operations,
  clusterConsole: patronictlConsole,
};
