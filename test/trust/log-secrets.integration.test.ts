/** A project whose services print their secrets. Every secret begins with the same mark. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createProject, type OwnProject, server } from '../changes/compose/own-project.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';

const mark = 'Marked9';
const timeoutMs = 60_000;

/** «…» encloses each secret. Only `vault` has the first one in a variable, and no container has the others. */
const lines = [
  `tried «${mark}vault» twice`,
  `open postgres://shop:«${mark}url»@db/shop`,
  `{"msg":"login","password":"«${mark}json»","attempt":3}`,
];
const original = lines.map((line) => line.replaceAll(/[«»]/g, ''));
const masked = lines.map((line) => line.replaceAll(/«.*?»/g, '***'));
const printed = (texts: readonly string[]): string => texts.map((text) => `api | ${text}`).join('\n');

let project: OwnProject;

beforeAll(async () => {
  const printing = (script: string) => ({ ...server, command: ['sh', '-c', `${script}; ${server.command[2]}`] });
  const services = {
    api: { ...printing('cat /lines'), volumes: ['./lines:/lines:ro'] },
    vault: { ...server, environment: { VAULT_PASSWORD: `${mark}vault` } },
    late: { ...printing('echo "late has $$API_KEY"'), environment: { API_KEY: `${mark}late` }, profiles: ['late'] },
  };
  project = createProject({ 'compose.yaml': { services }, lines: `${original.join('\n')}\n` });
  await project.compose('up -d');
  await vi.waitFor(async () => expect((await project.compose('logs api')).stdout).toContain('json'), timeoutMs);
});
afterAll(() => project?.remove());

const read = async (line: string): Promise<string> => (await project.paws(line)).stdout.trimEnd();

function open(...args: string[]): PtyTerminal {
  const terminal = openTerminal({ args, cwd: project.folder, columns: 200, env: { PAWS_PROJECT: undefined } });
  onTestFinished(terminal.quit);
  return terminal;
}

function readArchive(folder: string): string {
  const paths = globSync(join(project.folder, folder, '*.gz'));
  return paths.map((path) => gunzipSync(readFileSync(path))).join('');
}

test('printed lines are masked, also in JSON, and --raw gives the original', async () => {
  expect(await read('logs api --no-follow')).toBe(printed(masked));
  expect(await read('logs api --no-follow --raw')).toBe(printed(original));

  const json = await read('logs api --no-follow --json');
  expect(json).not.toContain(mark);
  expect(json.split('\n').map((line) => JSON.parse(line).text)).toEqual(masked);
});

test('an archive is masked on disk; one written with --raw is masked when it is read', async () => {
  await read('logs api --no-follow --archive masked');
  expect(readArchive('masked')).toContain(masked[0]);
  expect(readArchive('masked')).not.toContain(mark);
  expect(await read('logs --from masked')).toBe(printed(masked));

  await read('logs api --no-follow --archive raw --raw');
  expect(readArchive('raw')).toContain(original[0]);
  expect(await read('logs --from raw')).toBe(printed(masked));
  expect(await read('logs --from raw --raw')).toBe(printed(original));
});

test('the screen shows, copies and saves masked lines, and the original ones in raw mode', async () => {
  const screen = open();
  await screen.waitFor(/vault +running/, timeoutMs);
  screen.press('l');
  await screen.waitFor((text) => text.includes('╭Logs') && text.includes('attempt=3'), timeoutMs);

  async function copyFirstLine(): Promise<string> {
    const count = (): number => screen.sent().split('\x1b]52;c;').length;
    const before = count();
    screen.press('g');
    await screen.waitFor(/paused/i);
    screen.press('c');
    await screen.waitFor(() => count() > before);
    const [base64 = ''] = screen.sent().split('\x1b]52;c;').at(-1)?.split('\x07') ?? [];
    return Buffer.from(base64, 'base64').toString();
  }

  async function save(name: string): Promise<string> {
    screen.press('W');
    await screen.waitFor(/paws-logs-/);
    screen.press('^U');
    await screen.waitFor((text) => !text.includes('paws-logs-'));
    screen.press(name);
    await screen.waitFor((text) => text.includes(name));
    screen.press('Enter');
    await screen.waitFor(new RegExp(`saved 3 lines to \\S+${name}`), timeoutMs);
    return readFileSync(join(project.folder, name), 'utf8');
  }
  const textsOf = (saved: string) => [...saved.matchAll(/ api \| (.*)/g)].map(([, text]) => text);

  expect(await copyFirstLine()).toBe(masked[0]);
  expect(textsOf(await save('masked.log'))).toEqual(masked);
  const json = (await save('masked.json')).trim().split('\n');
  expect(json.map((line) => JSON.parse(line).text)).toEqual(masked);
  expect(screen.sent()).not.toContain(mark);

  screen.press('u');
  await screen.waitFor((text) => original.every((line) => text.includes(line)));
  expect(await copyFirstLine()).toBe(original[0]);
  expect(textsOf(await save('raw.log'))).toEqual(original);
});

test("while logs follows, a new container loses its secret, and a service's name its escape sequence", async () => {
  const terminal = open('logs');
  await terminal.waitFor(/attempt/, timeoutMs);
  await project.compose('--profile late up -d');
  await terminal.waitFor(/late has \*\*\*/, timeoutMs);

  const labels = [`project=${project.name}`, 'container-number=1', 'service=o\x1b]0;title\x07dd'];
  const options = labels.flatMap((label) => ['--label', `com.docker.compose.${label}`]);
  await execa('docker', ['run', '--detach', ...options, server.image, 'echo', 'hello']);
  await terminal.waitFor(/odd +\| hello/, timeoutMs);
  expect(terminal.sent()).not.toContain(mark);
  expect(terminal.sent()).not.toContain('\x1b]0;');
});

test("a failed up quotes the log without another service's secret", async () => {
  const services = {
    vault: { ...server, environment: { VAULT_TOKEN: `${mark}token` } },
    api: {
      ...server,
      command: ['sh', '-c', 'cat /lines; exit 1'],
      volumes: ['./lines:/lines:ro'],
      depends_on: ['vault'],
    },
  };
  const failing = createProject({ 'compose.yaml': { services }, lines: `Error: ${mark}token was rejected\n` });
  onTestFinished(failing.remove);
  const { stdout, stderr } = await failing.paws('up . --yes');
  expect(stdout + stderr).toContain('*** was rejected');
  expect(stdout + stderr).not.toContain(mark);
});
