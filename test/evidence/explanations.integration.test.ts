import { expect, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { runCli } from '../helpers/cli.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';

const project = 'paws-test-explanations';
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  e1: { image: paws-top/etcd, command: [etcd, --data-dir, /root/data] }
  cache: { image: paws-top/redis, command: [sh, -c, "echo 'ERROR: an old error: permission denied'; exec redis-server --protected-mode no --repl-diskless-sync-delay 0"] }
  copy: { image: paws-top/redis, command: redis-server --protected-mode no --replicaof cache 6379 --repl-diskless-sync-delay 0 --repl-timeout 70 --masterauth tulip-42 }
`,
});

test('a single status names what has changed and what differs, without a secret', async () => {
  await stack.compose('restart', '--timeout', '0', 'copy');
  const findContext = ({ verdict }: Report) => verdict.reasons.find(({ code }) => code === 'redis.link-down')?.context;
  const report = await stack.waitForReport((candidate) => findContext(candidate)?.length === 3);
  expect(findContext(report)).toEqual(
    expect.arrayContaining([
      'masterauth is set on copy, but not set on cache',
      'repl-timeout is 70 on copy, but 60 on cache',
      expect.stringMatching(/ago, copy restarted$/),
    ]),
  );
  expect(JSON.stringify(report)).not.toContain('tulip-42');
  await stack.compose('exec', '-T', 'copy', 'redis-cli', 'config', 'set', 'masterauth', '');
});

test('status and the doctor quote why a member exited, and nothing for a member that was killed', async () => {
  await stack.waitForReport(({ redis }) => redis?.verdict === 'ok');
  await stack.compose('kill', 'cache');
  const { verdict } = await stack.waitForReport(
    (report) => report.redis?.verdict === 'down' && report.verdict.reasons.some(({ evidence }) => evidence),
  );

  const quoted = verdict.reasons.filter(({ evidence }) => evidence !== undefined);
  expect(quoted).toMatchObject([
    { member: 'e1', evidence: [expect.stringContaining('permission denied')], mend: expect.stringContaining('owner') },
  ]);

  // On a busy machine, the doctor may not get the log in time.
  const diagnose = async () => JSON.parse((await runCli(['doctor', '--json', '--project', project])).stdout);
  await expect
    .poll(async () => (await diagnose()).findings[0]?.how, { timeout: 60_000 })
    .toContain('permission denied');
});
