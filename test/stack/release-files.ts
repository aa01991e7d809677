/** The included stack of an earlier release, from this repository's history. */
import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { buildContextHashLabel } from '../../source/platform/compose/shipped.ts';
import { docker } from '../helpers/stack.ts';

const root = join(import.meta.dirname, '../..');

/** The last release whose etcd has no login, and the last whose peer port has no TLS. */
export const releases = { withoutLogin: '9e1332c15', withoutPeerTls: 'b5673475e' };

/** Writes the release's `compose/` into the folder. */
export async function extractRelease(release: string, folder: string): Promise<void> {
  await execa('git', ['archive', release, 'compose', 'package.json'], { cwd: root }).pipe('tar', ['-x', '-C', folder]);
  cpSync(join(root, 'compose/backend/dist'), join(folder, 'compose/backend/dist'), { recursive: true });
  // The release's `up` labels the images that it builds.
  const file = join(folder, 'compose/compose.yaml');
  const label = `labels: { ${buildContextHashLabel}: ${release} }`;
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll('args: *build-args', `$&, ${label}`));
}

/** Returns the variables with which a test builds images of its own, and a function that removes them. */
export async function reserveImageTag() {
  // paws-top builds this base image where it cannot pull Debian's.
  const [builtBase] = await docker.listImages({ filters: { reference: ['paws-top/base:trixie'] } });
  const baseImage = process.env.PAWS_BASE_IMAGE ?? (builtBase && 'paws-top/base:trixie');
  const tag = `upgrade-${process.pid}-${randomBytes(2).toString('hex')}`;
  return {
    imageEnv: { ...(baseImage && { PAWS_BASE_IMAGE: baseImage }), PAWS_IMAGE_TAG: tag },
    async removeImages(): Promise<void> {
      for (const { RepoTags } of await docker.listImages({ filters: { reference: [`paws-top/*:${tag}*`] } }))
        for (const name of RepoTags ?? [])
          if (name.includes(tag)) await docker.getImage(name).remove({ noprune: true });
    },
  };
}
