import { globSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { createProject, server } from '../../changes/compose/own-project.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { openTestRecording } from '../../monitor/recordings.ts';

const project = 'screen-overview';
/** Redis only keeps the published port open. The note on an unused one would take a line of the screen. */
const script = `
redis-server --port 3000 --save '' >/dev/null &
for id in 1 2 3; do printf 'TypeError: no cart %s\\n    at checkout (cart.js:7)\\n' $id; sleep 0.1; done
while sleep 0.3; do echo "serving with $API_KEY"; [ -e /tmp/flood ] && seq 3000; done`;
const application = { image: 'paws-top/redis', healthcheck: { disable: true }, labels: { 'paws-top.system': 'none' } };
const services = {
  cache: {
    image: 'paws-top/redis',
    entrypoint: 'redis-server --requirepass hunter-one',
    healthcheck: { disable: true },
  },
  web: {
    ...application,
    entrypoint: 'sh /web.sh --token hunter-two',
    environment: { API_KEY: 'hunter-three', REDIS_URL: 'redis://:hunter-one@cache', MODE: 'dev' },
    ports: ['127.0.0.1::3000'],
    volumes: ['./web.sh:/web.sh:ro'],
    depends_on: ['cache'],
    healthcheck: { test: 'echo "checked $$API_KEY"', interval: '1s' },
  },
};
const stack = foreignStackForFile(project, {
  'compose.yaml': JSON.stringify({ services }),
  'web.sh': script,
  '.paws-top.yaml': 'commands:\n  seed: { service: web, run: "echo seeded $MODE; touch /tmp/flood; exit 3" }',
});

async function openOverview(...flags: readonly string[]) {
  const cwd = await stack.folder();
  const terminal = openTerminal({
    args: ['--project', project, ...flags],
    cwd,
    columns: 80,
    rows: 24,
    env: { XDG_STATE_HOME: cwd },
  });
  onTestFinished(async () => void (await terminal.close()));
  async function press(keys: string, shown: RegExp): Promise<void> {
    terminal.press(keys);
    await terminal.waitFor(shown, 30_000);
  }
  await terminal.waitFor(
    /● OK.*web +running +localhost:\d+ +3 errors.*\n \S+ web +×\d+\+? serving with \*{3}/s,
    60_000,
  );
  return { terminal, press, cwd };
}

test("--read-only removes the team's commands", async () => {
  const { terminal, press } = await openOverview('--read-only');
  await press(':seed', /: seed▏/);
  expect(terminal.screen()).not.toContain('Runs in');
});

test('the overview leads to details, errors and commands, and neither it nor a recording has a secret', async () => {
  const { terminal, press, cwd } = await openOverview();
  await press('R', /REC/);
  await press('j', /Log ── web/);
  await press('Enter', /3000\/tcp +published.*sh \/web.sh --token.*checked \*\*\*.*cache +until started.*read-only/s);
  await press('\x1b[6~', /API_KEY +\*\*\*.*MODE +dev/s);
  await press('qw\r', /count +3,.*at checkout/s);
  await press('qR', /recording saved/);
  const [file = ''] = globSync('**/*.paws', { cwd });
  const recorded = JSON.stringify(openTestRecording(join(cwd, file)).past.snapshotAt(Date.now()));
  expect(recorded).toContain(`${project}-web-1`);
  expect(recorded + terminal.sent()).not.toContain('hunter');

  await press('l', /Logs ── web/);
  await terminal.waitFor((screen) => /no cart 3/.test(screen.split('\n')[terminal.inverseRow()] ?? ''));
  expect(terminal.sent()).not.toContain('hunter');

  await press('q1xseed\r', /echo seeded \$MODE.*run it/s);
  await press('Enter', /seeded dev.*status 3\. Press Enter/s);
  // A person presses Enter when paws-top is already asleep, and the screen must then go on without another key.
  const readProcessState = async () => (await execa('ps', ['-o', 'stat=', '-p', String(terminal.pid)])).stdout;
  await expect.poll(readProcessState).toMatch(/^S/);
  await press('Enter', /sampled: too many lines from web/);
});

test('a crash takes the selection and moves no pane, and a stop of the project is not red', async () => {
  const unused = { admin: server, docs: server, mail: server };
  const own = createProject({ 'compose.yaml': { services: { api: server, worker: server, ...unused } } });
  onTestFinished(own.remove);
  await own.compose('up -d api worker');
  const terminal = openTerminal({ args: ['--project', own.name], cwd: own.folder, columns: 80, rows: 24 });
  onTestFinished(terminal.close);
  const listRows = (): readonly string[] => terminal.screen().split('\n');
  const locateTitles = () => listRows().map((row) => /^ (\w) .*──/.exec(row)?.[1]);
  await terminal.waitFor(/● OK.*worker +running.*\n 3 not started: admin, docs, mail .*l Log/s, 60_000);
  const titles = locateTitles();

  await own.compose('kill worker');
  await terminal.waitFor(() => /worker +exited 137/.test(listRows()[terminal.inverseRow()] ?? ''), 30_000);
  expect(locateTitles()).toEqual(titles);

  await own.compose('stop');
  await terminal.waitFor(/STOPPED.*api +stopped/s, 30_000);
  expect(locateTitles()).toEqual(titles);
  expect(terminal.screen()).not.toMatch(/[✖▲]|failing/);
});
