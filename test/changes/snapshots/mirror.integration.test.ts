/** The scripts that copy files, on real folders, with GNU's tools and with BusyBox. */
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  areEqual,
  findUnchanged,
  flushLargeFiles,
  formatMirrorScript,
  type Listing,
  listFolder,
  runOrThrow,
} from '../../../source/changes/snapshots/mirror.ts';
import type { VolumeShell } from '../../../source/platform/volumes.ts';
import { ensureDebianPackages } from '../../helpers/programs.ts';

const root = mkdtempSync(join(tmpdir(), 'paws-top-mirror-'));
const busybox = join(root, 'bin');
beforeAll(async () => {
  await ensureDebianPackages('busybox', 'python3');
  mkdirSync(busybox);
  await execa('busybox', ['--install', '-s', busybox]);
});
afterAll(() => rmSync(root, { recursive: true }));

function createShell(PATH: string): VolumeShell {
  async function run(script: string) {
    const options = { input: Buffer.from(script, 'latin1'), env: { PATH, LC_ALL: 'C' }, reject: false } as const;
    const {
      exitCode = -1,
      stdout,
      stderr,
    } = await execa('sh', { ...options, encoding: 'latin1', stripFinalNewline: false });
    return { exitCode, output: stdout, errors: stderr };
  }
  const unused = () => Promise.reject(new Error('these tests have no container'));
  return { run, fetch: unused, send: unused, close: async () => {} };
}

function createFolders() {
  const folder = mkdtempSync(join(root, 'case-'));
  const [live, saved] = [join(folder, 'live'), join(folder, 'saved')];
  for (const path of [live, saved]) mkdirSync(path);
  return { live, saved };
}

/** Returns the live folder's listing, and whether the two were equal already. */
async function mirror(shell: VolumeShell, paths: { live: string; saved: string }, origin: Listing) {
  const [live, saved] = [await listFolder(shell, paths.live), await listFolder(shell, paths.saved)];
  await flushLargeFiles(shell, live);
  const unchanged = await findUnchanged(shell, { live, saved, origin });
  await runOrThrow(shell, formatMirrorScript(live, saved, unchanged));
  return { listing: live.listing, wasEqual: areEqual(live.listing, saved.listing, unchanged) };
}

/** Uses none of the code under test. */
async function describeTree(folder: string): Promise<string> {
  const script = `find . -printf '%p %y %m %U:%G %l\\0' | sort -z; find . -type f -print0 | sort -z | xargs -0r md5sum`;
  return (await execa('sh', ['-c', script], { cwd: folder, env: { LC_ALL: 'C' }, encoding: 'latin1' })).stdout;
}

const nothing: Listing = { listedAt: 0, entries: new Map() };
const names = ['a', 'b', '-rf', "it's $(here)", 'two\nlines', 'back\\slash', ' ', '\xff\xfe', '*'];
const change = fc.record({
  path: fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 3 }),
  kind: fc.constantFrom('small', 'small', 'large', 'folder', 'link', 'remove', 'owner'),
  letter: fc.constantFrom('x', 'y'),
});

function apply(folder: string, { path, kind, letter }: typeof change extends fc.Arbitrary<infer T> ? T : never): void {
  const toPath = (parts: readonly string[]) => Buffer.from([folder, ...parts].join('/'), 'latin1');
  for (let depth = 1; depth < path.length; depth++) {
    const parent = toPath(path.slice(0, depth));
    if (statSync(parent, { throwIfNoEntry: false })?.isDirectory()) continue;
    rmSync(parent, { force: true });
    mkdirSync(parent);
  }
  const target = toPath(path);
  if (kind === 'owner') {
    const parent = toPath(path.slice(0, -1));
    chownSync(parent, letter === 'x' ? 999 : 0, 70);
    chmodSync(parent, letter === 'x' ? 0o2750 : 0o700);
    return;
  }
  if (
    kind === 'remove' ||
    kind === 'link' ||
    !statSync(target, { throwIfNoEntry: false })?.isFile() ||
    kind === 'folder'
  )
    rmSync(target, { force: true, recursive: true });
  if (kind === 'folder') mkdirSync(target);
  else if (kind === 'link') symlinkSync(`/missing/${letter}`, target);
  else if (kind !== 'remove') {
    writeFileSync(target, letter.repeat(kind === 'large' ? 300_000 : 5));
    // Neither the size nor the time shows the change.
    utimesSync(target, 1_000, 1_000);
  }
}

describe.each([
  ['GNU', '/usr/bin:/bin'],
  ['BusyBox', busybox],
])('with %s', (_, path) => {
  const shell = createShell(path);

  test('the copy equals the folder after any changes, also within one second', async () => {
    const rounds = fc.array(fc.array(change, { minLength: 1, maxLength: 12 }), { minLength: 3, maxLength: 3 });
    const property = fc.property(rounds, async (changes) => {
      const folders = createFolders();
      let origin = nothing;
      for (const round of changes) {
        for (const step of round) apply(folders.live, step);
        origin = (await mirror(shell, folders, origin)).listing;
        expect(await describeTree(folders.saved)).toBe(await describeTree(folders.live));
      }
    });
    await fc.assert(property, { numRuns: 15, seed: Number(process.env.PAWS_TEST_SEED ?? -1769480612) });
  });

  test('a second write to a page of a mapped file is not missed', async () => {
    const folders = createFolders();
    const file = join(folders.live, 'file');
    writeFileSync(file, 'a'.repeat(300_000));
    const program = `import mmap, sys
file = open(sys.argv[1], 'r+b'); pages = mmap.mmap(file.fileno(), 0)
for line in sys.stdin: pages[0] = ord(line[0]); print(flush=True)`;
    const writer = execa('python3', ['-c', program, file]);
    const write = (letter: string) => Promise.all([once(writer.stdout, 'data'), writer.stdin.write(`${letter}\n`)]);
    await write('x');
    await expect.poll(() => Date.now() - statSync(file).ctimeMs, { timeout: 10_000 }).toBeGreaterThan(3_000);
    const { listing } = await mirror(shell, folders, nothing);

    await write('y');
    expect(await mirror(shell, folders, listing)).toMatchObject({ wasEqual: false });
    writer.stdin.end();
    await writer;
  });

  test.each([5, 300_000])('a file of %i bytes stays shared until it changes, however little', async (size) => {
    const folders = createFolders();
    const write = (letter: string): void => {
      writeFileSync(join(folders.live, 'file'), letter.repeat(size));
      utimesSync(join(folders.live, 'file'), 1_000, 1_000);
    };
    write('x');
    const { listing } = await mirror(shell, folders, nothing);
    await execa('cp', ['-al', folders.saved, `${folders.saved}-earlier`]);
    expect(await mirror(shell, folders, listing)).toMatchObject({ wasEqual: true });
    expect(statSync(join(folders.saved, 'file')).nlink).toBe(2);

    const earlier = await describeTree(folders.saved);
    write('y');
    expect(await mirror(shell, folders, listing)).toMatchObject({ wasEqual: false });
    expect(await describeTree(folders.saved)).toBe(await describeTree(folders.live));
    expect(await describeTree(`${folders.saved}-earlier`)).toBe(earlier);
  });
});
