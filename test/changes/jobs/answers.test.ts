import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { redirectWarnings } from '../../../source/base/warnings.ts';
import { readJobAnswers } from '../../../source/changes/jobs/answers.ts';
import { stackStateDir, writePrivateFile } from '../../../source/platform/state-dir.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';

function createShop() {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-jobs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = parseComposeFile('services: { migrate: { image: a }, seed: { image: a } }', {}) ?? expect.unreachable();
  return {
    env: { XDG_STATE_HOME: join(folder, 'state') },
    project: { name: 'shop', folder, file },
    writeProjectFile: (text: string) => writeFileSync(join(folder, '.paws-top.yaml'), text),
  };
}

test('stored answers belong to their folder, and yield to the project file', async () => {
  const { env, project, writeProjectFile } = createShop();
  const folders = { [project.folder]: { migrate: 'always', seed: 'always' } };
  await writePrivateFile(join(stackStateDir(env, 'shop'), 'jobs.json'), JSON.stringify({ version: 1, folders }));
  expect(await readJobAnswers(env, project)).toEqual({ migrate: 'always', seed: 'always' });
  expect(await readJobAnswers(env, createShop().project)).toEqual({});

  writeProjectFile('jobs: { seed: manual }');
  expect(await readJobAnswers(env, project)).toEqual({ migrate: 'always', seed: 'manual' });
});

test('a mistake in a project file stops a change if the file has answers, and is otherwise a warning', async () => {
  const { env, project, writeProjectFile } = createShop();
  writeProjectFile('jobs: { seed: never }');
  await expect(readJobAnswers(env, project)).rejects.toMatchObject({ kind: 'usage' });
  writeProjectFile('job: { seed: manual }');
  await expect(readJobAnswers(env, project)).rejects.toMatchObject({ kind: 'usage' });

  const warnings: string[] = [];
  redirectWarnings((text) => warnings.push(text));
  writeProjectFile('sslmode: sometimes');
  expect(await readJobAnswers(env, project)).toEqual({});
  expect(warnings).toContainEqual(expect.stringContaining('sslmode'));
});

test("a newer version's answers are not used", async () => {
  const { env, project } = createShop();
  const path = join(stackStateDir(env, 'shop'), 'jobs.json');
  const text = JSON.stringify({ version: 2, folders: { [project.folder]: { seed: 'always' } } });
  await writePrivateFile(path, text);
  expect(await readJobAnswers(env, project)).toEqual({});
});

test('answers that cannot be read are reported, instead of being taken for none', async () => {
  const { env, project } = createShop();
  const path = join(stackStateDir(env, 'shop'), 'jobs.json');
  mkdirSync(path, { recursive: true });
  const warnings: string[] = [];
  redirectWarnings((text) => warnings.push(text));
  await readJobAnswers(env, project);
  expect(warnings).toContainEqual(expect.stringContaining(path));
});
