// Needs root on Debian. A Compose project publishes the ports that the laptop's own servers hold.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { Report } from '../../../source/model/report.ts';
import { resolveImage } from '../images/stand-ins.ts';
import { createLaptop, type Laptop, startOwnServers } from '../laptop/laptop.ts';

let laptop: Laptop;

beforeAll(async () => {
  const postgres = await resolveImage('postgres:17');
  const redis = await resolveImage('redis:7.4');
  const included = ['nettools', 'etcd', 'patroni', 'redis', 'backend'].map((name) => `paws-top/${name}`);
  laptop = await createLaptop([postgres, redis, ...included]);
  await startOwnServers(laptop);
  const services = {
    db: { image: postgres, environment: { POSTGRES_PASSWORD: 'secret' }, ports: [`\${DB_PORT:-5432}:5432`] },
    cache: { image: redis, ports: [`\${CACHE_PORT:-6379}:6379`] },
  };
  await writeFile(join(laptop.home, 'compose.yaml'), JSON.stringify({ name: 'shop', services }));
}, 600_000);
afterAll(() => laptop?.end());

afterEach(async () => {
  expect(await laptop.sh('cat own/postgres.log')).not.toMatch(/authorized|FATAL|invalid/);
  expect(await laptop.sh('redis-cli info commandstats; redis-cli config resetstat')).not.toMatch(
    /cmdstat_(?!config\|resetstat)/,
  );
});

async function readReasons(): Promise<readonly string[]> {
  const { stdout } = await laptop.run('paws-top status --json');
  const { verdict }: Report = JSON.parse(stdout);
  return verdict.reasons.filter(({ level }) => level !== 'ok').map(({ code, member }) => `${code} ${member}`);
}

const misrouted = ['containers.port-misrouted cache', 'containers.port-misrouted db'];
const polling = { timeout: 120_000, interval: 2_000 };

test('members behind taken ports are watched and measured through tunnels', async () => {
  await laptop.sh('docker compose up --detach');
  await expect.poll(readReasons, polling).toEqual(misrouted);
  expect(await laptop.run('paws-top env')).toMatchObject({ stdout: '', stderr: expect.stringContaining('5432') });
  await laptop.sh('paws-top measure -- docker compose restart db');
}, 400_000);

test("a stopped or paused member's port is not used either", async () => {
  await laptop.sh('docker compose stop db; docker compose pause cache');
  expect(await laptop.run('paws-top env')).toMatchObject({ stdout: '' });
  await laptop.sh('docker compose unpause cache');
}, 200_000);

test('free ports are used, also during a network fault', async () => {
  await laptop.sh('DB_PORT=15432 CACHE_PORT=16379 docker compose up --detach');
  await expect.poll(readReasons, polling).toEqual([]);
  await laptop.sh('paws-top measure -- docker compose restart db');
  const iptables = 'nsenter --net --target $(docker inspect --format {{.State.Pid}} shop-cache-1) iptables';
  await laptop.engine.sh(`${iptables} --append INPUT --jump DROP`);
  const variables = await laptop.sh('paws-top env');
  await laptop.engine.sh(`${iptables} --flush INPUT`);
  expect(variables).toContain('127.0.0.1:15432');
  expect(variables).toContain('127.0.0.1:16379');
}, 400_000);

test('a container without cat keeps its published port', async () => {
  await laptop.sh(`docker compose exec -T --user 0 cache sh -c 'rm "$(command -v cat)"'; rm -r .cache/paws-top`);
  expect(await laptop.sh('paws-top env')).toContain('127.0.0.1:16379');
}, 200_000);

test('up and profile avoid taken ports and a taken subnet, and a second up recreates nothing', async () => {
  await laptop.sh(`docker compose down; rm compose.yaml
    docker network create --subnet 172.28.0.0/16 theirs
    redis-server --bind 127.0.0.1 --port 8080 --save '' --daemonize yes`);
  expect(await laptop.sh('paws-top up minimal 2>&1')).toMatch(/172\.31\.0\.0.*15432.*16379/s);
  await laptop.sh('paws-top profile backend --yes');
  expect(await laptop.sh('docker port paws-backend-1')).toContain('127.0.0.1:18080');

  const ids = await laptop.sh('docker ps --quiet');
  await laptop.sh('paws-top up backend --yes');
  expect(await laptop.sh('docker ps --quiet')).toBe(ids);
  expect(await laptop.sh('paws-top env')).toContain('127.0.0.1:15432');
  await laptop.sh('paws-top down --volumes --yes');
  expect(await laptop.sh('find .local -name addresses.json')).toBe('');
}, 900_000);
