/** Runs every documented installation with every supported npm. It needs the npm registry. */
import { describe, test } from 'vitest';
import {
  checkGitCommands,
  checkReadmeInstallation,
  checkTarball,
  installTimeout,
  prepareWorkspace,
} from './installations.ts';

describe.each(['12', '11'])('npm %s', installTimeout, (version) => {
  const workspace = prepareWorkspace(version);

  test("the README's command installs a clone", () => checkReadmeInstallation(workspace));
  test('a project installs it from git', () => checkGitCommands(workspace, 'From git, in a project'));
  test('npx runs it from git', () => checkGitCommands(workspace, 'Without installing'));
  test('the tarball can be packed, installed and audited', () => checkTarball(workspace));
});
