/** Queries and commands of the docker CLI that depend on Docker's labels and inspect fields. */
import { StackError } from '../../base/errors.ts';
import { lastOutputLines, type RunSubprocess } from '../../base/process/run.ts';
import { requireZeroExitCode } from '../compose/compose.ts';

/** Returns the names of the project's volumes, by their key in the compose file. @throws StackError */
export async function listProjectVolumes(cli: RunSubprocess, project: string): Promise<ReadonlyMap<string, string>> {
  const runVolumeCommand = async (...args: readonly string[]): Promise<readonly string[]> => {
    const result = await cli(['volume', ...args], { timeoutMs: 10_000 });
    requireZeroExitCode(result, `volume ${args[0]}`);
    const lines = result.stdout.split('\n').map((line) => line.trim());
    return lines.filter((line) => line !== '');
  };

  const names = await runVolumeCommand('ls', '--quiet', '--filter', projectLabelFilter(project));
  if (names.length === 0) return new Map();

  // Podman's `volume ls` cannot print individual labels, so use `volume inspect`.
  const format = '{{index .Labels "com.docker.compose.volume"}} {{.Name}}';
  const namesByKey = new Map<string, string>();
  for (const line of await runVolumeCommand('inspect', '--format', format, ...names.toSorted())) {
    const [key, name] = line.split(' ');
    if (key && name) namesByKey.set(key, name);
  }
  return namesByKey;
}

type EngineInfo = { readonly cgroup: string | null; readonly dataFolder: string | null };

/** Reads `docker info` or `podman info`, whose fields differ. */
export async function readEngineInfo(cli: RunSubprocess): Promise<EngineInfo> {
  const result = await cli(['info', '--format', '{{json .}}']);
  if (result.exitCode !== 0) throw new StackError('rejected', lastOutputLines(result, 1));

  const info: {
    CgroupVersion?: string;
    DockerRootDir?: string;
    host?: { cgroupVersion?: string };
    store?: { graphRoot?: string };
  } = JSON.parse(result.stdout);
  const cgroup = info.CgroupVersion ?? info.host?.cgroupVersion?.replace(/^v/, '');
  return { cgroup: cgroup || null, dataFolder: info.DockerRootDir || info.store?.graphRoot || null };
}

export const projectLabelFilter = (project: string): string => `label=com.docker.compose.project=${project}`;

/** Returns the docker arguments that list a stack's services, containers, volumes or networks. */
export function stackResourceListArgs(kind: string, stack: string): string[] {
  return [kind, 'ls', '--quiet', '--filter', `label=com.docker.stack.namespace=${stack}`];
}

export const dataFolderQuery = ['info', '--format', '{{.DockerRootDir}}'] as const;
export const imageIdQuery = ['image', 'inspect', '--format', '{{.Id}}'] as const;
