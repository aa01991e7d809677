/**
 * What npm runs before it packs: for `npm pack`, and for an installation from git in a clone of its own. `npm ci` runs it too,
 * and there it does nothing. `npm start` in a new clone runs it with `start`: who wants to see a stack need not wait for the tests'
 * tools.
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
  // It runs with the Node that is there, where that is new enough; the one that comes as a package is unpacked by its script.
  // After a pull it is that one which runs this, and it goes with the old node_modules.
  const stays = !process.execPath.startsWith(join(root, 'node_modules'));
  if (stays && Number(process.versions.node.split('.')[0]) >= 22) installForBuild();
  else installForBuild(['node'], []);
  writeFileSync(join(root, 'node_modules', '.for-start'), '');
} else if (env.npm_package_resolved !== undefined) {
  if (!existsSync(join(root, 'node_modules', 'esbuild'))) installForBuild();
  await import('./.esbuild.mjs');
  if (env.npm_config_global === 'true') removeStrayLink();
}

/** An installation for all users (`--global`) comes without what the build needs: a seventh of what tests and tools need. */
function installForBuild(more = [], how = ['--ignore-scripts']) {
  const files = ['source', 'compose/backend'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true })
      .filter((name) => /\.tsx?$/.test(name))
      .map((name) => join(folder, name)),
  );
  const text = ['.esbuild.mjs', ...files].map((file) => readFileSync(join(root, file), 'utf8')).join('\n');
  const { devDependencies, allowScripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const dependencies = Object.entries(devDependencies).filter(
    ([name]) => more.includes(name) || text.match(`(from |import\\()'${name}'`),
  );
  const folder = mkdtempSync(join(root, '.build-'));
  writeFileSync(
    join(folder, 'package.json'),
    JSON.stringify({ dependencies: Object.fromEntries(dependencies), allowScripts }),
  );
  copyFileSync(join(root, 'package-lock.json'), join(folder, 'package-lock.json'));
  execFileSync('npm', ['install', '--global=false', '--no-audit', '--no-fund', ...how], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  rmSync(join(root, 'node_modules'), { recursive: true, force: true });
  rmSync(join(folder, 'node_modules', '.package-lock.json')); // else `npm start` would take it for all there is to install
  renameSync(join(folder, 'node_modules'), join(root, 'node_modules'));
  rmSync(folder, { recursive: true });
}

/**
 * Meanwhile npm has linked its clone to where the package belongs, will unpack into that, and delete it: the command would
 * point nowhere.
 */
function removeStrayLink() {
  if (env.npm_package_resolved === 'null') return; // it is linked, as `npm install --global .` should do
  const place = join(env.npm_config_global_prefix, 'lib', 'node_modules', env.npm_package_name);
  const isStray = lstatSync(place, { throwIfNoEntry: false })?.isSymbolicLink() && realpathSync(place) === root;
  if (!isStray) return;
  rmSync(place);
  mkdirSync(place);
}
