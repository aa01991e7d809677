import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createSubprocessRunner } from '../../source/base/process/run.ts';
import { appendSystemDirsToPath } from '../../source/platform/programs.ts';
import { type AddressBlock, reserveAddresses } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { docker, project as workerProject } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { examineUntil } from './examine.ts';
import {
  injectEtcdProblems,
  project as misconfigured,
  password,
  startMisconfiguredStack,
} from './misconfigured-stack.ts';

const run = createSubprocessRunner(appendSystemDirsToPath(process.env));

test('without an engine the doctor explains how to get one, still checks the machine, and exits 69', async () => {
  const { code, stdout } = await runCli(['doctor'], { env: { DOCKER_HOST: 'unix:///nowhere.sock' } });
  expect(code).toBe(69);
  expect(stdout).toMatch(/^bad {6}\S.* unix:\/\/\/nowhere\.sock/);
  expect(stdout).toMatch(/^ {2}fix {4}\S.*:\n {9}\S/m);
  // The machine that runs the tests may have findings of its own, such as low inotify limits.
  expect(stdout).toMatch(/^\d+ checks, \d findings?, .*no stack/m);
  expect(stdout.split('\n').filter((line) => line.length > 100 && !line.startsWith('         '))).toEqual([]);
});

const project = `${workerProject}-doctor`;
const fileOf = ({ subnetPrefix, firstPort }: AddressBlock, redisPassword: string) => `
services:
  database:
    image: paws-top/redis
    command: [redis-server]
    environment: { REDIS_PASSWORD: ${redisPassword} }
    ports: ["6379"]
  failed: { image: paws-top/redis, command: [sh, -c, exit 3] }
  unchanged: { image: paws-top/redis, command: [redis-server], env_file: compose.yaml.env }
  looping: { image: paws-top/redis, command: [sh, -c, exit 4], restart: always, ports: ["127.0.0.1:${firstPort}:1"] }
networks: { default: { ipam: { config: [{ subnet: ${subnetPrefix}.0.0/24 }] } } }
`;

test('on a custom stack the doctor finds exposed ports, weak passwords, paused and failed containers, and drift', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'paws-doctor-'));
  const file = join(folder, 'compose.yaml');
  const compose = (...args: string[]) =>
    run(['docker', 'compose', '--project-name', project, '--file', file, ...args], { timeoutMs: 60_000 });
  onTestFinished(async () => {
    await compose('down', '--volumes', '--timeout', '0');
    await rm(folder, { recursive: true });
  }, 70_000);
  const addresses = await reserveAddresses();
  await writeFile(`${file}.env`, 'TZ=UTC');
  await writeFile(file, fileOf(addresses, 'redis'));
  await compose('down', '--volumes', '--timeout', '0'); // leftovers of an interrupted run
  const started = await compose('up', '--detach');
  expect(started.stderr).toContain('Started');
  const database = `${project}-database-1`;
  await docker.getContainer(database).pause();
  await writeFile(file, fileOf(addresses, 'another'));

  const { code, diagnosis, found, ms } = await examineUntil(project, ({ found }) => {
    for (const [check, text] of Object.entries({
      paused: '^database: .*paused',
      ended: '^failed: .*exit 3',
      'default-passwords': `^${database}: REDIS_PASSWORD `,
      'open-ports': /: 0\.0\.0\.0:\d+ \(.* 6379\)/,
      drift: /^: .* since database was/,
    }))
      expect(found(`containers.${check}`), check).toContainEqual(expect.stringMatching(text));
  });
  expect(code).toBe(1);
  checkSpeedGoal('doctor with a paused member', ms, 8_000); // each query to that member has to time out
  // A restarting container's own port is not a conflict, even between two starts.
  expect(found('machine.ports')).toEqual([]);
  expect(diagnosis.findings.find(({ check }) => check === 'containers.drift')?.mend).toContain(`-f ${file} up`);
});

test('problems too destructive for the included stack are found on a misconfigured one', async () => {
  onTestFinished(await startMisconfiguredStack(), 60_000);
  await injectEtcdProblems();
  const { diagnosis } = await examineUntil(misconfigured, ({ found }) => {
    const checks = [
      ...['etcd.even-voters', 'etcd.learner', 'etcd.space', 'etcd.term-churn'],
      ...['redis.masterauth', 'redis.persistence', 'redis.requirepass'],
      ...['sentinel.auth-pass', 'sentinel.config-file-mount', 'sentinel.config-lost', 'sentinel.even-voters'],
      ...['sentinel.few', 'sentinel.quorum', 'sentinel.timings'],
    ];
    expect(checks.filter((check) => found(check).length === 0).join()).toBe('');
    // Nothing uses the two etcd clusters as one.
    expect(found('etcd.clusters')).toEqual([]);
    expect(['containers.restart-loop', 'sentinel.host-names', 'patroni.patronictl'].map(found)).toEqual([
      [expect.stringMatching(/^loop: .* cannot resolve/)],
      expect.arrayContaining([
        expect.stringMatching(/^sentinel1: .* look up host names/),
        expect.stringMatching(/^sentinel2: .* look up host names/),
      ]),
      [expect.stringMatching(/^patroni1: .*module cdiff/)],
    ]);
  });
  expect(JSON.stringify(diagnosis)).not.toContain(password);
});
