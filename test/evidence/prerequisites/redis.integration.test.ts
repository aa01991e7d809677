import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { Report } from '../../../source/model/report.ts';
import type { ExaminedMember } from '../../../source/systems/clients/connection.ts';
import { createReadFailureCollector } from '../../../source/systems/clients/read-failures.ts';
import type { InspectionContext } from '../../../source/systems/contract/diagnosis/inspection.ts';
import { findRoutingObstacles } from '../../../source/systems/haproxy/candidates.ts';
import { parseHaproxyConfig } from '../../../source/systems/haproxy/configuration.ts';
import { openHaproxyProbe } from '../../../source/systems/haproxy/stats-page.ts';
import { runCli } from '../../helpers/cli.ts';
import { freePort } from '../../helpers/programs.ts';
import { startHaproxy } from '../../helpers/proxy-servers.ts';
import { redisRows } from '../../systems/versions/matrix.ts';
import { sendCommand, startRedis, startReplicationSet } from '../../systems/versions/redis-servers.ts';
import { createServers, password, type Servers } from '../../systems/versions/servers.ts';
import { issueCertificate } from './dated-certificates.ts';

const patience = { timeout: 80_000, interval: 500 };
const server = redisRows.find(({ build }) => build.from === 'trixie') ?? expect.unreachable();

let servers: Servers;
let set: Awaited<ReturnType<typeof startReplicationSet>>;
beforeAll(async () => {
  servers = createServers();
  set = await startReplicationSet(servers, server);
});
afterAll(() => servers?.stop());

async function status(members: object): Promise<Report> {
  const config = servers.write('members.yaml', JSON.stringify(members));
  const env = { XDG_STATE_HOME: `${servers.folder}/state` };
  const { stdout, stderr } = await runCli(['status', '--json', '--config', config], { env });
  return stdout === '' ? expect.unreachable(stderr) : JSON.parse(stdout);
}

const pollStatus = (members: object = set.members) => expect.poll(() => status(members), patience);

const healthy = { verdict: { level: 'ok', reasons: [] }, redis: { canLose: 2 } };
const degradedBy = (code: string, text: RegExp, canLose = 0) => ({
  verdict: { level: 'degraded', reasons: [{ code, text: expect.stringMatching(text), mend: expect.any(String) }] },
  redis: { canLose },
});

test('status connects to a replica once, for its polls and all of its checks', async () => {
  const [replica = 0] = set.replicas;
  await pollStatus().toMatchObject(healthy);
  // Each connection sets its name, also the one that reads the count.
  const countLogins = async (): Promise<number> =>
    Number(/client\|setname:calls=(\d+)/.exec(String(await sendCommand(replica, 'info commandstats')))?.[1]);
  const countLoginsOfStatus = async (): Promise<number> => {
    const before = await countLogins();
    await status(set.members);
    return (await countLogins()) - before - 1;
  };
  // On a busy machine, a check may rightly stop waiting for the shared connection.
  await expect.poll(countLoginsOfStatus, patience).toBe(1);
});

test('one replica may be excluded from failovers, but not all of them', async () => {
  const [first = 0, second = 0] = set.replicas;
  await sendCommand(first, 'config set replica-priority 0');
  await pollStatus().toMatchObject({ ...healthy, redis: { canLose: 1 } });
  await sendCommand(second, 'config set replica-priority 0');
  await pollStatus().toMatchObject(degradedBy('redis.failover-obstacle', /replica-priority .*redis2 and redis3/));
  for (const port of set.replicas) await sendCommand(port, 'config set replica-priority 100');
  await pollStatus().toMatchObject(healthy);
});

test('a wrong masterauth is found while the link is up, without a rejected login', async () => {
  const [replica = 0] = set.replicas;
  await sendCommand(replica, 'config set masterauth other');
  await pollStatus().toMatchObject(degradedBy('redis.failover-obstacle', /^redis2 .*masterauth/));
  await sendCommand(replica, `config set masterauth ${password}`);
  await pollStatus().toMatchObject(healthy);
  for (const port of [set.master, replica]) expect(await sendCommand(port, 'acl log')).toEqual([]);
});

