import { StackError } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import { type Compose, composeOf, openComposeProject, requireSuccess } from '../../engine/compose/compose.ts';
import { type ComposeService, profilesOf, servicesOf } from '../../engine/compose/compose-file.ts';
import { requireProfile } from '../../engine/compose/compose-roster.ts';
import { startContainers } from '../../engine/compose/compose-start.ts';
import { imageStates, removeReplaced } from '../../engine/compose/images.ts';
import { connectEngine } from '../../engine/connect.ts';
import { withReplicaNames } from '../../engine/replicas.ts';
import type { Run } from '../../engine/run.ts';
import { type EngineSetup, ensureEngine } from '../../engine/setup/setup.ts';
import { twice } from '../../systems/kit/until.ts';
import { untilAborted } from '../until-aborted.ts';
import { createProgress, type Output, type Progress } from './progress.ts';
import { leave, leavingServices } from './up-leave.ts';
import { createMover, type Mover, type OpenMeans } from './up-move.ts';
import { openNeeded } from './up-needed.ts';
import { build, check, earlyTree, type Prepared } from './up-prepare.ts';
import { leadElsewhere } from './up-renew.ts';
import { awaitHealth, containersOf, type Ready } from './up-wait.ts';

export type UpOptions = {
  /** null: `full` for our own stack, none for another's compose file. */
  readonly profile: string | null;
  readonly project: string | null;
  readonly composeFile: string | null;
  readonly host: string | null;
  /** Whether packages may be installed. */
  readonly install: boolean;
  /** With Prometheus beside it. */
  readonly observe?: boolean;
  readonly env: NodeJS.ProcessEnv;
  readonly stderr: Output;
  readonly color: boolean;
  /** Aborted by Ctrl+C: ends within a second, and the next `up` goes on from there. */
  readonly signal?: AbortSignal | undefined;
  /** Says when the stack is good; without it, when every container is healthy. */
  readonly ready?: Ready | undefined;
  /** How long to wait for that, ms. */
  readonly deadlineMs?: number | undefined;
  /** How leaders are moved to those that stay. */
  readonly openMeans: OpenMeans;
  /** The outside world, for tests. */
  readonly connect?: typeof connectEngine;
  readonly run?: Run;
};

/**
 * Brings the stack up and waits until it is healthy: engine, secrets, a look at what could be in the way, images, containers.
 * Does only what is missing, so it can be run again at any time. Returns 0 done, 1 failed, 130 interrupted; throws
 * StackError `usage` (64) and `no-engine` or `not-permitted` (69).
 */
export async function up(options: UpOptions): Promise<number> {
  const project = await openComposeProject(options);
  const profile = options.profile ?? (project.own ? 'full' : null);
  if (profile !== null) requireProfile(project.file, profile);
  if (options.observe && !project.own) {
    throw new StackError(
      'usage',
      '--observe is for the stack that comes with paws-top; for yours there is `paws-top metrics`',
    );
  }
  const progress = createProgress({ output: options.stderr, env: options.env, color: options.color });
  const mover = createMover({ ...options, progress });
  let engine: EngineSetup | null = null;
  const early = earlyTree({ ...options, project, progress });
  try {
    return await untilAborted(options.signal, async () => {
      engine = await setUp(options, progress, early);
      const given = { ...options, project, profile, progress, mover, early, setup: engine };
      const code = await bringUp(given);
      if (code !== 0 || !options.observe) return code;
      return (await (await import('./up-observe.ts')).observe(given)) ? 0 : 1;
    });
  } catch (error) {
    progress.close('failed');
    if (options.signal?.aborted) {
      await mover.settled();
      options.stderr.write('interrupted; what runs keeps running, and `paws-top up` goes on from here\n');
      return 130;
    }
    if (!(error instanceof StackError) || !failures.has(error.kind)) throw error;
    options.stderr.write(`${error.message}\n`);
    return 1;
  } finally {
    progress.close('done');
    if (!options.signal?.aborted) await early?.end(); // interrupted, it is removed by the next run
    (engine as EngineSetup | null)?.engine.close();
  }
}
/** Ends that are findings about the stack, not about the call. */
const failures = new Set(['precondition', 'rejected', 'timeout']);

