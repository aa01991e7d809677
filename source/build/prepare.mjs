/**
 * npm's `prepare` script. It builds the package when npm packs it or installs it from git, and does nothing for `npm ci`.
 * `npm start` runs it with `start` to install only what the build needs, without waiting for the test tools. It writes
 * only to this package's own folders.
 */
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { bundledPackages } from './bundled-packages.mjs';

// npm only warns about `engines`, and the build would then fail with an obscure error.
if (Number.parseInt(process.versions.node, 10) < 26)
  fail(`Node.js 26 or newer is required, and this is ${process.version}; install it, and try again`);

const root = join(import.meta.dirname, '..', '..');
const modules = join(root, 'node_modules');
const { env } = process;

if (process.argv[2] === 'start') {
  // A full installation by npm leaves the first marker file in node_modules, and `installForStart` the second.
  if (!isNewerThanLockFile('.package-lock.json') && !isNewerThanLockFile('.for-start')) installForStart();
} else if (env.npm_package_resolved !== undefined) {
  // npm sets that variable when it packs or installs this package, but not for `npm ci` in its own folder.
  if (!existsSync(join(modules, 'esbuild'))) installForBuild();
  await import('./build.mjs');
  unlinkOwnFolderFromClone();
}

function isNewerThanLockFile(marker) {
  const installedAt = statSync(join(modules, marker), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return installedAt > statSync(join(root, 'package-lock.json')).mtimeMs;
}

function installForStart() {
  process.stderr.write('installing the build dependencies into node_modules\n');
  installForBuild();
  writeFileSync(join(modules, '.for-start'), '');
}

/** Installs the bundled packages and esbuild at their locked versions, without running their install scripts. */
function installForBuild() {
  // On Windows, npm is a .cmd file that needs a shell (Node.js manual, "Child process"), and drills cannot run anyway.
  if (process.platform === 'win32') {
    fail('native Windows is not supported. Run "wsl --install", then install Node.js and paws-top inside WSL.');
  }

  const { devDependencies, allowScripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const names = [...bundledPackages, 'esbuild'];
  const dependencies = Object.fromEntries(names.map((name) => [name, devDependencies[name]]));
  const folder = mkdtempSync(join(root, '.build-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));

  writeFileSync(join(folder, 'package.json'), JSON.stringify({ dependencies, allowScripts }));
  copyFileSync(join(root, 'package-lock.json'), join(folder, 'package-lock.json'));
  runNpmInstall(folder);

  rmSync(modules, { recursive: true, force: true });
  // With npm's marker file in place, `npm test` would assume that everything is installed.
  rmSync(join(folder, 'node_modules', '.package-lock.json'));
  renameSync(join(folder, 'node_modules'), modules);
}

function runNpmInstall(cwd) {
  // The npm that runs this script passes its own flags on through the environment.
  const overrides = ['--global=false', '--dry-run=false'];
  const quiet = ['--loglevel=error', '--no-audit', '--no-fund'];
  const stdio = ['ignore', 'ignore', 'inherit'];
  const { error, status, signal } = spawnSync('npm', ['install', '--ignore-scripts', ...overrides, ...quiet], {
    cwd,
    stdio,
  });
  if (status === 0) return;

  const reason = error?.message ?? `npm install ended with ${status ?? signal}; see its messages above`;
  fail(`cannot install the build dependencies: ${reason}`);
}

function fail(message) {
  process.stderr.write(`paws-top: ${message}\n`);
  process.exit(1);
}

/**
 * In a global installation from git, npm links this package's own folder to a temporary clone, unpacks into that and
 * then deletes it, which would leave a dangling command (pacote's inner `npm install` inherits `--global`). This turns
 * that link back into a folder, and only if it points to this very clone.
 */
function unlinkOwnFolderFromClone() {
  if (env.npm_config_global !== 'true' || env.npm_package_resolved === 'null') return; // `npm install --global .` links
  const ownFolder = join(env.npm_config_global_prefix, 'lib', 'node_modules', env.npm_package_name);
  if (!lstatSync(ownFolder, { throwIfNoEntry: false })?.isSymbolicLink() || realpathSync(ownFolder) !== root) return;
  rmSync(ownFolder);
  mkdirSync(ownFolder);
}
