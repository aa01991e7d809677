// @module-tag heavy
/** `up` on a Sentinel set-up without start scripts or `depends_on`. `PAWS_TEST_REPEATS` repeats the routine starts. */
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { reserveAddresses } from '../../../helpers/addresses.ts';
import { cli, plainEnvironment } from '../../../helpers/pty.ts';
import { resolveImage } from '../../../platform/images/stand-ins.ts';
import { createProject } from '../own-project.ts';
import { createOperations, nodes, sentinels } from './sentinel-project.ts';

const timeout = 400_000;
const repeats = Array.from({ length: Number(process.env.PAWS_TEST_REPEATS ?? 1) }, (_, index) => index + 1);

/** Writes unique keys to the master that a Sentinel names, and lists those that were acknowledged. */
const clientScript = `trap exit TERM
while sleep 0.02; do
  master=$$(timeout 1 redis-cli -h sentinel1 -p 26379 sentinel get-master-addr-by-name m | head -n 1)
  key=k$$(date +%s%N)
  [ -n "$$master" ] && [ "$$(timeout 1 redis-cli -h $$master set $$key 1)" = OK ] && echo $$key >> /data/acknowledged
done`;

async function startProject({ hasClient = false } = {}) {
  const { subnetPrefix: prefix } = await reserveAddresses();
  const image = await resolveImage('redis:7.4');
  const define = (name: string, host: number, command: string | string[]) => ({
    image,
    command,
    volumes: [`${name}:/data`],
    networks: { default: { ipv4_address: `${prefix}.3.${host}` } },
  });
  const config = `port 26379\\nsentinel monitor m ${prefix}.3.1 6379 2\\nsentinel down-after-milliseconds m 3000\\n`;
  const script = `[ -s /data/s.conf ] || printf '${config}' >/data/s.conf\nexec redis-server /data/s.conf --sentinel --protected-mode no`;
  const services: Record<string, object> = {};
  for (const [index, name] of nodes.entries()) {
    const role = index === 0 ? '' : ` --replicaof ${prefix}.3.1 6379`;
    services[name] = define(name, index + 1, `redis-server --appendonly yes --protected-mode no${role}`);
  }
  for (const [index, name] of sentinels.entries()) services[name] = define(name, index + 11, ['sh', '-c', script]);
  if (hasClient) services.client = { ...define('client', 21, ['sh', '-c', clientScript]), dns: '127.0.0.1' };
  const volumes = Object.fromEntries(Object.keys(services).map((name) => [name, null]));
  const networks = { default: { ipam: { config: [{ subnet: `${prefix}.0.0/16` }] } } };
  const project = createProject({ 'compose.yaml': { services, volumes, networks } });
  onTestFinished(project.remove, 120_000);
  const stack = { ...project, ...createOperations(project) };

  const { code, stderr } = await stack.paws('up .');
  expect(code, stderr).toBe(0);
  await stack.waitForReplicas('redis1', 2);
  await stack.write('redis1', 'last', 2);
  return stack;
}
type Stack = Awaited<ReturnType<typeof startProject>>;

async function waitForSentinels(stack: Stack): Promise<void> {
  for (const sentinel of sentinels)
    await expect
      .poll(() => stack.send(sentinel, '-p 26379 info sentinel'), { timeout: 60_000 })
      .toMatch(/status=ok.*slaves=2,sentinels=3/);
}

test.each(repeats)('routine starts ask nothing, and keep every write of a client (%i)', { timeout }, async () => {
  const stack = await startProject({ hasClient: true });
  const listAcknowledged = async () => (await stack.exec('client', 'cat', '/data/acknowledged')).split('\n');
  async function expectSilentUp(): Promise<void> {
    // Without --yes, any question fails.
    const { code, stderr } = await stack.paws('up .');
    expect(code, stderr).toBe(0);
    const { length } = await listAcknowledged();
    await expect.poll(async () => (await listAcknowledged()).length, { timeout: 60_000 }).toBeGreaterThan(length);
    const acknowledged = await listAcknowledged();
    const address = await stack.send('sentinel1', '-p 26379 sentinel get-master-addr-by-name m');
    const keys = await stack.send('redis1', `-h ${address.split('\n')[0]} keys k*`);
    const stored = new Set(keys.split('\n'));
    expect(
      acknowledged.filter((key) => !stored.has(key)),
      stderr,
    ).toEqual([]);
  }
  async function expectSilentDownAndUp(): Promise<void> {
    const { code, stderr } = await stack.paws('down --yes');
    expect(code, stderr).toBe(0);
    await expectSilentUp();
  }

  await expectSilentDownAndUp();
  await stack.compose('restart');
  await expectSilentUp();
  await stack.waitForReplicas('redis1', 2);
  await waitForSentinels(stack);
  await stack.failOver();
  // First while the former master is down, and then after it has copied its successor.
  await expectSilentDownAndUp();
  await expectSilentDownAndUp();
});

