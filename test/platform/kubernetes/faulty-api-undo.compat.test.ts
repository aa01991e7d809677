/** Each fault of a drill on a fake cluster, while the API fails at each of its requests in turn. */
import '../../setup/fixed-load.ts';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import type { FaultInjector } from '../../../source/platform/faults/injector.ts';
import type { PlatformFault } from '../../../source/platform/faults/kinds.ts';
import type { PlatformUndo } from '../../../source/platform/faults/undo-steps.ts';
import { addressOf, selectTarget } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { connectKubernetes } from '../../../source/platform/kubernetes/kubernetes.ts';
import { type EngineFault, engineFaults } from '../../helpers/faulty-engine.ts';
import { startFakeCluster } from './fake-cluster.ts';
import { startFaultyApi } from './faulty-api.ts';
import { pod } from './objects.ts';

type Scenario = { readonly name: string; readonly fault: PlatformFault; readonly isServerFirstProcess?: true };

const scenarios: readonly Scenario[] = [
  { name: 'a pause', fault: { kind: 'pause' } },
  { name: 'a kill through a helper', fault: { kind: 'kill' }, isServerFirstProcess: true },
  { name: 'a crash', fault: { kind: 'kill-processes' } },
  { name: 'a partition', fault: { kind: 'partition', from: 'all' } },
  { name: 'a deletion', fault: { kind: 'delete' } },
  { name: 'a drain', fault: { kind: 'drain', host: 'node1' } },
];

const member = pod('db-0');
const containerId = `${member.metadata.uid}.postgres`;

/** Any other error would be printed with a stack trace. */
function expectExplained(error: unknown): false {
  expect(error).toBeInstanceOf(StackError);
  expect(error).not.toMatchObject({ kind: 'internal' });
  return false;
}

/** The API fails from the request at `position` on, `times` times. Returns the requests of the drill. */
async function runDrill(scenario: Scenario, failure: { fault: EngineFault; position: number; times: number } | null) {
  const { platform: direct, cluster, world, helpers } = await startFakeCluster([member]);
  world.isServerFirstProcess = scenario.isServerFirstProcess === true;
  const api = await startFaultyApi(() => connect(Number(new URL(cluster.server).port), '127.0.0.1'));
  onTestFinished(api.close);
  const platform = await connectKubernetes(addressOf(await selectTarget({ kubeconfig: api.kubeconfig }, {})), {});
  onTestFinished(platform.close);

  const isOfDrill = (kind: string): boolean => /pods|reviews|\/api$/.test(kind) && kind !== 'WATCH pods';
  const earlierCount = api.requests.length;
  const injected = failure && api.inject({ ...failure, skip: failure.position, match: isOfDrill });
  const injector = (await platform.faults?.open()) as FaultInjector;
  let undo: readonly PlatformUndo[] = [];

  async function inject(): Promise<void> {
    const prepared = await injector.prepare({
      fault: scenario.fault,
      target: { name: 'db-0', system: 'postgres', containerId },
      project: 'default',
      hostTargets: [containerId],
      dataTargets: [containerId],
      maxMs: 60_000,
      findPeers: async () => [{ address: '10.0.0.2', mac: null }],
      listMembers: () => [],
      signal: new AbortController().signal,
    });
    undo = prepared.undo;
    await (await prepared.inject()).confirmed;
  }
  const heal = (healer: FaultInjector) => Promise.all(undo.map((step) => healer.undo(step, 'default')));
  const isBroken = (): boolean => world.isFrozen || world.hasRules || helpers().length > 0;

  await (failure === null ? inject() : inject().catch(expectExplained));
  const claimsHealed = await heal(injector).then(() => true, expectExplained);
  const requests = api.requests.slice(earlierCount).filter(isOfDrill);
  const label = JSON.stringify({ name: scenario.name, ...failure, requests });
  if (injected !== null) expect(injected.hits(), label).toBeGreaterThan(0);
  if (claimsHealed) expect(isBroken(), label).toBe(false);

  await heal((await direct.faults?.open()) as FaultInjector);
  expect(isBroken(), label).toBe(false);
  return requests;
}

async function checkScenario(scenario: Scenario, fault: EngineFault, requests: readonly string[]): Promise<void> {
  expect(requests.length).toBeGreaterThan(0);

  const failures = [1, Infinity].flatMap((times) => requests.map((_, position) => ({ fault, position, times })));
  await Promise.all(failures.map((failure) => runDrill(scenario, failure)));
}

// The cases run at once, because most of their time is spent waiting for timeouts.
test.each(engineFaults)(
  'every fault is healed after "%s" at any request, once or for good',
  async (fault) => {
    // The undisturbed drills run alone. Among the others, one could time out and repeat a request, which would count.
    const usualRequests = new Map<Scenario, readonly string[]>();
    for (const scenario of scenarios) usualRequests.set(scenario, await runDrill(scenario, null));
    await Promise.all([...usualRequests].map(([scenario, requests]) => checkScenario(scenario, fault, requests)));
  },
  600_000,
);
