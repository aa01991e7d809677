/**
 * Decides whether and how a project can be watched, and changes nothing.
 *
 * Compose's rebuild is an `up` of the watched services and all that they depend on, with the files as they were when the
 * watch began (docker/compose, pkg/compose/watch.go and convergence.go). The guard therefore judges those files now,
 * and `data-risks.ts` leaves out the services for which that is not enough.
 */

import { StackError } from '../base/errors.ts';
import { isOlderVersion } from '../base/fields.ts';
import { formatFullList } from '../base/format.ts';
import { askGuard } from '../changes/ask-guard.ts';
import { assertUnblocked } from '../changes/blockers.ts';
import { createCall } from '../changes/compose/calls.ts';
import { type PreparedChange, prepareChange } from '../changes/compose/prepare.ts';
import { describeToGuard } from '../changes/compose/risks.ts';
import { exists, selectServices } from '../changes/compose/select.ts';
import type { ProjectRequest, ServiceFacts } from '../changes/compose/types.ts';
import type { ActionDependenciesOpener } from '../changes/session.ts';
import { harmCodes } from '../guard/guard.ts';
import type { ComposeInput, ProjectEngine } from '../platform/compose/project/config.ts';
import type { FileTimes } from '../platform/compose/project/file-times.ts';
import { assertNoOtherWatch } from '../platform/compose/watch-lock.ts';
import type { ComposeDependencies } from '../systems/contract/actions/types.ts';
import { selectSafeServices } from './data-risks.ts';
import { type DeprecatedActions, readDeprecatedActions } from './deprecated-rules.ts';
import type { WatchCall } from './process.ts';
import { listReached, type WatchBehaviour } from './reach.ts';

export type WatchPlan = {
  readonly call: WatchCall;
  /** Builds the watched services, since Compose misses earlier edits (docker/compose#11079). Null if none has a build. */
  readonly catchUp: PreparedChange | null;
  /** Identifies the files that the guard has judged. */
  readonly fileTimes: FileTimes;
  /** Whether the guard must be asked again before a rebuild, which could now replace more than it has accepted. */
  readonly needsNewCheck: () => Promise<boolean>;
  /** Sentences on what the user would not expect. */
  readonly notices: readonly string[];
};

type WatchQuery = ComposeDependencies & {
  readonly engine: ProjectEngine;
  readonly openDependencies: ActionDependenciesOpener;
  /** Null selects every service that declares `develop.watch`. */
  readonly services: readonly string[] | null;
};

type Services = readonly ServiceFacts[];

/** Earlier versions print other messages, and do not say when they are ready. */
const firstVersion = '2.26.0';
/** Earlier versions refuse to watch a service that has no build section. */
const firstVersionWithoutBuild = '2.32.0';

/** Earlier versions may also replace an unchanged dependency that has a build section (docker/compose#13717). */
const firstVersionKeepingDependencies = '5.2.0';

/** Earlier versions may start a rebuilt service's finished jobs again, as 2.26 does (pkg/compose/watch.go). */
const firstVersionSkippingJobs = '5.0.0';

const listNames = (services: Services): readonly string[] => services.map(({ name }) => name);
const formatNames = (services: Services): string => formatFullList(listNames(services));

