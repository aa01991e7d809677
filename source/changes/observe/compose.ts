/** Observes what Compose would do for some services, and keeps an earlier answer for as long as it holds. */
import { isDeepStrictEqual } from 'node:util';
import { StackError } from '../../base/errors.ts';
import { retryOnce } from '../../base/wait.ts';
import { assertNoUnfinishedRestore } from '../../journal/unfinished-restore.ts';
import { type ComposeProject, loadComposeProject } from '../../platform/compose/compose.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import { haveFilesChanged } from '../../platform/compose/project/file-times.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ComposeDependencies } from '../../systems/contract/actions/types.ts';
import type { Blocker } from '../blockers.ts';
import { describeInterruptions, findSuccessors } from '../compose/members.ts';
import { type PreparedChange, prepareChange } from '../compose/prepare.ts';
import type { ProjectRequest } from '../compose/types.ts';
import { findUnpreparedStack } from '../included/checks.ts';
import type { ServicesRequest } from '../request.ts';
import type { Session } from '../session.ts';

export type ComposeStart = {
  readonly change: PreparedChange;
  /** Sentences about the members that go down. */
  readonly interruptions: readonly string[];
  /** The services to which leadership first moves; null if it does not. */
  readonly successors: readonly string[] | null;
  readonly blockers: readonly Blocker[];
};

/** An older plan is always made again, because an image, or a file whose path has a variable, can change unnoticed. */
const trustedAgeMs = 10_000;

function hasSameContainers({ launch }: PreparedChange, all: readonly ContainerDetails[]): boolean {
  const identify = (containers: readonly ContainerDetails[]): string =>
    containers
      .map(({ container }) => `${container.id} ${container.state}`)
      .sort()
      .join();
  const planned = [...launch.services.flatMap(({ containers }) => containers), ...launch.orphans];
  return identify(planned) === identify(listServiceContainers(all, launch.project.name));
}

async function reloadProject({ launch: { project }, engine }: PreparedChange): Promise<ComposeProject> {
  const { file, variables } = await loadComposeProject({ ...engine, project: project.name, composeFile: project });
  return { ...project, file, variables };
}

/** Plans again if there are new images, or if the user has edited a file or run Compose in the meantime. */
async function update(previous: PreparedChange, wanted: ProjectRequest): Promise<PreparedChange> {
  const { engine, launch } = previous;
  const request = { ...(previous.request.files && { files: previous.request.files }), ...wanted };
  const containers = await retryOnce(() => engine.platform.list(launch.project.name));
  // An edit may need further images.
  if (haveFilesChanged(launch.fileTimes))
    return prepareChange(engine, await reloadProject(previous), { ...request, hasImages: false }, containers);

  const isFresh = Date.now() - previous.plannedAt < trustedAgeMs;
  if (isFresh && isDeepStrictEqual(request, previous.request) && hasSameContainers(previous, containers))
    return previous;
  return prepareChange(engine, launch.project, request, containers, isFresh ? previous.readings : undefined);
}

/** Keeps servers from starting on data that a restore has only partly replaced. */
export const findUnfinishedRestore = ({ engine, project }: Session): Promise<readonly Blocker[]> =>
  assertNoUnfinishedRestore(engine.env, project, engine.platform.address).then(
    () => [],
    (error: unknown) => (error instanceof StackError ? [error] : Promise.reject(error)),
  );

type Options = {
  readonly previous?: PreparedChange | undefined;
  /** The project, if the caller has just looked it up. */
  readonly found?: ComposeDependencies | undefined;
  /** The same change prepares the machine for it. */
  readonly isPrepared?: boolean | undefined;
};

/** @throws StackError */
export async function observeCompose(
  session: Session,
  request: ProjectRequest,
  options: Options,
): Promise<ComposeStart> {
  async function prepare(): Promise<PreparedChange> {
    const { project, containers, files } = options.found ?? (await session.compose());
    return prepareChange(session.engine, project, { files, ...request }, containers);
  }
  const change = await (options.previous ? update(options.previous, request) : prepare());
  const unfinished = change.plan.calls.length > 0 ? await findUnfinishedRestore(session) : [];
  return {
    change,
    interruptions: await describeInterruptions(change),
    successors: await findSuccessors(change),
    blockers: [...unfinished, ...(options.isPrepared ? [] : findUnpreparedStack(change)), ...change.plan.blockers],
  };
}

const withValues = (engine: ProjectEngine, values: Readonly<Record<string, string>>): ProjectEngine => ({
  ...engine,
  env: { ...engine.env, ...values },
  run: (argv, options) => engine.run(argv, { ...options, env: { ...values, ...options?.env } }),
});

export type ServicesObservation = {
  readonly kind: 'services';
  readonly request: ServicesRequest;
  readonly start: ComposeStart;
};

export async function observeServices(
  session: Session,
  request: ServicesRequest,
  previous?: ServicesObservation,
): Promise<ServicesObservation> {
  const {
    services,
    shellValues,
    options: { stopsIncluded: _, ...options },
  } = request;
  const engine = shellValues === undefined ? session.engine : withValues(session.engine, shellValues);
  const start = await observeCompose(
    { ...session, engine },
    { ...options, services },
    { previous: previous?.start.change },
  );
  return { kind: 'services', request, start };
}
