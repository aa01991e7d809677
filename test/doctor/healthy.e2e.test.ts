import { beforeAll, expect, test } from 'vitest';
import type { Diagnosis } from '../../source/systems/kit/check.ts';
import { runCli } from '../helpers/cli.ts';
import { containerOf, ensureStack, eventually, projectArgs } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

/**
 * Whether over 1 % of an etcd member's fsyncs since its start (at least 100) took more than 128 ms. A machine that is
 * busy with tests may have such a slow disk, and the doctor should then report it.
 */
async function hasSlowDisk(service: string): Promise<boolean> {
  const { NetworkSettings } = await (await containerOf(service)).inspect();
  const [at] = NetworkSettings.Ports['2379/tcp'] ?? [];
  const text = await (await fetch(`http://127.0.0.1:${at?.HostPort}/metrics`)).text();
  const under = (bound: string) =>
    Number(text.split(`etcd_disk_wal_fsync_duration_seconds_bucket{le="${bound}"} `)[1]?.split('\n')[0]);
  expect(under('+Inf')).toBeGreaterThan(0);
  return under('+Inf') >= 100 && under('0.128') < 0.99 * under('+Inf');
}

test('on a healthy stack the doctor reads everything, finds nothing, exits 0 within 3 s and prints no password', async () => {
  // Retry, because a member may time out on a busy machine.
  const { code, stdout, stderr, ms, diagnosis } = await eventually(async () => {
    const ended = await runCli(['doctor', '--json', ...projectArgs]);
    const parsed = JSON.parse(ended.stdout) as Diagnosis;
    if (parsed.unread.length > 0) throw new Error(`unread: ${parsed.unread.join()}`);
    return { ...ended, diagnosis: parsed };
  }, 30_000);
  const slow = (await Promise.all(['etcd1', 'etcd2', 'etcd3'].map(hasSlowDisk))).includes(true);
  expect(diagnosis).toMatchObject({ schema: 1, stack: 'paws', unread: [] });
  expect(diagnosis.findings.map(({ check }) => check)).toEqual(slow ? ['etcd.slow-disk'] : []);
  expect(diagnosis.checks).toBeGreaterThan(50);
  expect(code).toBe(slow ? 1 : 0);
  expectWithinMs(ms, 3_000);
  process.stdout.write(
    `doctor: ${diagnosis.checks} checks in ${diagnosis.tookMs} ms, ${Math.round(ms)} with its start\n`,
  );

  const { Config } = await (await containerOf('patroni1')).inspect();
  const secrets = Config.Env.flatMap((entry) => /PASSWORD=(.+)/.exec(entry)?.[1] ?? []);
  expect(secrets.length).toBeGreaterThan(3);
  for (const secret of secrets) expect(`${stdout}${stderr}`).not.toContain(secret);
});
