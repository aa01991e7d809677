import { type ComposeProject, requireZeroExitCode } from '../../engine/compose/compose.ts';
import type { ComposeService } from '../../engine/compose/compose-file.ts';
import type { RunSubprocess } from '../../engine/run.ts';
import { systemNames } from '../../systems/by-system.ts';
import { roleOfComposeService } from '../../systems/find/stack-discovery.ts';
import type { DeclaredMember } from '../../systems/kit/actions/cold-start.ts';
import { systems } from '../../systems/systems.ts';

/** Returns the names of the project's volumes, by their key in the compose file. @throws StackError */
export async function listProjectVolumes(cli: RunSubprocess, project: string): Promise<ReadonlyMap<string, string>> {
  const label = `label=com.docker.compose.project=${project}`;
  const runVolumeCommand = async (...args: readonly string[]): Promise<readonly string[]> => {
    const { stdout } = requireZeroExitCode(await cli(['volume', ...args], { timeoutMs: 10_000 }), `volume ${args[0]}`);
    return stdout.split('\n').flatMap((line) => line.trim() || []);
  };
  const names = await runVolumeCommand('ls', '--quiet', '--filter', label);
  // Podman's `volume ls` cannot print individual labels, so use `volume inspect`.
  const format = '{{index .Labels "com.docker.compose.volume"}} {{.Name}}';
  if (names.length === 0) return new Map();
  const pairs = (await runVolumeCommand('inspect', '--format', format, ...names)).map((line) => line.split(' '));
  return new Map(pairs.flatMap(([key = '', name = '']) => (key === '' || name === '' ? [] : [[key, name] as const])));
}

/** Lists every member defined in the compose file; `staying` holds the services of the wanted profile. */
export function listDeclaredMembers(
  { file }: Pick<ComposeProject, 'file'>,
  staying: readonly ComposeService[],
  volumes: ReadonlyMap<string, string>,
): readonly DeclaredMember[] {
  return file.services.flatMap((service) => {
    const role = systemNames.find((system) => system === roleOfComposeService(service));
    if (role === undefined) return [];
    const own = systems[role].discovery.names({ args: [], env: service.environment, file: null });
    const named = [service.name, ...service.aliases, ...own].filter((name) => name !== null);
    return {
      service: service.name,
      role,
      isInProfile: staying.some(({ name }) => name === service.name),
      hasData: service.volumes.length === 0 || service.volumes.some(({ name }) => volumes.has(name)),
      addresses: named.filter((name) => name !== '').map((name) => name.toLowerCase()),
    };
  });
}
