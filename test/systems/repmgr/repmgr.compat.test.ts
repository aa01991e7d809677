// @module-tag serial

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { beforeAll, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { buildAlternativeImage } from '../../helpers/other-image.ts';
import { docker } from '../../helpers/stack.ts';
import { listUnexplainedCodes } from '../../helpers/time-limits.ts';

const [project, image, nodes] = ['repmgr', 'paws-top-test/repmgr', ['node1', 'node2', 'node3']];
beforeAll(() => buildAlternativeImage(image, join(import.meta.dirname, 'Dockerfile')).then(() => {}));
const stack = foreignStackForFile(project, {
  'start.sh': readFileSync(join(import.meta.dirname, 'start.sh'), 'utf8'),
  'compose.yaml': JSON.stringify({
    services: Object.fromEntries(
      nodes.map((hostname) => [
        hostname,
        { image, hostname, init: true, entrypoint: ['bash', '/start.sh'], volumes: ['./start.sh:/start.sh:ro'] },
      ]),
    ),
  }),
});

const healthy = () =>
  stack.waitForReport(
    ({ verdict, postgres }) => verdict.level === 'ok' && postgres?.canLose === 1 && postgres.members.length === 3,
  );
const repmgr = (...args: string[]) =>
  stack.compose('exec', '-T', 'node2', 'repmgr', '-f', '/var/lib/postgresql/repmgr.conf', ...args);
const addressOf = async (node: string): Promise<string> =>
  Object.values((await docker.getContainer(`${project}-${node}-1`).inspect()).NetworkSettings.Networks)[0]?.IPAddress ??
  '';

/** Inserts into every node 50 times a second, with nothing of paws-top's. `stop` returns the longest gap between two commits. */
async function startIndependentWriter() {
  const commits: number[] = [];
  let isStopped = false;
  async function writeTo(host: string): Promise<void> {
    while (!isStopped) {
      const client = new pg.Client({ host, user: 'postgres', connectionTimeoutMillis: 500, query_timeout: 500 });
      client.on('error', () => {});
      try {
        await client.connect();
        for (; !isStopped; await sleep(20)) {
          if ((await client.query('select pg_is_in_recovery() as standby')).rows[0].standby) continue;
          await client.query('insert into outside default values');
          commits.push(performance.now());
        }
      } catch {
        await sleep(200); // the node is down
      }
      void client.end().catch(() => {});
    }
  }
  const writers = Promise.all((await Promise.all(nodes.map(addressOf))).map(writeTo));
  return async (): Promise<number> => {
    isStopped = true;
    await writers;
    return Math.max(...commits.map((at, index) => at - (commits[index - 1] ?? at)));
  };
}

test('a cluster with repmgrd tolerates the loss of one server', async () => {
  const { postgres, verdict } = await healthy();
  expect(verdict.reasons).toEqual([]);
  expect(postgres).toMatchObject({ leader: 'node1', manager: 'repmgr', hasAutomaticFailover: true });
});

test('a paused repmgrd cannot take over', async () => {
  await repmgr('service', 'pause');
  const { verdict } = await stack.waitForReport(({ postgres }) => postgres?.canLose === 0);
  await repmgr('service', 'unpause');
  expect(verdict.reasons).toMatchObject(
    ['node2', 'node3'].map((member) => ({ code: 'postgres.failover-obstacle', member })),
  );
});

test('nothing fences the old primary, so its drills need their own option, and the suite skips them', async () => {
  await healthy();
  const refused = await runCli(['drill', 'postgres-primary-kill', '--project', project, '--yes', '--json']);
  expect(JSON.parse(refused.stdout)).toMatchObject({ verdict: 'not-run', codes: ['precondition.split-brain'] });

  const suite = await runCli(['drill', 'suite', '--project', project, '--yes', '--json'], { timeoutMs: 120_000 });
  const { runs, scorecard } = JSON.parse(suite.stdout);
  expect(runs).toMatchObject([{ drill: 'postgres-standby-kill', healed: true }]);
  expect(listUnexplainedCodes(runs[0]), runs[0].why).toEqual([]);
  expect(scorecard.skipped).toMatchObject([{ drill: 'postgres-primary-kill' }, { drill: 'postgres-primary-stop' }]);
  expect((await healthy()).postgres?.leader).toBe('node1');
});

test('a killed primary is replaced, and the downtime is within 300 ms of what an independent writer sees', async () => {
  await healthy();
  await stack.compose('exec', '-T', 'node1', 'psql', '-c', 'create table outside (id serial)');
  const stop = await startIndependentWriter();
  const drill = ['drill', 'postgres-primary-kill', '--project', project, '--yes', '--allow-split-brain', '--json'];
  const { stdout } = await runCli(drill, { timeoutMs: 170_000 });
  const gapMs = await stop();
  const report: DrillReport = JSON.parse(stdout);
  const [result] = report.systems;
  process.stdout.write(`repmgr: ${result?.outageMs} ms, independent writer ${Math.round(gapMs)} ms. ${report.why}\n`);
  const logs = await stack.compose('logs', '--timestamps', '--tail', '40');
  expect(report, `${stdout}\n${logs}`).toMatchObject({ verdict: 'passed', healed: true });
  expect(result).toMatchObject({ leaderBefore: 'node1', leaderAfter: expect.stringMatching(/node[23]/) });
  expect(Math.abs((result?.outageMs ?? 0) - gapMs)).toBeLessThanOrEqual(300);
});
