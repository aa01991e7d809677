// @module-tag heavy
/** `up` brings an ordinary Redis project back with its newest data. */
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withActions } from '../../../helpers/action-driver.ts';
import { resolveImage } from '../../../platform/images/stand-ins.ts';
import { nodes, sentinels, startSentinelProject } from './sentinel-project.ts';

const timeout = 300_000;

describe.each(['saved', 'forgetful'] as const)('with %s Sentinels', (layout) => {
  test('the last master starts before its stale replicas', { timeout }, async () => {
    const stack = await startSentinelProject(layout);
    await stack.docker('stop', 'redis2', 'redis3');
    await stack.write('redis1', 'last', 0);
    await stack.docker('stop', 'redis1');

    const { preview } = await withActions(({ act }) => act('container.start', { on: 'redis2' }), stack.name);
    expect(preview.choices.map(({ id }) => id)).toEqual([
      'leave',
      'go+allow-data-loss',
      'go+allow-data-loss+after-snapshot',
    ]);
    await stack.expectRecovery('last');
  });

  test('a master that has lost its volume copies a replica', { timeout }, async () => {
    const stack = await startSentinelProject(layout);
    await stack.write('redis1', 'last', 2);
    await stack.docker('stop', ...sentinels);
    await stack.docker('stop', ...nodes);
    await stack.deleteWithVolume('redis1');

    expect(await stack.expectRefusal('up .', 64)).toContain(`${stack.name}_redis1`);
    await stack.expectRecovery('last');
  });

  test('the writes after a failover survive Sentinels that have forgotten it', { timeout }, async () => {
    const stack = await startSentinelProject(layout);
    await stack.write(await stack.failOver(), 'last', 1);
    await stack.docker('stop', ...sentinels);
    await stack.docker('stop', ...nodes);
    await stack.deleteWithVolume(...sentinels);
    await stack.expectRecovery('last');
  });
});

test('a promoted node stays the master after a power cut, although its command makes it a replica', {
  timeout,
}, async () => {
  const stack = await startSentinelProject('saved');
  const master = await stack.failOver();
  await stack.write(master, 'last', 1);
  await stack.docker('kill', ...sentinels, 'redis2', 'redis3');
  await stack.expectRecovery('last');
  expect(await stack.send(master, 'role')).toMatch(/^master/);
});

test('the plan stops if two nodes have writes of their own, and follows --leader', { timeout }, async () => {
  const stack = await startSentinelProject('saved');
  const master = await stack.failOver();
  await stack.write(master, 'last', 1);
  await stack.compose('down');
  await stack.compose('up -d redis1');
  await expect.poll(() => stack.send('redis1', 'set other kept')).toBe('OK');
  await stack.compose('down');

  expect(await stack.expectRefusal('up . --yes')).toContain('--leader');
  // The Sentinels' saved state names the other node.
  await stack.expectRecovery('other', '--leader redis1');
  expect(await stack.send(master, 'exists last')).toBe('0');
});

test('an empty master that runs is stopped before its replicas start', { timeout }, async () => {
  const stack = await startSentinelProject('plain');
  await stack.write('redis1', 'last', 2);
  await stack.docker('stop', ...nodes);
  await stack.deleteWithVolume('redis1');
  await stack.compose('up -d redis1');
  await expect.poll(() => stack.send('redis1', 'ping')).toBe('PONG');

  const [, fix = ''] = /run (docker stop [\w-]+)/.exec(await stack.expectRefusal('up . --yes')) ?? [];
  await execa('sh', ['-c', fix]);
  await stack.expectRecovery('last');
  expect(await stack.send('redis1', 'role')).toMatch(/^master/);
});

