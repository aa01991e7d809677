/** The screen and a drill on a real cluster, while each kind of their requests hangs, fails with 500 or breaks off. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, type TestContext, test, vi } from 'vitest';
import { loadAndLatencyReaders } from '../../../source/base/timeout-multiplier.ts';
import { openMonitor } from '../../../source/commands/open-monitor.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { addressOf, selectTarget } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { runCli } from '../../helpers/cli.ts';
import type { EngineFault } from '../../helpers/faulty-engine.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { connectAsUserOf, type FaultyApi, startFaultyApi } from './faulty-api.ts';
import { pollOptions, print, type Session, setUpCluster } from './session.ts';

// Most cases only wait. The drills also need a namespace each, which limits them further.
vi.setConfig({ maxConcurrency: 16 });
const drillNamespaceCount = 8;
// The monitors share this process, and one slow answer to any of them would extend the timeouts of all for good.
loadAndLatencyReaders.roundTripMs = () => 0;

const inNamespace = setUpCluster({ nodeNames: ['node1'], images: ['paws-top/patroni'] });
const faults: readonly EngineFault[] = ['hang', '500', 'cut'];
const stackTrace = /^\s+at .*:\d+:\d+/m;
const server = `postgres -c 'listen_addresses=*'`;

const waitForServer = ({ kubectl }: Session) =>
  vi.waitFor(() => kubectl('exec db-0 -- pg_isready -h 127.0.0.1'), { ...pollOptions, interval: 2_000 });

/** Starts one PostgreSQL server in a new namespace. By default, it is the first process of its container. */
async function deploy(namespace: string, start = `exec ${server}`): Promise<Session> {
  const session = inNamespace(namespace);
  await session.kubectl(`create namespace ${namespace}`);
  const password = { name: 'POSTGRES_PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key: 'password' } } };
  const container = {
    name: 'postgres',
    image: 'paws-top/patroni',
    imagePullPolicy: 'Never',
    command: ['sh', '-c', `[ -d $PGDATA ] || initdb -N -A trust; ${start}`],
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
  await session.apply(
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: 'test-password' } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 5432 }] } },
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec },
  );
  await waitForServer(session);
  await session.waitUntilOk();
  return session;
}

async function openApi({ cluster }: Session, { onTestFinished }: TestContext): Promise<FaultyApi> {
  const api = await startFaultyApi(connectAsUserOf(cluster().kubeconfig));
  onTestFinished(api.close);
  return api;
}

