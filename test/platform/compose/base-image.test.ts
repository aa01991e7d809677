import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import type { RunSubprocess } from '../../../source/base/process/run.ts';
import {
  baseImageCacheKey,
  ensureBaseImage,
  type RootfsBuild,
  startRootfsBuild,
} from '../../../source/platform/docker/deploy/base-image.ts';
import type { MachineInfo } from '../../../source/platform/docker/setup/setup-machine.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { errorWith } from '../error-with.ts';

const machine: MachineInfo = {
  platform: 'linux',
  root: true,
  wsl: false,
  systemd: false,
  os: { id: 'debian', like: [], version: '12', codename: 'bookworm' },
  has: { dockerd: true, docker: true, podman: false, apt: true },
  dockerCe: false,
  aptSources: [{ path: '/etc/apt/sources.list', text: 'deb http://mirror.example/debian bookworm main\n' }],
};

let workFolder: string;
beforeEach(() => {
  workFolder = createTestFolder();
});

type Scenario = { images?: string[]; pull?: number; failing?: string; aptConfig?: string };

/** Fake programs that record their calls. The engine has `images`, and a pull exits with code `pull`. */
function fakePrograms({ images = [], pull = 1, failing, aptConfig = '' }: Scenario) {
  const ran: string[] = [];
  const exitCodeOf = (line: string) => {
    if (line.includes(' inspect ')) return images.some((name) => line.endsWith(` ${name}`)) ? 0 : 1;
    if (line.includes(' pull ')) return pull;
    return failing !== undefined && line.startsWith(failing) ? 1 : 0;
  };
  const run: RunSubprocess = async (argv) => {
    const line = argv.join(' ');
    ran.push(line);
    if (argv[0] === 'rm') rmSync(argv.at(-1) ?? '', { recursive: true });
    const exitCode = exitCodeOf(line);
    return {
      exitCode,
      stdout: argv[0] === 'apt-config' ? aptConfig : '',
      stderr: exitCode === 0 ? '' : 'it went wrong',
    };
  };
  return { ran, run, cli: ((argv, options) => run(['docker', ...argv], options)) as RunSubprocess };
}

function ensure(situation: Scenario, change: { configuredImage?: string; machine?: MachineInfo } = {}) {
  const { ran, run, cli } = fakePrograms(situation);
  const printed: string[] = [];
  const options = {
    configuredImage: undefined,
    machine,
    ...change,
    run,
    cli,
    workFolder,
    log: (line: string) => printed.push(line),
  };
  return { ran, printed, done: ensureBaseImage(options) };
}

test('an image configured by the user is used unchanged', async () => {
  const { ran, done } = ensure({}, { configuredImage: 'registry.example/debian:13' });
  expect(await done).toBe('registry.example/debian:13');
  expect(ran).toEqual([]);
});

test.each([
  ['the local Debian image', { images: ['debian:trixie-slim', 'paws-top/base:trixie'] }, 'debian:trixie-slim'],
  ['the locally built image', { images: ['paws-top/base:trixie'] }, 'paws-top/base:trixie'],
  ['the pulled Debian image', { pull: 0 }, 'debian:trixie-slim'],
])('%s is used, and nothing is built', async (_, situation, name) => {
  const { ran, done } = ensure(situation, { configuredImage: 'debian:trixie-slim' });
  expect(await done).toBe(name);
  expect(ran.filter((line) => line.includes('mmdebstrap'))).toEqual([]);
});

test("if the pull fails, the image is built from this machine's mirror and given paws-top's own name", async () => {
  const { ran, printed, done } = ensure({});
  expect(await done).toBe('paws-top/base:trixie');
  const made = ran.find((line) => line.includes('--variant=minbase'));
  expect(made).toMatch(/ trixie \S+\.tar http:\/\/mirror\.example\/debian$/);
  expect(ran.filter((line) => line.startsWith('docker import'))).toEqual([
    expect.stringMatching(/ paws-top\/base:trixie$/),
  ]);
  expect(ran.filter((line) => /^docker (tag|import).*debian:trixie/.test(line))).toEqual([]);
  expect(printed).toContainEqual(expect.stringMatching(/debian:trixie-slim.*paws-top\/base:trixie/));
  expect(readdirSync(workFolder)).toEqual([]);
});

test.each([
  ['by default', '', machine, false],
  ['if this machine checks it', "CHECKS='true'\n", machine, false],
  ['unless this machine does not, on the same mirror', "CHECKS='false'\n", machine, true],
  ["on another mirror than this machine's", "CHECKS='false'\n", { ...machine, aptSources: [] }, false],
])("the built image checks the expiry of Debian's indexes %s", async (_, aptConfig, host, isDisabled) => {
  const { ran, done } = ensure({ aptConfig }, { machine: host });
  await done;
  expect(ran.some((line) => line.includes('--aptopt=Acquire::Check-Valid-Until "false"'))).toBe(isDisabled);
});

