import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { currentProcessIdentity, isProcessAlive, readProcessIdentity } from '../../../source/base/process/identity.ts';
import { deadOwner } from '../../journal/journal-entries.ts';

test('this process is alive, and a nonexistent process is not', async () => {
  expect(await isProcessAlive(await currentProcessIdentity())).toBe(true);
  expect(await isProcessAlive(deadOwner)).toBe(false);
});

test('a running process is not mistaken for dead when file descriptors run out', async () => {
  const module = new URL('../../../source/base/process/identity.ts', import.meta.url);
  const script = `
    const { isProcessAlive } = await import('${module}');
    const { openSync } = await import('node:fs');
    process.stdout.write('');
    try { for (;;) openSync('/dev/null'); } catch (error) { process.stdout.write(error.code); }
    process.stdout.write(' ' + await isProcessAlive(${JSON.stringify(await currentProcessIdentity())}));`;
  const argv = ['-c', 'ulimit -n 128; exec "$0" --input-type=module -e "$1"', process.execPath, script];
  expect(execFileSync('sh', argv, { encoding: 'utf8' })).toBe('EMFILE true');
});

test('a later process with the same pid is not mistaken for the earlier one', async () => {
  const { pid, startedAt } = await currentProcessIdentity();
  expect(await isProcessAlive({ pid, startedAt: `${startedAt}0` })).toBe(false);
});

test('a killed process counts as dead even while it is a zombie', async () => {
  // The shell execs the second sleep, which never reaps its child, so a zombie remains.
  const parent = spawn('sh', ['-c', 'sleep 100 & echo $!; exec sleep 100'], { stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => {
    parent.kill('SIGKILL');
  });
  const [line] = (await once(parent.stdout, 'data')) as [Buffer];
  const owner = await readProcessIdentity(Number(line.toString()));
  if (owner === null) throw new Error('the child is not running');
  expect(await isProcessAlive(owner)).toBe(true);
  // Wait for the exec, because the shell would reap the child.
  const readProgram = () => execFileSync('ps', ['-o', 'comm=', '-p', String(parent.pid)], { encoding: 'utf8' });
  await expect.poll(readProgram).toContain('sleep');
  process.kill(owner.pid, 'SIGKILL');
  await expect.poll(() => isProcessAlive(owner)).toBe(false);
  expect(process.kill(owner.pid, 0)).toBe(true); // the pid is still taken
});

test('outside Linux, a process is recognised from another time zone', async () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
  onTestFinished(() => {
    platform.mockRestore();
    vi.unstubAllEnvs();
  });
  vi.stubEnv('TZ', 'UTC');
  const stored = await currentProcessIdentity();

  vi.stubEnv('TZ', 'NPT-5:45');
  expect(await currentProcessIdentity()).not.toEqual(stored);
  expect(await isProcessAlive(stored)).toBe(true);

  const otherSecond = stored.startedAt.replace(/\d(?= \d{4}$)/, (digit) => (digit === '0' ? '1' : '0'));
  expect(await isProcessAlive({ ...stored, startedAt: otherSecond })).toBe(false);
});
