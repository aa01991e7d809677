import { join } from 'node:path';
import type { Report } from '../../source/model/report.ts';
import type { ActionDriver } from '../helpers/action-driver.ts';
import { containerOf } from '../helpers/stack.ts';
import type { ClusterWitness, EtcdStatus } from './cluster-witness.ts';

type Context = ActionDriver & { readonly witness: ClusterWitness; readonly report: Report; readonly folder: string };
type ActionOptions = NonNullable<Parameters<ActionDriver['act']>[1]>;

type ClusterRow = ActionOptions & {
  /** The id of the action. */
  readonly name: string;
  /** The beginnings of facts, of which each must change. This also proves that the witness sees them. */
  readonly mustDiffer?: readonly string[];
  /** Everything else must be as it was before. */
  readonly mayDiffer?: readonly string[];
  /** Makes the action available, and returns its options. It runs after the witness has taken its notes. */
  readonly prepare?: (context: Context) => Promise<ActionOptions>;
};

/** Patroni chooses another synchronous standby when one leaves. */
const standbyChange = ['objects: setting synchronous_standby_names'];
const leaderChange = [
  ...standbyChange,
  'roles: patroni',
  'objects: setting primary_',
  'objects: setting recovery_target',
  'keys: etcd /service/paws/failover',
  'keys: etcd /service/paws/history',
];

function findFollower(report: Report, system: 'etcd' | 'patroni'): string {
  const cluster = report[system];
  return cluster?.members.find(({ name }) => name !== cluster.leader)?.name ?? '';
}

const onReplica = async ({ report }: Context) => ({ on: findFollower(report, 'patroni') });
const withFile =
  (name: string) =>
  async ({ folder }: Context) => ({ input: join(folder, name) });

/** Among the replicas, the leader is DOWN, which hides DRAIN. */
const onServer = {
  on: 'haproxy',
  prepare: async ({ report }: Context) => ({ input: `replicas/${findFollower(report, 'patroni')}` }),
  mustDiffer: ['settings: haproxy replicas/patroni'],
};
const onPooler = { on: 'pgbouncer', mustDiffer: ['settings: pgbouncer'] };

/** The rows run in this order, and some need the state that the previous one leaves. */
export const clusterRows: readonly ClusterRow[] = [
  { name: 'haproxy.maintenance', ...onServer },
  { name: 'haproxy.drain', ...onServer },
  { name: 'haproxy.ready', ...onServer },
  { name: 'haproxy.rolling-restart', mustDiffer: ['starts: haproxy'] },
  { name: 'pgbouncer.pause', ...onPooler },
  { name: 'pgbouncer.resume', ...onPooler },
  { name: 'pgbouncer.reconnect', on: 'pgbouncer' },
  { name: 'pgbouncer.rolling-restart', mustDiffer: ['starts: pgbouncer'] },
  { name: 'sentinel.ckquorum' },
  { name: 'sentinel.reset' },
  { name: 'sentinel.rolling-restart', mustDiffer: ['starts: sentinel', 'client: sentinel'] },
  { name: 'etcd.snapshot', prepare: withFile('etcd.db') },
  { name: 'etcd.defragment' },
  { name: 'etcd.free-space' },
  {
    name: 'etcd.disarm',
    async prepare({ witness }) {
      const { header } = await witness.callEtcd<EtcdStatus>('maintenance/status');
      await witness.callEtcd('maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: header.member_id });
      return {};
    },
  },
  { name: 'etcd.move-leader', mustDiffer: ['roles: etcd'] },
  {
    name: 'etcd.rejoin',
    mustDiffer: ['members: etcd', 'starts: etcd'],
    async prepare({ report }) {
      const on = findFollower(report, 'etcd');
      await (await containerOf(on)).stop();
      return { on };
    },
  },
  { name: 'etcd.rolling-restart', mustDiffer: ['starts: etcd'], mayDiffer: ['roles: etcd'] },
  { name: 'patroni.reload', on: 'patroni1' },
  { name: 'patroni.pause', mustDiffer: ['settings: patroni pause'] },
  { name: 'patroni.resume', mustDiffer: ['settings: patroni pause'] },
  {
    name: 'patroni.end-session',
    mustDiffer: ['client: patroni1 postgres'],
    async prepare({ witness }) {
      return {
        on: 'patroni1',
        choice: 'end',
        input: String(await witness.query('patroni1', 'select pg_backend_pid()')),
      };
    },
  },
  { name: 'patroni.backup', prepare: withFile('saved.sql') },
  { name: 'patroni.restore', prepare: withFile('saved.sql'), mustDiffer: ['client: patroni'] },
  {
    name: 'patroni.edit',
    input: 'max_files_per_process = 999',
    mustDiffer: ['settings: patroni max_files_per_process', 'objects: setting max_files_per_process'],
  },
  { name: 'patroni.restart-pending', mustDiffer: ['client: patroni'], mayDiffer: leaderChange },
  { name: 'patroni.restart', prepare: onReplica, mustDiffer: ['client: patroni'], mayDiffer: standbyChange },
  { name: 'patroni.reinitialise', prepare: onReplica, mustDiffer: ['client: patroni'], mayDiffer: standbyChange },
  { name: 'patroni.switchover', mustDiffer: ['roles: patroni', 'client: patroni'], mayDiffer: leaderChange },
  {
    name: 'patroni.rolling-restart',
    mustDiffer: ['starts: patroni', 'client: patroni'],
    mayDiffer: [...leaderChange, 'settings: patroni max_files_per_process', 'objects: setting max_files_per_process'],
    /** Takes back the edit, for the files that use the stack next. */
    async prepare({ act }) {
      await act('patroni.edit', { input: 'max_files_per_process =' });
      return {};
    },
  },
];
