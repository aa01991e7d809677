import { beforeAll, expect } from 'vitest';
import { etcdCluster } from '../helpers/etcd-services.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { eventually } from '../helpers/stack.ts';
import { runAdvisedAction, testRiskyFix, waitForRepair } from './follow.ts';

const project = 'advice-etcd';
// The image's own start script would rejoin the cluster without any advice.
const services = etcdCluster((name) => ({
  image: 'paws-top/etcd',
  command: ['etcd'],
  volumes: [`${name}:/var/lib/etcd`],
}));
const volumes = { e1: {}, e2: {}, e3: {} };
const { compose } = foreignStackForFile(project, { 'compose.yaml': JSON.stringify({ services, volumes }) });

const runIn = (service: string, command: string) => compose('exec', '-T', service, 'sh', '-ec', command);
const readOrder = (service: string) => runIn(service, 'etcdctl get order --consistency s --print-value-only');

beforeAll(async () => {
  await waitForRepair('--project', project);
  await runIn('e1', 'etcdctl put order 42');
});

testRiskyFix('etcd.removeVoter', 'a voter that never started goes, and the others stay', async (waitForFix) => {
  // etcd refuses a new member until the others have been connected for 5 s.
  await eventually(() => runIn('e1', 'etcdctl member add e4 --peer-urls=http://127.0.0.1:2390'), 30_000);

  const { commands } = await waitForFix('status', '--project', project);
  for (const command of commands) await runIn('e1', command);

  await waitForRepair('--project', project);
  for (const service of Object.keys(services)) expect(await readOrder(service)).toBe('42\n');
});

testRiskyFix('etcd.rejoin', 'a member that lost its data gets the keys back', async (waitForFix) => {
  await compose('stop', 'e3');
  await compose('run', '--rm', 'e3', 'rm', '-r', '/var/lib/etcd/data');
  await compose('start', 'e3');

  await runAdvisedAction(await waitForFix('status', '--project', project), project, 'e3');

  await waitForRepair('--project', project);
  expect(await readOrder('e3')).toBe('42\n');
});
