/** Reduces a project's definition and containers to what a plan needs. */

import { listComposePaths, listNamedEnvFiles } from '../../platform/compose/compose-files.ts';
import { parseDependencies } from '../../platform/compose/parse-compose-file.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import type { ProjectEngine, ResolvedService } from '../../platform/compose/project/config.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import { findUnsetVariable } from '../../platform/compose/project/dry-run.ts';
import { listReplicaNumbers } from '../../platform/compose/project/launch.ts';
import { listDeclaredMounts } from '../../platform/compose/project/mounts.ts';
import type { ListedContainer } from '../../platform/container.ts';
import type { Policy } from '../included/policy.ts';
import type { ContainerFacts, ProjectRequest, ServiceFacts } from './types.ts';

type Context = {
  readonly engine: ProjectEngine;
  readonly request: ProjectRequest;
  /** Services with the same number have the same files and values, so one Compose command can serve them. */
  readonly input: number;
  readonly policy: Policy;
  readonly differences: readonly Difference[];
  /** The services that paws-top itself watches. */
  readonly watched: readonly string[];
};

export function toServiceFacts(service: ResolvedLaunchService, context: Context): ServiceFacts {
  const { declared, resolved, containers, remembered, project, recordedFiles: recorded } = service;
  const files = listComposePaths(project);
  // The included stack's main file, which comes first, is always that of this installation, so it is never dropped.
  const recordedPaths = recorded ? listComposePaths(recorded) : [];
  const previousFiles = context.policy.hasUserFiles ? recordedPaths : recordedPaths.slice(1);
  const mounted = [...listDeclaredMounts(resolved, service.config).values()].map(({ source }) => source);
  const rememberedVolumes = containers.length === 0 ? (remembered?.volumes ?? []) : [];
  const isCaughtUp = resolved.build !== undefined && context.watched.includes(declared.name);

  return {
    name: declared.name,
    input: context.input,
    files: [...files, ...listNamedEnvFiles(project)],
    droppedFiles: previousFiles.filter((path) => !files.includes(path)),
    profiles: resolved.profiles ?? [],
    dependsOn: parseDependencies(resolved.depends_on),
    attachedTo: listAttachments(resolved),
    image: {
      name: service.imageName,
      exists: service.image !== null || context.engine.platform.inspectImage === undefined,
      isBuilt: resolved.build !== undefined,
      // A service without `image` gets a generated image name, which is in no registry.
      pullPolicy: resolved.pull_policy ?? (resolved.image === undefined ? 'never' : 'missing'),
      hasVariants: Boolean(
        resolved.platform ?? resolved.pre_start ?? resolved.volumes?.some(({ type }) => type === 'image'),
      ),
    },
    containers: containers.map(toContainerFacts).toSorted((a, b) => a.number - b.number),
    containerName: resolved.container_name ?? null,
    ...findScale(service),
    isJob: service.isJob,
    sign: service.sign,
    isNew: remembered === undefined && containers.length === 0,
    isProvider: resolved.provider !== undefined,
    usesModels: resolved.models !== undefined,
    syncsFiles: resolved.develop?.watch?.some(({ action }) => action.startsWith('sync')) === true && !isCaughtUp,
    differences: context.differences,
    keptVariables: [...service.usedVariables, ...service.buildVariables].filter(
      (name) => name in service.input.values && service.input.values[name] !== context.engine.env[name],
    ),
    lostVariables: findLostVariables(service, context),
    ...findUnsetVariables(service),
    abandonedVolumes: rememberedVolumes.filter(
      (name) => !mounted.includes(name) && resolved.volumes_from === undefined,
    ),
    ...describeUninspected(service),
  };
}

/** A service cannot be compared with its files without the details of all its containers, so it is left as it is. */
function describeUninspected({ containers, omitted = [] }: ResolvedLaunchService): Partial<ServiceFacts> {
  if (omitted.length === 0) return {};
  const all = [...containers, ...omitted].map(toContainerFacts).toSorted((a, b) => a.number - b.number);
  return {
    isUninspected: true,
    containers: all,
    scale: all.length,
    editedScale: null,
    isNew: false,
    differences: [],
    lostVariables: [],
    abandonedVolumes: [],
  };
}

const toContainerFacts = ({ container, origin }: ListedContainer): ContainerFacts => ({
  name: container.name,
  number: Number(origin.replicaNumber ?? 1),
  state: container.state,
  exitCode: 'exitCode' in container ? container.exitCode : null,
});

