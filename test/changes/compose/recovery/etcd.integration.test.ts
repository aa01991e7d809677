/** The printed way back for an ordinary etcd cluster of which one member has kept its data. */
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../helpers/stack.ts';
import { createProject } from '../own-project.ts';

const members = ['etcd1', 'etcd2', 'etcd3'];
const emptied = ['etcd1', 'etcd2'];
const withinMs = 60_000;

function defineProject(joining: readonly string[]): object {
  const defineMember = (name: string) => ({
    image: 'paws-top/etcd',
    command: ['etcd'],
    environment: {
      ETCD_NAME: name,
      ETCD_DATA_DIR: '/var/lib/etcd/data',
      ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
      ETCD_LISTEN_PEER_URLS: 'http://0.0.0.0:2380',
      ETCD_ADVERTISE_CLIENT_URLS: `http://${name}:2379`,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${name}:2380`,
      ETCD_INITIAL_CLUSTER: members.map((member) => `${member}=http://${member}:2380`).join(),
      ETCD_INITIAL_CLUSTER_STATE: joining.includes(name) ? 'existing' : 'new',
      NO_PROXY: '*',
    },
    volumes: [`${name}:/var/lib/etcd`],
  });
  return {
    services: Object.fromEntries(members.map((name) => [name, defineMember(name)])),
    volumes: Object.fromEntries(members.map((name) => [name, null])),
  };
}

test('the last write before a crash survives the loss of two volumes', { timeout: 300_000 }, async () => {
  const project = createProject({ 'compose.yaml': defineProject([]) });
  onTestFinished(project.remove, 120_000);
  async function expectKeyOnAll(): Promise<void> {
    for (const member of members) {
      const read = () => project.exec(member, 'etcdctl', 'get', 'key', '--print-value-only');
      expect(await eventually(read, withinMs)).toBe('kept');
    }
  }

  await project.compose('up -d');
  // A member cannot join a cluster that crashed in its first seconds, before it had agreed on its version.
  const readLog = async () => (await project.compose('logs etcd3')).stdout;
  await eventually(async () => expect(await readLog()).toContain('set initial cluster version'), withinMs);
  await eventually(() => project.exec('etcd1', 'etcdctl', 'put', 'key', 'kept'), withinMs);
  await expectKeyOnAll();
  await project.compose('kill');
  await project.compose(`rm --force ${emptied.join(' ')}`);
  await execa('docker', ['volume', 'rm', ...emptied.map((name) => `${project.name}_${name}`)]);

  const advice = 'start etcd3, set initial-cluster-state to existing for etcd1 and etcd2';
  expect(await project.paws('up . --yes')).toMatchObject({ code: 1, stderr: expect.stringContaining(advice) });
  await project.compose('start etcd3');
  project.write('compose.yaml', defineProject(emptied));
  const { code, stderr } = await project.paws('up . --yes');
  expect(code, stderr).toBe(0);
  await expectKeyOnAll();
});

test('up fails if a member reports that there is no quorum', { timeout: 300_000 }, async () => {
  const project = createProject({ 'compose.yaml': defineProject([]) });
  onTestFinished(project.remove, 120_000);
  await project.compose('up -d');
  await eventually(() => project.exec('etcd1', 'etcdctl', 'put', 'key', 'kept'), withinMs);
  // The engine still reports these containers as running, so the plan has nothing to repair.
  await project.compose('kill --signal SIGSTOP etcd2 etcd3');
  const readStatus = () => project.exec('etcd1', 'etcdctl', 'endpoint', 'status', '--write-out', 'json');
  await eventually(async () => expect(await readStatus()).toContain('no leader'), withinMs);

  const { code, stderr } = await project.paws('up . --yes');
  expect(code, stderr).toBe(1);
  expect(stderr).toContain('etcd has a quorum');
});
