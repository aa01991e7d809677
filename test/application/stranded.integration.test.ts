// @module-tag slow
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { etcdService, foreignStackForFile, patroniServerSection } from '../helpers/foreign-stack.ts';
import { cli } from '../helpers/pty.ts';
import { docker, eventually, project as workerProject } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';

const project = `${workerProject}-stranded`;
const drills = Number(process.env.PAWS_DRILLS ?? 2);
const variant = join(import.meta.dirname, 'variant.ts');

/** Fixed ports, because one assigned by the engine would change on each container start. */
const { firstPort } = await reserveAddresses();
const ports = { pg1: firstPort, pg2: firstPort + 1 };

const database = (name: keyof typeof ports) =>
  `${name}: { <<: *pg, ports: ["127.0.0.1:${ports[name]}:5432"], environment: { PATRONI_NAME: ${name}, PATRONI_RESTAPI_CONNECT_ADDRESS: "${name}:8008", PATRONI_POSTGRESQL_CONNECT_ADDRESS: "${name}:5432" } }`;
const client = (args: string) =>
  `{ image: paws-top/backend, volumes: ["./variant.cjs:/variant.cjs:ro"], command: "node /variant.cjs ${args}" }`;
const bundled = buildSync({ entryPoints: [variant], bundle: true, platform: 'node', write: false });

const stack = foreignStackForFile(project, {
  'compose.yaml': `
x-pg: &pg
  image: paws-top/patroni
  command: [patroni, /patroni.yml]
  volumes: ["./patroni.yml:/patroni.yml:ro"]
services:${etcdService}
  ${database('pg1')}
  ${database('pg2')}
  follows: ${client('follows pg1:5432 pg2:5432')}
  keeps: ${client('keeps pg1:5432 pg2:5432')}
  only-pg1: ${client('fixed pg1:5432')}
  only-pg2: ${client('undoes pg2:5432')}
`,
  'variant.cjs': bundled.outputFiles[0]?.text ?? '',
  'patroni.yml': `
scope: shop
restapi: { listen: "0.0.0.0:8008" }
etcd3: { hosts: "etcd:2379" }
bootstrap: { dcs: { loop_wait: 1, ttl: 20, retry_timeout: 7, postgresql: { use_pg_rewind: true, parameters: { wal_keep_size: 1GB } } }, initdb: [ { encoding: UTF8 }, no-sync ], pg_hba: [ host all all all md5, host replication all all md5 ] }
${patroniServerSection('password_encryption: md5')}
`,
});

/** Runs a local Node program until the test ends. */
function program(...args: readonly string[]) {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  return { child, name: `node (pid ${child.pid})`, output: async () => output };
}
/** Avoids `docker compose`, which costs far more CPU than a request to the engine. */
async function containerOf(service: string) {
  const label = [`com.docker.compose.project=${project}`, `com.docker.compose.service=${service}`];
  const [found] = await docker.listContainers({ all: true, filters: { label } });
  return docker.getContainer(found?.Id ?? service);
}
const container = (name: string) => ({
  name,
  output: async () => (await (await containerOf(name)).logs({ stdout: true })).toString('latin1'),
});

/** Once the leader is killed, pauses the only failover candidate until well past the predicted maximum of 25 s. */
async function delayFailover(leader: string, candidate: string): Promise<void> {
  const [killed, paused] = await Promise.all([containerOf(leader), containerOf(candidate)]);
  await eventually(async () => !(await killed.inspect()).State.Running || null, 60_000);
  await paused.pause();
  await sleep(28_000);
  await paused.unpause();
}

const connectedAt = async ({ output }: ReturnType<typeof container>): Promise<number> =>
  Number((await output()).match(/\d{13}/g)?.at(-1));

