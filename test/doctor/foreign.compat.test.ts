import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import { createSubprocessRunner, type RunSubprocess } from '../../source/base/process/run.ts';
import { readStaleNatRules, removeStaleNatRules } from '../../source/platform/docker/stale-nat-rules.ts';
import { appendSystemDirsToPath } from '../../source/platform/programs.ts';
import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { docker, eventually, project as workerProject } from '../helpers/stack.ts';
import { examineUntil, isAboutStack } from './examine.ts';

// A custom stack that also uses the paws-top label to declare a member's system.

const project = `${workerProject}-custom`;
const { subnetPrefix, firstPort } = await reserveAddresses();
const subnet = `${subnetPrefix}.0.0/24`;
const folder = mkdtempSync(join(tmpdir(), 'paws-top-foreign-'));
const run = createSubprocessRunner(appendSystemDirsToPath(process.env));
const compose = async (...args: string[]): Promise<void> => {
  const argv = ['docker', 'compose', '--project-name', project, ...args];
  const { exitCode, stderr } = await run(argv, { cwd: folder, timeoutMs: 60_000 });
  if (exitCode !== 0) throw new Error(stderr);
};

const cache = 'image: paws-top/redis, command: redis-server --protected-mode no';
const composeFile = `
services:
  cache: { ${cache}, env_file: cache.env, environment: { ALLOW_EMPTY_PASSWORD: "yes" } }
  beside: { ${cache} --port 6380, network_mode: "service:cache", labels: { paws-top.system: redis } }
  broken:
    image: paws-top/redis
    restart: always
    ports: ["127.0.0.1:${firstPort}:6432"]
    command: [sh, -c, "echo upstream is not configured; exit 127"]
networks: { default: { ipam: { config: [{ subnet: ${subnet} }] } } }
`;

beforeAll(async () => {
  writeFileSync(join(folder, 'cache.env'), 'TZ=UTC');
  writeFileSync(join(folder, 'compose.yaml'), composeFile);
  // Several Compose files must be checked in their merged form.
  writeFileSync(join(folder, 'compose.override.yaml'), 'services: { cache: { labels: { from: override } } }');
  await compose('down', '--volumes', '--timeout', '0'); // leftovers of an interrupted run
  await compose('up', '--detach');
});
afterAll(async () => {
  await compose('down', '--volumes', '--timeout', '0');
  rmSync(folder, { recursive: true });
});

test('the doctor explains a restart loop, reports no false drift, and does not mention the included stack’s files', async () => {
  const { diagnosis } = await examineUntil(project, ({ diagnosis: { unread, findings }, found }) => {
    expect(
      unread.filter((what) => !/^(the (?:settings|limits) of|the disk of|recurring errors in)/.test(what)),
    ).toEqual([]);
    expect(found('containers.restart-loop')).not.toEqual([]);
    // The servers may still be starting, or answer late on a busy machine.
    expect(findings.filter(({ area }) => area === 'redis')).toEqual([]);
    expect(found('containers.status')).toEqual([]);
  });
  const findings = diagnosis.findings.filter(isAboutStack);
  expect(findings.map(({ check, subject, text, how }) => [check, subject, text, how])).toEqual([
    [
      'containers.restart-loop',
      'broken',
      expect.stringMatching(/^broken /),
      expect.stringMatching(/: upstream is not configured; .*protected-mode .* broken/),
    ],
    [
      'containers.default-passwords',
      `${project}-cache-1`,
      expect.stringMatching(/^ALLOW_EMPTY_PASSWORD /),
      `docker inspect ${project}-cache-1: Config.Env`,
    ],
  ]);
  expect(JSON.stringify(findings)).not.toMatch(/compose\/\.env|PAWS_|paws-top (up|profile)/);
});

test('connecting and disconnecting a second network produces only info events', async () => {
  const name = `${project}-debug-${process.pid}`;
  const network = await docker.createNetwork({
    Name: name,
    IPAM: { Driver: 'default', Config: [{ Subnet: `${subnetPrefix}.1.0/24` }] },
  });
  onTestFinished(() => network.remove());
  const Container = `${project}-cache-1`;
  // Follow the events: Docker keeps only the last 256, which the health checks of other stacks replace within seconds.
  const follower = spawn(process.execPath, [cli, 'events', '--follow', '--json', '--project', project], {
    env: plainEnvironment(),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void follower.kill('SIGKILL'));
  const events: Partial<StackEvent>[] = []; // not every line is an event
  createInterface(follower.stdout).on('line', (line) => events.push(JSON.parse(line)));
  const waitForEvent = (code: string) => eventually(() => events.find((event) => event.code === code) ?? null, 60_000);
  await waitForEvent('monitor.started');
  await network.connect({ Container });
  await network.disconnect({ Container });
  await waitForEvent('container.network-detached');
  // The restart loop connects and disconnects its own container.
  const networkEvents = events.filter(({ code, subject }) => code?.includes('network') && subject !== 'broken');
  expect(networkEvents, JSON.stringify(networkEvents)).toMatchObject([
    { level: 'info', code: 'container.network-attached', subject: 'cache', text: expect.stringContaining(name) },
    { level: 'info', code: 'container.network-detached', subject: 'cache', text: expect.stringContaining(name) },
  ]);
});

test('a NAT rule of a removed network is reported and can be removed', async () => {
  // The rule is added in a private network namespace, so that the host's firewall stays unchanged.
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo ready; exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void holder.stdin.end());
  expect(String((await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]))[0])).toBe('ready\n');
  const runInside: RunSubprocess = (argv, options) =>
    run(['nsenter', '--target', `${holder.pid}`, '--net', ...argv], { timeoutMs: 60_000, ...options });
  const rule = `POSTROUTING -s ${subnet} ! -o br-0123456789ab -j MASQUERADE`;
  expect(await runInside(['iptables', '-w', '-t', 'nat', '-A', ...rule.split(' ')])).toMatchObject({ exitCode: 0 });

  await eventually(async () => {
    const { stdout } = await runInside([process.execPath, cli, 'doctor', '--json', '--project', project]);
    const { findings } = JSON.parse(stdout) as Diagnosis;
    expect(findings.find(({ check }) => check === 'machine.address-rules')?.text).toMatch(/\b1 NAT rule\b/);
  }, 60_000);
  expect(await readStaleNatRules(runInside, [subnet])).toEqual([rule]);
  expect(await removeStaleNatRules(runInside, [rule])).toBe(null);
  expect(await readStaleNatRules(runInside, [subnet])).toEqual([]);
});
