/** Imitates what ElastiCache and ACLs refuse. No real service is involved. */
import { connect, createServer } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { openRedisProbe } from '../../../source/systems/redis/probes/probe.ts';
import { runCli } from '../../helpers/cli.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { freePort } from '../../helpers/programs.ts';
import { accessTo } from '../fake-server.ts';
import { redisRows } from '../versions/matrix.ts';
import { sendCommand, startRedis } from '../versions/redis-servers.ts';
import { createServers, password } from '../versions/servers.ts';

const servers = createServers();
let port: number;
beforeAll(async () => {
  port = await freePort();
  const row = redisRows.find(({ title, build }) => title === 'Redis' && build.from === 'trixie');
  if (row === undefined) throw new Error("the matrix lacks Debian's Redis");
  await startRedis(servers, row, port, [
    'save ""',
    'rename-command CONFIG ""',
    `user app on >${password} ~* +@all -@dangerous`,
    `user tenant on >${password} ~tenant:* +@all`,
  ]);
});
afterAll(() => servers.stop());

const status = (address: string, ...args: string[]) =>
  runCli(['status', ...args, address], { env: { REDISCLI_AUTH: password, XDG_STATE_HOME: servers.folder } });

test('a master that denies INFO is ok, with unknown figures and a note', async () => {
  const { verdict, redis }: Report = JSON.parse(
    (await status(`redis://app:${password}@127.0.0.1:${port}`, '--json')).stdout,
  );
  expect(verdict).toMatchObject({ level: 'ok', reasons: [{ code: 'redis.not-checked' }] });
  expect(redis?.members).toMatchObject([{ role: 'master', memoryBytes: null, clients: null }]);
});

test("the refusals of paws-top's own test writes are not taken for a client's", async () => {
  await sendCommand(port, 'set tenant:a 1');
  for (let run = 0; run < 7; run++) {
    const { stdout } = await status(`redis://tenant:${password}@127.0.0.1:${port}`, '--json');
    expect(JSON.parse(stdout).verdict, `run ${run}`).toEqual({ level: 'ok', reasons: [] });
  }
});

test('a denied command is not sent at every poll', async () => {
  const countRefusals = async () =>
    Number(/errorstat_NOPERM:count=(\d+)/.exec(String(await sendCommand(port, 'info errorstats')))?.[1] ?? 0);
  const probe = openRedisProbe({ ...accessTo(port), credentials: { username: 'app', password } }, 5_000);
  onTestFinished(() => probe.close());
  await probe.query();
  const before = await countRefusals();
  await probe.query();
  expect(before).toBeGreaterThan(0);
  expect(await countRefusals()).toBe(before);
});

/** Forwards to the server, and puts ElastiCache's `os` and a replica in its own network into each INFO reply. */
async function startElastiCacheFront(): Promise<number> {
  const front = createServer((client) => {
    const upstream = connect(port, '127.0.0.1').on('error', () => client.destroy());
    client.on('error', () => upstream.destroy()).pipe(upstream);
    upstream.on('data', (chunk: Buffer) => {
      const text = chunk.toString('latin1').replace(/\$\d+\r\n(# Server.*)\r\n$/s, (_, info: string) => {
        const replica = 'slave0:ip=127.0.0.9,port=1,state=online,offset=0,lag=0\r\n';
        const changed = info.replace(/^os:.*/m, 'os:Amazon ElastiCache') + replica;
        return `$${changed.length}\r\n${changed}\r\n`;
      });
      client.write(text, 'latin1');
    });
  });
  return listenForTest(front);
}

test('ElastiCache is recognised, and nothing is claimed about its tolerance', async () => {
  const address = `redis://127.0.0.1:${await startElastiCacheFront()}`;
  const { redis }: Report = JSON.parse((await status(address, '--json')).stdout);
  expect(redis).toMatchObject({ verdict: 'ok', provider: 'ElastiCache', canLose: 0, members: [{ role: 'master' }] });
  expect((await status(address)).stdout).not.toContain('can lose');
});