async function setUp(options: UpOptions, progress: Progress, early: Early): Promise<EngineSetup> {
  progress.step('engine');
  const setup = await ensureEngine({
    ...options,
    say: progress.note,
    onDetail: progress.detail,
    early: early ?? undefined,
    connect: options.connect ?? connectEngine,
  });
  progress.done(`${await setup.engine.version()}, Compose ${setup.compose.version}`);
  return setup;
}

type Early = ReturnType<typeof earlyTree>;
type Given = Prepared & Pick<UpOptions, 'ready' | 'deadlineMs'> & { readonly mover: Mover; readonly early: Early };

async function bringUp(given: Given): Promise<number> {
  const { project, profile, progress, setup, signal } = given;
  const services = servicesOf(project.file, profile);
  progress.step('check');
  const images = project.own ? await imageStates({ project, services, cli: setup.cli }) : [];
  const outdated = images.filter(({ state }) => state !== 'current');
  if (!(await check(given, services, outdated.length > 0))) return 1;

  // Made after the secrets, whose file it names.
  const { command } = setup.compose;
  const composeWith = (profiles: readonly string[]) =>
    composeOf(setup.run, { command, project, env: given.env, profiles });
  const compose = composeWith(profile === null ? [] : [profile]);
  if (outdated.length > 0) await build(given, compose, outdated, given.early?.tree() ?? null);
  const beside = await openNeeded(given, services);
  const everybody = composeWith(profilesOf(project.file));
  const summoned = (await beside?.before()) ?? [];
  await start(given, summoned.length === 0 ? compose : everybody, services, summoned);
  const more = (await beside?.after()) ?? [];
  if (more.length > 0) await start(given, everybody, services, [...summoned, ...more]);
  const waiting = { ...given, engine: setup.engine, cli: setup.cli, services };
  const leaving = leavingServices(project, services, await twice(setup.engine.list));
  if (leaving.length > 0) {
    // `ready` judges all that exists, so it is asked only when what leaves is gone: a sick stack can be made smaller too.
    if (!(await awaitHealth({ ...waiting, ready: undefined }))) return 1;
    await leave({ ...given, leaving });
  }
  if (!(await awaitHealth(waiting))) return 1;
  if (outdated.length > 0) await removeReplaced(setup.cli, signal);
  const amount = await countContainers(
    given,
    services.map(({ name }) => name),
  );
  given.stderr.write(`${project.name}${profile === null ? '' : ` (${profile})`} is up: ${amount}\n`);
  return 0;
}

/** The profile's services, and `summoned` ones beside them. */
async function start(
  given: Given,
  compose: Compose,
  services: readonly ComposeService[],
  summoned: readonly string[],
): Promise<void> {
  const { project, progress, setup, signal } = given;
  progress.step('start');
  const names = [...new Set([...services.map(({ name }) => name), ...summoned])];
  // Also those that leave: they may lead.
  const paused = withReplicaNames(await twice(setup.engine.list)).filter(
    ({ container }) => container.project === project.name && container.state === 'paused',
  );
  if (paused.length > 0) {
    progress.note(`resuming ${paused.map(({ container }) => displayName(container)).join(', ')}, which were paused`);
    requireSuccess(
      await setup.cli(['unpause', ...paused.map(({ container }) => container.id)], { signal }),
      'resuming',
    );
  }
  await leadElsewhere({ ...given, compose, names });
  // Our images are built by now. Another's are left to Compose, which builds those that are missing.
  const own = project.own ? ['--no-build', '--remove-orphans'] : [];
  // Those who are started for a while are of other profiles, of which the rest must not start.
  const named = summoned.length === 0 ? [] : names;
  await startContainers(compose, ['up', '--detach', ...own, ...named], {
    project: project.name,
    deadlineMs: startDeadlineMs,
    signal,
    onDetail: progress.detail,
  });
  progress.done(await countContainers(given, names));
}

/** `4 containers`. A scaled service has several, and one that is scaled to zero has none. */
async function countContainers({ project, setup }: Given, services: readonly string[]): Promise<string> {
  const containers = containersOf(await twice(setup.engine.list), project.name);
  return plural(containers.filter(({ container }) => services.includes(container.service ?? '')).length, 'container');
}

/** Another's compose file may have images to be fetched or built first. */
const startDeadlineMs = 3_600_000;
