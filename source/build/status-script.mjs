/**
 * `status` runs for about a second, and would spend half of that loading some 300 chunks and compiling their functions.
 * So would the other daily commands that launcher.mjs lists. They therefore have a second build as a single script, which
 * commands/status/launch.ts runs with V8's code cache. test/package/status-script.integration.test.ts covers both.
 */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { build } from 'esbuild';
import { scriptCommands } from './launcher.mjs';

/** Lists the lazy imports of cli.ts that only the screen and the other commands reach. A script cannot import them later. */
function listOmittedImports() {
  const loaders = readFileSync('source/cli.ts', 'utf8').matchAll(/^ {2}'?([\w-]+)'?: async .*?import\('(.+?)'\)/gm);
  const ofCommands = [...loaders].filter(([, name]) => !scriptCommands.includes(name)).map(([, , path]) => path);
  return [...ofCommands, './ui/run.tsx', './commands/screen-dependencies.ts', './commands/completion.ts'];
}

const omitOtherCommands = {
  name: 'omit other commands',
  setup({ onResolve }) {
    const omitted = listOmittedImports();
    onResolve({ filter: /^\.\// }, ({ importer, kind, path }) => {
      const isCommand = kind === 'dynamic-import' && /source[\\/]cli\.ts$/.test(importer);
      return isCommand && omitted.includes(path) ? { external: true } : undefined;
    });
  },
};

/**
 * A script cannot import, so each of Node's modules is reached through a module that requires it. That module names its
 * exports, so that esbuild keeps only the used ones. Of a CommonJS module, each importer would copy them all at run time.
 */
const requireBuiltins = {
  name: 'require built-in modules',
  setup({ onLoad, onResolve }) {
    const filter = new RegExp(`^(node:.*|${builtinModules.join('|')})$`);
    onResolve({ filter }, ({ kind, path }) =>
      kind === 'require-call' ? undefined : { path: path.replace('node:', ''), namespace: 'builtin' },
    );
    onLoad({ filter, namespace: 'builtin' }, ({ path }) => {
      const names = Object.keys(process.getBuiltinModule(`node:${path}`));
      const exports = names.map(
        (name, index) =>
          `const v${index} = /* @__PURE__ */ (() => builtin.${name})(); export { v${index} as ${name} };`,
      );
      return { contents: `const builtin = require('node:${path}'); export default builtin; ${exports.join('\n')}` };
    });
  },
};

/** esbuild leaves other characters in regular expressions. One of them would double the script's size in memory. */
const escapeNonAscii = (code) =>
  code.replace(/[^\0-\x7f]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** `options` are those of the command's own bundle. */
export async function buildStatusScript(options) {
  const outfile = 'dist/bundle/status-script.cjs';
  await build({
    ...options,
    entryPoints: ['source/cli.ts'],
    outfile,
    // Only this format allows top-level await. Without imports and exports, it is a valid body of an async function.
    format: 'esm',
    define: { ...options.define, 'import.meta': 'importMeta' },
    banner: { js: `(async function (require, importMeta, __dirname) { 'use strict';` },
    footer: { js: '})' },
    plugins: [omitOtherCommands, ...options.plugins, requireBuiltins],
  });

  const script = escapeNonAscii(readFileSync(outfile, 'utf8'));
  writeFileSync(outfile, script);
  const hash = createHash('sha256').update(script).digest('hex');
  await build({
    ...options,
    entryPoints: ['source/commands/status/launch.ts'],
    outfile: 'dist/bundle/status-launch.cjs',
    format: 'cjs',
    define: { 'import.meta.dirname': '__dirname', STATUS_SCRIPT_HASH: JSON.stringify(hash) },
    banner: {},
  });
}
