/** Failures of Kubernetes itself, problems of pods, and the operators' layouts. Takes about 8 minutes, as root. */
import { createPrivateKey, sign } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  bitnami,
  cloudNativePg,
  cnpgDefinition,
  cnpgStandbyScript,
  crunchy,
  patroniAccess,
  stackgres,
  zalando,
} from './layouts.ts';
import { pollOptions, print, type Session, setUpCluster, writeKubeconfig } from './session.ts';

const inNamespace = setUpCluster();

describe('failures of the cluster', { timeout: 400_000 }, () => {
  const paws = inNamespace('paws');
  beforeAll(async () => {
    expect(await paws.run('up')).toMatchObject({ code: 0 });
    return async () => void (await paws.run('down --volumes --yes-remote'));
  });
  /** Words with which the timeline would blame a member. */
  const blame = /refus\w+ connections|closes connections|→ (down|degraded)|no leader|lost its quorum/;

  async function follow(kubeconfig?: string) {
    const events = paws.open(['events', '--follow', '--since', '1s'], {
      rows: 300,
      columns: 240,
      ...(kubeconfig && { kubeconfig }),
    });
    await events.waitFor(/watching paws/, 60_000);
    return events;
  }

  test('a restart of the API server is shown as such, and blames no member', async () => {
    const events = await follow();
    await paws.cluster().control.sh('pkill -9 kube-apiserver');
    await events.waitFor(/lost connection to the Kubernetes API server/, 10_000);
    await paws.cluster().startApiServer();
    await events.waitFor(/reconnected to the Kubernetes API server/, 60_000);
    for (const system of ['etcd', 'redis', 'sentinel']) await events.waitFor(new RegExp(`${system} \\w+ → ok`), 60_000);
    print(events.screen().trim());
    expect(events.screen().split('reconnected')[0]).not.toMatch(blame);
    // Patroni may really fail over, because the API server is its DCS.
    expect(events.screen()).not.toMatch(/(etcd|redis)-\d.*(has not answered|did not answer within|refus\w+ conn)/);
    await paws.waitUntilOk();
  });

  test('a token that expires is named, and blames no member', async () => {
    const issued = JSON.parse(readFileSync(await paws.loginAs('connect'), 'utf8')).users[0].user.token;
    const [header, claims] = issued.split('.');
    // The API issues no token for less than 10 minutes, and accepts one for a minute after it has expired.
    const now = Math.floor(Date.now() / 1_000);
    const short = {
      ...JSON.parse(Buffer.from(claims, 'base64url').toString()),
      iat: now - 100,
      nbf: now - 100,
      exp: now - 48,
    };
    const body = `${header}.${Buffer.from(JSON.stringify(short)).toString('base64url')}`;
    const key = createPrivateKey(readFileSync(join(paws.cluster().folder, 'tokens.key')));
    const token = `${body}.${sign('sha256', Buffer.from(body), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
    const kubeconfig = writeKubeconfig(paws.cluster(), 'expiring', { token });
    const events = await follow(kubeconfig);
    await events.waitFor(/the token of user "admin" expired.*→ unknown/s, 60_000);
    print(events.screen().trim());
    expect(events.screen()).not.toMatch(blame);
    expect((await paws.status('', kubeconfig)).engine.code).toBe('not-permitted.kubernetes-credentials');
  });

  test.each([
    ['whose kubelet has died', 'pkill -9 -x kubelet'],
    ['that is cut off', 'iptables -I INPUT -i eth0 -j DROP; iptables -I FORWARD -j DROP'],
  ])('a node %s is named, and only its own members are in doubt', async (_, script) => {
    const { containers, patroni, redis, etcd } = await paws.waitUntilOk();
    const hostOf = (name: unknown) => containers.find((each) => each.name === name)?.host;
    const leaders = [patroni?.leader, redis?.master, etcd?.leader].map(hostOf);
    const node = ['node1', 'node2', 'node3'].find((name) => !leaders.includes(name)) ?? 'node1';
    const [events, machine] = [await follow(), paws.cluster().nodes[node]];
    const lostAt = Date.now();
    await machine?.sh(script);
    const shownAt = await events.waitFor(new RegExp(`node ${node} d(oes|id) not answer`), 30_000);
    const { reasons } = (await paws.status()).verdict;
    print(
      `${Math.round(shownAt - lostAt)} ms\n${events.screen().trim()}\n${reasons.map(({ text }) => text).join('\n')}`,
    );
    if (script.includes('kubelet')) await paws.cluster().startKubelet(node);
    else await machine?.sh('iptables -D INPUT -i eth0 -j DROP; iptables -D FORWARD -j DROP');
    expect(reasons.map(({ code }) => code)).toContain('engine.node-lost');
    expect(events.screen()).not.toMatch(/refus\w+ connections|closes connections|lost connection/);
    await paws.waitUntilOk();
  });

  test('Pending pods, crash loops, OOM kills and a budget that blocks drains are reported until they are gone', async () => {
    const pod = (name: string, script: string, spec: object = {}) => {
      const container = {
        name,
        image: 'paws-top/backend',
        imagePullPolicy: 'Never',
        command: ['bash', '-c', script],
        resources: { limits: { memory: '24Mi' } },
      };
      return {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, labels: { 'paws-top.system': 'backend', broken: 'yes' } },
        spec: { containers: [container], ...spec },
      };
    };
    await paws.apply(
      pod('waits', 'true', { nodeSelector: { disk: 'none' } }),
      pod('fails', 'exit 3'),
      pod('grows', 'x=x; while :; do x=$x$x; done'),
    );
    await paws.kubectl(['patch', 'pdb', 'etcd', '-p', '{"spec":{"maxUnavailable":0}}']);
    const expected = ['pending', 'crash-loop', 'oom-killed', 'drain-blocked'].map((code) => `containers.${code}`);
    await expect.poll(() => paws.codes(), pollOptions).toEqual(expect.arrayContaining(expected));
    expect((await paws.run('doctor')).stdout).toContain('containers.kubernetes');
    expect(await paws.drill('etcd-leader-evict')).toMatchObject({
      verdict: 'not-run',
      codes: ['precondition.refused'],
    });
    await paws.kubectl('delete pods -l broken');
    await paws.kubectl(['patch', 'pdb', 'etcd', '-p', '{"spec":{"maxUnavailable":1}}']);
    await paws.waitUntilOk();
  });
});

describe("the operators' layouts", { timeout: 400_000 }, () => {
  async function deploy(name: string, objects: readonly object[]): Promise<Session> {
    const session = inNamespace(name);
    await session.kubectl(`create namespace ${name}`);
    await expect.poll(() => session.kubectl('get serviceaccount default -o name'), pollOptions).not.toBe('');
    await session.apply(...objects);
    return session;
  }
  const remove = (session: Session) => session.kubectl('delete statefulsets,pods --all --now --wait=false');

  test('Zalando: passwords come from its Secret, and a wrong label or selector is found', async () => {
    const session = await deploy('zalando', [...patroniAccess, ...zalando()]);
    await session.waitUntilOk();
    const report = await session.drill('patroni-switchover');
    expect(report, report.why).toMatchObject({ verdict: 'passed', services: [{ service: 'acid', lost: 0 }] });
    await session.kubectl(`label --overwrite pod ${report.target} spilo-role=master`);
    await session.kubectl('set selector service acid application=spilo,cluster-name=acid,spilo-role=primary');
    await expect.poll(() => session.codes(), pollOptions).toContain('containers.service-empty');
    await remove(session);
  });

  test('Crunchy, Percona and StackGres share a namespace, and each is read with its own login', async () => {
    const session = await deploy('several', [
      ...patroniAccess,
      ...crunchy('hippo', 'master'),
      ...crunchy('percona', 'primary'),
      ...stackgres(),
    ]);
    await session.waitUntilOk();
    const { clusters = [] } = await session.status('', await session.loginAs('connect'));
    expect(clusters.map(({ name, verdict }) => `${name} ${verdict}`)).toEqual([
      'hippo-ha ok',
      'percona-ha ok',
      'sg ok',
    ]);
    await remove(session);
  });

  test('Bitnami: Redis as process 1 is frozen from a helper pod, and without a preStop hook a deletion loses writes', async () => {
    const session = await deploy('bitnami', bitnami());
    await session.waitUntilOk();
    const deleted = await session.drill('redis-master-delete');
    print(`without preStop: ${deleted.why}`);
    await session.waitUntilOk();
    const frozen = await session.drill('redis-master-pause');
    expect(frozen, frozen.why).toMatchObject({ verdict: 'passed', healed: true });
    expect(await session.runningHelpers()).toBe('');
    expect(deleted.verdict).toBe('failed');
    expect(deleted.systems[0]?.writes.lost).toBeGreaterThan(0);
    await remove(session);
  });

  test('CloudNativePG: a switchover is requested through the Cluster, whose operator this test plays', async () => {
    await inNamespace('default').apply(cnpgDefinition);
    await inNamespace('default').kubectl('wait crd/clusters.postgresql.cnpg.io --for condition=established');
    const session = await deploy('cnpg', cloudNativePg());
    const { kubectl } = session;
    const setStatus = (status: object) =>
      kubectl(['patch', 'cluster', 'pg', '--subresource=status', '--type=merge', '-p', JSON.stringify({ status })]);
    await setStatus({ currentPrimary: 'pg-1', targetPrimary: 'pg-1', instanceNames: ['pg-1', 'pg-2'] });
    await kubectl('wait pod --all --for condition=Ready');
    await expect
      .poll(async () => (await session.status()).postgres, pollOptions)
      .toMatchObject({ verdict: 'ok', leader: 'pg-1', manager: 'CloudNativePG', canLose: 1 });
    async function operate(): Promise<void> {
      await kubectl('wait cluster/pg --for jsonpath={.status.targetPrimary}=pg-2 --timeout 100s');
      await kubectl('exec pg-1 -- pg_ctl stop -m fast');
      await kubectl('label --overwrite pod pg-1 cnpg.io/instanceRole=replica');
      await kubectl('exec pg-2 -- pg_ctl promote');
      await kubectl('label --overwrite pod pg-2 cnpg.io/instanceRole=primary');
      await setStatus({ currentPrimary: 'pg-2' });
      await kubectl(['exec', 'pg-1', '--', 'bash', '-c', cnpgStandbyScript]);
    }
    const [report] = await Promise.all([session.drill('postgres-switchover'), operate()]);
    expect(report, report.why).toMatchObject({
      verdict: 'passed',
      systems: [{ leaderAfter: 'pg-2' }],
      services: [{ service: 'pg-rw', lost: 0 }],
    });
  });
});
