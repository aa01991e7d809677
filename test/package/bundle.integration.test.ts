import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Metafile } from 'esbuild';
import stringWidth from 'string-width';
import { expect, onTestFinished, test } from 'vitest';
import { singleWidthPattern } from '../../source/base/single-width.ts';
import { openTerminal } from '../helpers/pty.ts';

type LockedPackage = {
  readonly version: string;
  readonly dev?: boolean;
  readonly devOptional?: boolean;
  readonly resolved?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
};

const root = join(import.meta.dirname, '..', '..');
const readJson = <T>(path: string): T => JSON.parse(readFileSync(join(root, path), 'utf8'));

const { dependencies } = readJson<{ dependencies: Record<string, string> }>('package.json');
const { packages } = readJson<{ packages: Record<string, LockedPackage> }>('package-lock.json');
const inputs = readJson<Metafile[]>('dist/metafiles.json').flatMap((metafile) => Object.keys(metafile.inputs));
/** The folders of the bundled packages, as the lock file names them. */
const bundled = [
  ...new Set(inputs.flatMap((input) => input.match(/(node_modules\/(@[^/]+\/)?[^/]+\/)+/)?.[0] ?? [])),
].map((folder) => folder.slice(0, -1));

test('npm audit --omit=dev sees every bundled package, at the bundled version', () => {
  expect(packages['']?.dependencies).toEqual(dependencies);
  expect(bundled.length).toBeGreaterThan(100);
  for (const folder of bundled) {
    const { version, dev = false, devOptional = false } = packages[folder] ?? {};
    expect({ version, dev, devOptional }, folder).toEqual({
      version: readJson<LockedPackage>(`${folder}/package.json`).version,
      dev: false,
      devOptional: false,
    });
  }
});

test('every dependency is bundled, and pinned so that audits in other projects see the same version', () => {
  for (const [name, version] of Object.entries(dependencies)) {
    expect(bundled).toContain(`node_modules/${name}`);
    expect(version, name).toBe(packages[`node_modules/${name}`]?.version);
  }
});

test('the lock file names no registry', () => {
  expect(Object.values(packages).flatMap(({ resolved }) => resolved ?? [])).toEqual([]);
});

// Every end-to-end test runs dockerode without ssh2 and BuildKit. This fails if an update bypasses a replacement.
test('the bundle replaces exactly three modules', () => {
  expect(new Set(inputs.filter((input) => input.startsWith('replaced:')))).toEqual(
    new Set(['replaced:ssh2', 'replaced:./session', 'replaced:string-width']),
  );
  expect(inputs.filter((input) => /\/ssh2\/|dockerode\/lib\/session/.test(input))).toEqual([]);
});

test('every character on the fast path of string-width is one column wide', () => {
  const characters = Array.from({ length: 0x1_00_00 }, (_, code) => String.fromCharCode(code));
  expect(characters.filter((each) => singleWidthPattern.test(each) && stringWidth(each) !== 1)).toEqual([]);
});

test('the built screen loads string-width for wide text and keeps its borders aligned', async () => {
  const terminal = openTerminal({ args: ['replay', 'demo'] });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/patroni1/);
  terminal.press('/');
  await terminal.waitFor(/▏/);
  terminal.press('日本語');
  await terminal.waitFor((screen) =>
    screen.split('\n').some((line) => /^╭.*日本語.*╮$/.test(line) && stringWidth(line) === 120),
  );
});
