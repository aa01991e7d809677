import { recordOrEmpty, stringOrNull } from '../../base/fields.ts';
import { predictionStep } from '../contract/drills/prediction-steps.ts';
import type { ManagerStatus, PostgresManager } from '../postgres/index.ts';

/** From pg_autoctl(5), with the default settings. The monitor decides alone, so one standby is enough. */
const failover: ManagerStatus['failover'] = {
  voters: 1,
  steps: [
    predictionStep(0, 35_000, 'the monitor waits for its health checks and node_considered_unhealthy_timeout (20 s)'),
    predictionStep(0, 40_000, 'then it waits for primary_demote_timeout (30 s), and a standby is promoted'),
  ],
};

/** What pg_auto_failover does by itself. `ManagerStatus` describes each field. */
const traits = {
  ownsSlots: true,
  relaxesSync: true,
  demotesOldPrimary: true,
} as const;

/**
 * Recognises a pg_auto_failover node by its replication slots, one for each other node, because the node loads no
 * library that would identify it (tested with 2.0). pg_auto_failover's monitor is not queried.
 */
export const manager: PostgresManager = {
  name: 'pg_auto_failover',
  manages: ({ slots = [] }) => slots.some((name) => name.startsWith('pgautofailover_standby_')),
  openProbe({ configured }) {
    const monitor = stringOrNull(recordOrEmpty(configured).monitor);
    const status = monitor === null ? { failover: null, unchecked: 'its monitor is unknown' } : { failover, monitor };
    return { query: async () => ({ ...traits, ...status }), close: () => {} };
  },
};
