/** The screen and a drill on a real cluster, while each kind of their requests hangs, fails with 500 or breaks off. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openMonitor } from '../../../source/commands/open-monitor.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { addressOf, selectTarget } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { runCli } from '../../helpers/cli.ts';
import type { EngineFault } from '../../helpers/faulty-engine.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { connectAsUserOf, type FaultyApi, startFaultyApi } from './faulty-api.ts';
import { pollOptions, print, setUpCluster } from './session.ts';

const shop = setUpCluster({ nodeNames: ['node1'], images: ['paws-top/patroni'] })('shop');
const faults: readonly EngineFault[] = ['500', 'cut', 'hang'];
const stackTrace = /^\s+at .*:\d+:\d+/m;

beforeAll(async () => {
  await shop.kubectl('create namespace shop');
  const start = `[ -d $PGDATA ] || initdb -N -A trust; exec postgres -c 'listen_addresses=*'`;
  const password = { name: 'POSTGRES_PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key: 'password' } } };
  const container = {
    name: 'postgres',
    image: 'paws-top/patroni',
    imagePullPolicy: 'Never',
    command: ['sh', '-c', start],
    env: [{ name: 'PGDATA', value: '/pgdata/cluster' }, password],
    volumeMounts: [{ name: 'data', mountPath: '/pgdata' }],
  };
  const labels = { app: 'db' };
  const template = {
    metadata: { labels },
    spec: { containers: [container], volumes: [{ name: 'data', emptyDir: {} }] },
  };
  const metadata = { name: 'db' };
  const spec = { serviceName: 'db', selector: { matchLabels: labels }, template };
  await shop.apply(
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: 'test-password' } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 5432 }] } },
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec },
  );
  await shop.waitUntilOk();
}, 600_000);

async function openApi(): Promise<FaultyApi> {
  const api = await startFaultyApi(connectAsUserOf(shop.cluster().kubeconfig));
  onTestFinished(api.close);
  return api;
}

function createStateHome(): { readonly XDG_STATE_HOME: string } {
  const folder = mkdtempSync(join(tmpdir(), 'paws-state-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return { XDG_STATE_HOME: folder };
}

/** Without the answers to these, the verdict cannot be known. The others give logs, events, usage and disk space. */
const essentialKinds = [
  'GET /version',
  'POST selfsubjectaccessreviews',
  'GET secrets',
  'GET pods/portforward',
  ...['pods', 'statefulsets', 'services', 'endpointslices', 'poddisruptionbudgets', 'nodes'].flatMap((resource) => [
    `LIST ${resource}`,
    `WATCH ${resource}`,
  ]),
];
const optionalKinds = [
  'LIST events',
  'WATCH events',
  'GET pods/log',
  'GET pods/exec',
  'GET /apis/metrics.k8s.io/v1beta1',
];

/** Runs the screen's monitor in this process, so that several cases can run at once. */
async function checkMonitor(kind: string, fault: EngineFault): Promise<void> {
  const api = await openApi();
  const injected = api.inject({ fault, match: (requested) => requested === kind });
  const host = addressOf(await selectTarget({ kubeconfig: api.kubeconfig, namespace: 'shop' }, {}));
  const flags = { host, project: undefined, cluster: undefined, interval: 1_000, readOnly: true, heartbeat: false };
  const monitor = openMonitor({ flags, env: createStateHome(), isContinuous: true });
  const levels = new Set<string | undefined>();
  monitor.store.subscribe(() => levels.add(monitor.store.get()?.report.verdict.level));
  const readVerdict = () => ({ kind, ...monitor.store.get()?.report.verdict });

  try {
    monitor.start();
    await expect.poll(() => ({ kind, wasSent: injected.hits() > 0 }), pollOptions).toEqual({ kind, wasSent: true });
    if (essentialKinds.includes(kind)) {
      // A second request shows that the first has failed, and that paws-top tries again.
      await expect.poll(() => injected.hits() > 1 && levels.size > 0, pollOptions).toBe(true);
      await monitor.refresh();
      print(`${fault} ${kind}: ${[...levels]}; ${readVerdict().reasons?.map(({ code }) => code)}`);
      expect(levels, `${fault} ${kind}`).not.toContain('ok');
    } else {
      await monitor.refresh();
      await monitor.inspect();
    }

    injected.remove();
    await expect.poll(readVerdict, pollOptions).toMatchObject({ kind, level: 'ok' });
    expect([...essentialKinds, ...optionalKinds]).toEqual(expect.arrayContaining([...api.requests]));
  } finally {
    await monitor.stop();
  }
}

