import { rm } from 'node:fs/promises';
import { get, request } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { moveLeadership } from '../../source/actions/profile/move-leadership.ts';
import { secretsFilePath } from '../../source/engine/compose/secrets.ts';
import { connectEngine } from '../../source/engine/connect.ts';
import type { Engine } from '../../source/engine/types.ts';
import { withActionDependencies } from '../helpers/action-dependencies.ts';
import { reserveAddresses, stackEnvironment } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import {
  containerOf,
  docker,
  ensureStack,
  eventually,
  okReport,
  project,
  projectArgs,
  stackLabels,
  status,
} from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

/** The environment of a second stack that runs next to the first. */
const secondStackEnv = stackEnvironment(await reserveAddresses());
/** Options for a third stack, which cannot start because of a port conflict. */
const third = {
  env: { ...secondStackEnv, PAWS_SUBNET_PREFIX: '172.30', PAWS_REDIS1_PORT: '6379' },
  timeoutMs: 60_000,
};
const other = (...args: string[]) =>
  runCli([...args, '--project', 'pawstest'], { env: secondStackEnv, timeoutMs: 300_000 });

let engine: Engine;
const backendPort = Number(process.env.PAWS_BACKEND_PORT ?? 8080);

beforeAll(async () => {
  await ensureStack();
  engine = await connectEngine({ host: null, env: process.env });
  await deleteMarkers(); // clean up after an interrupted earlier run
});
afterAll(async () => {
  engine.close();
  await other('down', '--volumes');
  await runCli(['down', '--volumes', '--project', 'pawsthird'], third);
});

function readJsonBody(response: import('node:http').IncomingMessage): Promise<{ id: string; name: string }> {
  return response.toArray().then((chunks) => JSON.parse(Buffer.concat(chunks).toString()));
}

const enrol = (port: number, name: string) =>
  new Promise<{ id: string; name: string }>((resolve, reject) => {
    const postRequest = request({ port, host: '127.0.0.1', path: '/students', method: 'POST' }, (response) =>
      readJsonBody(response).then(resolve, reject),
    );
    postRequest.once('error', reject).end(JSON.stringify({ name }));
  });

const read = (port: number, id: string) =>
  new Promise<{ id: string; name: string }>((resolve, reject) => {
    get({ port, host: '127.0.0.1', path: `/students/${id}` }, (response) =>
      readJsonBody(response).then(resolve, reject),
    ).once('error', reject);
  });

/** Writes a marker value directly to the current PostgreSQL leader and Redis master. */
async function write(marker: string): Promise<void> {
  const { postgres, redis } = await leaderClients();
  await postgres(
    `create table if not exists survivors (word text primary key); insert into survivors values ('${marker}') on conflict do nothing`,
  );
  await redis(`sadd survivors ${marker}`);
}

async function deleteMarkers(): Promise<void> {
  const { postgres, redis } = await leaderClients();
  await postgres('drop table if exists survivors');
  await redis('del survivors');
}

async function written(): Promise<{ readonly postgres: string[]; readonly redis: string[] }> {
  const { postgres, redis } = await leaderClients();
  const markers = (text: string) => text.split(/\s+/).filter(Boolean).sort();
  return {
    postgres: markers(await postgres('select word from survivors')),
    redis: markers(await redis('smembers survivors')),
  };
}

async function leaderClients() {
  const { leader, master } = await currentLeaders();
  const inside = async (service: string, script: string): Promise<string> => {
    const { exitCode, output } = await engine.control.command((await containerOf(service)).id, ['sh', '-c', script]);
    if (exitCode !== 0) throw new Error(`${service}: ${output}`);
    return output;
  };
  const psql = 'PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -h 127.0.0.1 -U postgres -d paws -Atq';
  return {
    postgres: (statement: string) => inside(leader, `${psql} -c "set client_min_messages to error; ${statement}"`),
    redis: (command: string) => inside(master, `REDISCLI_AUTH=$REDIS_PASSWORD redis-cli ${command}`),
  };
}

async function currentLeaders(): Promise<{
  readonly leader: string;
  readonly master: string;
  readonly agreed: boolean;
}> {
  const { patroni, redis, sentinel } = (await status(project)).report;
  const master = redis?.master ?? '';
  const agreed = patroni?.writable === true && sentinel?.members.every(({ masterSeen }) => masterSeen === master);
  return { leader: patroni?.leader ?? '', master, agreed: agreed ?? false };
}