/** Returns null if no service that declares `develop.watch` has a container. @throws StackError */
export async function planWatch(query: WatchQuery): Promise<WatchPlan | null> {
  const { engine, project, containers, files, openDependencies } = query;
  const { version } = await engine.compose();
  if (isOlderVersion(version, firstVersion))
    throw new StackError('precondition.old-compose', `watching needs Compose 2.26 or later, but this is ${version}`);
  await assertNoOtherWatch(project.name, engine.env);

  const readings: PreparedChange['readings'] = new Map();
  const prepare = (request: Omit<ProjectRequest, 'starts'>): Promise<PreparedChange> =>
    prepareChange(engine, project, { ...request, starts: 'new', files }, containers, readings);
  // This plan is never applied. It shows which edits of the Compose files the containers do not have yet.
  const pending = await prepare({ services: null, replaces: 'changed' });
  const declaring = pending.facts.services
    .filter((service) => exists(service) && (query.services?.includes(service.name) ?? true))
    .filter(({ name }) => listActions(pending, name).length > 0);
  if (declaring.length === 0) return null;

  const supported = declaring.filter(
    ({ image }) => image.isBuilt || !isOlderVersion(version, firstVersionWithoutBuild),
  );
  if (supported.length === 0) {
    const message = `Compose ${version} cannot watch ${formatNames(declaring)} without a build section; add one, or use Compose 2.32 or later`;
    throw new StackError('precondition.old-compose', message);
  }

  const { facts, request } = pending;
  const selection = selectServices(facts, request);
  const behaviour = describeBehaviour(pending, version, await readDeprecatedActions(pending, supported));
  const listLoaded = (named: Services): Services => [...new Set([...named, ...selection.dependenciesOf(named)])];
  const { watched, exclusions, replacesServer } = await selectSafeServices(supported, {
    change: pending,
    openDependencies,
    reachOf: (named) => listReached(listLoaded(named), behaviour),
  });
  if (watched.length === 0)
    throw new StackError(harmCodes['data-loss'], exclusions.map((text) => `cannot watch ${text}`).join('\n'));

  const loaded = listLoaded(watched);
  const rebuilt = loaded.filter((service) => behaviour.listActions(service).includes('rebuild'));
  // A rebuild brings every loaded service in line with the files, which Compose calls convergence.
  const converged = rebuilt.length === 0 ? [] : loaded;
  assertReproducible(converged, watched);
  if (isOlderVersion(version, firstVersionSkippingJobs)) assertNoManualJob(converged, watched);

  const replaced = converged.filter(
    (service) => exists(service) && (rebuilt.includes(service) || behaviour.mayBeReplaced(service)),
  );
  const built = watched.filter(({ image }) => image.isBuilt);
  // `rebuild` is made only for the guard to judge: it replaces everything that a save could replace.
  const [rebuild, catchUp] = await Promise.all([
    replaced.length === 0 ? null : prepare({ services: listNames(replaced), replaces: 'all' }),
    built.length === 0 ? null : prepare({ services: listNames(built), replaces: 'changed', builds: true }),
  ]);
  const warnings = new Set([
    ...(await assertGuardAccepts(pending, query, 'undo the edit, or apply it first with `paws-top up .`')),
    ...(rebuild === null ? [] : await assertGuardAccepts(rebuild, query, 'keep that data in a volume first')),
  ]);

  const dependencies = converged.filter((service) => !built.includes(service));
  const { input, profiles, services } = createCall({ facts, request, selection }, 'start', [], watched);
  return {
    call: { input: pending.inputs[input] as ComposeInput, profiles, services },
    catchUp,
    fileTimes: pending.launch.fileTimes,
    needsNewCheck: async () => replacesServer || hasImageChanged(dependencies, pending),
    notices: [
      ...exclusions.map((text) => `Does not watch ${text}.`),
      ...warnings,
      ...listNotices({ declaring, supported, watched, converged }),
    ],
  };
}

/** Whether the image of one of these services has been pulled or built again since the plan was made. */
async function hasImageChanged(named: Services, { engine, services }: PreparedChange): Promise<boolean> {
  const changes = named.map(async ({ name, image }) => {
    const planned = services.find(({ declared }) => declared.name === name)?.image;
    return (await engine.platform.inspectImage?.(image.name))?.id !== planned?.id;
  });
  return (await Promise.all(changes)).includes(true);
}

function listActions({ services }: PreparedChange, name: string): readonly string[] {
  const rules = services.find(({ declared }) => declared.name === name)?.resolved.develop?.watch ?? [];
  return rules.map(({ action }) => action);
}

