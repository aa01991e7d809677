import { spawn } from 'node:child_process';
import { beforeEach, expect, test } from 'vitest';
import { readSyncNodeCount } from '../../source/systems/patroni/actions/sync.ts';
import { openNodes, priorityOf } from '../../source/systems/redis/actions/nodes.ts';
import { runCli } from '../helpers/cli.ts';
import { callWriter } from '../helpers/outside-writer.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { docker, ensureStack, eventually, ofStack, ours } from '../helpers/stack.ts';
import { withMeans } from '../helpers/stack-means.ts';
import { changeTo, isWhole, leadersOnTheLast, settingsOf, settled, walk } from './walk.ts';

beforeEach(ensureStack); // a test that failed midway leaves another profile running

test(
  'switching full, minimal, full, backend, full follows the plan, with no data loss and no downtime over 5 s',
  () => walk(['minimal', 'full', 'backend', 'full']),
  240_000,
);

/** Runs the `profile` command and kills it as soon as the condition is true. */
async function killedWhen(profile: string, so: () => Promise<boolean>): Promise<void> {
  const child = spawn(process.execPath, [cli, 'profile', profile, '--yes', ...ours], {
    env: plainEnvironment(),
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => {
    said += chunk.toString();
  });
  const ended = new Promise<{ code: number | null; signal: string | null }>((resolve) =>
    child.once('exit', (code, signal) => resolve({ code, signal })),
  );
  await eventually(async () => (child.exitCode !== null || (await so()) ? true : null), 60_000);
  child.kill('SIGKILL');
  expect({ ...(await ended), said }).toEqual({ code: null, signal: 'SIGKILL', said });
}

const exists = async (service: string): Promise<boolean> => {
  const all = await docker.listContainers({ all: true, filters: { label: ofStack } });
  return all.some(({ Labels }) => Labels['com.docker.compose.service'] === service);
};
const running = async (): Promise<number> => (await docker.listContainers({ filters: { label: ofStack } })).length;

test('after a kill during any step, rerunning the command completes the change and restores every setting', async () => {
  await withMeans(async (means) => {
    await leadersOnTheLast(means);
    const before = await settled(means);
    const writer = await callWriter();
    const access = await means.access();
    const nodes = openNodes(access);
    try {
      const [first] = nodes.redis;
      if (first === undefined) throw new Error('there is no redis1');
      const preferred = async () => (await priorityOf(first)) === 1;
      const leads = (name: string) => means.seen()?.report.patroni?.leader === name;
      // This step is skipped if patroni1 is already the sync standby.
      await killedWhen('minimal', async () => (await readSyncNodeCount(access)) !== null || leads('patroni1'));
      await killedWhen('minimal', async () => leads('patroni1') && (await preferred()));
      await killedWhen('minimal', async () => !(await exists('sentinel2')));
      await changeTo('minimal');
      const expected = { ...before, priorities: before.priorities.slice(0, 1) };
      await eventually(async () => expect(await settingsOf(means)).toEqual(expected), 15_000);
      await killedWhen('full', () => exists('redis2'));
      await changeTo('full');
      await killedWhen('backend', async () => !(await exists('redis3')));
      await changeTo('backend');
      await killedWhen('full', async () => (await running()) === 13);
      await changeTo('full');
      await means.until((seen) => isWhole(seen, 'full'), { deadlineMs: 5_000, what: 'full' });
      await eventually(async () => expect(await settingsOf(means)).toEqual(before), 15_000);
      const { postgres, redis } = await writer.stop();
      process.stdout.write(`written: ${JSON.stringify({ postgres, redis })}\n`);
      expect([postgres.lost, redis.lost]).toEqual([0, 0]);
    } finally {
      nodes.close();
      await writer.remove();
    }
  });
}, 300_000);

test('up switches over before it recreates a leader that differs from the compose file', async () => {
  await withMeans(async (means) => {
    const { report } = await means.until((seen) => seen.report.patroni?.leader != null, {
      deadlineMs: 10_000,
      what: '',
    });
    const leader = report.patroni?.leader ?? '';
    const env = { [`PAWS_POSTGRES${leader.slice(-1)}_PORT`]: '15999' };
    const changed = await runCli(['up', 'full', ...ours], { env, timeoutMs: 90_000 });
    const back = await runCli(['up', 'full', ...ours], { timeoutMs: 90_000 });
    expect(changed.stderr).toMatch(
      new RegExp(`^start: .*${leader}.* made anew: .*\\n(.*\\n)*start: patroni\\d leads instead of ${leader}$`, 'm'),
    );
    expect([changed.code, back.code]).toEqual([0, 0]);
  });
}, 200_000);
