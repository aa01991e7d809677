import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { nettoolsImage } from '../../../source/engine/nettools.ts';
import { runCli } from '../../helpers/cli.ts';
import { journalFiles, markedProcesses, startDrill } from '../../helpers/drill.ts';
import { containerOf, ensureStack, eventually, projectArgs, status, waitUntilHealthy } from '../../helpers/stack.ts';

beforeAll(ensureStack);

const docker = (args: readonly string[], input = '') =>
  execFileSync('docker', args, { input, encoding: 'utf8', stdio: 'pipe' });
const workingImage = 'paws-top/nettools:working';

/** Replaces iptables in the helper image with a program that always fails. Returns the function that repairs it. */
function breakIptables(): () => void {
  docker(['tag', nettoolsImage, workingImage]);
  const script = `for f in /usr/sbin/xtables-*-multi; do printf '#!/bin/sh\\necho "Permission denied (you must be root)" >&2\\nexit 4\\n' > $f; done`;
  docker(['build', '--quiet', '--tag', nettoolsImage, '-'], `FROM ${workingImage}\nRUN ${script}\n`);
  let isBroken = true;
  return () => {
    if (!isBroken) return;
    isBroken = false;
    docker(['rmi', '--force', nettoolsImage]);
    docker(['tag', workingImage, nettoolsImage]);
    docker(['rmi', workingImage]);
  };
}

test('while iptables fails, heal exits 1 and the fault stays in the journal and in status; a later heal clears it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-undo-'));
  const file = join(folder, 'cut.yaml');
  // Sentinel3 and etcd never talk to each other, so this fault is visible only in the journal.
  writeFileSync(
    file,
    'steps:\n  - { break: partition, target: sentinel3, from: [etcd], hold: 100s, expect: { redis: { lost: 0 } } }\n',
  );
  const { id } = await containerOf('sentinel3');
  const rules = (image: string) =>
    docker([
      'run',
      '--rm',
      '--cap-add=NET_ADMIN',
      `--network=container:${id}`,
      image,
      'sh',
      '-c',
      'iptables-nft -S; iptables-legacy -S',
    ]);

  const running = startDrill(['--file', file, '--yes']);
  onTestFinished(async () => {
    rmSync(folder, { recursive: true });
    await running.end();
    await runCli(['heal', ...projectArgs]);
    await waitUntilHealthy();
  }, 150_000);
  await running.waitForOutput(/^recovering:/m, 100_000);
  const repair = breakIptables();
  onTestFinished(repair);
  // Kill the watchdog too, or it would heal as soon as iptables works again.
  for (const pid of markedProcesses()) process.kill(pid, 'SIGKILL');
  await running.finished;

  const failed = await runCli(['heal', ...projectArgs]);
  expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('Permission denied') });
  expect(rules(workingImage)).toContain('-j DROP');
  expect(journalFiles()).toHaveLength(1);
  const { code, report } = await status();
  expect(code).toBe(1);
  expect(report.unhealed).toMatchObject([
    { what: expect.stringMatching(/partition.*sentinel3/), error: expect.stringContaining('Permission denied') },
  ]);
  expect(report.verdict.reasons.map(({ text }) => text).join()).toMatch(/partition.*sentinel3/);

  repair();
  expect((await runCli(['heal', ...projectArgs])).code).toBe(0);
  expect(rules(nettoolsImage)).not.toContain('PAWS-TOP');
  expect(journalFiles()).toEqual([]);
  await eventually(async () => ((await status()).code === 0 ? true : null), 20_000);
}, 240_000);
