import type { ComposeProject } from '../compose.ts';
import { listComposeProfiles } from '../compose-file.ts';
import type { LastStart } from './last-start.ts';
import { traitsOf } from './traits.ts';

type Project = Pick<ComposeProject, 'file' | 'variables' | 'isShipped'>;

/** Returns the profiles that COMPOSE_PROFILES enables. The variable is ignored for the stack included with paws-top. */
export function listConfiguredProfiles(project: Project): readonly string[] {
  const { file, variables } = project;
  if (traitsOf(project).hasOneProfile) return [];
  const names = (variables.COMPOSE_PROFILES ?? '').split(',').map((name) => name.trim());
  return listComposeProfiles(file).filter((profile) => names.includes(profile) || names.includes('*'));
}

/**
 * Infers the active profiles, which Compose does not record. A profile is active if COMPOSE_PROFILES names it, if it
 * was active at the last start and still has a container, or if all its services exist and no other active profile
 * explains them. One-time jobs activate no profile, and a profile that was removed from COMPOSE_PROFILES is off.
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

  // A profile without containers stays active if the last start, such as `up SERVICE`, left all its services out.
  const startedLastTime = lastStart?.services?.filter(({ scale }) => scale > 0) ?? [];
  // The last start counts only while one of its containers, recognised by its time of creation, still exists.
  const isSameStart = startedLastTime.some((service) =>
    existing.some(({ createdAt }) => createdAt === service.createdAt),
  );
  const wasLeftOut = (profile: string): boolean =>
    isSameStart && !startedLastTime.some(({ name }) => listServices(profile).includes(name));
  const isStillUsed = (profile: string): boolean =>
    existing.length === 0 || wasLeftOut(profile) || listServices(profile).some((name) => servers.has(name));
  const active = new Set([...configured, ...(lastStart?.profiles.filter(isStillUsed) ?? [])]);

  // The largest profile comes first, so that it explains the services that it shares with smaller ones.
  const complete = all.filter((profile) => listServices(profile).every((name) => existingNames.has(name)));
  for (const profile of complete.toSorted((a, b) => listServices(b).length - listServices(a).length)) {
    const explained = [...active].flatMap(listServices);
    if (listServices(profile).some((name) => servers.has(name) && !explained.includes(name))) active.add(profile);
  }

  // These were on only because of COMPOSE_PROFILES, and no longer are.
  const dropped = lastStart?.configuredProfiles?.filter((profile) => !configured.includes(profile)) ?? [];
  return all.filter((profile) => active.has(profile) && !dropped.includes(profile));
}
