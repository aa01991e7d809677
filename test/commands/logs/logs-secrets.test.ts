import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { logsCommand } from '../../../source/commands/logs/logs.ts';
import { archiveLogs } from '../../../source/commands/logs/logs-archive.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { defaultFlagsOf, type Flags } from '../../helpers/flags.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { createFakeLogStore } from '../../logs/fake-log-store.ts';

const at = Date.UTC(2026, 10, 23, 21);
const db = { ...details('db'), env: { POSTGRES_PASSWORD: 'Tulip99' } };
const cache = { ...details('cache'), argv: ['redis-server', '--requirepass', 'Poppy77'] };
const original = ['tried Tulip99 and Poppy77', 'open redis://:hush@cache', '{"token":"hush","n":1}'];
const masked = ['tried *** and ***', 'open redis://:***@cache', '{"token":"***","n":1}'];
const printed = (lines: readonly string[]): string => lines.map((line) => `web | ${line}\n`).join('');

function createStack(web: ContainerDetails = details('web')) {
  const store = createFakeLogStore();
  for (const [index, line] of original.entries()) store.write('web', line, at + index);
  return { store, ...fakeEngine([db, cache, web], undefined, store.logs) };
}

function run(
  connect: () => Promise<Platform>,
  flags: Partial<Flags<'logs'>> = {},
  services: readonly string[] = ['web'],
) {
  const stdout = new PassThrough();
  const interrupted = new AbortController();
  onTestFinished(() => interrupted.abort());
  const result = { out: '', notices: [] as string[] };
  stdout.setEncoding('utf8').on('data', (chunk: string) => {
    result.out += chunk;
  });
  const code = (flags.archive === undefined ? logsCommand : archiveLogs)({
    flags: { ...defaultFlagsOf('logs'), project: 'paws', follow: false, ...flags },
    services,
    connect,
    stdout,
    color: false,
    print: (line) => result.notices.push(line),
    interrupted: interrupted.signal,
  });
  return { result, code };
}

async function runToEnd(...args: Parameters<typeof run>) {
  const { result, code } = run(...args);
  expect(await code).toBe(0);
  return result;
}

/** Writes a file as version 1.5 did. */
function writeOldArchive(folder: string, service = 'web'): void {
  const header = `# paws-top archive 1 ${JSON.stringify({ service, container: 'paws-web-1' })}\n`;
  const lines = original.map((line) => `2026-11-23T20:00:00.000000000Z out ${line}\n`);
  writeFileSync(join(folder, 'web.20261123T200000.000Z.log.gz'), gzipSync(header + lines.join('')));
}

const noEngine = () => Promise.reject(new StackError('no-engine', 'no container engine found'));

test("a service's log loses the passwords of the whole stack, except with --raw", async () => {
  expect((await runToEnd(createStack().connect)).out).toBe(printed(masked));
  expect((await runToEnd(createStack().connect, { raw: true })).out).toBe(printed(original));
});

test('--json masks the text, the message and the fields', async () => {
  const lines = (await runToEnd(createStack().connect, { json: true })).out.trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { text: masked[0], message: masked[0] },
    { text: masked[1], message: masked[1] },
    { text: masked[2], fields: { token: '***', n: 1 } },
  ]);
});

test('--grep searches the masked lines, and its context is masked', async () => {
  expect((await runToEnd(createStack().connect, { grep: 'Tulip' })).out).toBe('');
  expect((await runToEnd(createStack().connect, { grep: 'open', context: 1 })).out).toBe(printed(masked));
});

test('the passwords of a new container and of a replacement are masked from their first line on', async () => {
  const stack = createStack();
  const { result } = run(stack.connect, { follow: true, tail: 10 }, []);
  await vi.waitFor(() => expect(result.out).toContain('"token"'), 10_000);

  const replacement = { ...db, container: { ...db.container, id: 'db2' }, env: { POSTGRES_PASSWORD: 'Lotus55' } };
  for (const [container, line] of [
    [{ ...details('api'), env: { API_KEY: 'Aster33' } }, 'api has Aster33'],
    [replacement, 'db went from Tulip99 to Lotus55'],
  ] as const) {
    const { id } = container.container;
    stack.store.write(id, line, Date.now());
    stack.put(container);
    stack.emit({ containerId: id, type: 'started' });
  }
  stack.store.end('db');
  await vi.waitFor(() => {
    expect(result.out).toContain('api has ***\n');
    expect(result.out).toContain('db went from *** to ***\n');
  }, 10_000);
});

test('an archive is masked on disk, and is read without an engine', async () => {
  const archive = createTestFolder();
  await runToEnd(createStack().connect, { archive });
  const files = readdirSync(archive).filter((name) => name.endsWith('.gz'));
  const stored = files.map((name) => gunzipSync(readFileSync(join(archive, name)))).join('');
  expect(stored).toContain(masked[0]);
  expect(stored).not.toMatch(/Tulip|Poppy|hush/);

  expect(await runToEnd(expect.fail, { from: archive })).toEqual({ out: printed(masked), notices: [] });
  const raw = await runToEnd(expect.fail, { from: archive, raw: true });
  expect(raw).toEqual({ out: printed(masked), notices: [expect.stringContaining('without --raw')] });
});

test('an archive written with --raw gives the original only with --raw', async () => {
  const archive = createTestFolder();
  const { notices } = await runToEnd(createStack().connect, { archive, raw: true });
  expect(notices).toEqual([expect.stringContaining('not masked')]);
  expect(await runToEnd(createStack().connect, { from: archive })).toEqual({ out: printed(masked), notices: [] });
  expect(await runToEnd(expect.fail, { from: archive, raw: true })).toEqual({ out: printed(original), notices: [] });
});

test('an old archive is masked when it is read, also after masked files were added to it', async () => {
  const archive = createTestFolder();
  writeOldArchive(archive);
  expect((await runToEnd(expect.fail, { from: archive, raw: true })).out).toBe(printed(original));
  await runToEnd(createStack().connect, { archive });
  expect((await runToEnd(createStack().connect, { from: archive })).out).toBe(printed([...masked, ...masked]));
});

test('without its containers, an old archive is read whole, with a notice about what cannot be masked', async () => {
  const from = createTestFolder();
  writeOldArchive(from);
  expect(await runToEnd(noEngine, { from })).toEqual({
    out: printed([...original.slice(0, 1), ...masked.slice(1)]),
    notices: [expect.stringContaining('the variables of paws-web-1 cannot be read')],
  });
});

test("the escape sequences in a service's name are not printed", async () => {
  const service = 'w\x1b]0;title\x07e\x1b[2Jb\x9b';
  const web = details('web');
  const { connect } = createStack({ ...web, container: { ...web.container, service } });
  expect((await runToEnd(connect, {}, [service])).out).toBe(printed(masked));

  const json = (await runToEnd(connect, { json: true }, [service])).out;
  expect(json).not.toMatch(/[\x1b\x07\x9b]/);
  expect(JSON.parse(json.split('\n')[0] ?? '').service).toBe(service);
  await expect(run(connect, {}, ['other']).code).rejects.toThrow(/^[ -~]+web$/);

  const from = createTestFolder();
  writeOldArchive(from, service);
  expect((await runToEnd(connect, { from }, [])).out).toBe(printed(masked));
});