/** Races a pull against a root filesystem build that was started before the engine was available. */
async function raceWithPull(pull: 'hangs' | 'works', archive: Promise<string>) {
  const { ran, run } = fakePrograms({});
  const ends: string[] = [];
  const cli: RunSubprocess = async (argv, options) => {
    ran.push(['docker', ...argv].join(' '));
    if (argv[0] === 'image') return { exitCode: 1, stdout: '', stderr: '' };
    if (argv[0] !== 'pull' || pull === 'works') return { exitCode: 0, stdout: '', stderr: '' };
    return new Promise((_, reject) => {
      options?.signal?.addEventListener('abort', () => {
        ends.push('pull');
        reject(options.signal?.reason);
      });
    });
  };
  const rootfsBuild: RootfsBuild = { archive, end: async () => {} };
  const name = await ensureBaseImage({
    configuredImage: undefined,
    machine,
    workFolder,
    log: () => {},
    run,
    cli,
    rootfsBuild,
  });
  return { name, ends, ran };
}

test('if the local build finishes before the pull, it is used and the pull is aborted', async () => {
  const { name, ends, ran } = await raceWithPull('hangs', Promise.resolve('/made/tree.tar'));
  expect([name, ends]).toEqual(['paws-top/base:trixie', ['pull']]);
  expect(ran).toContain('docker import /made/tree.tar paws-top/base:trixie');
});

test('a successful pull is used if the local build is still running or has failed', async () => {
  expect((await raceWithPull('works', new Promise(() => {}))).name).toBe('debian:trixie-slim');
  expect((await raceWithPull('works', Promise.reject(new Error('no mirror')))).name).toBe('debian:trixie-slim');
});

test('ending a build that is no longer needed aborts it and removes its files', async () => {
  const { run: done } = fakePrograms({});
  const began = Promise.withResolvers<void>();
  const run: RunSubprocess = (argv, options) => {
    if (argv[0] !== 'mmdebstrap') return done(argv, options);
    began.resolve();
    return new Promise((_, reject) => {
      options?.signal?.addEventListener('abort', () => reject(options.signal?.reason));
    });
  };
  const tree = startRootfsBuild({ machine, workFolder, log: () => {}, run });
  await began.promise;
  expect(readdirSync(workFolder)).toHaveLength(1);
  await tree.end();
  await expect(tree.archive).rejects.toThrow();
  expect(readdirSync(workFolder)).toEqual([]);
});

test('the folders of an interrupted run and of a failed build are removed', async () => {
  mkdirSync(join(workFolder, 'base-image-old'));
  const { ran, done } = ensure({ failing: 'mmdebstrap --variant' });
  await expect(done).rejects.toThrow(errorWith('rejected.command-failed', 'it went wrong'));
  expect(readdirSync(workFolder)).toEqual([]);
  expect(ran.filter((line) => line.startsWith('rm')).every((line) => line.includes('--one-file-system'))).toBe(true);
});

test.each([
  ['can be built', true, 20_000],
  ['cannot be built', false, 300_000],
])('if an image %s locally, the pull gets the matching timeout', async (_, root, expected) => {
  const timeouts: unknown[] = [];
  const cli: RunSubprocess = async (argv, options) => {
    if (argv[0] === 'pull') timeouts.push(options?.timeoutMs);
    return { exitCode: argv[0] === 'pull' ? 0 : 1, stdout: '', stderr: '' };
  };
  const options = { configuredImage: undefined, machine: { ...machine, root }, workFolder, log: () => {} };
  await ensureBaseImage({ ...options, run: fakePrograms({}).run, cli });
  expect(timeouts).toEqual([expected]);
});

test.each([
  ['the Debian image', 'debian:trixie-slim', ''],
  ['the locally built image', 'paws-top/base:trixie', ''],
  ['an unset image', undefined, ''],
  ['another image', 'debian:sid', 'debian:sid'],
])('%s is classified as the default base image or as a different one', (_, wanted, kind) => {
  expect(baseImageCacheKey(wanted)).toBe(kind);
});

test('a non-root user gets an error with the commands to run', async () => {
  const { done } = ensure({ pull: 124 }, { machine: { ...machine, root: false } });
  await expect(done).rejects.toMatchObject({
    code: 'precondition.no-base-image',
    message: expect.stringMatching(/300 s[\s\S]*PAWS_BASE_IMAGE[\s\S]*sudo mmdebstrap/),
  });
});
