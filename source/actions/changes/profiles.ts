/** Builds the screen's actions that change the active Compose profiles. There is at least one for each profile. */
import { formatBytes, formatList, plural } from '../../base/format.ts';
import { policyOf } from '../../changes/included/policy.ts';
import type { ProfileDetails } from '../../changes/profile/details.ts';
import type { ProfileChoice } from '../../changes/profile/selection.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { type ComposeFile, listComposeProfiles, servicesInProfile } from '../../platform/compose/compose-file.ts';
import { readLaunch } from '../../platform/compose/project/launch.ts';
import type { Action, ActionContext, ActionDependencies, ActionPreview } from '../../systems/contract/actions/types.ts';
import type { Asked } from './asked.ts';
import { previewRequest, runRequest } from './dialog.ts';
import { offerSnapshot } from './snapshot-offer.ts';

/** The included stack's profiles are sizes, so choosing one switches to it. A project's own are switched on and off. */
export function profileActions(
  project: Pick<ComposeProject, 'file'> & Parameters<typeof policyOf>[0],
): readonly Action[] {
  const { file } = project;
  const names = listComposeProfiles(file);
  if (policyOf(project).hasOneProfile) return names.map((name) => offerSnapshot(switchAction(file, name)));

  // Profiles that share a service may be meant as alternatives, so each also gets an action that switches to it alone.
  const alternatives = names.filter((name) =>
    file.services.some(({ profiles }) => profiles.length > 1 && profiles.includes(name)),
  );
  const switches = alternatives.map((name) => ({
    ...switchAction(file, name),
    id: `profile-only.${name}`,
    label: `profile only ${name}`,
  }));
  return [...names.map((name) => toggleAction(file, name)), ...switches].map(offerSnapshot);
}

/** The action that makes this profile the active one, and removes the services of the others. */
function switchAction(file: ComposeFile, name: string): Action {
  const services = servicesInProfile(file, name).map((service) => service.name);
  return {
    ...createProfileAction(name, async () => name),
    description: `Switches to this profile (${plural(services.length, 'service')}) without data loss. Leadership moves before any member is removed.`,
    services,
    unavailable(_, { report }) {
      const states = new Map(report.containers.map(({ service, state }) => [service, state]));
      if (![...states.values()].includes('running')) return 'the stack is not running; start or resume it first';
      const isComplete = services.every((service) => states.get(service) === 'running');
      const hasNoOtherService = states.size === services.length;
      return report.profile === name && isComplete && hasNoOtherService ? 'already active' : null;
    },
  };
}

/** The action that switches this profile on if it is off, and off if it is on. */
function toggleAction(file: ComposeFile, name: string): Action {
  const services = file.services.filter(({ profiles }) => profiles.includes(name)).map((service) => service.name);
  async function toggle({ engine, compose }: ActionDependencies): Promise<ProfileChoice> {
    const { project, containers, files } = await compose();
    const { profiles, droppedProfiles } = await readLaunch(engine, project, containers, files);
    // A dropped profile is no longer in COMPOSE_PROFILES, but still has containers.
    const isOn = [...profiles, ...droppedProfiles].includes(name);
    return isOn ? { add: [], remove: [name] } : { add: [name], remove: [] };
  }

  return {
    ...createProfileAction(name, toggle),
    description: `Switches this profile on or off, and leaves the others as they are. It has ${formatList(services)}.`,
    services,
    unavailable: () => null,
  };
}

/** Builds what both kinds of action share. `findChoice` is called for each preview, as a toggle's direction may change. */
function createProfileAction(
  name: string,
  findChoice: (dependencies: ActionDependencies) => Promise<ProfileChoice>,
): Omit<Action, 'description' | 'unavailable'> {
  async function ask({ dependencies }: ActionContext): Promise<Asked> {
    const profile = await findChoice(dependencies);
    // A switch is requested by the profile's name, and a toggle by the lists `add` and `remove`.
    const label =
      typeof profile === 'string' ? 'change the profile' : `switch ${name} ${profile.add.length > 0 ? 'on' : 'off'}`;
    return { request: { kind: 'profile', profile, options: {} }, label };
  }

  return {
    id: `profile.${name}`,
    label: `profile ${name}`,
    scope: 'profile',
    system: null,
    danger: 'disrupts',
    acceptsMultiple: false,
    prompt: null,
    async preview(context) {
      const { plan, ...preview } = await previewRequest(context, await ask(context));
      return plan.profile === undefined || preview.refused !== null ? preview : addDetails(preview, plan.profile);
    },
    run: (running) => runRequest(running, () => ask(running)),
  };
}

function addDetails(preview: ActionPreview, { unknown, memory, changesMembers }: ProfileDetails): ActionPreview {
  const { needsBytes, freesBytes, measured, availableBytes } = memory;
  const available = availableBytes === null ? '' : `; this machine has ${formatBytes(availableBytes)} available`;
  const qualifier = measured ? '' : 'up to ';

  const measurements: string[] = [];
  if (needsBytes > 0) measurements.push(`needs ${qualifier}${formatBytes(needsBytes)} of memory${available}`);
  if (freesBytes > 0) measurements.push(`frees ${formatBytes(freesBytes)} of memory`);

  // These are about leaders and data, so they matter only if members start or stop.
  const warnings = changesMembers ? unknown : [];
  return {
    ...preview,
    effects: [...preview.effects, ...warnings],
    losses: [...(preview.losses ?? []), ...warnings],
    measurements,
  };
}
