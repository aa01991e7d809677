import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { DeclaredMember } from '../../systems/contract/actions/cold-start.ts';
import { recogniseComposeService } from '../../systems/find/recognise.ts';
import { systems } from '../../systems/systems.ts';

/** Lists every member defined in the compose file; `staying` holds the services of the wanted profile. */
export function listDeclaredMembers(
  { file }: Pick<ComposeProject, 'file'>,
  staying: readonly ComposeService[],
  volumes: ReadonlyMap<string, string>,
): readonly DeclaredMember[] {
  return file.services.flatMap((service) => {
    const role = systemNames.find((system) => system === recogniseComposeService(service));
    if (role === undefined) return [];

    const configuredNames = systems[role].discovery.names({ args: [], env: service.environment, file: null });
    const named = [service.name, ...service.aliases, ...configuredNames].filter((name) => name !== null);
    return {
      service: service.name,
      role,
      isInProfile: staying.some(({ name }) => name === service.name),
      hasData: service.volumes.length === 0 || service.volumes.some(({ name }) => volumes.has(name)),
      addresses: named.filter((name) => name !== '').map((name) => name.toLowerCase()),
    };
  });
}