function createStateHome({ onTestFinished }: TestContext): { readonly XDG_STATE_HOME: string } {
  const folder = mkdtempSync(join(tmpdir(), 'paws-state-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return { XDG_STATE_HOME: folder };
}

const watchedResources = ['pods', 'statefulsets', 'services', 'endpointslices', 'poddisruptionbudgets', 'nodes'];
const forwardKind = 'GET pods/portforward';
/** Without the answers to these, the verdict cannot be known. The others give logs, events, usage and disk space. */
const essentialKinds = [
  'GET /version',
  'POST selfsubjectaccessreviews',
  'GET secrets',
  forwardKind,
  ...watchedResources.flatMap((resource) => [`LIST ${resource}`, `WATCH ${resource}`]),
];
const optionalKinds = [
  'LIST events',
  'WATCH events',
  'GET pods/log',
  'GET pods/exec',
  'GET /apis/metrics.k8s.io/v1beta1',
];

const listCases = (kinds: readonly string[]) => faults.flatMap((fault) => kinds.map((kind) => [kind, fault] as const));

/** Prepares the screen's monitor in this process, so that several cases can run at once. */
async function prepareMonitor(session: Session, context: TestContext, { writes = false } = {}) {
  const api = await openApi(session, context);
  const host = addressOf(await selectTarget({ kubeconfig: api.kubeconfig, namespace: session.namespace }, {}));
  const flags = { host, project: undefined, cluster: undefined, interval: 1_000, readOnly: !writes, heartbeat: writes };
  const monitor = openMonitor({ flags, env: createStateHome(context), isContinuous: true });
  context.onTestFinished(monitor.stop);

  const readVerdict = () => monitor.store.get()?.report.verdict;
  /** The first reason of each level that has been shown. */
  const shown = new Map<string | undefined, string | undefined>();
  monitor.store.subscribe(() => shown.set(readVerdict()?.level, readVerdict()?.reasons[0]?.text));
  return {
    api,
    monitor,
    shown,
    readVerdict,
    waitForLevel: (level: string) =>
      context.expect.poll(() => JSON.stringify(readVerdict()), pollOptions).toMatch(new RegExp(`^{"level":"${level}"`)),
    inject: (kind: string, fault: EngineFault) => api.inject({ fault, match: (requested) => requested === kind }),
  };
}

describe('the screen', { timeout: 300_000 }, () => {
  let shop: Session;
  beforeAll(async () => {
    shop = await deploy('shop');
  });

  // It runs alone, because a port-forward that the other cases slow down is rightly reported as such.
  test('takes a refused connection behind a working port-forward for an outage', async (context) => {
    const session = await deploy('refusing', `${server}; sleep 600`);
    const { api, monitor, shown, waitForLevel } = await prepareMonitor(session, context);
    monitor.start();
    await waitForLevel('ok');
    await session.kubectl('exec db-0 -- pg_ctl stop -m immediate');
    await waitForLevel('down');

    shown.clear();
    const countForwards = () => api.requests.filter((kind) => kind === forwardKind).length;
    const count = countForwards();
    await context.expect.poll(countForwards, pollOptions).toBeGreaterThan(count + 30);
    context.expect([...shown.keys()], JSON.stringify([...shown])).toEqual(['down']);
  });

  test.concurrent('stays open in a terminal while the whole API fails in each way', async (context) => {
    const api = await openApi(shop, context);
    const terminal = openTerminal({ args: shop.flags(api.kubeconfig), env: createStateHome(context) });
    context.onTestFinished(() => terminal.close());
    for (const fault of [...faults, 'cut-midway'] as const) {
      await terminal.waitFor(/^ *● OK/, pollOptions.timeout);
      const injected = api.inject({ fault, match: () => true });
      await terminal.waitFor(/^ *\? UNKNOWN/, pollOptions.timeout);
      injected.remove();
    }
    await terminal.waitFor(/^ *● OK/, pollOptions.timeout);
    terminal.press('q');
    context.expect((await terminal.exit).code).toBe(0);
  });

  test.concurrent.for(watchedResources)(
    'notices that the watch of %s is silent, until it works again',
    async (resource, context) => {
      const { expect } = context;
      const { monitor, shown, inject, readVerdict, waitForLevel } = await prepareMonitor(shop, context);
      monitor.start();
      await waitForLevel('ok');

      // The current watch ends normally, and the next one opens and then delivers nothing.
      const injected = inject(`WATCH ${resource}`, 'stall');
      await expect.poll(injected.hits, pollOptions).toBe(1);
      const silentAt = performance.now();
      await expect.poll(() => JSON.stringify(readVerdict()), pollOptions).toContain('silent');
      const tookMs = performance.now() - silentAt;
      print(`a silent watch of ${resource} was noticed after ${Math.round(tookMs)} ms`);
      expect(tookMs).toBeLessThan(35_000);

      shown.clear();
      await expect.poll(injected.hits, pollOptions).toBeGreaterThan(2);
      expect([...shown.keys()]).toEqual(['unknown']);
      injected.remove();
      await waitForLevel('ok');
    },
  );

  describe.concurrent.for([...faults, 'cut-after', 'cut-midway'] as const)(
    'blames no server if port-forwards meet %s',
    (fault) => {
      test.for(['from the start', 'later'])('%s', async (when, context) => {
        const { expect } = context;
        const { monitor, shown, inject, readVerdict, waitForLevel } = await prepareMonitor(shop, context, {
          writes: true,
        });
        if (when === 'later') {
          monitor.start();
          // The polls keep their connection, so it is the heartbeat that meets the fault.
          await expect.poll(() => monitor.store.get()?.snapshot.heartbeat, pollOptions).toBeDefined();
          await waitForLevel('ok');
          shown.clear();
        }

        const injected = inject(forwardKind, fault);
        monitor.start();
        await expect.poll(() => JSON.stringify(readVerdict()), pollOptions).toContain('port-forward');
        const hits = injected.hits();
        await expect.poll(injected.hits, pollOptions).toBeGreaterThan(hits + (fault === 'hang' ? 1 : 8));
        await monitor.inspect();
        expect(readVerdict()?.level).toBe('unknown');

        injected.remove();
        await waitForLevel('ok');
        expect([shown.get('degraded'), shown.get('down')]).toEqual([undefined, undefined]);
      });
    },
  );

  test.concurrent.for(listCases([...essentialKinds, ...optionalKinds]))(
    'recovers after %s has met %s',
    async ([kind, fault], context) => {
      const { expect } = context;
      const { api, monitor, shown, inject, waitForLevel } = await prepareMonitor(shop, context);
      const injected = inject(kind, fault);
      monitor.start();
      await expect.poll(injected.hits, pollOptions).toBeGreaterThan(0);
      if (essentialKinds.includes(kind)) {
        // A second request shows that the first has failed, and that paws-top tries again.
        await expect.poll(() => injected.hits() > 1 && shown.size > 0, pollOptions).toBe(true);
        await monitor.refresh();
        expect([...shown.keys()], JSON.stringify([...shown])).toEqual(['unknown']);
      } else {
        await monitor.refresh();
        await monitor.inspect();
      }

      injected.remove();
      await waitForLevel('ok');
      expect([...essentialKinds, ...optionalKinds]).toEqual(expect.arrayContaining([...api.requests]));
    },
  );
});

/** What a kill through a helper pod sends, besides the screen's requests. */
const drillKinds = ['GET pods/exec', 'DRY-RUN POST pods', 'POST pods', 'GET pods', 'DELETE pods'];

async function isFrozen({ kubectl }: Session): Promise<boolean> {
  const readState = () => kubectl(['exec', 'db-0', '--', 'grep', 'State', '/proc/1/status']);
  // The command fails while the container restarts.
  return (await vi.waitFor(readState, pollOptions)).includes('stopped');
}

type Match = (kind: string, line: string) => boolean;

/** Matches these requests after the command that freezes the server, whose script prints `began`. */
function matchAfterFreeze(match: Match): Match {
  let hasFrozen = false;
  return (kind, line) => {
    const isAfter = hasFrozen;
    hasFrozen ||= line.includes('began');
    return isAfter && match(kind, line);
  };
}

/** A drill needs a namespace for itself, and passes it on afterwards. */
const idleSessions: Session[] = [];
const waitingDrills: ((session: Session) => void)[] = [];
let namespaceCount = 0;

async function takeSession({ onTestFinished }: TestContext): Promise<Session> {
  const open = (): Promise<Session> =>
    namespaceCount < drillNamespaceCount
      ? deploy(`drill${++namespaceCount}`)
      : new Promise((resolve) => waitingDrills.push(resolve));
  const session = idleSessions.pop() ?? (await open());
  onTestFinished(() => {
    const next = waitingDrills.shift();
    if (next === undefined) idleSessions.push(session);
    else next(session);
  });

  // The kubelet doubles its delay with each restart of a container.
  const restarts = await session.kubectl('get pod db-0 -o jsonpath={.status.containerStatuses[0].restartCount}');
  if (restarts !== '0') {
    await session.kubectl('delete pod db-0 --grace-period 1');
    await waitForServer(session);
    await session.waitUntilOk();
  }
  return session;
}

async function checkDrill(context: TestContext, fault: EngineFault, match: Match): Promise<void> {
  const { expect, task } = context;
  const session = await takeSession(context);
  const api = await openApi(session, context);
  const options = { env: createStateHome(context), timeoutMs: 300_000 };
  const injected = api.inject({ fault, match });

  const args = ['drill', 'postgres-primary-kill', '--yes-remote', '--json', ...session.flags(api.kubeconfig)];
  const { code, stdout, stderr, ms } = await runCli(args, options);
  const report: Partial<DrillReport> = JSON.parse(stdout || '{}');
  const outcome = `exit code ${code} after ${Math.round(ms / 1_000)} s, ${report.verdict}, ${report.codes}`;
  print(`${task.name}: ${outcome}, healed: ${report.healed}; ${report.why ?? stderr.trim()}`);
  const wasLeftFrozen = report.healed === true && (await isFrozen(session));

  injected.remove();
  const healing = await runCli(['heal'], options);
  expect(healing, healing.stderr).toMatchObject({ code: 0 });
  expect(await isFrozen(session)).toBe(false);
  expect(await session.runningHelpers()).toBe('');

  expect(injected.hits(), stdout + stderr).toBeGreaterThan(0);
  expect(stderr).not.toMatch(stackTrace);
  expect([0, 1, 2, 3, 69]).toContain(code);
  expect(wasLeftFrozen).toBe(false);
  // The server does nothing wrong, so only a failed undo may fail the drill.
  if (report.verdict === 'failed') {
    expect(report.codes?.[0], report.why).toBe('drill.not-healed');
    expect(report.codes, report.why).toContain('drill.undo-delayed');
  }
}

describe('a drill leaves nothing that heal cannot undo', { concurrent: true, timeout: 600_000 }, () => {
  test.for(faults)('if every request after its fault meets %s', (fault, context) =>
    checkDrill(
      context,
      fault,
      matchAfterFreeze(() => true),
    ),
  );

  test.for(['hang', '500'] as const)('if every port-forward after its fault meets %s', (fault, context) =>
    checkDrill(
      context,
      fault,
      matchAfterFreeze((kind) => kind === forwardKind),
    ),
  );

  test.for(listCases([...drillKinds, ...essentialKinds]))('if %s meets %s', ([kind, fault], context) =>
    checkDrill(context, fault, (requested) => requested === kind),
  );
});
