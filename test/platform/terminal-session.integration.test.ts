import { expect, onTestFinished, test } from 'vitest';
import { superviseCommand } from '../../source/platform/terminal-session.ts';
import { createProject, server } from '../changes/compose/own-project.ts';
import { openTerminal } from '../helpers/pty.ts';

test('leaving a shell ends its jobs, except a Node.js that was started with nohup', async () => {
  const web = { ...server, image: 'paws-top/backend', entrypoint: [], healthcheck: { disable: true } };
  const project = createProject({ 'compose.yaml': { services: { web } } });
  onTestFinished(project.remove);
  await project.compose('up -d');
  const container = `${project.name}-web-1`;
  const session = { container, name: 'a shell', shell: ['sh'], token: 'a', adoptsOrphans: false, mayFinish: false };
  const argv = superviseCommand({ op: 'end-console', ...session }, ['bash', '--norc']);
  const terminal = openTerminal({ command: 'docker', args: ['exec', '-it', '-w', '/tmp', container, ...argv] });
  onTestFinished(terminal.close);
  const listJobs = async () => (await project.compose('top')).stdout.match(/job-\w+/g)?.sort();
  const job = (name: string) => `node -e 'process.title = "job-" + "${name}"; setInterval(() => {}, 999)' &`;

  await terminal.waitFor(/bash-/, 30_000);
  terminal.press(`nohup ${job('kept')} ${job('ended')}\r`);
  await expect.poll(listJobs, { timeout: 30_000 }).toEqual(['job-ended', 'job-kept']);
  terminal.press('exit\r');
  await terminal.exit;
  expect(await listJobs()).toEqual(['job-kept']);
});
