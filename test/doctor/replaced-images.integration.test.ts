import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import type { RunSubprocess } from '../../source/base/process/run.ts';
import { readStaleImages } from '../../source/platform/docker/deploy/drift.ts';
import { toContainerDetails } from '../../source/platform/docker/details.ts';

const docker = (...args: readonly string[]): string => execFileSync('docker', args, { encoding: 'utf8' }).trim();
const cli: RunSubprocess = async (argv) => ({ exitCode: 0, stdout: docker(...argv), stderr: '' });

/** Creates an empty image, so that no shared image is tagged. 1,024 zero bytes are an empty tar archive. */
const createImage = (name: string, version: number): string =>
  execFileSync('docker', ['import', '--change', `LABEL version=${version}`, '-', name], {
    input: Buffer.alloc(1_024),
    encoding: 'utf8',
  }).trim();

test('an image counts as replaced when its tag has moved, not when the Compose label holds a different digest', async () => {
  const image = `replaced-${process.pid}:latest`;
  const images = [createImage(image, 1)];
  const id = docker(
    'create',
    '--label',
    `com.docker.compose.project=replaced-${process.pid}`,
    '--label',
    `com.docker.compose.image=sha256:${'a'.repeat(64)}`,
    image,
    'true',
  );
  onTestFinished(() => {
    docker('rm', '--volumes', id);
    docker('rmi', ...images);
  });
  const containers = JSON.parse(docker('container', 'inspect', id)).map(toContainerDetails);
  expect(await readStaleImages(cli, null, containers)).toEqual([]);
  images.push(createImage(image, 2));
  expect(await readStaleImages(cli, null, containers)).toMatchObject([{ image }]);
});
