import { rm } from 'node:fs/promises';
import { get, request } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { secretsFilePath } from '../../source/platform/compose/secrets.ts';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import type { ContainerPlatform } from '../../source/platform/platform.ts';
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
  waitUntilHealthy,
} from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { moveLeadersToThirdMembers } from './profile-sequence.ts';
import { watchStack } from './watch-stack.ts';

/** A second stack that runs next to the first. */
const second = await reserveAddresses();
const secondEnv = stackEnvironment(second);
const runOnSecond = (args: readonly string[], env = secondEnv) =>
  runCli([...args, '--project', second.project], { env, timeoutMs: 170_000 });

let engine: ContainerPlatform;
const backendPort = Number(process.env.PAWS_BACKEND_PORT);

beforeAll(async () => {
  await ensureStack();
  engine = await connectEngines({ host: null, env: process.env });
});
afterAll(() => engine.close());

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

/** Writes a marker value directly to the report's PostgreSQL leader and Redis master. */
async function write(report: Report, marker: string): Promise<void> {
  const { postgres, redis } = leaderClients(report);
  await postgres(
    `create table if not exists survivors (word text primary key); insert into survivors values ('${marker}') on conflict do nothing`,
  );
  await redis(`sadd survivors ${marker}`);
}

async function deleteMarkers(report: Report): Promise<void> {
  const { postgres, redis } = leaderClients(report);
  await postgres('drop table if exists survivors');
  await redis('del survivors');
}

async function written(report: Report): Promise<{ readonly postgres: string[]; readonly redis: string[] }> {
  const { postgres, redis } = leaderClients(report);
  const markers = (text: string) => text.split(/\s+/).filter(Boolean).sort();
  return {
    postgres: markers(await postgres('select word from survivors')),
    redis: markers(await redis('smembers survivors')),
  };
}

function leaderClients(report: Report) {
  const { leader, master } = leadersOf(report);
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

const leadersOf = ({ patroni, redis }: Report) => ({ leader: patroni?.leader ?? '', master: redis?.master ?? '' });

/** Whether members outside the minimal profile accept the writes, and all Sentinels agree. */
function hasLeadersOutsideMinimal(report: Report): boolean {
  const { leader, master } = leadersOf(report);
  const isAgreed = report.sentinel?.members.every(({ masterSeen }) => masterSeen === master) === true;
  return isAgreed && report.patroni?.writable === true && /^patroni[23]$/.test(leader) && /^redis[23]$/.test(master);
}

async function upTo(profile: string): Promise<number> {
  const { code, stderr, ms } = await runCli(['up', profile, '--yes', ...projectArgs], { timeoutMs: 200_000 });
  expect(stderr).toContain(`${project} (${profile}) is up: ${profile === 'full' ? 13 : 5} containers`);
  expect(code).toBe(0);
  return ms;
}

/** Starts the minimal profile, without the last leaders, then the full one. Each must be healthy with no data loss. */
async function expectNoDataLoss(markers: string[]): Promise<Report> {
  await upTo('minimal');
  const minimal = await okReport();
  expect(minimal).toMatchObject({ profile: 'minimal', patroni: { leader: 'patroni1' }, redis: { master: 'redis1' } });
  expect(await written(minimal)).toEqual({ postgres: markers, redis: markers });
  const more = `${markers.length}-minimal`;
  await write(minimal, more);
  checkSpeedGoal('up full after up minimal', await upTo('full'), 30_000);
  const full = await okReport();
  const all = [...markers, more].sort();
  expect(await written(full)).toEqual({ postgres: all, redis: all });
  return full;
}

const runningIds = async (): Promise<string[]> =>
  (await docker.listContainers({ filters: { label: stackLabels } })).map(({ Id }) => Id).sort();

test('up on a running stack keeps its containers', async () => {
  const before = await runningIds();
  checkSpeedGoal('up on a running stack', await upTo('full'), 15_000);
  expect(await runningIds()).toEqual(before);
});

test('the guard has no doubt about the stack, whether it runs or is stopped', async () => {
  async function expectQuietTakeDown(): Promise<void> {
    const { code, stderr } = await runCli(['down', '--dry-run', ...projectArgs]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.not.stringContaining('cannot tell') });
  }
  await expectQuietTakeDown();
  await Promise.all((await runningIds()).map((id) => docker.getContainer(id).stop({ t: 10 })));
  await expectQuietTakeDown();
  await upTo('full');
});

