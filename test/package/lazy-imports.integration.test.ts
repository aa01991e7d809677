import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { plainEnvironment } from '../helpers/pty.ts';

// Each lazily imported module is a separate file in the bundle. There, a CommonJS package exports only `default`, even
// if named imports work from the sources, and that would go unnoticed until a user reached that code.

const root = join(import.meta.dirname, '..', '..');
const source = join(root, 'source');

/** The paths of all modules that are loaded with `import()`. */
const modules = new Set(
  globSync('**/*.{ts,tsx}', { cwd: source }).flatMap((file) => {
    const lazy = readFileSync(join(source, file), 'utf8').matchAll(/\bimport\('([^']+)'\)/g);
    return [...lazy].map(([, specifier = '']) =>
      specifier.startsWith('.')
        ? join(source, dirname(file), specifier)
        : createRequire(join(source, file)).resolve(specifier),
    );
  }),
);

/** The names that a module exports: parsed from the source for our modules (values only), or loaded for packages. */
async function namesOf(module: string): Promise<string[]> {
  if (!module.startsWith(source)) return Object.keys(await import(module));
  const text = readFileSync(module, 'utf8');
  return [...text.matchAll(/^export (?:async )?(?:function\*?|const|class) (\w+)/gm)].map(([, name = '']) => name);
}

/** The chunk name that esbuild uses, without the hash. An index file is named after its directory. */
function nameInBundle(module: string): string {
  const name = basename(module).replace(/\.\w+$/, '');
  return name === 'index' ? basename(dirname(module)) : name;
}

/** A script that loads bundle files as Node does for users, and prints each file's export names. */
const load = `
  const names = {};
  for (const file of process.argv.slice(1)) names[file] = Object.keys(await import(process.cwd() + '/' + file));
  console.log(JSON.stringify(names));
`;

test('every lazily imported module loads from the bundle and has the same exports as in the sources', async () => {
  const bundle = join(root, 'dist', 'bundle');
  const files = globSync('*-????????.js', { cwd: bundle });
  const filesOf = (module: string) => files.filter((file) => file.slice(0, -12) === nameInBundle(module));
  const args = ['--input-type=module', '--eval', load, ...[...modules].flatMap(filesOf)];
  const printed = execFileSync(process.execPath, args, { cwd: bundle, env: plainEnvironment(), encoding: 'utf8' });
  const built = JSON.parse(printed) as Record<string, string[]>;

  expect(modules.size).toBeGreaterThan(50);
  for (const module of modules) {
    const names = await namesOf(module);
    expect(names, module).not.toEqual([]);
    const found = filesOf(module).map((file) => built[file]);
    expect(found, `${module} in the bundle`).toContainEqual(expect.arrayContaining(names));
  }
});
