/** Finds the fixed names that a plan's new containers would share with another project, such as a second worktree. */
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { locateSetting } from '../../platform/compose/clash-advice.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Blocker } from '../blockers.ts';
import type { ProjectPlan } from './types.ts';

export async function findTakenNames(
  plan: Pick<ProjectPlan, 'project' | 'changes'>,
  services: readonly ResolvedLaunchService[],
  containers: readonly ContainerDetails[],
): Promise<{ readonly blockers: readonly Blocker[]; readonly warnings: readonly string[] }> {
  const others = containers.filter(({ container }) => container.project !== plan.project);
  const blockers: Blocker[] = [];
  const warnings = new Map<string, string>();
  for (const { declared, resolved, config, project } of services) {
    const kinds = plan.changes.filter(({ service }) => service === declared.name).map(({ kind }) => kind);
    if (!kinds.includes('create') && !kinds.includes('replace')) continue;

    if (others.some(({ container }) => container.name === resolved.container_name)) {
      const path = await locateSetting(project, 'services', declared.name, 'container_name');
      const message = `the container name ${resolved.container_name} (${declared.name}) is already in use; change or remove container_name in ${path}`;
      blockers.push({ code: 'precondition.name-in-use', message: sanitizeLine(message) });
    }

    // An external network is shared on purpose.
    for (const key of kinds.includes('create') ? Object.keys(resolved.networks ?? {}) : []) {
      const { name, external } = config.networks?.[key] ?? {};
      const namesakes = others.filter(
        ({ container, networks }) =>
          container.service === declared.name && networks.some((joined) => joined.name === name),
      );
      if (external || namesakes.length === 0) continue;
      const projects = formatFullList([...new Set(namesakes.map(({ container }) => container.project ?? ''))]);
      const path = await locateSetting(project, 'networks', key, 'name');
      const warning = `Warning: the project ${projects} has services of the same names on the network ${name}. A connection may reach either project, which mixes their data. Change or remove the network's name in ${path}.`;
      warnings.set(key, sanitizeLine(warning));
    }
  }
  return { blockers, warnings: [...warnings.values()] };
}