test('a master without masterauth gets a note', async () => {
  await sendCommand(set.master, 'config set masterauth ');
  await pollStatus().toMatchObject({
    verdict: { level: 'ok', reasons: [{ code: 'redis.masterauth', member: 'redis1' }] },
  });
  await sendCommand(set.master, `config set masterauth ${password}`);
  await pollStatus().toMatchObject(healthy);
});

test.each([
  ['does not list', false, /^redis3 .*not a server in backend writes/],
  ['cannot reach', true, /^redis3 .*cannot reach/],
])('a replica that the proxy %s would get no writes', async (_, isListed, text) => {
  const [stats, writes, closed] = [await freePort(), await freePort(), await freePort()];
  const configuration = `defaults
  timeout client 5s
  timeout server 5s
  timeout connect 5s
  timeout check 5s
listen stats
  mode http
  bind 127.0.0.1:${stats}
  stats uri /
listen writes
  bind 127.0.0.1:${writes}
  option tcp-check
  tcp-check send AUTH\\ ${password}\\r\\ninfo\\ replication\\r\\n
  tcp-check expect string role:master
  server redis1 127.0.0.1:${set.master} check
  server redis2 127.0.0.1:${set.replicas[0]} check
  ${isListed ? `server redis3 127.0.0.1:${closed} check` : ''}
`;
  const proxy = await startHaproxy({ 'haproxy.cfg': configuration }, stats);
  onTestFinished(proxy.stop);
  // Only the configuration tells which backend is for writes, and it is not read for a proxy that is listed by address.
  const access = {
    member: { system: 'haproxy', name: 'proxy' },
    endpoint: { via: 'address', host: '127.0.0.1', port: stats },
    credentials: { username: null, password: null },
    path: '/',
    configured: parseHaproxyConfig(configuration, {}).routes,
  } as unknown as MemberAccess;
  const probe = openHaproxyProbe(access, 10_000);
  onTestFinished(() => probe.close());
  const names = ['redis1', 'redis2', 'redis3'];
  const context = {
    inspections: new Map([['redis', { listCandidates: () => names.slice(1) }]]),
    clustersOf: () => [{ verdict: 'ok', members: names.map((name) => ({ name })) }],
    access: names.map((name) => ({ member: { system: 'redis', name, aliases: [] } })),
    snapshot: { at: Date.now(), haproxy: [{}], containers: [] },
    unchecked: createReadFailureCollector(),
  } as unknown as InspectionContext;
  const findObstacles = async () =>
    findRoutingObstacles([{ proxy: { access } as ExaminedMember, status: await probe.query() }], context);
  await expect.poll(findObstacles, patience).toMatchObject([{ member: 'redis3', text: expect.stringMatching(text) }]);
});

test('full resynchronisations that keep starting over are found in one look', async () => {
  const [replica = 0] = set.replicas;
  const resynchroniseAndLook = async () => {
    await sendCommand(replica, `replicaof no one`);
    await sendCommand(replica, 'set diverged 1');
    await sendCommand(replica, `replicaof 127.0.0.1 ${set.master}`);
    return (await status({ redis: set.members.redis })).verdict.reasons.map(({ code }) => code);
  };
  await expect.poll(resynchroniseAndLook, patience).toContain('redis.starting-over');
});

test("an expired certificate is seen in a server's handshake", async () => {
  const [plain, secured] = [await freePort(), await freePort()];
  const { pem, key } = issueCertificate('cache', [-366, -1], issueCertificate('ca', [-400, 400]));
  const files = [`tls-cert-file ${servers.write('cache.crt', pem)}`, `tls-key-file ${servers.write('cache.key', key)}`];
  await startRedis(servers, server, plain, [`tls-port ${secured}`, 'tls-auth-clients no', ...files]);
  const redis = { members: { cache: `127.0.0.1:${secured}` }, password, tls: true, sslmode: 'require' };
  await pollStatus({ redis }).toMatchObject(degradedBy('redis.certificate-expired', /"cache"/));
});
