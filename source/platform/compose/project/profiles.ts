import type { ComposeProject } from '../compose.ts';
import { listComposeProfiles } from '../compose-file.ts';
import type { LastStart } from './last-start.ts';
import { traitsOf } from './traits.ts';

type Project = Pick<ComposeProject, 'file' | 'variables' | 'isShipped'>;

/** Returns the profiles that COMPOSE_PROFILES enables. That variable belongs to the user's project, not to ours. */
export function listConfiguredProfiles(project: Project): readonly string[] {
  const { file, variables } = project;
  if (traitsOf(project).hasOneProfile) return [];
  const names = (variables.COMPOSE_PROFILES ?? '').split(',').map((name) => name.trim());
  return listComposeProfiles(file).filter((profile) => names.includes(profile) || names.includes('*'));
}

/**
 * Returns the active profiles, which Compose does not record: the configured ones, those of the last start that still
 * have a container, and the fewest complete ones that explain the other containers. Jobs activate no profile, and
 * one that was taken out of COMPOSE_PROFILES is off. Pure.
 */
export function findActiveProfiles(
  project: Project,
  existing: readonly { readonly name: string; readonly isJob: boolean; readonly createdAt?: number | undefined }[],
  lastStart: (Pick<LastStart, 'profiles' | 'profilesOff'> & Partial<LastStart>) | null,
): readonly string[] {
  const all = listComposeProfiles(project.file);
  const listServices = (profile: string): readonly string[] =>
    project.file.services.filter(({ profiles }) => profiles.includes(profile)).map(({ name }) => name);
  const existingNames = new Set(existing.map(({ name }) => name));
  const servers = new Set(existing.filter(({ isJob }) => !isJob).map(({ name }) => name));

  const configured = listConfiguredProfiles(project).filter((profile) => !lastStart?.profilesOff.includes(profile));
  // After `down`, starting only some services switches no profile off.
  const seen = lastStart?.services?.filter(({ scale }) => scale > 0) ?? [];
  const isSameStart = seen.some((service) => existing.some(({ createdAt }) => createdAt === service.createdAt));
  const isPending = (profile: string): boolean =>
    isSameStart && !seen.some(({ name }) => listServices(profile).includes(name));
  const isStillUsed = (profile: string): boolean =>
    existing.length === 0 || isPending(profile) || listServices(profile).some((name) => servers.has(name));
  const active = new Set([...configured, ...(lastStart?.profiles.filter(isStillUsed) ?? [])]);

  const complete = all.filter((profile) => listServices(profile).every((name) => existingNames.has(name)));
  for (const profile of complete.toSorted((a, b) => listServices(b).length - listServices(a).length)) {
    const explained = [...active].flatMap(listServices);
    if (listServices(profile).some((name) => servers.has(name) && !explained.includes(name))) active.add(profile);
  }
  const dropped = lastStart?.configuredProfiles?.filter((profile) => !configured.includes(profile)) ?? [];
  return all.filter((profile) => active.has(profile) && !dropped.includes(profile));
}
