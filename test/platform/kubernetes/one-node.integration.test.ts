// @module-tag heavy
// @module-tag slow

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pollOptions, setUpCluster, writeKubeconfig } from './session.ts';

const shop = setUpCluster({ nodeNames: ['node1'], images: ['paws-top/patroni'] })('shop');

beforeAll(async () => {
  await shop.kubectl('create namespace shop');
  const start = `[ -d $PGDATA ] || initdb -N -A trust; exec postgres -c 'listen_addresses=*'`;
  const container = {
    name: 'postgres',
    image: 'paws-top/patroni',
    imagePullPolicy: 'Never',
    command: ['sh', '-c', start],
    env: [{ name: 'PGDATA', value: '/pgdata/cluster' }],
    volumeMounts: [
      { name: 'data', mountPath: '/pgdata' },
      { name: 'time', mountPath: '/etc/localtime', readOnly: true },
    ],
  };
  const volumes = [
    { name: 'data', emptyDir: {} },
    { name: 'time', hostPath: { path: '/etc/localtime' } },
  ];
  const labels = { app: 'db' };
  const template = { metadata: { labels }, spec: { containers: [container], volumes } };
  const spec = { serviceName: 'db', selector: { matchLabels: labels }, template };
  await shop.apply({ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec });
});

test('a database in an emptyDir is not deleted, although its pod has another volume', async () => {
  await expect.poll(async () => (await shop.status()).postgres?.leader, pollOptions).toBe('db-0');
  const readUid = () => shop.kubectl('get pod db-0 -o jsonpath={.metadata.uid}');
  const uid = await readUid();
  expect(await shop.drill('postgres-primary-delete')).toMatchObject({
    verdict: 'not-run',
    codes: ['precondition.volatile-data'],
  });
  expect(await readUid()).toBe(uid);
});

test("a credential plugin's token serves the API and the tunnel to the database, after one run", async () => {
  const { users } = JSON.parse(readFileSync(await shop.loginAs('connect'), 'utf8'));
  const apiVersion = 'client.authentication.k8s.io/v1';
  const credential = JSON.stringify({ apiVersion, kind: 'ExecCredential', status: users[0].user });
  const plugin = join(shop.cluster().folder, 'log-in');
  writeFileSync(plugin, `#!/bin/sh\necho run >>"$0.runs"\necho '${credential}'\n`, { mode: 0o755 });
  const exec = { apiVersion, command: './log-in', interactiveMode: 'Never' };

  const report = await shop.status('--wait --timeout 150', writeKubeconfig(shop.cluster(), 'plugin', { exec }));
  expect(report).toMatchObject({ verdict: { level: 'ok' }, postgres: { leader: 'db-0' } });
  expect(readFileSync(`${plugin}.runs`, 'utf8')).toBe('run\n');
});

test('a crash of the server is measured without data loss, and its log shows the recovery', async () => {
  await shop.waitUntilOk();
  const report = await shop.drill('postgres-primary-crash');
  expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true, systems: [{ writes: { lost: 0 } }] });
  expect((await shop.run('logs db-0 --no-follow')).stdout).toContain('automatic recovery in progress');
});
