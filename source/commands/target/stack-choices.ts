import { plainStackName } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { StackChoice } from '../../platform/platform.ts';
import { type ContainerGroup, findStack, listStackNames, listStacks } from '../../systems/find/stacks.ts';
import { systemByName } from '../../systems/systems.ts';

type Selection = { readonly project: string; readonly cluster?: string | undefined };
type Choice = Selection & { readonly label: string };

/**
 * Lists an engine's projects and the folder's own, and then its plain databases, except what is already selected.
 * `folderProject` may have no containers.
 */
export function listStackChoices(
  all: readonly ContainerDetails[],
  current: Selection,
  folderProject: string | null,
): readonly StackChoice[] {
  const inProjects = all.filter(({ container }) => container.project !== null);
  const names = new Set([...(folderProject === null ? [] : [folderProject]), ...listStackNames(inProjects)]);
  const choices: Choice[] = [...names].map((name) => ({
    label: markIfStopped(`project ${name}`, findStack(inProjects, name).containers),
    project: name,
  }));

  const [plain] = listStacks(all.filter(({ container }) => container.project === null));
  if (plain !== undefined) {
    // The stack of plain containers is named after their network, and a Compose project may have that name too.
    const isNameTaken = all.some(({ container }) => container.project === plain.name);
    choices.push(...listPlainChoices(plain, isNameTaken ? plainStackName : plain.name));
  }

  return choices
    .filter(({ project, cluster }) => project !== current.project || cluster !== current.cluster)
    .map((choice) => ({ label: choice.label, flags: toFlags(choice) }));
}

/** Offers each plain container that is a database as a stack of its own, and then all plain containers together. */
function listPlainChoices({ containers }: ContainerGroup, project: string): readonly Choice[] {
  const choices: Choice[] = [];
  for (const entry of containers) {
    // Only a system whose servers may also run on their own has `replicationSets`.
    const canStandAlone = systemByName(entry.role ?? '')?.replicationSets !== undefined;
    const { name } = entry.details.container;
    if (canStandAlone) choices.push({ label: markIfStopped(`container ${name}`, [entry]), project, cluster: name });
  }
  return [...choices, { label: 'all containers without a project', project }];
}

const markIfStopped = (label: string, containers: ContainerGroup['containers']): string =>
  containers.every(({ details }) => details.container.startedAt === null) ? `${label} (stopped)` : label;

const toFlags = ({ project, cluster }: Selection): readonly string[] =>
  cluster === undefined ? [`--project=${project}`] : [`--project=${project}`, `--cluster=${cluster}`];
