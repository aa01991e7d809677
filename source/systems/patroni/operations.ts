import { duration } from '../../base/format.ts';
import type { Operations } from '../kit/actions/operations.ts';
import { backupAction, dumpFrom } from './actions/backup.ts';
import { patroniEdit } from './actions/edit.ts';
import { endSession } from './actions/end-session.ts';
import { patroniModeActions } from './actions/mode.ts';
import { patroniReinitialise } from './actions/reinitialise.ts';
import { patroniRestartActions } from './actions/restart.ts';
import { checkRestorable, createRestoreAction, restoreAction } from './actions/restore.ts';
import { patroniSwitch } from './actions/switch.ts';
import { postgresConnections } from './connections.ts';
import { patronictl, psql } from './console.ts';
import { patroniSettings } from './drills/settings.ts';
import { patroniLeadership, spares, streamsAsBefore } from './leadership.ts';
import { patroniLeaving } from './leaving.ts';
import { patroniNeeded } from './past.ts';

const leaseOf = (seen: Parameters<typeof patroniSettings>[0]): string => duration(patroniSettings(seen).ttlMs);

export const operations: Operations = {
  actions: {
    above: [...patroniRestartActions, endSession, patroniReinitialise, patroniSwitch],
    below: [patroniEdit, ...patroniModeActions, backupAction, restoreAction],
  },
  spares,
  breaks: (left, { passing }) =>
    passing || left > 0 ? null : 'No database would be left: nothing can be read or written until one is started',
  bereft: (seen) => `Patroni's leader gives up within its lease of ${leaseOf(seen)}, and nothing can be written`,
  asleep: {
    before: (seen) =>
      `Patroni's lease of ${leaseOf(seen)} usually outlives this, since etcd sleeps too; otherwise another leader is elected at the resume.`,
    after: 'where leases have ended meanwhile Patroni elects a leader anew',
  },
  leadership: patroniLeadership,
  leaving: patroniLeaving,
  needed: patroniNeeded,
  settled: streamsAsBefore,
  dump: { from: dumpFrom, check: checkRestorable, restore: createRestoreAction },
  console: psql,
  clusterConsole: patronictl,
  connections: postgresConnections,
};
