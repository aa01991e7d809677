/** Reduces a project's definition and containers to what a plan needs. */
import { listComposePaths, readComposeFileLabels } from '../../platform/compose/compose-files.ts';
import { parseDependencies } from '../../platform/compose/parse-compose-file.ts';
import { hasNewerFiles, type ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import type { ProjectEngine, ResolvedService } from '../../platform/compose/project/config.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import { listReplicaNumbers } from '../../platform/compose/project/launch.ts';
import { listDeclaredMounts } from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ContainerFacts, ProjectRequest, ServiceFacts } from './types.ts';

type Context = {
  readonly engine: ProjectEngine;
  readonly request: ProjectRequest;
  readonly input: number;
  readonly differences: readonly Difference[];
};

export function toServiceFacts(service: ResolvedLaunchService, context: Context): ServiceFacts {
  const { declared, resolved, containers, remembered, project } = service;
  const files = listComposePaths(project);
  const recorded = containers[0] && readComposeFileLabels(containers[0]);
  // The included stack's main file is always that of this installation.
  const previousFiles = recorded ? listComposePaths(recorded).slice(project.isShipped ? 1 : 0) : [];
  const mounted = [...listDeclaredMounts(resolved, service.config).values()].map(({ source }) => source);
  const rememberedVolumes = containers.length === 0 ? (remembered?.volumes ?? []) : [];

  return {
    name: declared.name,
    input: context.input,
    files,
    droppedFiles: previousFiles.filter((path) => !files.includes(path)),
    profiles: resolved.profiles ?? [],
    dependsOn: parseDependencies(resolved.depends_on),
    attachedTo: listAttachments(resolved),
    image: {
      name: service.imageName,
      exists: service.image !== null || context.engine.platform.inspectImage === undefined,
      isBuilt: resolved.build !== undefined,
      // An image without a name of its own is in no registry.
      pullPolicy: resolved.pull_policy ?? (resolved.image === undefined ? 'never' : 'missing'),
    },
    containers: containers.map(toContainerFacts).toSorted((a, b) => a.number - b.number),
    containerName: resolved.container_name ?? null,
    ...findScale(service),
    isJob: service.isJob,
    isNew: remembered === undefined && containers.length === 0,
    isProvider: resolved.provider !== undefined,
    syncsFiles: resolved.develop?.watch?.some(({ action }) => action.startsWith('sync')) === true,
    ...explainDifferences(service, context),
    abandonedVolumes: rememberedVolumes.filter(
      (name) => !mounted.includes(name) && resolved.volumes_from === undefined,
    ),
  };
}

const toContainerFacts = ({ container, origin }: ContainerDetails): ContainerFacts => ({
  name: container.name,
  number: Number(origin.replicaNumber ?? 1),
  state: container.state,
  exitCode: container.exitCode,
});

function listAttachments({ network_mode, ipc, pid, volumes_from = [] }: ResolvedService): readonly string[] {
  const namespaces = [network_mode, ipc, pid].map((mode) => /^service:(.*)/.exec(mode ?? '')?.[1]);
  const volumes = volumes_from.map((entry) => entry.replace(/:.*/, ''));
  return [...namespaces.filter((name) => name !== undefined), ...volumes];
}

/** Nothing records `--scale`, so the containers are counted. A gap in their numbers is a replica that was removed. */
function findScale({
  resolved,
  containers,
  remembered,
}: ResolvedLaunchService): Pick<ServiceFacts, 'scale' | 'editedScale' | 'declaredScale'> {
  const declaredScale = resolved.scale ?? resolved.deploy?.replicas ?? 1;
  const isEdited = remembered !== undefined && remembered.declaredScale !== declaredScale;
  if (containers.length === 0) {
    const scale = isEdited ? declaredScale : remembered?.scale || declaredScale;
    return { scale, editedScale: null, declaredScale };
  }

  const numbers = listReplicaNumbers(containers);
  const scale = Math.max(numbers.length, Math.min(declaredScale, Math.max(...numbers, remembered?.scale ?? 0)));
  return { scale, editedScale: isEdited ? declaredScale : null, declaredScale };
}

function explainDifferences(
  service: ResolvedLaunchService,
  { engine, request, differences }: Context,
): Pick<ServiceFacts, 'differences' | 'hasUnexplainedSetting' | 'keptVariables' | 'lostVariables'> {
  const { input, containers, remembered, hiddenVariables, resolved } = service;
  const hasUnnamedDifference = differences.some(({ kind }) => kind === 'settings');
  // With `volumes_from`, the hash includes container ids that `config` cannot be given.
  const followsThisShell =
    request.values === 'update' && hiddenVariables.length === 0 && resolved.volumes_from === undefined;
  const hasUnexplainedSetting =
    hasUnnamedDifference && request.values !== 'reset' && !followsThisShell && !hasNewerFiles(service);

  const forgotten = containers.length === 0 ? (remembered?.shellVariables ?? []) : [];
  // While the hash is unchanged, so are the values that do not show in the container.
  const isEdited = differences.some(({ kind }) => kind !== 'newer-image');
  const isRebuilt = request.builds === true && containers.length > 0;
  const buildArguments = isRebuilt ? hiddenVariables.filter((name) => service.buildVariables.includes(name)) : [];
  const suspects = isEdited ? hiddenVariables : [...forgotten, ...buildArguments];
  return {
    differences: hasUnexplainedSetting ? differences.filter(({ kind }) => kind !== 'settings') : differences,
    hasUnexplainedSetting,
    keptVariables: Object.keys(input.values).filter(
      (name) => service.usedVariables.includes(name) && input.values[name] !== engine.env[name],
    ),
    lostVariables: suspects.filter((name) => !(name in input.values) && engine.env[name] === undefined),
  };
}
