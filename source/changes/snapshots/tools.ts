/** Chooses the image in which files are copied. It must have the programs, and must not drop a part of the files. */
import { StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import type { VolumeShell } from '../../platform/volumes.ts';
import { removeAttributesCommand } from './attributes.ts';
import { formatFind } from './mirror.ts';

/** A folder of the shell whose files will be copied. */
type Copied = {
  readonly name: string;
  readonly path: string;
  readonly only: readonly string[] | undefined;
  readonly isServerData: boolean;
};

/** It is used if the engine has it, and none of the project's images will do. */
const spareImage = 'debian:trixie-slim';

/** The official MySQL image has only GNU's coreutils and findutils, and Alpine's only BusyBox. */
const programs = 'cat chmod chown cp date du find head md5sum mv readlink rm stat sync tee xargs';
/** Prints the missing programs, or else whether `cp` is GNU's, and whether attributes can also be removed. */
const toolCheck = `set -e; for tool in ${programs}; do command -v $tool >/dev/null || { echo $tool; lacks=1; }; done; [ -z "$lacks" ]
cd /dev/shm; mkdir -p a b; : >a/f; cp -al --parents a/f b; find b -exec stat -c %Z {} + | xargs -0 true
if cp --sparse=auto --attributes-only a/f a/g; then echo gnu; if ${removeAttributesCommand}; then echo keeps; fi; fi`;

/** A smaller difference between a file's size and its blocks may come from the file system. */
const holeBytes = 1_024 * 1_024;

async function hasHoles(shell: VolumeShell, { path, only }: Copied): Promise<boolean> {
  const { output } = await shell.run(
    `cd ${path} && ${formatFind(`-type f -size +${holeBytes}c -exec stat -c '%s %b %B' {} +`, only)}`,
  );
  return output.split('\n').some((line) => {
    const [size = 0, blocks = 0, blockBytes = 0] = line.split(' ').map(Number);
    return size - blocks * blockBytes > holeBytes;
  });
}

/** Null if it cannot tell. BusyBox has `getfattr` since 1.37. The engine sets SELinux's labels itself. */
async function hasAttributes(shell: VolumeShell, { path, only }: Copied): Promise<boolean | null> {
  const find = (expression: string) => shell.run(`cd ${path} && ${formatFind(expression, only)}`);
  if ((await shell.run('command -v getfattr')).exitCode !== 0)
    return (await find('-maxdepth 1 ! -name . -print')).output === '' ? false : null;
  return /^(user|system|security)\.(?!selinux)/m.test((await find('-exec getfattr -h -d {} +')).output);
}

/** Says what BusyBox, or GNU's tools without Perl, would get wrong or might; null if nothing. The servers that paws-top knows depend on neither. */
async function findDropped(shell: VolumeShell, folders: readonly Copied[], isGnu: boolean): Promise<string | null> {
  for (const folder of folders) {
    const attributes = await hasAttributes(shell, folder);
    if (attributes) return `the extended attributes in ${folder.name}`;
    if (folder.isServerData) continue;
    if (!isGnu && (await hasHoles(shell, folder))) return `the holes of the sparse files in ${folder.name}`;
    if (attributes === null) return `or even see any extended attributes in ${folder.name}`;
  }
  return null;
}

/** `open` returns null if the image is missing, or has no shell. @throws StackError if no image will do */
export async function chooseShell(
  project: string,
  images: readonly string[],
  folders: readonly Copied[],
  open: (image: string) => Promise<VolumeShell | null>,
): Promise<{ readonly shell: VolumeShell; readonly keepsAttributes: boolean }> {
  let dropped: string | null = null;
  let lacking = ['sh'];
  for (const image of [...images, spareImage]) {
    const shell = await open(image);
    if (shell === null) continue;
    try {
      const { exitCode, output } = await shell.run(toolCheck);
      if (exitCode !== 0) lacking = output.match(/\S+/g) ?? ['a `cp` with --parents'];
      else if (output.includes('keeps')) return { shell, keepsAttributes: true };
      else {
        const problem = await findDropped(shell, folders, output.includes('gnu'));
        if (problem === null) return { shell, keepsAttributes: false };
        dropped ??= problem;
      }
    } catch (error) {
      await shell.close();
      throw error;
    }
    await shell.close();
  }

  const problem = dropped === null ? `has ${formatFullList(lacking)}` : `can copy ${dropped}`;
  const advice = images.length === 0 ? 'start the project first' : `get one that will do: docker pull ${spareImage}`;
  const message = `snapshots run in one of the images of "${project}", but none ${problem}; ${advice}`;
  throw new StackError('precondition.missing-image', sanitizeLine(message));
}
