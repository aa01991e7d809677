import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { createSubprocessRunner } from '../../source/engine/run.ts';
import { appendSystemDirsToPath } from '../../source/engine/setup/setup-machine.ts';
import { readStaleNatRules, removeStaleNatRules } from '../../source/engine/stale-nat-rules.ts';
import type { Diagnosis } from '../../source/systems/kit/check.ts';
import { runCli } from '../helpers/cli.ts';
import { docker, ensureStack } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

const run = createSubprocessRunner(appendSystemDirsToPath(process.env));

async function examine(project: string): Promise<{ code: number | null; diagnosis: Diagnosis; ms: number }> {
  const { code, stdout, stderr, ms } = await runCli(['doctor', '--json', '--project', project]);
  if (stdout === '') throw new Error(stderr);
  return { code, diagnosis: JSON.parse(stdout) as Diagnosis, ms };
}

test('without an engine the doctor explains how to get one, still checks the machine, and exits 69', async () => {
  const { code, stdout } = await runCli(['doctor'], { env: { DOCKER_HOST: 'unix:///nowhere.sock' } });
  expect(code).toBe(69);
  expect(stdout).toMatch(/^bad {6}\S.* unix:\/\/\/nowhere\.sock/);
  expect(stdout).toMatch(/^ {2}fix {4}\S.*:\n {9}\S/m);
  expect(stdout).toMatch(/^\d+ checks, 1 finding, .*no stack/m);
  expect(stdout.split('\n').filter((line) => line.length > 100 && !line.startsWith('         '))).toEqual([]);
});

const project = 'paws-doctor';
const subnet = '10.213.79.0/24';
const fileOf = (password: string) => `
services:
  database:
    image: paws-top/redis
    command: [redis-server, --protected-mode, "no"]
    environment: { REDIS_PASSWORD: ${password} }
    ports: ["6379"]
  failed: { image: paws-top/redis, command: [sh, -c, exit 3] }
  unchanged: { image: paws-top/redis, command: [redis-server], env_file: compose.yaml.env }
  looping: { image: paws-top/redis, command: [sh, -c, exit 4], restart: always, ports: ["127.0.0.1:21861:1"] }
networks: { default: { ipam: { config: [{ subnet: ${subnet} }] } } }
`;

test('on a custom stack the doctor finds exposed ports, weak passwords, paused and failed containers, drift and stale NAT rules', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'paws-doctor-'));
  const file = join(folder, 'compose.yaml');
  const compose = (...args: string[]) =>
    run(['docker', 'compose', '--project-name', project, '--file', file, ...args], { timeoutMs: 30_000 });
  const rule = `POSTROUTING -s ${subnet} ! -o br-0123456789ab -j MASQUERADE`;
  onTestFinished(async () => {
    await removeStaleNatRules(run, [rule]);
    await compose('down', '--timeout', '0');
    await rm(folder, { recursive: true });
  }, 30_000);
  await writeFile(`${file}.env`, 'TZ=UTC');
  await writeFile(file, fileOf('redis'));
  const started = await compose('up', '--detach');
  expect(started.stderr).toContain('Started');
  await docker.getContainer(`${project}-database-1`).pause();
  await writeFile(file, fileOf('another'));
  expect((await run(['iptables', '-t', 'nat', '-A', ...rule.split(' ')])).exitCode).toBe(0);

  const { code, diagnosis, ms } = await examine(project);
  expect(code).toBe(1);
  expectWithinMs(ms, 8_000); // each query to the paused member has to time out
  const found = diagnosis.findings.map(({ check, subject, text }) => `${check}: ${subject ?? ''}: ${text}`);
  const database = `${project}-database-1`;
  expect(found).toEqual(
    expect.arrayContaining([
      expect.stringMatching(`^containers.paused: ${database}: `),
      expect.stringMatching(`^containers.ended: ${project}-failed-1: .*code 3$`),
      expect.stringMatching(`^containers.default-passwords: ${database}: REDIS_PASSWORD `),
      expect.stringMatching(/^containers\.open-ports: .*: 0\.0\.0\.0:\d+ \(.* 6379\)/),
      expect.stringMatching(/^containers\.drift: : .* since database was/),
      expect.stringMatching(/^machine\.address-rules: : .*\b1 NAT rule\b/),
    ]),
  );
  // A restarting container's own port is not a conflict, even between two starts.
  expect(found.filter((text) => text.startsWith('machine.ports'))).toEqual([]);
  expect(diagnosis.findings.find(({ check }) => check === 'containers.drift')?.mend).toContain(`--file ${file} up`);

  expect(await readStaleNatRules(run, [subnet])).toEqual([rule]);
  expect(await removeStaleNatRules(run, [rule])).toBe(null);
  expect(await readStaleNatRules(run, [subnet])).toEqual([]);
});
