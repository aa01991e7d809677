import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { eventually } from '../../helpers/stack.ts';
import { redisRows } from '../versions/matrix.ts';
import { connectRedis, sendCommand, startRedis } from '../versions/redis-servers.ts';
import { createServers, freePorts, membersAt, password } from '../versions/servers.ts';

const servers = createServers();
let ports: Readonly<Record<'master' | 'replica' | 'other', number>>;
beforeAll(async () => {
  const [master = 0, replica = 0, other = 0] = await freePorts(3);
  ports = { master, replica, other };
  const row = redisRows.find(({ title, build }) => title === 'Redis' && build.from === 'trixie');
  if (row === undefined) throw new Error("the matrix lacks Debian's Redis");
  const settings = ['save ""', 'busy-reply-threshold 10', 'repl-diskless-sync-delay 0', `masterauth ${password}`];
  await startRedis(servers, row, master, settings);
  await startRedis(servers, row, other, settings);
  await startRedis(servers, row, replica, [...settings, 'dbfilename replica.rdb', `replicaof 127.0.0.1 ${master}`]);
  const isLinked = async () => String(await sendCommand(replica, 'info')).includes('master_link_status:up') || null;
  await eventually(isLinked, 60_000);
});
afterAll(() => servers.stop());

const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 40_000 });

async function verdictOf(...args: string[]) {
  const env = { REDISCLI_AUTH: password, XDG_STATE_HOME: servers.folder };
  const { stdout, stderr } = await runCli(['status', '--json', ...args], { env });
  expect(stdout, stderr).not.toBe('');
  return JSON.parse(stdout).verdict;
}

function verdictOfAll() {
  const redis = { members: membersAt('redis', Object.values(ports)), password };
  return verdictOf('--config', servers.write('stack.yaml', JSON.stringify({ redis })));
}

/** Starts a script that never ends, and returns the function that kills it. */
async function spin(port: number): Promise<() => Promise<unknown>> {
  const runner = await connectRedis(port);
  const killer = await connectRedis(port);
  const ended = runner.eval('while true do end', 0).catch(String);
  await poll(() => killer.ping().catch(String)).toContain('BUSY');
  const kill = () => killer.script('KILL').then(() => ended, String);
  onTestFinished(async () => {
    await kill();
    for (const client of [runner, killer]) client.disconnect();
  });
  return kill;
}

const notServing = (level: string, fix: RegExp) => ({
  level,
  reasons: [{ code: 'redis.not-serving', level, mend: expect.stringMatching(fix) }],
});

test('the only server is down while a script blocks it, and ok after SCRIPT KILL', async () => {
  const kill = await spin(ports.other);
  const address = `redis://127.0.0.1:${ports.other}`;
  await poll(() => verdictOf(address)).toMatchObject(notServing('down', /SCRIPT KILL.*restart loses/));
  await kill();
  await poll(() => verdictOf(address)).toMatchObject({ level: 'ok' });
});

test.each([
  ['master', 'down'],
  ['other', 'down'],
  ['replica', 'degraded'],
] as const)('among several servers, a busy %s is %s', async (name, level) => {
  await spin(ports[name]);
  await poll(verdictOfAll).toMatchObject(notServing(level, /SCRIPT KILL/));
});

test('the only server is down while it accepts no new client', async () => {
  const client = await connectRedis(ports.other);
  onTestFinished(() => client.disconnect());
  await client.config('SET', 'maxclients', 1);
  await poll(() => verdictOf(`redis://127.0.0.1:${ports.other}`)).toMatchObject(notServing('down', /maxclients/));
});
