// @module-tag slow
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import {
  checkGitCommands,
  checkReadmeInstallation,
  checkTarball,
  installTimeout,
  prepareWorkspace,
} from './installations.ts';

// npm 12 is the strictest. install.manual.test.ts runs the other versions too, and npx.
const workspace = prepareWorkspace('12');

test("the README's command installs a clone", installTimeout, () => checkReadmeInstallation(workspace));

test('a project installs it from git', installTimeout, () => checkGitCommands(workspace, 'From git, in a project'));

test('the first npm start on Node.js 20 prints only progress', installTimeout, async () => {
  const preload = join(workspace.scratch, 'node-20.cjs');
  writeFileSync(
    preload,
    `Object.defineProperty(process, 'version', { value: 'v20.20.2' });
    Object.defineProperty(process.versions, 'node', { value: '20.20.2' });`,
  );
  // This uses the machine's npm, because npm 12 does not support Node.js 20.
  const env = { NODE_OPTIONS: `--require ${preload}`, npm_config_prefer_offline: 'true', CC: 'false', CXX: 'false' };
  const options = { command: 'npm', cwd: workspace.clone, env, timeoutMs: installTimeout.timeout };
  const prestart = () => runCli(['run', '--no-update-notifier', 'prestart'], options);
  expect(await prestart()).toMatchObject({
    code: 0,
    stderr: 'installing the build dependencies and Node.js into node_modules\n',
  });
  expect(await prestart()).toMatchObject({ code: 0, stderr: '' });
  expect(await workspace.run('node_modules/.bin/node --version', workspace.clone)).toMatchObject({ code: 0 });
});

// This builds with the packages and the Node.js that npm start has installed.
test('the tarball can be packed, installed and audited', installTimeout, () => checkTarball(workspace));
