import type { PatroniProbeResult, PostgresProbeResult } from '../../base/usage.ts';
import type { PatroniReport } from '../../stack/report.ts';
import type { System } from '../system.ts';
import type { PatroniConfigUndo } from './actions/config-undo.ts';
import { interpretPatroniFact, patroniChanges } from './changes.ts';
import { patroniClusters } from './clusters.ts';
import type { PatroniFacts } from './doctor/examined.ts';
import { patroniDiscovery } from './find.ts';
import { patroniMetrics } from './metrics.ts';
import { patroniPane, patroniPeerReports } from './pane.ts';
import { patroniPastEvents } from './past-events.ts';
import { assessPatroni } from './rules.ts';

type Patroni = {
  claims: { patroni: PatroniProbeResult; postgres: PostgresProbeResult };
  report: PatroniReport;
  examined: PatroniFacts;
};

export const patroni: System<Patroni> = {
  title: 'Patroni',
  short: 'pg',
  find: patroniDiscovery,
  standsOn: ['etcd'],
  clusters: patroniClusters,
  judge: (snapshot, { etcd }) => assessPatroni(snapshot, etcd?.tells ?? null),
  canLose: ({ canLose }) => canLose,
  leader: ({ leader }) => leader,
  changes: patroniChanges,
  means: interpretPatroniFact,
  remembers: patroniPastEvents,
  status: async () => (await import('./status.ts')).status,
  figures: patroniMetrics,
  pane: patroniPane,
  hearsay: patroniPeerReports,
  probes: {
    patroni: async () => (await import('./ask/probe.ts')).openPatroniProbe,
    postgres: async () => (await import('./ask/postgres.ts')).openPostgresProbe,
  },
  clients: async () => (await import('./clients/clients.ts')).clients,
  hasMoved: (snapshot) => (snapshot.patroni ?? []).some(({ reading }) => (reading.value?.timeline ?? 1) > 1),
  keep: async (emit, onWatchEnded) =>
    (await import('./ask/keep-patroni-keys.ts')).maintainPatroniKeyWatches(emit, onWatchEnded),
  clock: async (connections, emit) => (await import('./ask/watch-leader-key.ts')).watchLeaderKey(connections, emit),
  // Each member caches the etcd keys, so its reports can lag (patroni/dcs/etcd3.py, KVCache).
  belated: { ms: 2_000 },
  writes: {
    role: 'writable primary',
    taker: 'Patroni and PostgreSQL',
    ledger: async () => (await import('./drills/ledger.ts')).openPostgresStore,
    targetMs: 60_000,
    loss: 'none',
    beat: async () => (await import('./heartbeat.ts')).openPostgresHeartbeat,
    prove: async () => (await import('./heartbeat.ts')).openPostgresProof,
  },
  operations: async () => (await import('./operations.ts')).operations,
  doctor: async () => (await import('./doctor/doctor.ts')).examination,
  requests: {
    crash: {
      does: (name) => `Kills the postgres process inside ${name}; the container keeps running.`,
      dated: 'engine',
      undo: async ({ containerId, name }) => [{ op: 'start', container: containerId, name }], // the container may exit with Postgres
      run: async (target, { engine }) => ({
        at: await (await import('./drills/crash.ts')).crashPostgres(engine.control, target),
      }),
    },
    'patroni-switchover': {
      does: (name) => `Asks Patroni to switch over from ${name}.`,
      handsOver: true,
      run: async ({ name }, { access }) =>
        (await import('./actions/switchover.ts')).switchOverPatroni({ access, leader: name, candidate: null }),
    },
    'patroni-failover': {
      does: (name) => `Asks Patroni to fail over from ${name}.`,
      handsOver: true,
      async run({ name }, { access, seen: { report } }) {
        const others = (report.patroni?.members ?? []).filter((member) => member.name !== name);
        const candidate = (others.find(({ role }) => role === 'sync_standby') ?? others[0])?.name ?? name;
        return (await import('./actions/switchover.ts')).failOverPatroni({ access, candidate });
      },
    },
  },
  settle: async (undo: PatroniConfigUndo, connections) =>
    (await import('./actions/config-undo.ts')).undoPatroniConfigChange(undo, connections),
  undo: { restore: async () => (await import('./actions/restore-undo.ts')).undoRestore },
  drills: async () => (await import('./drills/drills.ts')).drills,
};
