/**
 * Bundles the command into dist/ and the backend application into compose/backend/dist/.
 *
 * dist/cli.js is a launcher that any old Node.js can parse. The rest is in dist/bundle/, at the same depth as the modules
 * in source/, so that `new URL('../../compose/', import.meta.url)` works in both. The bundle is split at every `import()`
 * for lazy loading and needs nothing from node_modules at run time. Worker threads get their own entry points, because
 * they are started by URL. dist/testing/ is the module `paws-top/test`.
 */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join, normalize } from 'node:path';
import { build } from 'esbuild';
import { bundledPackages, checkDeclaredPackages, findPackageFolder } from './bundled-packages.mjs';
import { formatLauncher } from './launcher.mjs';
import { formatLicences } from './licences.mjs';
import { replacePlugin } from './replacements.mjs';
import { buildStatusScript } from './status-script.mjs';

const root = join(import.meta.dirname, '..', '..');
process.chdir(root);

/** `git archive` puts the commit here (.gitattributes). GitHub delivers actions and npm's git dependencies that way. */
const archivedCommit = '$Format:%H$';

/** Returns the commit for `--version`, with `-dirty` if files were changed, or null if it is unknown. */
function findCommit() {
  // In a git checkout, the placeholder has not been replaced.
  if (!archivedCommit.startsWith('$')) return archivedCommit.slice(0, 12);
  // Git would otherwise answer for any repository that contains this folder.
  if (!existsSync('.git')) return null;

  const git = (...args) => execFileSync('git', ['--no-optional-locks', ...args], { encoding: 'utf8', stdio: 'pipe' });
  try {
    const commit = git('rev-parse', 'HEAD').slice(0, 12);
    // npm may rewrite the lock file when it installs from git.
    const changes = git('status', '--porcelain', '--untracked-files=no', '--', ':!package-lock.json');
    return changes === '' ? commit : `${commit}-dirty`;
  } catch {
    return null; // git is not installed, or does not trust the folder's owner
  }
}

/** Defines the globals that CommonJS packages expect. */
const commonJsBanner = `import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url), __dirname = import.meta.dirname;`;

/** Names are kept for readable stack traces. Whitespace is removed, because V8 keeps the source in memory. */
const commonOptions = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  format: 'esm',
  define: { 'process.env.NODE_ENV': '"production"', 'process.env.DEV': '"false"' },
  minifySyntax: true,
  minifyWhitespace: true,
  lineLimit: 160,
  legalComments: 'none',
  banner: { js: commonJsBanner },
  // Ink imports its optional developer tools only if DEV is true.
  external: ['react-devtools-core'],
  plugins: [replacePlugin],
  metafile: true,
  logLevel: 'warning',
};

/** Returns the bundled packages and their dependencies, each with its folder and the fields of its package.json. */
function listBundledPackages(metafiles) {
  const paths = metafiles.flatMap(({ inputs }) => Object.keys(inputs));
  const folders = new Set(paths.map(findPackageFolder).filter((folder) => folder !== null));
  return [...folders]
    .sort()
    .map((folder) => ({ ...JSON.parse(readFileSync(`${folder}/package.json`, 'utf8')), folder }));
}

/** Describes the bundle as a project of its own, for `npm audit --prefix dist/audit`. */
function writeAuditProject(packages) {
  const locked = packages.map(({ folder, version }) => [folder.slice(folder.indexOf('node_modules/')), { version }]);
  // A package that is nested in another one's node_modules appears only in the lock file.
  const dependencies = Object.fromEntries(
    packages
      .filter(({ folder }) => folder.split('node_modules/').length === 2)
      .map(({ name, version }) => [name, version]),
  );
  const manifest = { name: 'paws-top-bundle', private: true, dependencies };
  const lock = { lockfileVersion: 3, packages: { '': manifest, ...Object.fromEntries(locked) } };
  mkdirSync('dist/audit', { recursive: true });
  writeFileSync('dist/audit/package.json', JSON.stringify(manifest, null, 2));
  // npm 12 reads only package-lock.json (npm's manual, "package-lock.json"). Older versions prefer
  // npm-shrinkwrap.json, so remove the one that an earlier build may have left.
  writeFileSync('dist/audit/package-lock.json', JSON.stringify(lock, null, 2));
  rmSync('dist/audit/npm-shrinkwrap.json', { force: true });
}

