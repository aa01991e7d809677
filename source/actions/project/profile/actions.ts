/** Builds the screen's actions that change the active Compose profiles. There is at least one for each profile. */
import { formatBytes, formatList, plural } from '../../../base/format.ts';
import { describeRemoval } from '../../../guard/removal.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import { type ComposeFile, listComposeProfiles, servicesInProfile } from '../../../platform/compose/compose-file.ts';
import { readLaunch } from '../../../platform/compose/project/launch.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import type { Action, ActionDependencies, ActionPreview } from '../../../systems/contract/actions/types.ts';
import { guardAction } from '../../guarded.ts';
import { selectDeparting } from '../departures.ts';
import { describeToGuard } from '../guard.ts';
import { createPlanStore } from '../run-action.ts';
import { type ProfilePlan, prepareProfileChange } from './plan.ts';
import { runProfileChange } from './run.ts';
import type { ProfileRequest } from './selection.ts';

/** The included stack's profiles are sizes, so choosing one switches to it. A project's own are switched on and off. */
export function profileActions(project: Pick<ComposeProject, 'file' | 'isShipped'>): readonly Action[] {
  const { file } = project;
  const names = listComposeProfiles(file);
  if (traitsOf(project).hasOneProfile) return names.map((name) => guardAction(switchAction(file, name)));

  // Profiles that share a service may be meant as alternatives, so each also gets an action that switches to it alone.
  const alternatives = names.filter((name) =>
    file.services.some(({ profiles }) => profiles.length > 1 && profiles.includes(name)),
  );
  const switches = alternatives.map((name) => ({
    ...switchAction(file, name),
    id: `profile-only.${name}`,
    label: `profile only ${name}`,
  }));
  return [...names.map((name) => toggleAction(file, name)), ...switches].map(guardAction);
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
  async function toggle({ engine, compose }: ActionDependencies): Promise<ProfileRequest> {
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

/** Builds what both kinds of action share. `findRequest` is called for each preview, as a toggle's direction may change. */
function createProfileAction(
  name: string,
  findRequest: (dependencies: ActionDependencies) => Promise<ProfileRequest>,
): Omit<Action, 'description' | 'unavailable'> {
  // `renew` makes a new plan for each preview, and `get` returns the plan that the last preview showed.
  const plans = createPlanStore(async ({ dependencies }, _: null) => {
    const request = await findRequest(dependencies);
    const change = await prepareProfileChange(dependencies, request);
    // A switch is requested by the profile's name, and a toggle by the lists `add` and `remove`.
    const isSwitch = typeof request === 'string';
    if (isSwitch) return { ...change, label: 'change the profile', result: `switched to profile ${name}` };
    const onOrOff = request.add.length > 0 ? 'on' : 'off';
    return { ...change, label: `switch ${name} ${onOrOff}`, result: `switched ${name} ${onOrOff}` };
  });

  return {
    id: `profile.${name}`,
    label: `profile ${name}`,
    scope: 'profile',
    system: null,
    danger: 'disrupts',
    acceptsMultiple: false,
    prompt: null,
    async changes(context) {
      const { start, departures } = await plans.get(context, null);
      const starts = start?.plan.changes.length ? [await describeToGuard(start)] : [];
      return [...starts, describeRemoval(selectDeparting(departures, await context.dependencies.containers()))];
    },
    async preview(context) {
      const { plan, label } = await plans.renew(context, null);
      return toPreview(plan, label);
    },
    async run(running) {
      const { dependencies, log, signal, showOutput = () => {}, isAccepted } = running;
      const { result, ...change } = await plans.get(running, null);
      await runProfileChange({
        ...change,
        dependencies,
        log,
        signal,
        onDetail: showOutput,
        onStep: ({ text }) => log(text),
        isAccepted,
      });
      return result;
    },
  };
}

/** Converts a plan to a dialog preview. Equivalent plans produce equivalent previews. */
function toPreview(
  { steps, effects, dialog, unknown: unpredictableEffects, missing: blockers, memory, changesMembers }: ProfilePlan,
  label: string,
): ActionPreview {
  const { needsBytes, freesBytes, measured, availableBytes } = memory;
  const available = availableBytes === null ? '' : `; this machine has ${formatBytes(availableBytes)} available`;
  const qualifier = measured ? '' : 'up to ';

  const measurements: string[] = [];
  if (needsBytes > 0) measurements.push(`needs ${qualifier}${formatBytes(needsBytes)} of memory${available}`);
  if (freesBytes > 0) measurements.push(`frees ${formatBytes(freesBytes)} of memory`);

  // These are about leaders and data, so they matter only if members start or stop.
  const warnings = changesMembers ? unpredictableEffects : [];
  return {
    effects: [...effects, ...warnings],
    measurements,
    ...dialog,
    losses: [...(dialog?.losses ?? []), ...warnings],
    commands: steps.map(({ literal }) => literal).filter((literal) => literal !== ''),
    diff: [],
    choices: [{ id: 'go', label }],
    refused: blockers[0] ?? null,
  };
}