describe('the screen', { timeout: 900_000 }, () => {
  test.each(faults)('is not OK while an essential request meets "%s", and recovers afterwards', async (fault) => {
    const results = await Promise.allSettled(
      [...essentialKinds, ...optionalKinds].map((kind) => checkMonitor(kind, fault)),
    );
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
  });

  test('stays open in a terminal while the whole API fails in each way', async () => {
    const api = await openApi();
    const terminal = openTerminal({ args: shop.flags(api.kubeconfig), env: createStateHome() });
    onTestFinished(() => terminal.close());
    for (const fault of [...faults, 'cut-midway'] as const) {
      await terminal.waitFor(/^ *● OK/, pollOptions.timeout);
      const injected = api.inject({ fault, match: () => true });
      await terminal.waitFor(/^ *(\? UNKNOWN|▲ DEGRADED|✖ DOWN)/, pollOptions.timeout);
      injected.remove();
    }
    await terminal.waitFor(/^ *● OK/, pollOptions.timeout);
    terminal.press('q');
    expect((await terminal.exit).code).toBe(0);
  });
});

/** What a kill through a helper pod sends, besides the screen's requests. */
const drillKinds = ['GET pods/exec', 'DRY-RUN POST pods', 'POST pods', 'GET pods', 'DELETE pods'];

async function isFrozen(): Promise<boolean> {
  const readState = () => shop.kubectl(['exec', 'db-0', '--', 'grep', 'State', '/proc/1/status']);
  // The command fails while the container restarts.
  return (await vi.waitFor(readState, pollOptions)).includes('stopped');
}

/** Matches every request after the command that freezes the server, whose script prints `began`. */
function matchAfterFreeze(): Match {
  let hasFrozen = false;
  return (_, line) => {
    const isAfter = hasFrozen;
    hasFrozen ||= line.includes('began');
    return isAfter;
  };
}

type Match = (kind: string, line: string) => boolean;

async function checkDrill(fault: EngineFault, match: Match): Promise<void> {
  // The kubelet doubles its delay with each restart of a container.
  const restarts = await shop.kubectl('get pod db-0 -o jsonpath={.status.containerStatuses[0].restartCount}');
  if (restarts !== '0') await shop.kubectl('delete pod db-0 --grace-period 1');
  await shop.waitUntilOk();

  const api = await openApi();
  const options = { env: createStateHome(), timeoutMs: 400_000 };
  const flags = shop.flags(api.kubeconfig);
  const injected = api.inject({ fault, match });

  const { code, stdout, stderr } = await runCli(
    ['drill', 'postgres-primary-kill', '--yes-remote', '--json', ...flags],
    options,
  );
  const report: Partial<DrillReport> = JSON.parse(stdout || '{}');
  print(`${fault}: exit code ${code}, ${report.verdict}, ${report.codes}, healed: ${report.healed}`);
  expect(injected.hits(), stdout + stderr).toBeGreaterThan(0);
  expect(stderr).not.toMatch(stackTrace);
  expect([0, 1, 2, 3, 69]).toContain(code);
  if (report.healed) expect(await isFrozen()).toBe(false);

  injected.remove();
  const healing = await runCli(['heal'], options);
  expect(healing, healing.stderr).toMatchObject({ code: 0 });
  expect(await isFrozen()).toBe(false);
  expect(await shop.runningHelpers()).toBe('');
}

describe.each(faults)('a drill that meets "%s"', { timeout: 900_000 }, (fault) => {
  test('in every request after its fault is healed later', () => checkDrill(fault, matchAfterFreeze()));

  test.each([...drillKinds, ...essentialKinds])('in %s leaves nothing that heal cannot undo', (kind) =>
    checkDrill(fault, (requested) => requested === kind),
  );
});
