/** The container that Compose keeps after a `pre_start` hook has failed. */
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { toContainerDetails } from '../../../source/platform/docker/details.ts';
import { expectChange, projectOf } from './expect-change.ts';
import { isSupported, type OwnProject } from './own-project.ts';
import { database } from './shop.ts';

/** Leaves what Compose does (docker/compose, pkg/compose/pre_start.go), for a version that has no such hooks. */
async function imitateFailedHook({ name, compose }: OwnProject, image: string): Promise<void> {
  await compose('create');
  const labels = [`project=${name}`, 'service=db', 'hook=pre_start', 'hook-index=0'];
  const flags = labels.map((label) => `--label=com.docker.compose.${label}`);
  flags.push(`--name=${name}-db-pre_start-0`, `--volumes-from=${name}-db-1`, `--network=${name}_default`);
  await execa('docker', ['run', ...flags, image, 'false'], { reject: false });
}

async function listRunners({ name }: OwnProject): Promise<readonly string[]> {
  const filters = [`--filter=label=com.docker.compose.project=${name}`, '--filter=label=com.docker.compose.hook'];
  return (await execa('docker', ['ps', '--all', '--quiet', ...filters], { lines: true })).stdout;
}

test("a failed hook's runner belongs to its project, and is in the way of neither up nor down", async () => {
  const db = await database();
  const define = (more: object) => ({ services: { db: { ...db, ...more } }, volumes: { data: null } });
  const withHook = (command: string) => define({ pre_start: [{ command: [command] }] });
  const project = projectOf({ 'compose.yaml': define({}) });
  if (await isSupported(withHook('false'))) {
    project.write('compose.yaml', withHook('false'));
    expect(await project.paws('up .')).toMatchObject({ code: 1, stderr: expect.stringContaining('pre_start') });
    project.write('compose.yaml', withHook('true'));
  } else await imitateFailedHook(project, db.image);

  const { stdout } = await execa('docker', ['inspect', ...(await listRunners(project))]);
  expect(JSON.parse(stdout).map(toContainerDetails)).toMatchObject([
    { container: { project: project.name, state: 'exited' }, origin: { isOneOff: true, isHookRunner: true } },
  ]);

  const started = await project.paws('up . --yes');
  expect(started.code, started.stderr).toBe(0);
  const { containers } = JSON.parse((await project.paws('status --json')).stdout);
  expect(containers).toMatchObject([{ service: 'db', state: 'running' }]);
  await expectChange(project, 'down . --yes', { 'db-1': 'destroy kill' });
  expect(await listRunners(project)).toEqual([]);
});
