// @module-tag slow
import { expect, test } from 'vitest';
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

test('the first npm start prints only progress', installTimeout, async () => {
  const prestart = () => workspace.run('npm run --silent prestart', workspace.clone);
  expect(await prestart()).toMatchObject({ code: 0, stderr: 'installing the build dependencies into node_modules\n' });
  expect(await prestart()).toMatchObject({ code: 0, stderr: '' });
});

// This builds with the packages that npm start has installed.
test('the tarball can be packed, installed and audited', installTimeout, () => checkTarball(workspace));