test('after each leader change, exactly the stranded clients are reported, and a killed leader stays down during a slow failover', {
  timeout: 60_000 + drills * 120_000,
}, async () => {
  const waitForHealthy = () =>
    stack.waitForReport(({ verdict, patroni }) => verdict.level === 'ok' && patroni?.canLose === 1, 100_000);
  await waitForHealthy();
  const [first, second] = [`127.0.0.1:${ports.pg1}`, `127.0.0.1:${ports.pg2}`];
  program(variant, 'follows', first, second);
  const keeper = program(variant, 'keeps', first, second);
  const keepers = [container('keeps'), keeper];
  const fixed = { pg1: program(variant, 'fixed', first), pg2: program(variant, 'fixed', second) };
  const watcher = program(cli, 'events', '--follow', '--json', '--project', project);
  const eventsWithCode = async (code: string, since: number) =>
    (await watcher.output())
      .split('\n')
      .filter((line) => line.includes(`"code":"${code}"`))
      .map((line) => JSON.parse(line) as { readonly at: string | number; readonly subject: string })
      .map(({ at, subject }) => ({ at: new Date(at).getTime(), subject }))
      .filter(({ at }) => at >= since);

  let fixedAt = 0;
  let slowestMs = 0;
  for (let run = 0; run < drills; run += 1) {
    for (const client of keepers) await eventually(async () => (await connectedAt(client)) > fixedAt || null, 30_000);
    const member = (await waitForHealthy()).patroni?.leader === 'pg1' ? 'pg1' : 'pg2';
    // Alternate so that each drill is run against each member.
    const drill = (run + 1) % 4 < 2 ? 'patroni-switchover' : 'patroni-leader-kill';
    const leader = member === 'pg1' ? 'pg2' : 'pg1';
    const isDelayed = run === 1;
    const [{ code, stdout }] = await Promise.all([
      runCli(['drill', drill, '--yes', '--json', '--project', project], { timeoutMs: 150_000 }),
      isDelayed ? delayFailover(member, leader) : null,
    ]);
    const report = JSON.parse(stdout) as DrillReport;
    expect(report, report.why).toMatchObject({
      verdict: 'passed',
      systems: [{ leaderBefore: member, leaderAfter: leader }],
    });
    expect(code).toBe(0);
    if (isDelayed) {
      expect(report.systems[0]?.asPredicted).toBe(false);
      expect(report.healedMs).toBeGreaterThan(report.systems[0]?.phases.writableMs ?? Number.NaN);
    }
    const writers = [container(`only-${member}`), fixed[member]];
    const strandedClients = [...keepers, ...writers];
    const expected = strandedClients.map((client) => ({
      client: client.name,
      system: 'patroni',
      connections: 2,
      member,
      leader,
      ...(writers.includes(client) ? { writes: true } : {}),
    }));
    expect(new Set(report.stranded)).toEqual(new Set(expected));
    const symptoms = report.verdict === 'passed' ? [] : ['stranded', 'late'];
    expect(new Set(report.cures?.map(({ of }) => of))).toEqual(new Set(symptoms));
    // A fresh status call, which did not observe the failover, finds the same clients.
    await expect
      .poll(async () => new Set((await waitForHealthy()).stranded), { timeout: 100_000 })
      .toEqual(new Set(expected));

    const injectedAt = Date.parse(report.injectedAt ?? '');
    const writableAt = injectedAt + Number(report.systems[0]?.phases.writableMs);
    const named = await eventually(async () => {
      const events = await eventsWithCode('client.stranded', injectedAt);
      expect(new Set(events.map(({ subject }) => subject)), await watcher.output()).toEqual(
        new Set(strandedClients.map(({ name }) => name)),
      );
      return events;
    }, 10_000);
    // A client pinned to one member has no connection until that member is back.
    const took = await Promise.all(
      strandedClients.map(
        async (client) =>
          Number(named.find(({ subject }) => subject === client.name)?.at) -
          Math.max(writableAt, await connectedAt(client)),
      ),
    );
    process.stdout.write(`${drill} of ${member}: reported after ${took.join(', ')} ms\n`);
    slowestMs = Math.max(slowestMs, ...took);

    fixedAt = Date.now();
    keeper.child.kill('SIGHUP');
    await (await containerOf('keeps')).kill({ signal: 'SIGHUP' });
    await eventually(async () => (await eventsWithCode('client.recovered', fixedAt)).length === 2 || null, 15_000);
  }
  checkSpeedGoal('reporting a stranded client', slowestMs, 3_000);
});
