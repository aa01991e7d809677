/** Which profiles are active after a change, and which services does that start or remove? Pure. */
import { formatList } from '../../../base/format.ts';
import { type ComposeService, servicesInAnyProfile } from '../../../platform/compose/compose-file.ts';
import type { LaunchedService, ProjectLaunch } from '../../../platform/compose/project/launch.ts';
import { listConfiguredProfiles } from '../../../platform/compose/project/profiles.ts';
import type { Blocker } from '../types.ts';

/** A name means that profile alone, beside those that COMPOSE_PROFILES enables. */
export type ProfileRequest = string | { readonly add: readonly string[]; readonly remove: readonly string[] };

export type ProfileSelection = {
  readonly profiles: readonly string[];
  /** The profiles of COMPOSE_PROFILES that are off. */
  readonly profilesOff: readonly string[];
  /** The services that must run, and all those that keep their containers. */
  readonly wanted: readonly ComposeService[];
  readonly staying: readonly ComposeService[];
  readonly effects: readonly string[];
  readonly blockers: readonly Blocker[];
};

export function selectProfiles(
  { project, profiles: active, services }: ProjectLaunch,
  request: ProfileRequest,
): ProfileSelection {
  const { file } = project;
  const configured = listConfiguredProfiles(project);
  const isSwitch = typeof request === 'string';
  const added = isSwitch ? [request] : request.add;
  const kept = active.filter((profile) =>
    isSwitch ? configured.includes(profile) : !request.remove.includes(profile),
  );
  const profiles = [...new Set([...kept, ...added])];
  const enabled = servicesInAnyProfile(file, profiles);

  const isIn = (service: ComposeService, names: readonly string[]): boolean =>
    service.profiles.some((name) => names.includes(name));
  const switchedOff = isSwitch ? active : request.remove;
  // A job of a profile that was not active stays as the user left it.
  const isRemoved = ({ declared, isJob, containers }: LaunchedService): boolean =>
    containers.length > 0 &&
    declared.profiles.length > 0 &&
    !isIn(declared, profiles) &&
    (isIn(declared, switchedOff) || (isSwitch && !isJob));
  const removed = services.filter(isRemoved).map(({ declared }) => declared.name);
  const existing = services.filter(({ containers }) => containers.length > 0).map(({ declared }) => declared.name);
  const staying = file.services.filter(
    (service) => (enabled.includes(service) || existing.includes(service.name)) && !removed.includes(service.name),
  );

  const startsAll = isSwitch || (existing.length === 0 && added.length > 0);
  const wanted = enabled.filter((service) => startsAll || isIn(service, added));
  const users = staying.filter((service) => wanted.includes(service) || existing.includes(service.name));
  const { effects, blockers } = checkDependents(users, removed);
  const keptOthers = kept.filter((profile) => isSwitch && profile !== request);
  if (keptOthers.length > 0)
    effects.push(`COMPOSE_PROFILES keeps ${formatList(keptOthers)} on; to switch one off, use profile --remove`);
  return {
    profiles,
    profilesOff: configured.filter((profile) => !profiles.includes(profile)),
    wanted,
    staying,
    effects,
    blockers,
  };
}

function checkDependents(
  users: readonly ComposeService[],
  removed: readonly string[],
): { effects: string[]; blockers: Blocker[] } {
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
