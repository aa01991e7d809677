/**
 * npm's `prepare` script. It builds the package when npm installs it from git, and does nothing for `npm ci`. In a new
 * clone, `npm start` runs it with `start` to install only the build dependencies, without waiting for the test tools.
 */
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

const root = import.meta.dirname;
const { env } = process;
if (process.argv[2] === 'start') {
  // Use the system's Node.js if it is new enough; otherwise install the `node` package, which needs its install script.
  // After a pull, this may be running on that package's binary, which is deleted with the old node_modules.
  const isSystemNode = !process.execPath.startsWith(join(root, 'node_modules'));
  if (isSystemNode && Number(process.versions.node.split('.')[0]) >= 22) installForBuild();
  else installForBuild(['node'], []);
  writeFileSync(join(root, 'node_modules', '.for-start'), '');
} else if (env.npm_package_resolved !== undefined) {
  if (!existsSync(join(root, 'node_modules', 'esbuild'))) installForBuild();
  await import('./.esbuild.mjs');
  if (env.npm_config_global === 'true') removeStrayLink();
}

/** Installs only the build dependencies (a seventh of all dev dependencies), which a `--global` installation lacks. */
function installForBuild(extraPackages = [], npmFlags = ['--ignore-scripts']) {
  const files = ['source', 'compose/backend'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true })
      .filter((name) => /\.tsx?$/.test(name))
      .map((name) => join(folder, name)),
  );
  const text = ['.esbuild.mjs', ...files].map((file) => readFileSync(join(root, file), 'utf8')).join('\n');
  const { devDependencies, allowScripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const dependencies = Object.entries(devDependencies).filter(
    ([name]) => extraPackages.includes(name) || text.match(`(from |import\\()'${name}'`),
  );
  const folder = mkdtempSync(join(root, '.build-'));
  writeFileSync(
    join(folder, 'package.json'),
    JSON.stringify({ dependencies: Object.fromEntries(dependencies), allowScripts }),
  );
  copyFileSync(join(root, 'package-lock.json'), join(folder, 'package-lock.json'));
  execFileSync('npm', ['install', '--global=false', '--no-audit', '--no-fund', ...npmFlags], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  rmSync(join(root, 'node_modules'), { recursive: true, force: true });
  rmSync(join(folder, 'node_modules', '.package-lock.json')); // or `npm start` would assume that everything is installed
  renameSync(join(folder, 'node_modules'), join(root, 'node_modules'));
  rmSync(folder, { recursive: true });
}

/**
 * During a global installation, npm links the package's folder to its temporary clone, unpacks into that, and then deletes
 * it, which would leave a dangling command. This replaces the link with a real folder.
 */
function removeStrayLink() {
  if (env.npm_package_resolved === 'null') return; // `npm install --global .` is supposed to create a link
  const place = join(env.npm_config_global_prefix, 'lib', 'node_modules', env.npm_package_name);
  const isStray = lstatSync(place, { throwIfNoEntry: false })?.isSymbolicLink() && realpathSync(place) === root;
  if (!isStray) return;
  rmSync(place);
  mkdirSync(place);
}