/** Builds `paws-top/test` as an ES module, and as CommonJS for Jest. api.ts has only declarations, so it needs no compiler. */
async function buildTestModule() {
  const options = {
    absWorkingDir: root,
    entryPoints: ['source/testing/index.ts'],
    bundle: true,
    platform: 'node',
    target: 'node26',
    logLevel: 'warning',
  };
  await build({ ...options, format: 'esm', outfile: 'dist/testing/index.mjs' });
  const define = { 'import.meta.dirname': '__dirname' };
  await build({ ...options, format: 'cjs', outfile: 'dist/testing/index.cjs', define });
  for (const name of ['index.d.mts', 'index.d.cts']) copyFileSync('source/testing/api.ts', `dist/testing/${name}`);
}

const commandOptions = {
  ...commonOptions,
  define: { ...commonOptions.define, BUILD_COMMIT: JSON.stringify(findCommit()) },
  target: 'node26',
};
// The images have Debian trixie's Node.js 20. No release of Debian has 26: forky and sid have 24, which needs a newer C
// library than the images share. conda-forge has 26, but Debian packages no program that could install it in a build.
const imageTarget = 'node20';

const bundles = [
  build({
    ...commandOptions,
    entryPoints: [
      { in: 'source/cli.ts', out: 'cli' },
      { in: 'source/logs/finder/finder-worker.ts', out: 'finder-worker' },
      { in: 'source/ledger/thread/ledger-worker.ts', out: 'ledger-worker' },
    ],
    outdir: 'dist/bundle',
    splitting: true,
  }),
  // An attached relay runs this one file in its helper container.
  build({
    ...commonOptions,
    entryPoints: ['source/rehearsal/attach/agent/main.ts'],
    outfile: 'dist/bundle/relay-agent.cjs',
    format: 'cjs',
    banner: {},
    target: imageTarget,
  }),
];
if (existsSync('compose/backend/server.ts')) {
  const outfile = 'compose/backend/dist/server.mjs';
  bundles.push(build({ ...commonOptions, entryPoints: ['compose/backend/server.ts'], outfile, target: imageTarget }));
}
// esbuild has already printed the errors.
const [results] = await Promise.all([Promise.all(bundles), buildTestModule(), buildStatusScript(commandOptions)]).catch(
  () => process.exit(1),
);
const metafiles = results.map(({ metafile }) => metafile);
// Remove the chunks of earlier builds. dist/ is not cleared first, because a running process may load chunks.
// The paths are normalized, because the metafile has forward slashes on Windows too.
const outputs = metafiles.flatMap((metafile) => Object.keys(metafile.outputs));
const written = new Set(['dist/cli.js', ...outputs].map(normalize));
for (const file of globSync('dist/**/*.js')) if (!written.has(file)) rmSync(file);

const packages = listBundledPackages(metafiles);
try {
  checkDeclaredPackages(bundledPackages, metafiles);
  writeFileSync('dist/THIRD-PARTY-LICENCES', formatLicences(packages));
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exit(1);
}
writeAuditProject(packages);
// Read by test/package/bundle.integration.test.ts.
writeFileSync('dist/metafiles.json', JSON.stringify(metafiles));
// etcd3 reads these files from ../proto, relative to its own code.
cpSync('node_modules/etcd3/proto', 'dist/proto', { recursive: true });
copyFileSync('test/demo/demo.paws', 'dist/demo.paws');
writeFileSync('dist/cli.js', formatLauncher(process.platform));
chmodSync('dist/cli.js', 0o755);