test('a port conflict is reported before anything starts, with the variable that changes the port', async () => {
  const port = process.env.PAWS_REDIS1_PORT ?? '';
  const { code, stderr } = await runOnSecond(['up', 'minimal'], { ...secondEnv, PAWS_REDIS1_PORT: port });
  expect(code).toBe(1);
  expect(stderr).toMatch(new RegExp(`port ${port} \\(redis1\\) .*${project}-redis1-1.* PAWS_REDIS1_PORT=\\d+`));
});

// This runs while the next test waits for the lease of the crashed leader.
test.concurrent('the backend profile works on its own, as a second stack next to the first', async ({
  onTestFinished,
}) => {
  onTestFinished(async () => void (await runOnSecond(['down', '--volumes', '--yes'])), 180_000);
  const { code, stderr } = await runOnSecond(['up', 'backend']);
  expect(stderr).toContain(`${second.project} (backend) is up`);
  expect(code).toBe(0);
  const report = await okReport(second.project);
  expect(report).toMatchObject({ stack: second.project, profile: 'backend', sentinel: null });
  expect(report.containers.map(({ service }) => service)).toEqual([
    'backend',
    'etcd1',
    'etcd2',
    'etcd3',
    'patroni1',
    'redis1',
  ]);
  const port = Number(secondEnv.PAWS_BACKEND_PORT);
  const student = await enrol(port, 'Ada');
  expect(await read(port, student.id)).toMatchObject({ name: 'Ada' });
});

test.concurrent('after a crash, the minimal profile has the data written by members that are not part of it', async () => {
  const before = await okReport();
  await deleteMarkers(before);
  await write(before, '0-before');
  const core = await Promise.all([containerOf('patroni1'), containerOf('redis1')]);
  await Promise.all(core.map((container) => container.stop()));
  const watcher = watchStack();
  await write(await watcher.waitForReport(hasLeadersOutsideMinimal).finally(watcher.stop), '1-without');
  await Promise.all((await runningIds()).map((id) => docker.getContainer(id).kill()));
  const dryRun = await runCli(['up', 'minimal', '--dry-run', ...projectArgs]);
  expect(dryRun.code, dryRun.stderr).toBe(0);
  expect(dryRun.stdout + dryRun.stderr).toMatch(/Starts [^.]*patroni[23]/);
  await expectNoDataLoss(['0-before', '1-without']);
});

test('no data is lost by down and up when the leaders are on other members', async () => {
  await withActionDependencies(moveLeadersToThirdMembers);
  await waitUntilHealthy();
  const report = await okReport();
  expect(leadersOf(report)).toEqual({ leader: 'patroni3', master: 'redis3' });
  const student = await eventually(async () => {
    const enrolled = await enrol(backendPort, 'Grace');
    return enrolled.id === undefined ? null : enrolled; // the backend may still be reconnecting
  }, 10_000);
  await write(report, '2-last');
  const before = (await written(report)).postgres;
  // Simulate a stack created by another user: only its containers have the passwords.
  await rm(secretsFilePath(process.env, project));
  const { code, stderr } = await runCli(['down', '--yes', ...projectArgs], { timeoutMs: 120_000 });
  expect(stderr).toContain('leaders: moved 2');
  expect(code).toBe(0);
  expect((await status()).code).toBe(3);
  const after = await expectNoDataLoss(before);
  await expect.poll(() => read(backendPort, student.id)).toMatchObject({ name: 'Grace' });
  await deleteMarkers(after);
});