/** Lists the services whose namespaces (`service:NAME`) or volumes (`NAME:ro`) this service shares. */
function listAttachments({ network_mode, ipc, pid, volumes_from = [] }: ResolvedService): readonly string[] {
  const namespaces = [network_mode, ipc, pid].map((mode) => /^service:(.*)/.exec(mode ?? '')?.[1]);
  const volumes = volumes_from.map((entry) => entry.replace(/:.*/, ''));
  return [...namespaces.filter((name) => name !== undefined), ...volumes];
}

/**
 * Finds how many containers the service should keep. Compose does not record `--scale`, so the containers are counted. A
 * replica that is missing, as a gap in their numbers or the last start shows, is restored, but only up to the file's scale.
 */
function findScale({
  resolved,
  containers,
  remembered,
  declared,
  appliedScale,
}: ResolvedLaunchService): Pick<ServiceFacts, 'scale' | 'editedScale' | 'declaredScale'> {
  const declaredScale = resolved.scale ?? resolved.deploy?.replicas ?? 1;
  // `appliedScale` is what the file asked for when the containers were started.
  const isEdited = appliedScale !== declared.scale;
  if (containers.length === 0) {
    // If the remembered `scale` is 0, `lastScale` is the number of containers that the service had before.
    const scale = isEdited ? declaredScale : remembered?.scale || remembered?.lastScale || declaredScale;
    return { scale, editedScale: null, declaredScale };
  }

  const numbers = listReplicaNumbers(containers);
  const earlierScale = Math.max(...numbers, remembered?.scale ?? 0);
  const scale = Math.max(numbers.length, Math.min(declaredScale, earlierScale));
  return { scale, editedScale: isEdited ? declaredScale : null, declaredScale };
}

/** A *hidden* variable is unset now, and its earlier value cannot be read back from the container. */
const listHidden = ({ hiddenVariables }: ResolvedLaunchService, names: readonly string[]): readonly string[] =>
  hiddenVariables.filter((name) => names.includes(name));

/** Lists the variables that may have had a value from an earlier shell, and that a new container will lack. */
function findLostVariables(
  service: ResolvedLaunchService,
  { engine, request, differences }: Context,
): readonly string[] {
  const { input, containers, remembered, usedVariables, buildVariables } = service;
  const goneWithContainer = containers.length === 0 ? (remembered?.shellVariables ?? []) : [];
  // A hidden value can be lost only if the definition differs. While Compose's hash is unchanged, so are those values.
  const isEdited = differences.some(({ kind }) => kind !== 'newer-image');
  const containerVariables = isEdited ? listHidden(service, usedVariables) : goneWithContainer;
  const isRebuilt = request.builds === true && containers.length > 0;
  const buildArguments = isRebuilt ? listHidden(service, buildVariables) : [];
  // These were unset already when paws-top created the container, so they have no value to lose.
  const neverSet = remembered?.createdAt === containers[0]?.createdAt ? (remembered?.unsetVariables ?? []) : [];
  const hasValue = (name: string): boolean => name in input.values || engine.env[name] !== undefined;
  return [...containerVariables, ...buildArguments].filter((name) => !neverSet.includes(name) && !hasValue(name));
}

/** A new container cannot be created without a *missing* variable. Compose gives a *blank* one an empty value. */
function findUnsetVariables(service: ResolvedLaunchService): Pick<ServiceFacts, 'missingVariables' | 'blankVariables'> {
  const { resolved, config, input, project, usedVariables, buildVariables } = service;
  // A secret or a config may come from a variable. Since 2.37.3, Compose reads that only at the start, when the old
  // container is gone (pkg/compose/secrets.go).
  const sources = (['secrets', 'configs'] as const).flatMap((kind) =>
    (resolved[kind] ?? []).map(({ source }) => config[kind]?.[source]?.environment),
  );
  const isUnset = (name: string): boolean => (input.values[name] ?? project.variables[name]) === undefined;
  const blank = (config.warnings ?? []).map(findUnsetVariable);
  return {
    missingVariables: sources.filter((name) => name !== undefined).filter(isUnset),
    blankVariables: {
      container: usedVariables.filter((name) => blank.includes(name)),
      build: buildVariables.filter((name) => blank.includes(name)),
    },
  };
}