test('the hand-over to the declared master loses no write of a running client', { timeout }, async () => {
  const stack = await startSentinelProject('gated');
  await stack.write('redis1', 'last', 2);
  await stack.docker('stop', ...nodes);
  await stack.deleteWithVolume('redis1');
  // The start of redis1, and so the hand-over, waits until the client has written to the interim master.
  stack.edit(
    'compose.yaml',
    'redis-cli exists last early',
    '(redis-cli -h redis2 exists n; redis-cli -h redis3 exists n)',
  );
  const loop =
    'for host in redis2 redis3; do while sleep 0.1; do redis-cli -h $host -r 2000 -i 0.002 incr n; done & done; wait';
  const options = ['--detach', '--network', `${stack.name}_default`, '--dns', '127.0.0.1', '--entrypoint', 'sh'];
  const { stdout: client } = await execa('docker', ['run', ...options, await resolveImage('redis:7.4'), '-c', loop]);
  onTestFinished(async () => void (await execa('docker', ['rm', '--force', '--volumes', client])));

  await stack.expectRecovery('last');
  const readAnswers = async () => (await execa('docker', ['logs', client])).stdout;
  await expect.poll(readAnswers).toMatch(/^\d+$[\s\S]*READONLY/m);
  const acknowledged = (await readAnswers()).match(/^\d+$/gm) ?? [];
  expect(await stack.send('redis1', 'get n')).toBe(acknowledged.at(-1));
});

describe('a write to a node that has returned as a master', () => {
  /** Returns the stack after the refusal, and the name of the node with the full copy. */
  async function refuseWrite() {
    const stack = await startSentinelProject('gated');
    await stack.write('redis1', 'last', 2);
    await stack.docker('stop', ...nodes);
    await stack.deleteWithVolume('redis1');

    const writing = expect.poll(() => stack.send('redis1', 'set early kept'), { timeout: 120_000 }).toBe('OK');
    const [{ code, stderr }] = await Promise.all([stack.paws('up . --yes'), writing]);
    expect(code, stderr).toBe(1);
    expect(stderr).toContain('redis1 was stopped again');
    const [, leader = ''] = /--leader (redis[23])/.exec(stderr) ?? [];
    return { stack, leader };
  }

  test('is kept if the user chooses that node', { timeout }, async () => {
    const { stack, leader } = await refuseWrite();
    expect(await stack.expectRefusal('up . --yes')).toContain('--leader');
    const { reasons } = JSON.parse((await stack.paws('status --json')).stdout).verdict;
    const stopped = { code: 'redis.member-down', member: 'redis1', mend: expect.stringContaining('--leader') };
    expect(reasons).toContainEqual(expect.objectContaining(stopped));
    await stack.docker('stop', leader);
    await stack.expectRecovery('early', '--leader redis1');
  });

  test('does not overwrite the full copy after the containers were removed', { timeout }, async () => {
    const { stack, leader } = await refuseWrite();
    await stack.compose('down');
    expect(await stack.expectRefusal('up . --yes')).toContain('--leader');
    await stack.expectRecovery('last', `--leader ${leader}`);

    // The choice has ended the conflict.
    await stack.compose('down');
    await stack.expectRecovery('last');
  });
});

test('a former master that returns beside its successor is demoted at once', { timeout }, async () => {
  const stack = await startSentinelProject('saved');
  const master = await stack.failOver();
  await stack.write(master, 'last', 1);
  expect(await stack.expectRecovery('last')).toContain(`made redis1 a replica of ${master}`);
});

test('paused, disconnected, stopped and removed members return in one plan', { timeout }, async () => {
  const stack = await startSentinelProject('saved');
  await stack.docker('pause', 'redis2');
  await stack.docker('rm --force', 'redis3');
  await stack.docker('stop', 'sentinel1');
  await stack.write('redis1', 'last', 0);
  await stack.docker(`network disconnect ${stack.name}_default`, 'redis1');

  const { progress } = await withActions(({ act }) => act('stack.up'), stack.name);
  expect(progress.stage, JSON.stringify(progress)).toBe('done');
  const { stdout } = await stack.docker('inspect', 'redis1');
  expect(JSON.parse(stdout)[0].NetworkSettings.Networks[`${stack.name}_default`]).toMatchObject({
    IPAddress: `${stack.subnetPrefix}.1.1`,
    Aliases: expect.arrayContaining(['redis1']),
  });
  await stack.expectRecovery('last');
});

test('the containers join the new network after the old one was removed', { timeout }, async () => {
  const stack = await startSentinelProject('saved');
  await stack.write('redis1', 'last', 2);
  await stack.compose('stop');
  await execa('docker', ['network', 'rm', `${stack.name}_default`]);

  const { events } = await stack.watch(() => stack.expectRecovery('last'));
  expect(new Set(Object.values(events))).toEqual(new Set(['start']));
});
