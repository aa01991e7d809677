/** Turns the profiles that the user names into a request to the planner. Pure. */
import { formatList } from '../../base/format.ts';
import { type ComposeService, servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { ProjectLaunch } from '../../platform/compose/project/launch.ts';
import { listConfiguredProfiles } from '../../platform/compose/project/profiles.ts';
import type { Blocker } from '../blockers.ts';
import type { Departure, DeparturePlan, ProjectRequest } from '../compose/types.ts';

/** A string switches to that profile. Of the other active profiles, only those in COMPOSE_PROFILES stay on. */
export type ProfileChoice = string | { readonly add: readonly string[]; readonly remove: readonly string[] };

export type ProfileSelection = {
  readonly profiles: readonly string[];
  /** The profiles of COMPOSE_PROFILES that are off. */
  readonly profilesOff: readonly string[];
  readonly removes: NonNullable<ProjectRequest['removes']>;
  /** The services that must run. */
  readonly wanted: readonly ComposeService[];
  readonly effects: readonly string[];
};

/** Works out which profiles are active after the request, which services must then run, and which are removed. */
export function selectProfiles(
  { project, profiles: active, services }: ProjectLaunch,
  request: ProfileChoice,
): ProfileSelection {
  const configured = listConfiguredProfiles(project);
  const isSwitch = typeof request === 'string';
  const added = isSwitch ? [request] : request.add;
  const kept = active.filter((profile) =>
    isSwitch ? configured.includes(profile) : !request.remove.includes(profile),
  );
  const profiles = [...new Set([...kept, ...added])];

  const isDown = services.every(({ containers }) => containers.length === 0);
  // Adding a profile starts only its own services, unless the whole project is down.
  const startsAll = isSwitch || (isDown && added.length > 0);
  const wanted = servicesInAnyProfile(project.file, profiles).filter(
    (service) => startsAll || service.profiles.some((name) => added.includes(name)),
  );
  const effects: string[] = [];
  const keptOthers = kept.filter((profile) => isSwitch && profile !== request);
  if (keptOthers.length > 0)
    effects.push(`COMPOSE_PROFILES keeps ${formatList(keptOthers)} on; to switch one off, use profile --remove`);
  return {
    profiles,
    profilesOff: configured.filter((profile) => !profiles.includes(profile)),
    // A switch also removes the servers of profiles that were not active. Their jobs stay as the user left them.
    removes: { profiles: isSwitch ? active : request.remove, includesServers: isSwitch },
    wanted,
    effects,
  };
}

/** Finds staying services that depend on a removed one. A required dependency blocks the change; another warns. */
export function checkDependents(
  { project, services }: ProjectLaunch,
  { wanted }: ProfileSelection,
  { staying, departures }: DeparturePlan,
): { effects: string[]; blockers: Blocker[] } {
  const removed = departures.map(({ service }) => service);
  const existing = services.filter(({ containers }) => containers.length > 0).map(({ declared }) => declared.name);
  const users = project.file.services.filter(
    (service) => staying.includes(service.name) && (wanted.includes(service) || existing.includes(service.name)),
  );
  const effects: string[] = [];
  const blockers: Blocker[] = [];
  for (const { name, dependsOn } of users) {
    for (const { service, isRequired } of dependsOn.filter((dependency) => removed.includes(dependency.service))) {
      if (isRequired)
        blockers.push({
          code: 'precondition.needed-service',
          message: `cannot remove ${service}, because ${name} depends on it; switch the profile of ${name} off too`,
        });
      else effects.push(`${name} depends on ${service}, and may fail without it`);
    }
  }
  return { effects, blockers };
}

/** Returns the wanted services that must be started or resumed: those without a running or restarting container. */
export function servicesToStart(
  wanted: readonly ComposeService[],
  containers: readonly Pick<Departure, 'service' | 'state'>[],
): readonly ComposeService[] {
  const present = containers.filter(({ state }) => state === 'running' || state === 'restarting');
  return wanted.filter(({ name }) => !present.some(({ service }) => service === name));
}