async function upTo(profile: string): Promise<number> {
  const { code, stderr, ms } = await runCli(['up', profile, ...projectArgs], { timeoutMs: 200_000 });
  expect(stderr).toContain(`${project} (${profile}) is up`);
  expect(code).toBe(0);
  return ms;
}

/** Starts the minimal profile, without the last leaders, then the full one. Each must be healthy with no data loss. */
async function expectNoDataLoss(markers: string[]): Promise<void> {
  await upTo('minimal');
  expect(await okReport()).toMatchObject({ profile: 'minimal' });
  expect(await currentLeaders()).toMatchObject({ leader: 'patroni1', master: 'redis1' });
  expect(await written()).toEqual({ postgres: markers, redis: markers });
  const more = `${markers.length}-minimal`;
  await write(more);
  expectWithinMs(await upTo('full'), 30_000);
  await okReport();
  const all = [...markers, more].sort();
  expect(await written()).toEqual({ postgres: all, redis: all });
}

test('after a crash, the minimal profile has the data written by members that are not part of it', {
  timeout: 400_000,
}, async () => {
  await deleteMarkers(); // clean up in case this is a retry
  await write('0-before');
  const core = await Promise.all([containerOf('patroni1'), containerOf('redis1')]);
  await Promise.all(core.map((container) => container.stop()));
  await eventually(async () => {
    const { leader, master, agreed } = await currentLeaders();
    return agreed && leader !== 'patroni1' && master !== 'redis1' ? true : null;
  }, 40_000);
  await write('1-without');
  const filters = { label: stackLabels };
  await Promise.all((await docker.listContainers({ filters })).map(({ Id }) => docker.getContainer(Id).kill()));
  await expectNoDataLoss(['0-before', '1-without']);
});

test('no data is lost by down and up when the leaders are on other members', { timeout: 400_000 }, async () => {
  await withActionDependencies((dependencies) =>
    moveLeadership({
      dependencies,
      staying: new Set(['etcd1', 'etcd2', 'etcd3', 'patroni3', 'redis3']),
      log: () => {},
      signal: AbortSignal.timeout(60_000),
    }),
  );
  expect(await currentLeaders()).toMatchObject({ leader: 'patroni3', master: 'redis3' });
  const student = await enrol(backendPort, 'Grace');
  await write('2-last');
  const before = (await written()).postgres;
  // Simulate a stack created by another user: only its containers have the passwords.
  await rm(secretsFilePath(process.env, project));
  const { code, stderr } = await runCli(['down', ...projectArgs], { timeoutMs: 120_000 });
  expect(stderr).toContain('leaders: moved 2');
  expect(code).toBe(0);
  expect((await status(project)).code).toBe(3);
  await expectNoDataLoss(before);
  expect(await eventually(() => read(backendPort, student.id), 10_000)).toMatchObject({ name: 'Grace' });
});

test('up on a running stack takes only seconds', async () => {
  const { code, ms } = await runCli(['up', 'full', ...projectArgs], { timeoutMs: 60_000 });
  expect(code).toBe(0);
  expectWithinMs(ms, 15_000);
});

test('the backend profile works on its own, as a second stack next to the first', async () => {
  const { code, stderr } = await other('up', 'backend');
  expect(stderr).toContain('pawstest (backend) is up');
  expect(code).toBe(0);
  const report = await okReport('pawstest');
  expect(report).toMatchObject({ stack: 'pawstest', profile: 'backend', sentinel: null });
  expect(report.containers.map(({ service }) => service)).toEqual([
    'backend',
    'etcd1',
    'etcd2',
    'etcd3',
    'patroni1',
    'redis1',
  ]);
  const student = await enrol(26_000, 'Ada');
  expect(await read(26_000, student.id)).toMatchObject({ name: 'Ada' });
});

test('a port conflict is reported before anything starts, with the variable that changes the port', async () => {
  const { code, stderr } = await runCli(['up', 'minimal', '--project', 'pawsthird'], third);
  expect(code).toBe(1);
  expect(stderr).toMatch(/port 6379 \(redis1\) .*paws-redis1-1.* PAWS_REDIS1_PORT=\d+/);
});
