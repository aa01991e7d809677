/** Stops and removes the containers of profiles that are switched off, one by one. Their named volumes are kept. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { shell } from '../../base/quoting.ts';
import { rememberLastRuns } from '../../guard/last-run.ts';
import { type ComposeProject, type RunCompose, requireZeroExitCode } from '../../platform/compose/compose.ts';
import { createInputRunner, formatComposeCommand, type ProjectEngine } from '../../platform/compose/project/config.ts';
import { readLaunch, toRemovalInput } from '../../platform/compose/project/launch.ts';
import { selectDeparting } from '../compose/departures.ts';
import { rememberProfiles } from '../compose/remember.ts';
import type { Departure } from '../compose/types.ts';
import type { Line } from '../progress.ts';
import { removalArgs } from './control.ts';
import type { StepContext, StepKind } from './step.ts';

export type RemoveStep = {
  readonly kind: 'remove';
  readonly project: ComposeProject;
  /** In the order of their removal. */
  readonly departures: readonly Departure[];
  /** A user's files may have stop hooks, which only Compose runs. */
  readonly usesCompose: boolean;
  /** The services among them that this very change has created. */
  readonly temporary: readonly string[];
  /** The profiles that stay on if the removal fails, as in a stop hook, and leaves their containers. */
  readonly profilesIfFailed?: readonly string[];
};

/** Longer than any container's stop grace period. */
const removeTimeoutMs = 120_000;

/** A service that makes way goes before its successor works, which needs a consent of its own. */
function claimDeparture({ service, makesWay }: Departure): readonly string[] {
  const removal = `remove ${service}`;
  return makesWay ? [removal, `${service} makes way`] : [removal];
}

const describeOne = ({ project, usesCompose }: RemoveStep, { name, service }: Departure): Line => ({
  kind: 'remove',
  names: [service],
  text: `stop and remove ${service}; its named volumes are kept`,
  commands: usesCompose
    ? [formatComposeCommand(project, [], [...removalArgs, service])]
    : [shell`docker stop ${name}`, shell`docker rm ${name}`],
});

/** A missing container is ignored. */
async function removeOne(
  { name, service }: Departure,
  compose: RunCompose | null,
  context: StepContext,
): Promise<void> {
  const options = { signal: context.signal, timeoutMs: removeTimeoutMs };
  if (compose !== null)
    return void requireZeroExitCode(
      await compose([...removalArgs, service], options),
      `removing ${service} with Compose`,
    );
  for (const [verb, gerund] of Object.entries({ stop: 'stopping', rm: 'removing' })) {
    const result = await context.session.engine.cli([verb, name], options);
    if (!/no such container/i.test(result.stderr)) requireZeroExitCode(result, `${gerund} ${service}`);
  }
}

/** Compose also fails if only the engine's answer was lost, and the containers are then gone. */
async function mayStillExist({ platform }: ProjectEngine, { project, departures }: RemoveStep): Promise<boolean> {
  const all = await platform.list(project.name).catch(fallbackOnStackError(null));
  const own = all?.filter(({ container }) => container.project === project.name);
  return own === undefined || selectDeparting(departures, own).length > 0;
}

export const remove: StepKind<RemoveStep> = {
  describe: (step) => step.departures.map((departure) => describeOne(step, departure)),
  touches: ({ departures }) => ({
    containers: departures.map(({ name }) => ({ container: name, disruption: 'remove' })),
    switchesOverFirst: true,
    staysDown: 'remove',
  }),
  claims: ({ departures, temporary }) =>
    departures.filter(({ service }) => !temporary.includes(service)).flatMap(claimDeparture),
  async run(step, context) {
    const { project, departures, usesCompose, profilesIfFailed } = step;
    const { session, progress, signal } = context;
    const { engine } = session;
    const all = await engine.platform.list(project.name);
    const launch = usesCompose ? await readLaunch(engine, project, all) : null;
    const compose = launch && createInputRunner(engine, toRemovalInput(launch), launch.profiles);
    const removed = all.filter(({ container }) => departures.some(({ name }) => name === container.name));

    progress.step('remove');
    await rememberLastRuns(engine.platform, removed, async () => {
      for (const [index, departure] of departures.entries()) {
        signal.throwIfAborted();
        // The runner has begun the first.
        if (index > 0) progress.begin(describeOne(step, departure));
        progress.detail(`${departure.service} (${index + 1} of ${departures.length})`);
        await removeOne(departure, compose, context);
      }
    }).catch(async (error: unknown) => {
      if (profilesIfFailed !== undefined && !signal.aborted && (await mayStillExist(engine, step)))
        await rememberProfiles(engine, project, profilesIfFailed);
      throw error;
    });
    progress.done(`removed ${[...new Set(departures.map(({ service }) => service))].join(', ')}`);
    return undefined;
  },
};
