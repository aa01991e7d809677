import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { readTextOrNull } from '../address.ts';
import type { ContainerDetails } from '../container.ts';

/** The label with the context hash on images built by `paws-top up`. Containers inherit their image's labels. */
export const buildContextHashLabel = 'paws-top.context';

let installedComposeDir: string | undefined;

/** Returns the `compose/` folder that ships with paws-top. It is cached, because discovery needs it for every container. */
export function shippedComposeDir(): string {
  installedComposeDir ??= findComposeDir(import.meta.dirname);
  return installedComposeDir;
}

/** The folder is next to `dist/` in the package, and next to `source/` in a clone. */
export function findComposeDir(from: string): string {
  for (let folder = from, levels = 0; levels < 5; levels++, folder = dirname(folder)) {
    const candidate = join(folder, 'compose');
    if (existsSync(join(candidate, 'compose.yaml'))) return candidate;
  }
  throw new StackError('internal', 'the compose/ folder is missing from this installation; reinstall paws-top');
}

/**
 * Whether this is the Compose file of a paws-top installation, rather than a user's file with our images and labels. If
 * the file is not on this machine, only the end of its path is checked.
 */
export function isShippedFile(path: string): boolean {
  if (!path.endsWith('/compose/compose.yaml')) return false;
  const manifest = readTextOrNull(join(path, '../../package.json'));
  return manifest === null ? !existsSync(path) : /"name":\s*"paws-top"/.test(manifest);
}

/** Whether Compose has created the container from the files of a paws-top installation. */
export const isFromShippedFolder = ({ origin }: Pick<ContainerDetails, 'origin'>): boolean =>
  origin.folder !== undefined && isShippedFile(join(origin.folder, 'compose.yaml'));

/** compose/observe.yaml sets this label. It tells that project apart from an unrelated one with the same name. */
export const observabilityLabel = 'paws-top.observe';
export const isObservabilityContainer = ({ labels }: Pick<ContainerDetails, 'labels'>): boolean =>
  observabilityLabel in labels;
