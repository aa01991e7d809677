/** Searches and damages the files in the members' volumes, without a server. */
import { listMembers } from '../members.ts';
import { docker, volumeName } from '../stack.ts';
import type { Project } from './projects.ts';

const image = 'paws-top/base:trixie';

function runInVolumes(project: Project, members: readonly string[], script: string): Promise<string> {
  const mounts = members.flatMap((member) => ['--volume', `${volumeName(project, member)}:/volumes/${member}`]);
  return docker(
    'run',
    '--rm',
    '--network',
    'none',
    '--workdir',
    '/volumes',
    '--env',
    'LC_ALL=C',
    ...mounts,
    image,
    'bash',
    '-c',
    script,
  );
}

const toPattern = (prefix: string): string => `'${prefix}[a-z][0-9]{5}'`;

/** Returns the marks in any file of the stores' volumes. */
export async function listStoredMarks(project: Project, prefix: string): Promise<Set<string>> {
  // A mount would create a volume that is missing.
  const existing = (await docker('volume', 'ls', '--quiet')).split('\n');
  const members = project.stores
    .flatMap(listMembers)
    .filter((member) => existing.includes(volumeName(project, member)));
  const output = await runInVolumes(project, members, `grep -rashoE ${toPattern(prefix)} . | sort -u`);
  return new Set(output.split('\n').filter((line) => line !== ''));
}

/**
 * Cuts the member's last log file at its middle mark, or zeroes 200 bytes there. The file keeps its time. Returns the
 * file's name, or an empty text if no file has a mark.
 */
export function damageLog(
  project: Project,
  member: string,
  kind: 'truncate' | 'zero',
  prefix: string,
): Promise<string> {
  const damage =
    kind === 'truncate'
      ? 'truncate --size "$offset" "$file"'
      : 'dd if=/dev/zero of="$file" bs=1 seek="$offset" count=200 conv=notrunc status=none';
  const script = `set -e
    file=$(grep -ralE ${toPattern(prefix)} . | grep -E '/pg_wal/|\\.aof$|\\.base\\.rdb$' | sort | tail -n 1)
    [ -n "$file" ] || exit 0
    mapfile -t offsets < <(grep -aboE ${toPattern(prefix)} "$file" | cut -d : -f 1)
    offset=\${offsets[\${#offsets[@]} / 2]}
    touch --reference "$file" /tmp/time
    ${damage}
    touch --reference /tmp/time "$file"
    echo "$file at $offset"`;
  return runInVolumes(project, [member], script);
}