test('a start that was killed beside an empty master is finished by the next', { timeout }, async () => {
  const stack = await startProject();
  await stack.compose('stop');
  await stack.deleteWithVolume('redis1');

  const options = {
    cwd: stack.folder,
    env: plainEnvironment({ PAWS_PROJECT: undefined }),
    extendEnv: false,
    reject: false,
  };
  const up = execa(process.execPath, [cli, 'up', '.', '--yes'], options);
  await expect.poll(stack.running, { timeout: 60_000, interval: 20 }).toContain('redis1-1');
  up.kill('SIGKILL');
  await up;
  expect(await stack.running()).not.toContain('sentinel1-1');
  await stack.expectRecovery('last');
});

test('a truncated master does not overwrite its replicas', { timeout }, async () => {
  const stack = await startProject();
  for (let index = 0; index < 10; index++) await stack.write('redis1', `key${index}`, 2);
  await stack.compose('kill');
  const cut = 'touch -r $file /tmp/time; truncate -s $(($(stat -c %s $file) / 2)) $file; touch -r /tmp/time $file';
  await stack.editVolume('redis1', `file=$(ls /data/appendonlydir/*.incr.aof); ${cut}`);

  expect(await stack.expectRefusal('up . --yes')).toMatch(/redis1 has .* truncated or damaged files.*--leader NAME/s);
  await stack.expectRecovery('key9', '--leader redis2');
});

test('a master that cannot load its files copies the chosen node', { timeout }, async () => {
  const stack = await startProject();
  for (let index = 0; index < 10; index++) await stack.write('redis1', `key${index}`, 2);
  await stack.compose('kill');
  await stack.editVolume(
    'redis1',
    'dd if=/dev/zero of=$(ls /data/appendonlydir/*.incr.aof) bs=1 seek=90 count=99 conv=notrunc',
  );

  expect(await stack.expectRefusal('up . --yes')).toMatch(/redis1 has .* truncated or damaged files/s);
  expect(await stack.expectRecovery('key9', '--leader redis2')).toMatch(/saved the data of redis1/);
});

test('a former master that was paused is not accused of writes', { timeout }, async () => {
  const stack = await startProject();
  await waitForSentinels(stack);
  const master = await stack.failOver('pause');
  await stack.write(master, 'later', 1);
  await stack.docker('stop', master === 'redis2' ? 'redis3' : 'redis2');
  await stack.docker('rm --force', master);
  expect(await stack.expectRecovery('later')).not.toContain('accepted writes');
});

test('a promoted replica that names its master by an alias, and has lost its position, is not overwritten', {
  timeout,
}, async () => {
  const image = await resolveImage('redis:7.4');
  const command = 'redis-server --protected-mode no --repl-diskless-sync-delay 0 --repl-backlog-ttl 1';
  const services = {
    redis1: { image, command, volumes: ['redis1:/data'], networks: { default: { aliases: ['primary'] } } },
    redis2: { image, command: `${command} --replicaof primary 6379`, volumes: ['redis2:/data'], dns: '127.0.0.1' },
  };
  const project = createProject({ 'compose.yaml': { services, volumes: { redis1: null, redis2: null } } });
  onTestFinished(project.remove, 120_000);
  const stack = { ...project, ...createOperations(project) };
  await stack.compose('up -d');
  await stack.waitForReplicas('redis1', 1);
  await stack.write('redis1', 'first', 1);
  await stack.docker('stop', 'redis1');
  await stack.send('redis2', 'replicaof no one');
  await stack.write('redis2', 'last', 0);
  await expect.poll(() => stack.send('redis2', 'info replication'), { timeout: 10_000 }).toContain('backlog_active:0');
  await stack.compose('down');

  expect(await stack.expectRefusal('up . --yes')).toContain('--leader NAME');
  const { code, stderr } = await stack.paws('up . --yes --leader redis2');
  expect(code, stderr).toBe(0);
  expect(await stack.send('redis1', 'role')).toMatch(/^master/);
  expect(await stack.send('redis1', 'get last')).toBe('kept');
});

test('a replica that starts after a failover copies the present master', { timeout }, async () => {
  const stack = await startProject();
  await waitForSentinels(stack);
  const master = await stack.failOver();
  const replica = master === 'redis2' ? 'redis3' : 'redis2';
  expect(await stack.paws('up . --yes')).toMatchObject({ code: 0 });

  // Its command names redis1, which is a replica now.
  await stack.docker('kill', replica);
  const { code, stderr } = await stack.paws('up . --yes');
  expect(code, stderr).toBe(0);
  await stack.waitForReplicas(master, 2);

  await stack.compose('stop');
  expect(await stack.paws('up . --yes')).toMatchObject({ code: 0 });
  const [address] = (await stack.send('sentinel1', '-p 26379 sentinel get-master-addr-by-name m')).split('\n');
  const hosts = await Promise.all(
    nodes.map(async (node) => /master_host:(\S+)/.exec(await stack.send(node, 'info replication'))?.[1]),
  );
  expect(hosts.filter(Boolean)).toEqual([address, address]);
});
