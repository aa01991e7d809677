import { describe, expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { DisruptionBudget, Labels, Pod } from '../../../source/platform/kubernetes/objects.ts';
import { readStatus } from '../../../source/platform/kubernetes/status/status.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { orchestratorReasons } from '../../../source/stack/orchestrator.ts';
import { healthySnapshot, silent, withChanges, withMemberStatus } from '../../helpers/snapshots.ts';
import {
  type Contents,
  container,
  exit,
  fakeNamespace,
  metadata,
  node,
  type PodOptions,
  pod,
  service,
  slice,
  statefulSet,
  waiting,
} from './objects.ts';

type System = 'patroni' | 'redis' | 'etcd';
const shape = { backend: false, patroniLeader: 'patroni1', syncStandbys: ['patroni2'], etcdLeader: 'etcd1' };
const base = healthySnapshot({}, shape);

/** The pods of a system's members in `base`, where the first one is the leader. */
const members = (system: System, options: (index: number) => PodOptions = () => ({})): Pod[] =>
  [0, 1, 2].map((index) =>
    pod(`paws-${system}${index + 1}-1`, {
      ...{ owner: 'StatefulSet/db', ip: `10.0.0.${index}`, nodeName: `node${index}` },
      ...options(index),
    }),
  );

function reasonsOf(contents: Contents, snapshot: Snapshot = base, canForward = true) {
  const orchestrator = readStatus(fakeNamespace(contents), canForward);
  const containers = snapshot.containers.map((row) => {
    const host = contents.pods.find((each) => each.metadata.name === row.name)?.spec.nodeName;
    return host === undefined ? row : { ...row, host };
  });
  const { reasons } = assessSnapshot({ ...snapshot, containers, engine: { ...snapshot.engine, orchestrator } }).verdict;
  return reasons.filter(({ code }) => /^(containers|engine)\./.test(code));
}
const codesOf = (...args: Parameters<typeof reasonsOf>): string[] =>
  reasonsOf(...args).map(({ code, level }) => code.replace('containers.', '') + (level === 'down' ? ' (down)' : ''));

/** Adds a copy of the Patroni cluster, whose members are named `other1` to `other3`. */
function withSecondCluster(): Snapshot {
  const copy = <T>(rows: T): T =>
    JSON.parse(
      JSON.stringify(rows)
        .replace(/patroni(?=\d)/g, 'other')
        .replaceAll('"scope":"paws"', '"scope":"other"')
        .replaceAll('172.28.2.', '172.28.9.'),
    );
  const own = base.containers.filter(({ role }) => role === 'patroni');
  const patroni = base.patroni ?? [];
  return { ...base, patroni: [...patroni, ...copy(patroni)], containers: [...base.containers, ...copy(own)] };
}
const others = (pods: readonly Pod[], labels: Labels = {}): Pod[] =>
  pods.map((each, index) =>
    pod(`paws-other${index + 1}-1`, {
      ...{ ip: `10.0.9.${index}`, nodeName: each.spec.nodeName ?? '' },
      labels: { ...each.metadata.labels, ...labels },
    }),
  );

const to = (name: string, ...indexes: number[]) =>
  slice(
    name,
    indexes.map((index) => ({ addresses: [`10.0.0.${index}`] })),
  );

const spilo = { application: 'spilo', 'cluster-name': 'acid' };
const crunchy = {
  'postgres-operator.crunchydata.com/cluster': 'hippo',
  'postgres-operator.crunchydata.com/instance': 'a',
};
const stackGres = { app: 'StackGresCluster', 'stackgres.io/cluster-name': 'sg' };
const cnpg = { 'cnpg.io/cluster': 'pg', 'cnpg.io/podRole': 'instance' };
const bitnami = { 'app.kubernetes.io/name': 'redis', 'app.kubernetes.io/instance': 'cache' };
const labelled = (system: System, labels: Labels, leader: Labels, count = 1): Pod[] =>
  members(system, (index) => ({ labels: { ...labels, ...(index < count && leader) } }));
const zalando = labelled('patroni', spilo, { 'spilo-role': 'master' });

describe.each<[string, System, string, Labels, Labels, boolean]>([
  ['Zalando on Endpoints', 'patroni', 'acid', spilo, { 'spilo-role': 'master' }, false],
  ['Zalando on ConfigMaps', 'patroni', 'acid', spilo, { 'spilo-role': 'master' }, true],
  ['Crunchy', 'patroni', 'hippo-ha', crunchy, { 'postgres-operator.crunchydata.com/role': 'master' }, false],
  ['Percona', 'patroni', 'hippo-ha', crunchy, { 'postgres-operator.crunchydata.com/role': 'primary' }, false],
  ['StackGres', 'patroni', 'sg', stackGres, { role: 'primary' }, false],
  ['CloudNativePG', 'patroni', 'pg-rw', cnpg, { 'cnpg.io/instanceRole': 'primary' }, true],
  ['Patroni without an operator', 'patroni', 'main', { 'cluster-name': 'main' }, { role: 'primary' }, false],
  ['Bitnami', 'redis', 'cache-redis-master', bitnami, { isMaster: 'true' }, true],
  ['OT-Container-Kit', 'redis', 'cache-master', { app: 'cache' }, { 'redis-role': 'master' }, true],
  [
    'Spotahome',
    'redis',
    'rfrm-cache',
    { 'app.kubernetes.io/name': 'cache' },
    { 'redisfailovers-role': 'master' },
    true,
  ],
])('the layout of %s', (_, system, name, labels, leader, hasSelector) => {
  const services = [service(name, hasSelector ? { selector: { ...labels, ...leader } } : {})];
  const pods = labelled(system, labels, leader);

  test('is reported unless its Service points at the leader alone', () => {
    expect([[0], [], [1], [0, 1]].map((each) => codesOf({ pods, services, slices: [to(name, ...each)] }))).toEqual([
      [],
      ['service-empty (down)'],
      ['service-not-leader (down)'],
      ['service-not-leader'],
    ]);
  });

  test('is reported if two pods are labelled as the leader', () => {
    expect(codesOf({ pods: labelled(system, labels, leader, 2) })).toEqual(['two-primary-labels']);
  });
});

describe('a Service', () => {
  const pods = zalando;
  const services = [service('acid')];

  test('that is not meant for the leader is ignored', () => {
    const unrelated = [
      service('acid-repl', { selector: { ...spilo, 'spilo-role': 'replica' } }),
      service('acid-config', { clusterIPs: ['None'] }),
      service('acid-redis-ha', { selector: spilo }),
      service('acid-announce-1', { selector: { 'statefulset.kubernetes.io/pod-name': 'paws-patroni2-1' } }),
    ];
    expect(
      codesOf({ pods, services: unrelated, slices: [to('acid-repl', 1, 2), to('acid-redis-ha', 0, 1, 2)] }),
    ).toEqual([]);
  });

  test('may lead to another Service, by name (StackGres) or by address (Crunchy)', () => {
    expect(codesOf({ pods, services: [service('acid-primary', { type: 'ExternalName' })] })).toEqual([]);
    const slices = [slice('acid-primary', [{ addresses: ['10.96.0.7'] }])];
    expect(codesOf({ pods, services: [service('acid-primary')], slices })).toEqual([]);
  });

  test("of Zalando's pooler is ignored, although it and its pods have the leader's label", () => {
    const labels = { 'cluster-name': 'acid', 'connection-pooler': 'acid-pooler', 'spilo-role': 'master' };
    const poolers = [7, 8].map((index) => pod(`acid-pooler-${index}`, { labels, ip: `10.0.0.${index}` }));
    const own = service('acid-pooler', { selector: { 'connection-pooler': 'acid-pooler' } }, labels);
    const slices = [to('acid', 0), to('acid-pooler', 7, 8)];
    expect(codesOf({ pods: [...pods, ...poolers], services: [...services, own], slices })).toEqual([]);
  });

  test.each([
    ['is not ready', { addresses: ['10.0.0.0'], conditions: { ready: false, serving: false } }, 1],
    ['is terminating but still serves', { addresses: ['10.0.0.0'], conditions: { ready: false, serving: true } }, 0],
    ["has the leader's former address", { addresses: ['10.0.0.99'], targetRef: { name: 'paws-patroni1-1' } }, 1],
  ])('whose endpoint %s', (_, endpoint, count) => {
    const codes = codesOf({ pods, services, slices: [slice('acid', [endpoint])] });
    expect(codes).toEqual(Array(count).fill('service-empty (down)'));
  });

  test('with a mistyped selector is matched by its name', () => {
    const mistyped = service('acid', { selector: { application: 'spillo', 'spilo-role': 'master' } });
    expect(codesOf({ pods, services: [mistyped], slices: [slice('acid')] })).toEqual(['service-empty (down)']);
  });

  test('is not judged while the leader does not answer', () => {
    expect(codesOf({ pods, services }, withChanges(base, silent('patroni1')))).toEqual([]);
  });

  test("is compared with its own cluster's leader", () => {
    const both = {
      pods: [...pods, ...others(pods, { 'cluster-name': 'other' })],
      services: [...services, service('other')],
    };
    const codes = (address: string) =>
      codesOf({ ...both, slices: [to('acid', 0), slice('other', [{ addresses: [address] }])] }, withSecondCluster());
    expect(codes('10.0.9.0')).toEqual([]);
    expect(codes('10.0.0.0')).toEqual(['service-not-leader (down)']);
  });
});

describe('placement', () => {
  const on = (system: System, hosts: string, options: PodOptions = {}): Pod[] =>
    members(system, (index) => ({ nodeName: `node${hosts[index]}`, ...options }));
  const nodesIn = (zones: string) =>
    [...zones].map((zone, index) => node(`node${index}`, zone === '-' ? undefined : zone));

  test.each([
    ['012', '---', []],
    ['001', '---', ['same-node']],
    ['000', '---', ['same-node']],
    ['000', '--', ['same-node']],
    ['001', '--', []],
    ['000', 'a', []],
    ['012', 'abc', []],
    ['012', 'aaa', []],
    ['012', 'aab', []],
    ['012', 'aaab', ['same-zone']],
    ['012', 'aabc', ['same-zone']],
  ])('of etcd on the nodes %s, in the zones %s', (hosts, zones, codes) => {
    expect(codesOf({ pods: on('etcd', hosts), nodes: nodesIn(zones) })).toEqual(codes);
  });

  test('counts a tainted node only if the pods tolerate it', () => {
    const taints = [{ key: 'dedicated', value: 'db', effect: 'NoSchedule' }];
    const nodes = [node('node0'), node('node1', undefined, taints), node('node2', undefined, taints)];
    const codes = (value: string) =>
      codesOf({ pods: on('etcd', '000', { tolerations: [{ key: 'dedicated', value }] }), nodes });
    expect([codes('db'), codes('gpu')]).toEqual([['same-node'], []]);
  });

  test('is judged without the permission to read nodes', () => {
    expect(codesOf({ pods: on('etcd', '000'), forbidden: ['nodes'] })).toEqual(['same-node']);
  });

  test('is reported for each cluster', () => {
    const pods = on('patroni', '000');
    const reasons = reasonsOf({ pods: [...pods, ...others(pods)], nodes: nodesIn('---') }, withSecondCluster());
    expect(reasons.map(({ code, cluster }) => [code, cluster]).toSorted()).toEqual([
      ['containers.same-node', 'other'],
      ['containers.same-node', 'paws'],
    ]);
  });

  test('of a sharded Redis Cluster is reported only if all members are in one place', () => {
    const report = assessSnapshot(base);
    const redis = report.redis && { ...report.redis, canLose: 1, master: null, masters: ['redis1', 'redis2'] };
    const orchestrator = readStatus(fakeNamespace({ pods: [], nodes: nodesIn('---') }), true);
    const count = (hosts: string): number => {
      const containers = base.containers
        .filter(({ role }) => role === 'redis')
        .map((row, index) => ({ ...row, host: `node${hosts[index]}` }));
      return orchestratorReasons(
        { ...base, containers, engine: { ...base.engine, orchestrator } },
        { ...report, redis },
      ).length;
    };
    expect([count('001'), count('000')]).toEqual([0, 1]);
  });

  test('leaves out a standalone Redis server', () => {
    const snapshot = withChanges(
      base,
      withMemberStatus('redis', 'redis1', ({ replicas }) => ({ replicas: replicas.slice(0, 1) })),
      withMemberStatus('redis', 'redis3', () => ({
        role: 'master' as const,
        masterAddress: null,
        link: null,
        replicationIds: ['1'],
      })),
      ...[1, 2, 3].map((number) =>
        withMemberStatus('sentinel', `sentinel${number}`, ({ masters }) => ({
          masters: masters.map((master) => ({ ...master, replicas: master.replicas.slice(0, 1) })),
        })),
      ),
    );
    const codes = (hosts: string) => codesOf({ pods: on('redis', hosts), nodes: nodesIn('---') }, snapshot);
    expect([codes('010'), codes('001')]).toEqual([[], ['same-node']]);
  });
});

describe('a disruption budget', () => {
  const budget = (name: string, spec: DisruptionBudget['spec'], desiredHealthy: number, expectedPods: number) => ({
    metadata: metadata(name),
    spec,
    status: { desiredHealthy, expectedPods, currentHealthy: expectedPods, disruptionsAllowed: 0 },
  });
  const all = { selector: { matchLabels: spilo } };
  const leader = { selector: { matchLabels: { ...spilo, 'spilo-role': 'master' } }, minAvailable: 1 };
  const byExpression = { selector: { matchExpressions: [{ key: 'spilo-role', operator: 'In', values: ['master'] }] } };

  test.each([
    ['allows one eviction', [budget('a', all, 2, 3)], []],
    ['allows none', [budget('a', all, 3, 3)], ['drain-blocked']],
    ['requires every pod by number', [budget('a', { ...all, minAvailable: 3 }, 3, 3)], ['drain-blocked']],
    ['covers only the leader', [budget('a', leader, 1, 1)], []],
    ['covers only the leader by an expression', [budget('a', byExpression, 1, 1)], []],
    ['covers other pods', [budget('a', { selector: { matchLabels: { app: 'web' } } }, 2, 2)], []],
    ['overlaps another', [budget('a', all, 2, 3), budget('b', leader, 1, 1)], ['drain-blocked']],
  ])('that %s', (_, budgets, codes) => {
    expect(codesOf({ pods: zalando, budgets })).toEqual(codes);
  });

  test('is not blamed while a pod is being replaced', () => {
    const pods = [0, 1].map((index) => pod(`acid-${index}`, { labels: spilo }));
    const codes = (replicas: number) =>
      codesOf({
        pods,
        sets: [statefulSet('acid', replicas, pods[0] as Pod)],
        budgets: [budget('a', { ...all, minAvailable: 2 }, 2, 2)],
      });
    expect([codes(3), codes(2)]).toEqual([[], ['drain-blocked']]);
  });

  test("for CloudNativePG's replicas is not blamed while one has no role yet", () => {
    const replica = { ...cnpg, 'cnpg.io/instanceRole': 'replica' };
    const pods = [pod('pg-2', { labels: replica }), pod('pg-3', { labels: cnpg, container: { ready: false } })];
    const budgets = [budget('pg', { selector: { matchLabels: replica }, minAvailable: 1 }, 1, 1)];
    expect(codesOf({ pods, budgets })).toEqual([]);
  });
});

describe('a pod', () => {
  const unschedulable = {
    type: 'PodScheduled',
    status: 'False',
    message: '0/3 nodes are available: 3 Insufficient cpu.',
  };
  const pending = (status: PodOptions['container'] = {}): PodOptions => ({
    status: { phase: 'Pending' },
    container: status,
  });
  const restarted = (seconds: number, reason?: string) => ({ restartCount: 3, lastState: exit(seconds, reason) });
  const looping = waiting('CrashLoopBackOff', restarted(5));

  test.each<[string, PodOptions, string[]]>([
    ['runs', {}, []],
    ['cannot be scheduled', { status: { phase: 'Pending', conditions: [unschedulable] } }, ['pending']],
    ['is being created', pending(waiting('ContainerCreating')), []],
    ['lacks its image', pending(waiting('ImagePullBackOff')), ['pending']],
    ['lacks a Secret', pending(waiting('CreateContainerConfigError')), ['pending']],
    [
      'was evicted',
      { status: { phase: 'Failed', reason: 'Evicted' }, container: { ...restarted(9), state: exit(1) } },
      ['pod-failed'],
    ],
    ['waits in a back-off', { container: looping }, ['crash-loop']],
    ['exits again soon', { container: { ...restarted(20), state: exit(1) } }, ['crash-loop']],
    ['exits for the first time', { container: { state: exit(1) } }, []],
    ['exits a day after its last restart', { container: { ...restarted(86_400), state: exit(1) } }, []],
    ['starts after a reboot of its node', { container: waiting('PodInitializing', restarted(30, 'Unknown')) }, []],
    ['runs again', { container: restarted(5) }, []],
    ['is being deleted', { container: looping, metadata: { deletionTimestamp: '2026-01-15T21:04:11Z' } }, []],
    ['loops out of memory', { container: waiting('CrashLoopBackOff', restarted(900, 'OOMKilled')) }, ['oom-killed']],
    ['was just OOM-killed', { container: restarted(10, 'OOMKilled') }, ['oom-killed']],
    ['was OOM-killed an hour ago', { container: restarted(3_600, 'OOMKilled') }, []],
  ])('that %s', (_, options, codes) => {
    expect(codesOf({ pods: [pod('db-0', options)] })).toEqual(codes);
  });

  test('is reported with the cause', () => {
    const textOf = (options: PodOptions) => reasonsOf({ pods: [pod('db-0', options)] })[0]?.text;
    const containers = [container('redis', 'redis:8', { resources: { limits: { memory: '64Mi' } } })];
    const init = {
      name: 'init',
      ready: false,
      restartCount: 3,
      ...waiting('CrashLoopBackOff', restarted(5, 'OOMKilled')),
    };
    expect(textOf({ containers, container: restarted(1, 'OOMKilled') })).toContain('64');
    expect(textOf({ status: { phase: 'Pending', conditions: [unschedulable] } })).toContain('Insufficient cpu');
    expect(textOf({ status: { phase: 'Pending', initContainerStatuses: [init] } })).toContain('OOMKilled');
  });
});

test.each([
  ['[]', 'pg-1', []],
  ['["pg-2"]', 'pg-1', ['fenced']],
  ['["*"]', 'pg-1', ['fenced']],
  ['', 'pg-2', ['primary-changing']],
  ['', 'pending', ['primary-changing']],
])('CloudNativePG with the fenced instances %j and the target %s', (fenced, targetPrimary, codes) => {
  const cluster = {
    metadata: { ...metadata('pg'), annotations: { 'cnpg.io/fencedInstances': fenced } },
    spec: {},
    status: { currentPrimary: 'pg-1', targetPrimary },
  };
  expect(codesOf({ pods: [], postgresClusters: [cluster] })).toEqual(codes);
});

test('a lost node is reported only if it runs a pod of the stack', () => {
  expect(codesOf({ pods: zalando, lostNodes: ['node2'] })).toEqual(['engine.node-lost']);
  expect(codesOf({ pods: zalando, lostNodes: ['node7'] })).toEqual([]);
});

test('a missing permission is reported instead of an empty Service', () => {
  expect(codesOf({ pods: zalando, services: [service('acid')], forbidden: ['slices'] })).toEqual([
    'engine.not-permitted',
  ]);
  expect(codesOf({ pods: zalando }, base, false)).toEqual(['engine.not-permitted']);
  expect(codesOf({ pods: zalando, forbidden: ['nodes'] })).toEqual([]);
});

test.each(['sets', 'services', 'slices', 'budgets', 'nodes'] as const)(
  'a failed watch of the %s is reported',
  (kind) => {
    expect(reasonsOf({ pods: zalando, failing: [kind] })).toMatchObject([
      { code: 'engine.watch-failed', level: 'unknown' },
    ]);
  },
);
