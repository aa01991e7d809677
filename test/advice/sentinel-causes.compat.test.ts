// @module-tag serial
import { expect, onTestFinished, test } from 'vitest';
import { reserveAddresses } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { defineForeignStack, waitForReport } from '../helpers/foreign-stack.ts';
import { waitForCause } from './first-lines.ts';
import { waitForRepair } from './follow.ts';

const project = 'paws-test-sentinel-causes';
const password = 'hidden1';
const sentinels = ['watch1', 'watch2', 'watch3'];

/** Denies every name after 2.5 s, which is longer than a Sentinel may stall. */
const slowResolver = `
const server = require('node:dgram').createSocket('udp4').bind(53);
server.on('message', (query, { port, address }) => {
  const nameError = Buffer.concat([query.subarray(0, 2), Buffer.from([0x81, 0x83]), query.subarray(4)]);
  setTimeout(() => server.send(nameError, port, address), 2500);
});`;

async function startStack(replicaOptions: string, settings: readonly string[]) {
  const { subnetPrefix } = await reserveAddresses();
  const server = `redis-server --requirepass ${password} --masterauth ${password} --repl-diskless-sync-delay 0`;
  const lines = [
    'resolve-hostnames yes',
    ...settings,
    'down-after-milliseconds main 3000',
    'failover-timeout main 9000',
  ];
  const { start, end, compose } = defineForeignStack(project, {
    'resolver.cjs': slowResolver,
    'sentinel.conf': lines.map((line) => `sentinel ${line}\n`).join(''),
    'compose.yaml': `
services:
  one:
    image: paws-top/redis
    command: ${server}
    networks: { default: { ipv4_address: ${subnetPrefix}.0.50 } }
  two: { image: paws-top/redis, depends_on: [one], command: ${server} --replicaof one 6379 ${replicaOptions} }
  watch1: &watch
    image: paws-top/redis
    depends_on: [two]
    dns: [${subnetPrefix}.0.53]
    volumes: ["./sentinel.conf:/sentinel.conf:ro"]
    command: [sh, -c, "cp /sentinel.conf /tmp; exec redis-server /tmp/sentinel.conf --sentinel --protected-mode no"]
  watch2: *watch
  watch3: *watch
  resolver:
    image: paws-top/backend
    command: [node, /resolver.cjs]
    volumes: ["./resolver.cjs:/resolver.cjs:ro"]
    networks: { default: { ipv4_address: ${subnetPrefix}.0.53 } }
networks: { default: { ipam: { config: [{ subnet: ${subnetPrefix}.0.0/24 }] } } }
`,
  });
  onTestFinished(end, 120_000);
  await start();

  const onSentinels = (script: string) =>
    Promise.all(sentinels.map((name) => compose('exec', '-T', '--user', 'root', name, 'sh', '-c', script)));
  return {
    compose,
    onSentinels,
    masterAddress: `${subnetPrefix}.0.50`,
    tellSentinels: (command: string) => onSentinels(`redis-cli -e -p 26379 ${command}`),
    ask: async (node: string, ...command: string[]) =>
      (await compose('exec', '-T', '--env', `REDISCLI_AUTH=${password}`, node, 'redis-cli', ...command)).trim(),
  };
}

type Stack = Awaited<ReturnType<typeof startStack>>;

const correctSettings = ['monitor main one 6379 2', `auth-pass main ${password}`];

let killedAt = 0;

async function stopMaster({ ask, compose }: Stack): Promise<string> {
  await ask('one', 'set', 'order', '7');
  await expect.poll(() => ask('two', 'get', 'order')).toBe('7');
  await compose('kill', 'one');
  killedAt = Date.now();

  const { level, mend } = await waitForCause(project, 'sentinel.name-unresolved');
  expect(level).toBe('down');
  expect(mend).toContain('down-after-milliseconds');
  return mend;
}

async function expectRecovery({ ask, compose, tellSentinels }: Stack): Promise<void> {
  await tellSentinels(`SENTINEL SET main down-after-milliseconds ${Date.now() - killedAt}`);
  await expect.poll(() => ask('two', 'role'), { timeout: 90_000, interval: 2_000 }).toMatch(/^master/);
  await compose('start', 'one');
  await waitForRepair('--project', project);
  expect(await ask('one', 'get', 'order')).toBe('7');
}

test('host names lower the tolerance, and the fix for a name that does not resolve completes the failover', async () => {
  const stack = await startStack('', correctSettings);
  const { verdict, redis } = await waitForReport(project, (report) => report.verdict.level === 'ok');
  expect(verdict.reasons).toMatchObject([{ code: 'sentinel.host-names', level: 'ok' }]);
  expect(redis).toMatchObject({ canLose: 0, canLoseAtBest: 1 });
  expect(await runCli(['drill', 'redis-switchover', '--dry-run', '--project', project])).toMatchObject({ code: 0 });

  const fix = await stopMaster(stack);
  await stack.onSentinels(/echo .*/.exec(fix)?.[0] ?? `echo ${stack.masterAddress} one >> /etc/hosts`);
  await expectRecovery(stack);
}, 300_000);

test('the fix also works if all members announce their names', async () => {
  const stack = await startStack('--replica-announce-ip two', ['announce-hostnames yes', ...correctSettings]);
  await waitForRepair('--project', project);

  expect(await stopMaster(stack)).toContain('/etc/hosts');
  await stack.onSentinels(`echo ${stack.masterAddress} one >> /etc/hosts`);
  await expectRecovery(stack);
}, 300_000);

test("status shows the doctor's findings of a missing auth-pass and of a quorum that cannot be reached", async () => {
  const { tellSentinels } = await startStack('', ['monitor main one 6379 4']);
  expect(await waitForCause(project, 'sentinel.auth-pass')).toMatchObject({ members: sentinels });
  await tellSentinels(`SENTINEL SET main auth-pass ${password}`);

  await waitForCause(project, 'sentinel.quorum');
  await tellSentinels('SENTINEL SET main quorum 2');
  await waitForRepair('--project', project);
});
