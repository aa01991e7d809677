/** What a user does with the test cluster, from a workstation that reaches only the API server. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import { cli as cliPath, openTerminal } from '../../helpers/pty.ts';
import { type Cluster, createCluster, shippedImages } from './cluster.ts';

export const pollOptions = { timeout: 120_000, interval: 500 };
const rolesFile = join(import.meta.dirname, '../../../compose/kubernetes/rbac.yaml');

export const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** Starts a cluster for this file's tests, and returns a function that gives access to one of its namespaces. */
export function setUpCluster(
  options: { nodeNames?: readonly string[]; images?: readonly string[] } = {},
): (namespace: string) => Session {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await createCluster(options.nodeNames);
    await cluster.loadImages(options.images ?? shippedImages);
  }, 900_000);
  afterAll(() => cluster?.end());
  return (namespace) => createSession(() => cluster, namespace);
}

export type Session = ReturnType<typeof createSession>;

export function createSession(cluster: () => Cluster, namespace: string) {
  const flags = (kubeconfig = cluster().kubeconfig) => [
    '--kubeconfig',
    kubeconfig,
    '--context',
    'test',
    '-n',
    namespace,
  ];
  const kubectl = (args: string | readonly string[], input?: string) =>
    cluster().kubectl(['-n', namespace, ...(typeof args === 'string' ? args.split(' ') : args)], input);
  const run = (args: string, kubeconfig?: string) =>
    cluster().workstation.cli([...args.split(' '), ...flags(kubeconfig)], { timeoutMs: 400_000 });
  async function json<T>(args: string, kubeconfig?: string): Promise<T> {
    const { stdout, stderr } = await run(`${args} --json`, kubeconfig);
    if (stdout === '') throw new Error(`paws-top ${args} printed no JSON: ${stderr}`);
    return JSON.parse(stdout);
  }
  const status = (args = '', kubeconfig?: string) => json<Report>(`status ${args}`.trim(), kubeconfig);

  return {
    ...{ namespace, cluster, flags, kubectl, run, status },
    apply: (...items: readonly object[]) =>
      kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items })),
    codes: async (kubeconfig?: string) => (await status('', kubeconfig)).verdict.reasons.map(({ code }) => code),
    drill: (id: string, kubeconfig?: string) => json<DrillReport>(`drill ${id} --yes-remote`, kubeconfig),
    async waitUntilOk(): Promise<Report> {
      const report = await status('--wait --timeout 150');
      expect(report.verdict).toEqual({ level: 'ok', reasons: [] });
      return report;
    },
    runningHelpers: () => kubectl('get pods -l paws-top.helper --field-selector status.phase=Running -o name'),
    /** Runs paws-top in a terminal until the test ends. */
    open(args: readonly string[] = [], { kubeconfig = cluster().kubeconfig, columns = 160, rows = 50 } = {}) {
      const [command, ...rest] = cluster().workstation.inside(process.execPath, cliPath, ...args, ...flags(kubeconfig));
      const terminal = openTerminal({ command, args: rest, columns, rows });
      onTestFinished(async () => {
        await cluster().workstation.sh('pkill -x paws-top || true');
        await terminal.close();
      });
      return terminal;
    },
    /** Returns a kubeconfig for a new service account with one of the shipped roles. */
    async loginAs(role: string): Promise<string> {
      await kubectl(`apply -f ${rolesFile}`);
      await kubectl(`create serviceaccount ${role}`);
      await kubectl(`create rolebinding ${role} --clusterrole paws-top-${role} --serviceaccount ${namespace}:${role}`);
      return writeKubeconfig(cluster(), role, { token: await kubectl(`create token ${role}`) });
    },
  };
}

export function writeKubeconfig({ kubeconfig, folder }: Cluster, name: string, user: object): string {
  const path = join(folder, `${name}.kubeconfig`);
  writeFileSync(
    path,
    JSON.stringify({ ...JSON.parse(readFileSync(kubeconfig, 'utf8')), users: [{ name: 'admin', user }] }),
  );
  return path;
}

/** Runs a drill beside an independent writer in a pod. Returns its report, and the longest gap between that writer's surviving writes. */
export async function drillWithWriter(session: Session, id: string, system: 'patroni' | 'redis', kubeconfig?: string) {
  const { kubectl } = session;
  const findLeader = async () => {
    const { redis, patroni, containers } = await session.waitUntilOk();
    return containers.find(({ name }) => name === (system === 'redis' ? redis?.master : patroni?.leader));
  };
  const inLeader = async (script: string) =>
    kubectl(['exec', `${(await findLeader())?.name}`, '--', 'sh', '-c', script]);
  const sql = (text: string) => `PGPASSWORD=$PAWS_APP_PASSWORD psql -U paws -Atc '${text}'`;
  if (system === 'patroni') await inLeader(sql('create table if not exists independent (id bigint)'));
  const fromSecret = (name: string, key: string) => ({ name, valueFrom: { secretKeyRef: { name: 'paws', key } } });
  const container = {
    ...{ name: 'writer', image: 'paws-top/patroni', imagePullPolicy: 'Never' },
    command: ['python3', '-c', readFileSync(join(import.meta.dirname, 'writer.py'), 'utf8'), system],
    env: [fromSecret('APP_PASSWORD', 'app'), fromSecret('REDIS_PASSWORD', 'redis')],
  };
  const metadata = { name: 'writer', labels: { 'paws-top.system': 'none' } };
  await session.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    // Each node's kube-proxy updates a Service in its own time, so the writer runs on the same node as paws-top's.
    spec: { containers: [container], nodeName: (await findLeader())?.host, terminationGracePeriodSeconds: 0 },
  });
  try {
    await expect.poll(() => kubectl('logs writer --tail 1'), pollOptions).toContain(system);
    const report = await session.drill(id, kubeconfig);
    const lines = (await kubectl('logs writer')).split('\n').map((line) => line.split(' '));
    const read =
      system === 'redis' ? 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli smembers independent' : sql('table independent');
    const stored = new Set((await inLeader(read)).split('\n'));
    const times = lines.flatMap(([, id = '', at]) => (stored.has(id) ? Number(at) : [])).toSorted((a, b) => a - b);
    const gapMs = Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at)));
    const result = [...(report.services ?? []), ...report.systems].find((each) => each.system === system);
    print(`${id}: ${report.verdict}, outage ${result?.outageMs} ms, independent writer ${gapMs} ms`);
    return { report, gapMs, outageMs: result?.outageMs ?? Number.NaN };
  } finally {
    await kubectl('delete pod writer');
  }
}
