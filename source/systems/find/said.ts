import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Member, systemLabel } from '../../base/topology.ts';
import { chosen, projectFileNames } from '../../engine/address.ts';
import type { ProjectFile, SaidService, Settings } from '../../engine/project-file.ts';
import type { ContainerDetails, Credentials, Discovered } from '../../engine/types.ts';
import { recognise } from './recognise.ts';

export const [projectFileName] = projectFileNames;
const folderLabel = 'com.docker.compose.project.working_dir';

/** The folder of a project's compose file, as Compose has noted it; null: no container says. */
export const folderOf = (containers: readonly ContainerDetails[]): string | null =>
  containers.find(({ labels }) => labels[folderLabel] !== undefined)?.labels[folderLabel] ?? null;

/** null: there is none. */
export const projectFileIn = (folder: string): string | null =>
  projectFileNames.map((name) => join(folder, name)).find(existsSync) ?? null;

/** What stands beside the compose file; read at each survey, so that a change counts at once. @throws StackError `usage` */
export async function saidOf(containers: readonly ContainerDetails[]): Promise<ProjectFile | null> {
  const folders = new Set(containers.flatMap(({ labels }) => labels[folderLabel] ?? []));
  // Compose files on other hosts can't be read from here.
  const path = process.env[chosen.hostsFile] ?? [...folders].map(projectFileIn).find((one) => one !== null);
  if (path === undefined) return null;
  const [{ readText }, { parseProjectFile }, { checkSystems }] = await Promise.all([
    import('../../engine/text-file.ts'),
    import('../../engine/project-file.ts'),
    import('./listed.ts'),
  ]);
  const said = parseProjectFile(await readText(path), path, process.env);
  const systems = Object.values(said.services).flatMap(({ system }) =>
    system === null || ['none', 'backend'].includes(system) ? [] : system,
  );
  checkSystems([...systems, ...Object.keys(said.systems)], path);
  return said;
}

/** Of the same project alone: others have a `db`, too. */
export const saidAs = (
  { path, services }: ProjectFile,
  { container, labels }: ContainerDetails,
): SaidService | undefined =>
  labels[folderLabel] === dirname(path) || path === process.env[chosen.hostsFile]
    ? (services[container.service ?? ''] ?? services[container.name])
    : undefined;

/**
 * Containers as what they were said to be. Who is found to be that anyway is left as it is: more may be known of it than one word,
 * and more than one system may run in it.
 */
export const labelled = (said: ProjectFile, containers: readonly ContainerDetails[]): readonly ContainerDetails[] =>
  containers.map((details) => {
    const system = saidAs(said, details)?.system ?? null;
    if (system === null || system === recognise(details)) return details;
    return { ...details, labels: { ...details.labels, [systemLabel]: system } };
  });

/** With members that have no container; one that has one after all is asked there. */
export async function withMembers(found: Discovered, said: ProjectFile): Promise<Discovered> {
  if (Object.keys(said.systems).length === 0) return found;
  const { listedStack } = await import('./listed.ts');
  const { access } = await listedStack(said);
  const isKnown = ({ system, name }: Member) =>
    found.topology.members.some((member) => member.system === system && member.name === name);
  const others = access.filter(({ member }) => !isKnown(member));
  return {
    ...found,
    topology: { ...found.topology, members: [...found.topology.members, ...others.map(({ member }) => member)] },
    access: [...found.access, ...others],
  };
}

/** Where and how a member, and its Postgres, is asked, as it was said; ports are those in the container. */
export function doorSaid(
  said: ProjectFile | null,
  details: ContainerDetails,
): { readonly own?: Door; readonly postgres?: Door } {
  const settings = said === null ? undefined : saidAs(said, details)?.settings;
  if (settings === undefined) return {};
  const { postgres } = settings;
  return { own: doorIn(settings), ...(postgres === undefined ? {} : { postgres: doorIn(postgres) }) };
}

type Door = {
  readonly port?: number;
  readonly tls?: boolean;
  readonly database?: string;
  readonly credentials: Partial<Credentials>;
};
const doorIn = ({ port, tls, database, user, password }: Settings): Door => ({
  ...(port === undefined ? {} : { port }),
  ...(tls === undefined ? {} : { tls }),
  ...(database === undefined ? {} : { database }),
  credentials: {
    ...(user === undefined ? {} : { username: user }),
    ...(password === undefined ? {} : { password }),
  },
});

/** What was found, with what was said of it in its place. */
export const asSaid = <Found extends { readonly credentials: Credentials }>(found: Found, said?: Door): Found =>
  said === undefined ? found : { ...found, ...said, credentials: { ...found.credentials, ...said.credentials } };
