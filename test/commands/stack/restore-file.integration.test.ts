import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { sampleDump } from '../../actions/sample-dump.ts';
import { runCli } from '../../helpers/cli.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { eventually } from '../../helpers/stack.ts';
import { createSuiteFolder } from '../../helpers/temporary-folder.ts';
import { checkSpeedGoal, expectWithinMs } from '../../helpers/time-limits.ts';

const folder = createSuiteFolder();
/** No engine is needed, because the file is validated before any connection is made. */
const env = { DOCKER_HOST: `unix://${folder}/none.sock`, XDG_STATE_HOME: folder };

/** Writes a gzip file of `start` followed by `megabytes` of `filler`, using concatenated gzip members. */
function gzipFile(start: string, filler: string, megabytes: number): string {
  const path = join(folder, 'large.sql.gz');
  const member = gzipSync(Buffer.alloc(1024 * 1024, filler));
  writeFileSync(path, Buffer.concat([gzipSync(start), ...Array.from({ length: megabytes }, () => member)]));
  return path;
}
const upTo = (text: string): string => sampleDump().slice(0, sampleDump().indexOf(text));

test.each([
  ['zeros', '', '\0', /is not a pg_dumpall dump/],
  ['one line', '', 'x', /is not a pg_dumpall dump/],
  ['zeros after a header', upTo('CREATE ROLE'), '\0', /NUL bytes/],
  ['zeros as rows', upTo('1\tä'), '\0', /NUL bytes/],
  ['one line after a header', upTo('CREATE ROLE'), 'x', /longer than 16 MB/],
  ['empty lines after a header', upTo('CREATE SCHEMA'), '\n', /empty lines/],
  ['short lines after a header', upTo('CREATE ROLE'), 'y\n', /before its first database/],
  ['lines in an open quote', `${upTo('CREATE SCHEMA')}'`, '\n', /longer than 16 MB/],
])('1 GB of %s is refused with at most 2 s of CPU time and 200 MB', async (name, start, filler, why) => {
  const usageFile = join(folder, 'usage.json');
  const hook = join(folder, 'usage.cjs');
  const report = `require('fs').writeFileSync(${JSON.stringify(usageFile)}, JSON.stringify(process.resourceUsage()))`;
  writeFileSync(hook, `process.on('exit', () => ${report});`);
  const args = ['--require', hook, cli, 'restore', gzipFile(start, filler, 1024), '--yes'];
  const { code, stderr, ms } = await runCli(args, { command: process.execPath, env });
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(why) });
  const { maxRSS, userCPUTime, systemCPUTime } = JSON.parse(readFileSync(usageFile, 'utf8')) as NodeJS.ResourceUsage;
  expect(maxRSS).toBeLessThan(200_000);
  expectWithinMs((userCPUTime + systemCPUTime) / 1_000, 2_000);
  checkSpeedGoal(`refusing 1 GB of ${name}`, ms, 2_000);
});

test('a device is refused without being read', async () => {
  expect(await runCli(['restore', '/dev/zero', '--yes'], { env })).toMatchObject({ code: 1 });
});

test('Ctrl+C interrupts the validation of a large file', async () => {
  const path = gzipFile(upTo('1\tä'), 'a row\n\n\n', 8192);
  const child = spawn(process.execPath, [cli, 'restore', path, '--yes'], {
    env: plainEnvironment(env),
    stdio: 'ignore',
  });
  const exit = once(child, 'exit');
  const descriptors = `/proc/${child.pid}/fd`;
  const isOpen = () => readdirSync(descriptors).some((fd) => readlinkSync(join(descriptors, fd)) === path);
  await eventually(() => isOpen() || null, 20_000);
  const interruptedAt = performance.now();
  child.kill('SIGINT');
  expect(await exit).toEqual([130, null]);
  const tookMs = performance.now() - interruptedAt;
  expectWithinMs(tookMs, 4_000);
  checkSpeedGoal('Ctrl+C during the validation of a dump', tookMs, 1_000);
});
