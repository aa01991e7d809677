/** The screen and the commands choose the same project and files, beside another project that has a database. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../../../source/model/report.ts';
import { createProject, type OwnProject, server, variable } from '../../../changes/compose/own-project.ts';
import { openTerminal, type PtyTerminal } from '../../../helpers/pty.ts';

const timeoutMs = 60_000;
const define = (API: string) => ({ services: { web: { ...server, environment: { API } } } });
const other = createProject({
  'compose.yaml': { services: { web: server, cache: { image: 'paws-top/redis', command: 'redis-server' } } },
});
beforeAll(() => other.compose('up -d').then(() => {}));
afterAll(() => other.remove());

function projectOf(files: Parameters<typeof createProject>[0]): OwnProject {
  const project = createProject(files);
  onTestFinished(() => project.remove());
  return project;
}

async function run(project: OwnProject, line: string, env = {}): Promise<string> {
  const { code, stdout, stderr } = await project.paws(line, env);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

function openScreen({ folder }: OwnProject, args: string[]): PtyTerminal {
  const screen = openTerminal({ cwd: folder, args, env: { PAWS_PROJECT: undefined } });
  onTestFinished(async () => void (await screen.quit()));
  return screen;
}

async function press(screen: PtyTerminal, key: string, expected: RegExp): Promise<void> {
  screen.press(key);
  await screen.waitFor(expected, timeoutMs);
}

test('the screen applies --compose-file and --vars-file to their own project', async () => {
  const mine = projectOf({ 'compose.local.yaml': define(variable('API')), 'a.env': 'HOST=a', 'b.env': 'API=$HOST-b' });
  const screen = openScreen(mine, ['--compose-file=compose.local.yaml', '--vars-file=a.env', '--vars-file=b.env']);
  await screen.waitFor(/web +not started/, timeoutMs);
  await press(screen, 'u', new RegExp(`${mine.name}-web-1`));
  const { events } = await other.watch(() => press(screen, 'Enter', /Done after/));
  expect(events).toEqual({});
  expect(await mine.variablesOf('web')).toContain('API=a-b');
  for (const line of ['status --json', 'status --json --vars-file b.env'])
    expect(JSON.parse(await run(mine, line))).toMatchObject({ stack: mine.name });
});

test("a dev container's file is offered, and its project is then the repository's", async () => {
  const mine = projectOf({ '.git': '' });
  mine.write('.devcontainer/compose.yaml', { name: mine.name, ...define('old') });
  const advice = expect.stringContaining('`--compose-file .devcontainer/compose.yaml`');
  expect(await mine.paws('up .')).toMatchObject({ code: 64, stderr: advice });

  // The name keeps another test's included stack from standing in.
  mine.write('.paws-top.yaml', { project: `${mine.name}-none` });
  expect(await mine.paws('status')).toMatchObject({ code: 3, stderr: advice });
  const screen = openScreen(mine, []);
  await screen.waitFor(/u start/, timeoutMs);
  await press(screen, 'u', /use \.devcontainer\/compose\.yaml/);
  await press(screen, 'Enter', /Done after/);
  screen.press('Esc');
  await screen.waitFor((text) => !text.includes('Done after') && /web +not started/.test(text), timeoutMs);
  await press(screen, 'u', new RegExp(`${mine.name}-web-1`));
  await press(screen, 'Enter', /Done after/);

  mine.write('compose.yaml', { name: `${mine.name}-production`, services: {} });
  mine.edit('.devcontainer/compose.yaml', 'API: old', 'API: new');
  await run(mine, 'up . --yes');
  expect(await mine.variablesOf('web')).toContain('API=new');
});

test('settings beat the remembered files and those of the containers', async () => {
  const mine = projectOf({ 'compose.yaml': define('sandbox'), 'compose.prod.yaml': define('live') });
  const production = { COMPOSE_FILE: 'compose.yaml:compose.prod.yaml' };
  await run(mine, 'up .', production);
  await mine.compose('down');
  const { verdict }: Report = JSON.parse((await mine.paws(`status --json --project ${mine.name}`)).stdout);
  expect(verdict.reasons.map(({ code }) => code)).toContain('containers.remembered-files');

  await run(mine, 'up .', { COMPOSE_FILE: 'compose.yaml' });
  expect(await mine.variablesOf('web')).toContain('API=sandbox');
  await run(mine, 'up . --yes', production);
  expect(await mine.variablesOf('web')).toContain('API=live');
  await run(mine, 'up . --reset-files --yes');
  expect(await mine.variablesOf('web')).toContain('API=sandbox');
});

test('a project that has never run is stopped, and a start by Compose is no outage', async () => {
  const unknown = openScreen(projectOf({ 'notes.txt': '' }), ['--project', `${other.name}-never`]);
  await unknown.waitFor(/STOPPED .*\n.* has no containers/, timeoutMs);

  const command = ['sh', '-c', 'until [ -e /tmp/go ]; do sleep 0.1; done; exec redis-server --protected-mode no'];
  const healthcheck = { test: 'redis-cli ping', interval: '1s', retries: 120 };
  const mine = projectOf({
    'compose.yaml': {
      services: { cache: { image: 'paws-top/redis', command, healthcheck, labels: { 'paws-top.system': 'redis' } } },
    },
  });
  const screen = openScreen(mine, []);
  await screen.waitFor(/STOPPED/, timeoutMs);
  await mine.compose('up -d');
  await screen.waitFor(/STARTING .*waiting for cache/, timeoutMs);
  await mine.compose('exec cache touch /tmp/go');
  await screen.waitFor(/● OK/, timeoutMs);
  expect(screen.sent()).not.toContain('DOWN');
});
