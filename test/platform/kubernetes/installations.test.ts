import { expect, test } from 'vitest';
import { findMemberByAddress } from '../../../source/base/members.ts';
import { readDoctorFacts } from '../../../source/doctor/doctor-facts.ts';
import { findDrill } from '../../../source/drills/plan/choose.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import { helperPod } from '../../../source/platform/kubernetes/faults/helper-pods.ts';
import { selectFaultOffer } from '../../../source/platform/kubernetes/faults/kinds.ts';
import { toContainerDetails } from '../../../source/platform/kubernetes/pods.ts';
import { readStatus } from '../../../source/platform/kubernetes/status/status.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { alteredFacts, findingsOfCheck } from '../../doctor/healthy.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { startFakeCluster } from './fake-cluster.ts';
import { type Contents, container, fakeNamespace, instanceOf, metadata, pod } from './objects.ts';

const instance = (name: string, role: string) =>
  pod(name, { labels: { 'cnpg.io/cluster': 'db', 'cnpg.io/podRole': 'instance', 'cnpg.io/instanceRole': role } });
const problemsOf = (contents: Contents) =>
  readStatus(fakeNamespace(contents), true).problems.map(({ level, code }) => `${level} ${code}`);

test("a primary's budget blocks every drain only if no standby can take over", () => {
  const spec = { minAvailable: 1, selector: { matchLabels: { 'cnpg.io/instanceRole': 'primary' } } };
  const status = { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 };
  const budgets = [{ metadata: metadata('db-primary'), spec, status }];
  const primary = instance('db-1', 'primary');
  expect(problemsOf({ pods: [primary], budgets })).toEqual(['degraded containers.drain-blocked']);
  expect(problemsOf({ pods: [primary, instance('db-2', 'replica')], budgets })).toEqual([]);
});

test("CloudNativePG's Pooler is said to be unwatched", () => {
  const labels = { 'cnpg.io/cluster': 'db', 'cnpg.io/podRole': 'pooler', 'cnpg.io/poolerName': 'rw' };
  const pooler = pod('rw-x7', { labels, containers: [container('pgbouncer', 'pgbouncer:1.24')] });
  expect(problemsOf({ pods: [instance('db-1', 'primary'), pooler] })).toEqual(['ok containers.not-watched']);
});

test("a Sentinel's configuration need not outlive its pod, where a script or an operator supplies the master", async () => {
  const { platform } = await startFakeCluster([]);
  const onCluster = await readDoctorFacts({
    host: platform.address,
    env: {},
    project: null,
    connect: async () => platform,
    stackState: async () => null,
    compose: () => Promise.reject(new Error('a cluster has no Compose file')),
  });
  const onDocker = alteredFacts(({ containers }) => {
    for (const details of containers) details.mounts = [];
  });

  const { hasChangingAddresses = false } = onCluster;
  expect(findingsOfCheck('sentinel.config-lost', onDocker).map(({ level }) => level)).toEqual(['down', 'down', 'down']);
  expect(findingsOfCheck('sentinel.config-lost', { ...onDocker, hasChangingAddresses })).toEqual([]);
});

test.each([
  ['redis-0.headless.db.svc.cluster.local', true],
  ['redis-0.headless.db.svc.k8s.example.com:6379', true],
  ['redis-0.headless.db.svc.cluster.local.', true],
  ['redis-0.headless.other.svc.k8s.example.com', false],
])('whether %s names the pod: %s', (address, isFound) => {
  const { networks } = toContainerDetails(
    instanceOf(pod('redis-0', { subdomain: 'headless' })),
    { argv: [], env: {} },
    'db',
    [],
  );
  expect(findMemberByAddress([{ name: 'redis-0', aliases: networks[0]?.aliases ?? [] }], address) !== null).toBe(
    isFound,
  );
});

test.each([
  [{ containers: [container('db', 'db', { securityContext: { runAsUser: 1_000_650_000 } })] }, 1_000_650_000],
  [{ securityContext: { runAsUser: 26 } }, 26],
  [{ securityContext: { runAsUser: 0 } }, 65_534],
  [{}, 65_534],
])('a helper runs as a user that the namespace admits (%#)', (spec, user) => {
  const helper = helperPod({
    name: 'helper',
    beside: pod('db-0', spec),
    image: { image: 'db', imagePullPolicy: 'Never' },
    command: [],
    seconds: 1,
  });
  expect(helper).toMatchObject({
    spec: { containers: [{ securityContext: { runAsUser: user, runAsNonRoot: true } }] },
  });
});

test.each(['redis-master-kill', 'patroni-leader-kill', 'etcd-leader-kill'])('%s is called a freeze', (id) => {
  const healthy = healthySnapshot();
  const snapshot = { ...healthy, engine: { ...healthy.engine, faults: selectFaultOffer(false) } };
  const state = { snapshot, report: assessSnapshot(snapshot) };
  const { drill } = planDrill(findDrill(id, state), state, emptyDrillFacts);
  expect(drill.does).toMatch(/^Freezes (?!.*SIGKILL)/);
  expect(planDrill(drill, state, emptyDrillFacts).drill.does).toBe(drill.does);
});

test("the prediction for a deleted pod allows for its hook, and a freeze's does not", () => {
  const healthy = healthySnapshot();
  const minMsOf = (id: string, hook: object) => {
    const containers = healthy.containers.map((row) => ({ ...row, ...hook }));
    const snapshot = { ...healthy, containers, engine: { ...healthy.engine, faults: selectFaultOffer(false) } };
    const state = { snapshot, report: assessSnapshot(snapshot) };
    return planDrill(findDrill(id, state), state, emptyDrillFacts).predictions.redis?.minMs;
  };
  expect(minMsOf('redis-master-delete', {})).toBeGreaterThan(0);
  expect(minMsOf('redis-master-delete', { hasStopHook: true })).toBe(0);
  expect(minMsOf('redis-master-kill', { hasStopHook: true })).toBeGreaterThan(0);
});
