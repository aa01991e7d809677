// @module-tag heavy
// @module-tag slow

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import { type Machine, plainShell } from '../../helpers/machine.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { contractScript } from '../contract-command.ts';
import { createSite, type Server, type Site } from '../remote/site.ts';

// Node a is the manager and runs the first and third member of each system; node b runs the second.
let site: Site<'a' | 'b'>;
let a: Server;
let b: Server;
let workstation: Machine;
const both = '--host ssh://a-direct --host ssh://b-direct';
const ok = { level: 'ok', reasons: [] };
const pollOptions = { timeout: 120_000, interval: 2_000 };

const sh = (machine: Machine, script: string): Promise<string> => machine.run(...plainShell(script));
const status = async (machine: Machine, flags = ''): Promise<Report> =>
  JSON.parse(await sh(machine, `paws-top status --json ${flags} || true`));
const reasons = async (machine: Machine): Promise<string[]> =>
  (await status(machine)).verdict.reasons.map(({ text }) => text);

/** Runs a drill through both engines. Swarm replaces tasks itself, so the undo must not start a container as well. */
async function expectDrillToPass(drill: string): Promise<void> {
  // A Sentinel that stalled for 2 s during an earlier fault stays in TILT mode for 30 s.
  expect((await status(a, '--wait --timeout 120')).verdict).toEqual(ok);
  const report: DrillReport = JSON.parse(
    await sh(workstation, `paws-top drill ${drill} ${both} --yes --yes-remote --json || true`),
  );
  expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true });
}
const countContainers = (): Promise<string[]> =>
  Promise.all([a, b].map((node) => node.sh('docker ps --quiet | wc -l')));

/** Runs paws-top on the manager until the test ends. */
function onManager(args: string) {
  const [command, ...rest] = a.inside(...plainShell(`exec paws-top ${args}`));
  const terminal = openTerminal({ command, args: rest, columns: 160, rows: 200 });
  onTestFinished(terminal.quit);
  return terminal;
}

beforeAll(async () => {
  site = await createSite(['a', 'b']);
  ({ workstation } = site);
  ({ a, b } = site.servers);
  // Like a real network, provide a resolver that immediately rejects the name of a dead member.
  await a.sh(`dnsmasq --no-resolv --address=/#/ --bind-interfaces --listen-address ${a.address}`);
  for (const node of [a, b]) await node.sh(`rm /etc/resolv.conf; echo nameserver ${a.address} >/etc/resolv.conf`);
  await a.sh(`docker swarm init --advertise-addr ${a.address}`);
  await b.sh(`docker swarm join --token ${await a.sh('docker swarm join-token --quiet worker')} ${a.address}`);
}, 900_000);
afterAll(() => site?.end());

