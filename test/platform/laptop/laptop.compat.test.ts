// @module-tag serial
import { join } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import { formatTraceScript } from '../../rehearsal/attach/trace-script.ts';
import { resolveImage } from '../images/stand-ins.ts';
import { createLaptop, type Laptop, startOwnServers } from './laptop.ts';

// The tests share one laptop and run in order: first on the included stack, and then on a project of the user's.

const longPoll = { timeout: 90_000, interval: 1_000 };

let laptop: Laptop;
let listOwnServersRequests: () => Promise<string[]>;

beforeAll(async () => {
  const [postgres, etcd] = await Promise.all([resolveImage('postgres:17'), resolveImage('coreos/etcd:v3.5.21')]);
  const included = ['etcd', 'patroni', 'redis', 'backend', 'nettools', 'relay'].map(
    (name) => `paws-top/${name}:latest`,
  );
  laptop = await createLaptop([...included, postgres, etcd]);
  listOwnServersRequests = await startOwnServers(laptop);
  await laptop.sh(`mkdir shop; cp /opt/paws-top/test/platform/laptop/shop.yaml shop/compose.yaml
    printf '%s\\n' POSTGRES_IMAGE=${postgres} ETCD_IMAGE=${etcd} >shop/.env`);
});
afterAll(() => laptop?.end());

async function expectToPass(script: string): Promise<void> {
  const { verdict, why } = await laptop.json<DrillReport>(script);
  expect(verdict, why).toBe('passed');
}

test("up starts beside the user's own servers, and the screen shows the containers' memory", async () => {
  await laptop.sh('paws-top up minimal');
  const { verdict, redis } = await laptop.json<Report>('paws-top status --wait --json');
  expect(verdict.level).toBe('ok');
  expect(redis?.members).toMatchObject([{ via: 'published' }]);

  const screen = laptop.openTerminal('exec paws-top');
  onTestFinished(screen.close);
  await screen.waitFor(/z lists all/, 60_000);
  screen.press('z');
  await screen.waitFor((text) => /\bOK\b/.test(text) && /etcd1 .*healthy.* \d+M/.test(text), 60_000);
  screen.press('q');
  await screen.waitFor(/z lists all/);
  screen.press('q');
  expect((await screen.exit).code).toBe(0);
});

test('rehearse finds the bug of an application in a container', async () => {
  await build({
    entryPoints: [join(import.meta.dirname, '../../rehearsal/shop.mjs')],
    outfile: join(laptop.home, 'shop.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
  });
  const url = 'http://127.0.0.1:3000/{id}';
  const { rehearsal, why } = await laptop.json<DrillReport>(`eval "$(paws-top env)"
    psql -qc 'create table orders (id uuid)'
    paws-top rehearse "$DATABASE_URL" --json --listen host.docker.internal --only cut-before \\
      --app-write '${url}' --app-read '${url}' --timeout 5s -- \\
      docker run --rm --init --network host --add-host host.docker.internal:host-gateway -e DATABASE_URL \\
      -v ~/shop.mjs:/shop.mjs paws-top/backend node /shop.mjs swallowed-error buggy 3000`);
  expect(rehearsal?.trials, why).toMatchObject([{ outcome: 'lost' }]);
});

test('a drill needs only --yes', () => expectToPass('paws-top drill patroni-postgres-crash --yes --json'));

test('links are judged with and without a published port, and a member without a shell is unreachable', async () => {
  await laptop.sh('docker rm --force $(docker ps --all --quiet); cd shop; docker compose up --detach');
  await vi.waitFor(async () => {
    const { evidence, postgres, verdict } = await laptop.json<Report>('cd shop; paws-top status --json');
    const links = evidence?.links?.map(({ client, state, problem }) => [client, state, problem?.step]);
    expect(links).toEqual([
      ['old-password', 'failing', 'login'],
      ['published-port', 'failing', 'port'],
      ['web', 'connected', undefined],
      ['worker', 'connected', undefined],
    ]);
    expect(postgres?.members).toMatchObject([{ via: 'exec' }]);
    expect(verdict.reasons.map(({ code }) => code)).toContain('etcd.member-unreachable');
  }, longPoll);
});

test('trace shows the statements to a server that publishes no port, and leaves no helper', async () => {
  await laptop.sh(
    `cd shop; ${formatTraceScript('web', 'docker compose exec -T web sh -c \'psql "$DATABASE_URL" -c "show port"\'', 'show port')}`,
  );
  expect(await laptop.sh('docker ps --all --quiet --filter label=paws-top.helper')).toBe('');
});

test('break finds its target by the address on the laptop', async () => {
  const output = await laptop.sh(`cd shop; docker rm --force shop-{etcd,web,old-password,published-port}-1
    sed -i '/^  etcd:/,$d' compose.yaml
    paws-top break pause localhost:6390 --yes -- docker inspect --format '{{.State.Status}}' shop-cache-1`);
  expect(output).toMatch(/^paused$/m);
});

test('behind a socket that may be forwarded from another computer, --yes is not enough', async () => {
  const host = 'unix://$(readlink ~/.colima/default/docker.sock)';
  const { code, stderr } = await laptop.run(`cd shop; paws-top break pause cache --yes --host ${host} -- true`);
  expect([code, stderr]).toEqual([64, expect.stringContaining('--yes-remote')]);
});

test('measure follows a restart of a server that publishes no port', () =>
  expectToPass('cd shop; paws-top measure --json -- docker compose restart db'));

test("a published port that leads to the user's own Redis is not used", async () => {
  await laptop.sh('cd shop; sed -i s/6390/6379/ compose.yaml; docker compose up --detach cache');
  await vi.waitFor(async () => {
    const { redis, verdict } = await laptop.json<Report>('cd shop; paws-top status --json');
    expect(redis?.members).toMatchObject([{ via: 'exec' }]);
    expect(verdict.reasons.map(({ code }) => code)).toContain('containers.port-misrouted');
  }, longPoll);
});

test("the user's own servers have received no login and no command", async () => {
  expect(await listOwnServersRequests()).toEqual([]);
});
