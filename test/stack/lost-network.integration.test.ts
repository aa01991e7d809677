import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { openMonitor } from '../../source/commands/open-monitor.ts';
import type { Report } from '../../source/model/report.ts';
import { createProject, server } from '../changes/compose/own-project.ts';
import { reserveAddresses } from '../helpers/addresses.ts';

const patience = { timeout: 90_000 };
const network = (...args: readonly string[]) => execa('docker', ['network', ...args]);

test('a server is down for as long as its client cannot reach it, although the tunnel can', async () => {
  const { subnetPrefix } = await reserveAddresses();
  const address = `${subnetPrefix}.3.1`;
  const cache = {
    image: 'paws-top/redis',
    entrypoint: ['redis-server', '--protected-mode', 'no', '--save', ''],
    command: [],
    healthcheck: { disable: true },
    networks: { default: { ipv4_address: address } },
  };
  const networks = { default: { ipam: { config: [{ subnet: `${subnetPrefix}.0.0/16` }] } } };
  const client = { ...server, image: cache.image, entrypoint: [], labels: { 'paws-top.system': 'none' } };
  const project = createProject({ 'compose.yaml': { services: { cache, client }, networks } });
  onTestFinished(project.remove);
  await project.compose('up -d');
  const ownNetwork = `${project.name}_default`;
  const container = `${project.name}-cache-1`;

  const flags = { host: undefined, cluster: undefined, project: project.name, readOnly: false, heartbeat: true };
  const monitor = openMonitor({ flags: { ...flags, interval: 1_000 }, env: process.env, isContinuous: true });
  onTestFinished(monitor.stop);
  monitor.start();
  const listWriteEvents = () => monitor.store.get()?.events.filter(({ code }) => /^redis\.(not-)?writable$/.test(code));
  const canClientWrite = () =>
    project.exec('client', 'timeout', '5', 'redis-cli', '-h', address, 'set', 'key', '1').then(
      (reply) => reply === 'OK',
      () => false,
    );

  async function expectOutage(kind: string): Promise<void> {
    const findLoss = () => monitor.store.get()?.snapshot.containers.find(({ name }) => name === container)?.networkLoss;
    await expect.poll(findLoss, patience).toMatchObject({ kind, declaredAddress: address });
    expect(await canClientWrite()).toBe(false);

    const { code, stdout } = await project.paws('status --json --heartbeat');
    const { verdict }: Report = JSON.parse(stdout);
    expect(code).toBe(2);
    expect(verdict.reasons.filter(({ system, cause }) => system === 'redis' && cause === undefined)).toMatchObject([
      { code: 'redis.network-lost', member: 'cache', mend: expect.stringContaining('paws-top up') },
    ]);
    expect(monitor.store.get()?.report.verdict.level).toBe('down');
    await expect.poll(listWriteEvents, patience).toMatchObject([{ code: 'redis.not-writable' }]);
  }

  await expect.poll(() => monitor.store.get()?.snapshot.heartbeat?.redis?.why, patience).toBeNull();
  await network('disconnect', ownNetwork, container);
  await expectOutage('network');

  await network('connect', ownNetwork, container);
  await expectOutage('address');

  await network('connect', 'bridge', container);
  await network('disconnect', ownNetwork, container);
  await expectOutage('network');

  await network('disconnect', 'bridge', container);
  const repairedAt = Date.now();
  const fix = monitor.store.get()?.report.verdict.reasons.find(({ code }) => code === 'redis.network-lost')?.fix;
  const [, command] = fix?.split('\npaws-top ') ?? [];
  expect(await project.paws(`${command} --yes`)).toMatchObject({ code: 0 });
  await expect.poll(canClientWrite, patience).toBe(true);
  await expect.poll(() => listWriteEvents()?.[1], patience).toMatchObject({ code: 'redis.writable', lostMs: 0 });
  expect(listWriteEvents()?.[1]?.at).toBeGreaterThanOrEqual(repairedAt);
  await expect.poll(() => monitor.store.get()?.report.verdict.level, patience).toBe('ok');
});
