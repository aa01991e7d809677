import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTestFolder } from '../helpers/temporary-folder.ts';

type BundledPackage = Readonly<{ name: string; version: string; license: string; author: string; folder: string }>;
type LicencesModule = { formatLicences(packages: readonly BundledPackage[]): string };

const root = join(import.meta.dirname, '..', '..');
const { formatLicences }: LicencesModule = await import(join(root, 'source/build/licences.mjs'));
const terms = 'Copyright (c) Ann\n\nThe software is provided "as is".';

function createPackage(files: Readonly<Record<string, string>>, name = 'example', license = 'MIT'): BundledPackage {
  const folder = createTestFolder(files);
  return { name, version: '1.2.3', license, author: 'Ann', folder };
}

test('a licence file is distributed with its NOTICE file', () => {
  const bundled = createPackage({ 'License.md': terms, NOTICE: 'Includes work by Bob.' });
  expect(formatLicences([bundled])).toBe(`example 1.2.3: MIT\n\n${terms}\n\nIncludes work by Bob.\n`);
});

test("without a licence file, the README's section with the terms is used", () => {
  const bundled = createPackage({ 'README.md': `# example\n\n## License\n\n${terms}\n\n## Credits\n\nBob` });
  expect(formatLicences([bundled])).toBe(`example 1.2.3: MIT\n\n${terms}\n`);
});

test.each([
  ['no file', {}],
  ['an empty licence file', { LICENSE: '\n' }],
  ['only a NOTICE file', { NOTICE: 'Includes work by Bob.' }],
  ['a README that only names the licence', { 'README.md': '## License\n\nMIT, copyright Ann' }],
])('a package with %s is refused by name', (_, files) => {
  const packages = [createPackage({ LICENSE: terms }, 'complete'), createPackage(files)];
  expect(() => formatLicences(packages)).toThrow(/no licence text:\n {2}example 1\.2\.3: MIT\nReplace/);
});

test('a reviewed package gets the standard text and its author, until it declares another licence', () => {
  expect(formatLicences([createPackage({}, 'split-ca', 'ISC')])).toContain('Author: Ann\n\nPermission to use');
  expect(() => formatLicences([createPackage({}, 'split-ca', 'MIT')])).toThrow('split-ca 1.2.3: MIT');
});

test("the copyright notice of yoga-layout is the one in the package's source", () => {
  const [notice = 'no notice'] = /^Copyright .*/m.exec(formatLicences([createPackage({}, 'yoga-layout')])) ?? [];
  expect(readFileSync(join(root, 'node_modules/yoga-layout/src/index.ts'), 'utf8')).toContain(notice);
});
