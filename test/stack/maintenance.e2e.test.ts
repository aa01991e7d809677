import { execa } from 'execa';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { problemsOf } from '../../source/model/finding.ts';
import { withActions } from '../helpers/action-driver.ts';
import { runCli } from '../helpers/cli.ts';
import { docker, ensureStack, okReport, project, projectArgs, stackLabels, status } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

const runIn = (member: string, ...command: readonly string[]) =>
  execa('docker', ['exec', `${project}-${member}-1`, ...command]);
const up = () => runCli(['up', 'full', '--yes', ...projectArgs], { timeoutMs: 240_000 });

async function queryLeader(sql: string): Promise<string> {
  const leader = (await okReport()).patroni?.leader ?? '';
  const psql = 'PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD exec psql -h 127.0.0.1 -U postgres -Atc "$0"';
  return (await runIn(leader, 'sh', '-c', psql, sql)).stdout;
}

async function listRootCodes(): Promise<readonly string[]> {
  const problems = problemsOf((await status()).report.verdict);
  return problems.filter(({ cause }) => cause === undefined).map(({ code }) => code);
}

test("after a power cut in maintenance mode, the screen's start and up print the fix that brings the data back", async () => {
  await queryLeader('create table before_power_cut as select 42 as id');
  await runIn('patroni1', 'patronictl', 'pause', '--wait');
  // This fails if the test has resumed the cluster itself.
  onTestFinished(async () => void (await runIn('patroni1', 'patronictl', 'resume').catch(() => null)));
  const containers = await docker.listContainers({ filters: { label: stackLabels } });
  await execa('docker', ['kill', ...containers.map(({ Id }) => Id)]);
  expect(await listRootCodes()).toEqual(['containers.project-stopped']);

  const { progress, ms } = await withActions(({ act }) => act('stack.up'));
  expect(JSON.stringify(progress)).toContain('patronictl resume');
  expectWithinMs(ms, 90_000);

  const { code, stderr } = await up();
  expect(code, stderr).toBe(1);
  expect(stderr).not.toContain('not healthy after');
  expect(await listRootCodes()).toContain('patroni.maintenance');

  const command = /^ *(docker exec .*)$/m.exec(stderr)?.[1];
  expect(command, stderr).toBeDefined();
  await execa('sh', ['-c', command ?? '']);
  expect((await up()).code).toBe(0);
  expect(await queryLeader('select id from before_power_cut')).toBe('42');
  await queryLeader('drop table before_power_cut');
}, 600_000);