describe('the included stack on two nodes', { timeout: 400_000 }, () => {
  test('up --swarm copies a missing image to a node and finishes when the stack is healthy', async () => {
    await b.sh('docker image rm --force $(docker image ls --quiet paws-top/redis:latest)');
    const output = await sh(workstation, `paws-top up --swarm ${both} 2>&1`);
    expect(output).toMatch(/1 image to b.*nodes: a, b, a.*the stack is ok/s);
  });

  test('the manager alone shows the members of both nodes', async () => {
    const { verdict, containers, patroni, redis, hosts } = await status(a, '--wait');
    expect(verdict).toEqual(ok);
    expect(containers).toHaveLength(13);
    const onB = containers.flatMap(({ host, service }) => (host === 'b' ? service : []));
    expect(onB).toEqual(['etcd2', 'patroni2', 'redis2', 'sentinel2']);
    expect(patroni?.members[1]).toMatchObject({ name: 'patroni2', via: 'exec' });
    expect(redis?.members[1]).toMatchObject({ name: 'redis2', via: 'exec' });
    expect(hosts?.map(({ name, mayLose }) => [name, mayLose])).toEqual([
      ['a', false],
      ['b', true],
    ]);
  });

  test('no port is published, and etcd refuses a client without a login', async () => {
    expect(await a.sh("docker service ls --format '{{.Ports}}'; docker ps --format '{{.Ports}}'")).not.toContain('->');
    const inEtcd = (flags: string) => a.sh(`docker exec ${flags} $(docker ps -qf name=etcd1) etcdctl put key value`);
    await expect(inEtcd('--env ETCDCTL_USER=')).rejects.toThrow('user name is empty');
    expect(await inEtcd('')).toBe('OK');
  });

  test('a worker node reports that its view is incomplete', async () => {
    expect(await reasons(b)).toContainEqual(expect.stringMatching(/worker.*--host/));
  });

  test('Compose commands refuse a swarm stack, and volumes are not removed from only some nodes', async () => {
    await expect(sh(a, 'paws-top up')).rejects.toThrow('add --swarm');
    await expect(sh(a, 'paws-top down --volumes --yes')).rejects.toThrow('add --swarm');
    await expect(sh(a, 'paws-top down --swarm --volumes --yes')).rejects.toThrow('volumes on b');
  });

  // Each paws-top polls through exec here, and two cores cannot carry a drill beside another observer.
  test('a killed Patroni leader is replaced by Swarm alone', async () => {
    await expectDrillToPass('patroni-leader-kill');
    await expect.poll(countContainers, pollOptions).toEqual(['9', '4']);
  });

  test('a task that is killed on the other node is reported as killed and then as the same member', async () => {
    const [events, logs] = [onManager('events --follow'), onManager('logs redis2 --follow --tail 1')];
    await Promise.all([events.waitFor(/watching paws/, 60_000), logs.waitFor(/redis2 \|/, 60_000)]);
    await b.sh('docker kill $(docker ps --quiet --filter name=redis2)');
    // The verdict can be unknown in between, while the tunnel to the new container opens. The incident spans that.
    await events.waitFor(/redis2 killed \(exit 137\).*redis2 recreated.*redis \w+ → ok/s, 90_000);
    await events.waitFor(/incident redis2 killed → redundant/, 30_000);
    await logs.waitFor(/start: joining redis\d/, 30_000);
    expect(events.screen().match(/docker +redis2 (killed|recreated|removed|appeared)/g)).toHaveLength(2);
    expect((await status(a, '--wait')).containers).toHaveLength(13);
    await expect.poll(countContainers, pollOptions).toEqual(['9', '4']);
  });

  test('a partition of the Redis master causes a failover and leaves no helper container', async () => {
    await expectDrillToPass('redis-master-partition');
    await expect.poll(countContainers, pollOptions).toEqual(['9', '4']);
  });

  test("a switchover needs only the manager's engine", async () => {
    await status(a, '--wait');
    expect(JSON.parse(await sh(a, 'paws-top drill patroni-switchover --yes --json'))).toMatchObject({
      verdict: 'passed',
    });
  });

  // One recovery serves both faults, because it waits 30 s for Patroni's restart delay.
  test('a node that is down and then drained is named as the reason, until it is active again', async () => {
    const screen = onManager('');
    await screen.waitFor(/z lists all/, 60_000);
    screen.press('z');
    await screen.waitFor(/HOST.*sentinel2 +running +b /s, 60_000);
    const untilNodeIs = (state: string) =>
      a.until(`[ $(docker node inspect --format '{{.Status.State}}' b) = ${state} ]`);
    await b.sh('ip link set eth0 down');
    await untilNodeIs('down');
    await expect.poll(() => reasons(a), pollOptions).toContainEqual(expect.stringMatching(/^node b is down/));
    await a.sh('docker node update --availability drain b');
    await b.sh('ip link set eth0 up');
    await untilNodeIs('ready');
    await expect
      .poll(() => reasons(a), pollOptions)
      .toContainEqual(expect.stringMatching(/^node b is drained.*etcd2, patroni2/));
    await screen.waitFor(/etcd2 +exited.*sentinel2 +exited/s, 60_000);
    await a.sh('docker node update --availability active b');
    await screen.waitFor(/─ 13 running/, 120_000);
    expect((await status(a, '--wait')).verdict).toEqual(ok);
  });

  test('a swarm keeps the platform contract', async () => {
    await expect(sh(a, contractScript('', 'etcd1', 2379))).resolves.toBe('');
  });

  test('down --swarm --volumes leaves nothing on either node', async () => {
    await sh(workstation, `paws-top down --swarm --volumes --yes-remote ${both}`);
    for (const node of [a, b]) expect(await node.sh('docker ps -aq; docker volume ls -q')).toBe('');
  });
});

test('replicas with a secret and a config are reachable on both nodes and keep their names when they move', async () => {
  await a.sh(`printf hidden1 | docker secret create word -; echo port 7000 | docker config create cache.conf -
    docker network create --driver overlay shop
    docker service create --detach --name cache --replicas 2 --endpoint-mode dnsrr --network shop --secret word \\
      --config cache.conf --container-label com.docker.stack.namespace=shop --no-resolve-image \\
      "$(docker image inspect --format '{{.Id}}' paws-top/redis)" \\
      sh -c 'exec redis-server /cache.conf --requirepass "$(cat /run/secrets/word)"'`);
  const readState = async () => {
    const { verdict, containers } = await status(a, '--project shop');
    return { verdict, names: containers.map(({ name }) => name), hosts: containers.map(({ host }) => host).sort() };
  };
  const names = ['cache.1', 'cache.2'];
  await expect.poll(readState, pollOptions).toEqual({ verdict: ok, names, hosts: ['a', 'b'] });
  await a.sh('docker node update --availability drain b');
  await expect.poll(readState, pollOptions).toEqual({ verdict: ok, names, hosts: ['a', 'a'] });
}, 300_000);