/** Describes what this version of Compose does to each service when a file is saved. */
function describeBehaviour(pending: PreparedChange, version: string, deprecated: DeprecatedActions): WatchBehaviour {
  const stopping = pending.plan.changes.filter(({ kind }) => kind === 'replace' || kind === 'restart');
  return {
    listActions: ({ name }) => deprecated.get(name) ?? listActions(pending, name),
    mayBeReplaced: ({ image }) => image.isBuilt && isOlderVersion(version, firstVersionKeepingDependencies),
    isEdited: ({ name, differences }) => differences.length > 0 || stopping.some(({ service }) => service === name),
    replacesDependents: pending.facts.replacesDependents,
  };
}

/**
 * Refuses if a rebuild could not recreate the services as they were started: one `docker compose watch` has one set of
 * files and values, and takes no `--scale`. @throws StackError `precondition`
 */
function assertReproducible(converged: Services, watched: Services): void {
  const others = converged.filter((service) => exists(service) && service.input !== watched[0]?.input);
  if (others.length > 0) {
    const message = `cannot watch: ${formatNames(others)} and ${watched[0]?.name} were started with different files or variables, and a rebuild would give all of them the same; run \`paws-top up . --reset-files --reset-variables\` first`;
    throw new StackError('precondition.side-effect', message);
  }

  const scaled = converged.filter((service) => !watched.includes(service) && service.scale > service.declaredScale);
  if (scaled.length > 0) {
    const message = `cannot watch: a rebuild would remove the containers of ${formatNames(scaled)} that were added with --scale; set \`replicas\` in the Compose file first`;
    throw new StackError('precondition.side-effect', message);
  }
}

/** Refuses if a rebuild could run a job that the user has marked `manual`, which may reset data. @throws StackError */
function assertNoManualJob(converged: Services, watched: Services): void {
  const jobs = converged.filter((service) => service.isManual && !watched.includes(service));
  if (jobs.length === 0) return;
  const message = `cannot watch: a rebuild may run ${formatNames(jobs)}, which should run only when you choose it; use Compose 5 or later, or change "jobs" in .paws-top.yaml`;
  throw new StackError('precondition.side-effect', message);
}

/** Returns the guard's warnings. @throws StackError `precondition` */
async function assertGuardAccepts(
  change: PreparedChange,
  { openDependencies }: WatchQuery,
  hint: string,
): Promise<readonly string[]> {
  assertUnblocked(change.plan);
  const stack = { project: change.plan.project, engine: change.engine, connection: null, openDependencies };
  const [{ dangers = [], warnings = [] } = {}] = await askGuard(stack, [[await describeToGuard(change)]]);
  if (dangers.length === 0) return warnings.map((warning) => `At a rebuild, ${warning}.`);

  const parts = dangers.map(({ text }) => text);
  if (!dangers.every(({ hasFix }) => hasFix)) parts.push(hint);
  const message = `cannot watch, because a rebuild replaces containers without asking: ${parts.join('; ')}`;
  throw new StackError(harmCodes['data-loss'], message);
}

/**
 * `declaring`: the services with watch rules. `supported`: those of them that this Compose can watch. `watched`: those of
 * them that are safe to watch. `converged`: the services that a rebuild brings in line with the files.
 */
type ServiceGroups = Readonly<Record<'declaring' | 'supported' | 'watched' | 'converged', Services>>;

function listNotices({ declaring, supported, watched, converged }: ServiceGroups): readonly string[] {
  const dependencies = converged.filter((service) => !watched.includes(service));
  const notices: string[] = [];
  function add(services: Services, describe: (names: string) => string): void {
    if (services.length > 0) notices.push(describe(formatNames(services)));
  }

  add(
    declaring.filter((service) => !supported.includes(service)),
    (names) => `Does not watch ${names}: Compose before 2.32 needs a build section for that.`,
  );
  add(
    watched.filter(({ image }) => !image.isBuilt),
    (names) => `Earlier edits reach ${names} only with \`initial_sync\`, because there is no image to build.`,
  );
  add(
    dependencies.filter(({ differences }) => differences.length > 0),
    (names) => `The first rebuild also replaces ${names}, to match the Compose files.`,
  );
  add(
    converged.filter((service) => exists(service) && service.scale !== service.declaredScale),
    (names) => `The first rebuild resets the scale of ${names} to that in the Compose files.`,
  );
  return notices;
}
