import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { plain } from '../../base/format.ts';
import { suggest } from '../../base/nearest.ts';
import { type Member, systemLabel } from '../../base/topology.ts';
import { warnOnce } from '../../base/warnings.ts';
import { chosen, projectFileNames } from '../../engine/address.ts';
import { isShipped } from '../../engine/compose/shipped.ts';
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

/** The shipped stack's folder is inside the installed package, and containers that Compose did not make have no folder. */
export const usesCurrentFolder = ({ labels }: ContainerDetails): boolean =>
  isShipped(labels) || labels[folderLabel] === undefined;

/**
 * The project file of the stack with these containers. It is read at each survey, so that a change applies at once.
 * `all`: every container of the engine. `folder`: the current directory; null to read no file from there.
 * @throws StackError `usage`
 */
export async function saidOf(
  containers: readonly ContainerDetails[],
  all: readonly ContainerDetails[] = containers,
  folder: string | null = process.cwd(),
): Promise<ProjectFile | null> {
  const hostsFile = process.env[chosen.hostsFile];
  // Compose files on other hosts can't be read from here.
  const paths = hostsFile === undefined ? projectFilesOf(containers, all, folder) : [hostsFile];
  if (paths.length === 0) return null;
  const [{ readText }, { mergeProjectFiles, parseProjectFile }] = await Promise.all([
    import('../../engine/text-file.ts'),
    import('../../engine/project-file.ts'),
  ]);
  const files = await Promise.all(paths.map(async (path) => parseProjectFile(await readText(path), path, process.env)));
  const file = files.reduce(mergeProjectFiles);
  return { ...file, isInCurrentFolder: dirname(file.path) === folder };
}

/** The file beside the compose file, then the one in the current directory if it applies to this stack. */
function projectFilesOf(
  containers: readonly ContainerDetails[],
  all: readonly ContainerDetails[],
  here: string | null,
): readonly string[] {
  const folders = new Set(containers.flatMap(({ labels }) => labels[folderLabel] ?? []));
  const beside = [...folders].flatMap((folder) => projectFileIn(folder) ?? []).slice(0, 1);
  const current = containers.length === 0 || here === null ? null : projectFileIn(here);
  if (current === null || beside.some((path) => realpathSync(path) === realpathSync(current))) return beside;
  // The passwords, members and applications of one stack must not be used for another.
  const owner = all.find((details) => details.labels[folderLabel] === dirname(current) && isMember(details));
  if (owner === undefined && containers.some(usesCurrentFolder)) return [...beside, current];
  const reason =
    owner === undefined
      ? `the watched stack reads its file from ${[...folders].join(', ')}`
      : `it belongs to the project "${owner.container.project}"`;
  warnOnce(plain(`${current} is ignored: ${reason}`));
  return beside;
}

const isMember = (details: ContainerDetails): boolean => ![null, 'backend'].includes(recognise(details));

/** Of the same project alone: others have a `db`, too. */
export function saidAs(
  { path, services, isInCurrentFolder }: ProjectFile,
  details: ContainerDetails,
): SaidService | undefined {
  const { container, labels } = details;
  const applies =
    labels[folderLabel] === dirname(path) ||
    path === process.env[chosen.hostsFile] ||
    (usesCurrentFolder(details) && isInCurrentFolder);
  return applies ? (services[container.service ?? ''] ?? services[container.name]) : undefined;
}

/** Warns of entries under `services` that match no container and none of the services that the compose file `declares`. */
export function warnOfUnknownServices(
  { services, describeService }: ProjectFile,
  containers: readonly ContainerDetails[],
  declared: readonly string[],
): void {
  const names = [...new Set([...declared, ...containers.map(({ container }) => container.service ?? container.name)])];
  for (const name of Object.keys(services)) {
    if (names.includes(name) || containers.some(({ container }) => container.name === name)) continue;
    const problem = plain(`there is no service "${name}"${suggest(name, names)}`);
    warnOnce(describeService?.(name, problem) ?? problem);
  }
}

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

/** The members that a file lists by address. */
export async function listedMembersOf(file: ProjectFile): Promise<Discovered> {
  const found = await (await import('./listed.ts')).listedStack(file);
  if (file.systems.patroni === undefined || file.systems.patroni.settings.postgres?.port !== undefined) return found;
  return (await import('../patroni/ask/postgres-ports.ts')).withPostgresPorts(found);
}

/** With members that have no container; one that has one after all is asked there. */
export async function withMembers(found: Discovered, said: ProjectFile): Promise<Discovered> {
  if (Object.keys(said.systems).length === 0) return found;
  const { access, againMs } = await listedMembersOf(said);
  const isKnown = ({ system, name }: Member) =>
    found.topology.members.some((member) => member.system === system && member.name === name);
  const others = access.filter(({ member }) => !isKnown(member));
  return {
    ...(againMs === undefined ? {} : { againMs }),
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
