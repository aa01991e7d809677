/** The shell key, in a real terminal, on services that do not run. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openTerminal, type PtyTerminal } from '../../helpers/pty.ts';
import { docker } from '../../helpers/stack.ts';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { createProject, server, variable } from './own-project.ts';

const app = {
  ...server,
  network_mode: 'none',
  environment: { FLAG: variable('FLAG:-off') },
  volumes: ['./note:/note:ro'],
};
const failing = { ...app, entrypoint: ['sh', '-c', 'exit 3'], depends_on: ['store'] };
const services = {
  anchor: app,
  store: app,
  crashed: failing,
  looping: { ...failing, restart: 'always' },
  absent: failing,
  unusable: { ...failing, user: 'no-such-user' },
};
const extra = { environment: { MODE: 'extra' } };
const project = createProject({
  'compose.yaml': { services },
  'extra.yaml': { services: { crashed: extra, looping: extra, absent: extra } },
  note: 'mounted',
});

beforeAll(async () => {
  project.write('.paws-top.yaml', { project: project.name });
  await project.compose('-f compose.yaml -f extra.yaml up -d anchor crashed looping');
  await project.compose('stop store');
});
afterAll(project.remove);

const label = [`com.docker.compose.project=${project.name}`];
const listContainers = async () => (await docker.listContainers({ all: true, filters: { label } })).map(({ Id }) => Id);

async function select(service: string, ...args: string[]): Promise<PtyTerminal> {
  const screen = openTerminal({ args, cwd: project.folder, env: { PAWS_PROJECT: undefined } });
  onTestFinished(screen.close);
  await screen.waitFor(/2 not started: absent/);
  screen.press('/');
  screen.press(service);
  await screen.waitFor(new RegExp(`/ ?${service}`));
  screen.press('Enter');
  return screen;
}

async function checkShell(screen: PtyTerminal, service: string): Promise<void> {
  await screen.waitFor(new RegExp(`one-off container of ${service}[\\s\\S]*root@\\w+:/#`));
  screen.press('echo $FLAG $MODE $(cat /note); false\r');
  await screen.waitFor(/off extra mounted\nroot@/);
  expect(await project.running()).not.toContain('store-1');
}

test("e opens a shell with a crashed service's files, and exit removes it", async () => {
  const before = await listContainers();
  const screen = await select('crashed');
  screen.press('e');
  await checkShell(screen, 'crashed');
  screen.press('exit\r');
  await screen.waitFor(/crashed +exited/);
  await expect.poll(listContainers).toEqual(before);
});

test('the menu opens it for a service without a container, and closing the terminal removes it', async () => {
  const before = await listContainers();
  const screen = await select('absent');
  screen.press('x');
  await screen.waitFor(/Shell/);
  screen.press('shell');
  await screen.waitFor(/: shell/);
  screen.press('Enter');
  await checkShell(screen, 'absent');
  screen.hangUp();
  await screen.exit;
  await expect.poll(listContainers).toEqual(before);
});

if (runsLongScenarios()) {
  test('e opens it for a service that keeps restarting, and killing paws-top removes it', async () => {
    const before = await listContainers();
    const screen = await select('looping');
    screen.press('e');
    await checkShell(screen, 'looping');
    screen.signal('SIGKILL');
    await screen.exit;
    await expect.poll(listContainers).toEqual(before);
  });

  test("if the shell cannot start either, the engine's reason stays on the screen", async () => {
    const before = await listContainers();
    const screen = await select('unusable');
    screen.press('e');
    await screen.waitFor(/no-such-user[\s\S]*Press Enter/);
    await expect.poll(listContainers).toEqual(before);
  });

  test('--read-only opens none', async () => {
    const before = await listContainers();
    const screen = await select('crashed', '--read-only');
    screen.press('e');
    await screen.waitFor(/in read-only mode/);
    expect(await listContainers()).toEqual(before);
    await screen.quit();
    expect(screen.sent()).not.toContain('one-off container');
  });
}
