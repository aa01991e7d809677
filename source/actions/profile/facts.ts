import { existsSync } from 'node:fs';
import type { ErrorCode } from '../../base/errors.ts';
import type { ContainerRole, ContainerState, SystemName } from '../../base/topology.ts';
import type { ComposeProject } from '../../engine/compose/compose.ts';
import { type ComposeService, servicesOf } from '../../engine/compose/compose-file.ts';
import { imageLabelsOf } from '../../engine/compose/images.ts';
import { preflight } from '../../engine/compose/preflight.ts';
import { secretsFile } from '../../engine/compose/secrets.ts';
import type { Access, ContainerDetails } from '../../engine/types.ts';
import { recognise } from '../../systems/find/recognise.ts';
import type { Fields } from '../../systems/kit/fields.ts';
import type { ActionDependencies, ComposeDependencies, StackState } from '../../systems/kit/types.ts';
import { loadOperableSystems, type OperableSystem } from '../operable-systems.ts';
import { type KnownMemory, readKnownMemory } from './memory.ts';

/** A reason why a profile change cannot run now. */
export type ProfileBlocker = { readonly code: ErrorCode; readonly message: string };
export const createBlocker = (code: ErrorCode, message: string): ProfileBlocker => ({ code, message });

export type ExistingContainer = {
  readonly name: string;
  readonly service: string;
  readonly role: ContainerRole;
  readonly state: ContainerState;
};

/** The parts of each system's live configuration that a plan depends on. */
export type LiveSystemSettings = Readonly<Partial<Record<SystemName, Fields>>>;

/** All inputs needed to plan a profile change. */
export type ProfileFacts = {
  readonly systems: readonly OperableSystem[];
  readonly project: Pick<ComposeProject, 'name' | 'file' | 'own'>;
  /** null if the monitor has not polled this project yet. */
  readonly seen: StackState | null;
  readonly containers: readonly ExistingContainer[];
  readonly settings: LiveSystemSettings;
  readonly knownMemory: KnownMemory;
  /** Available memory of this machine; null if the engine is remote. */
  readonly availableBytes: number | null;
  /** Blockers that the planner cannot detect itself. */
  readonly inTheWay: readonly ProfileBlocker[];
};

/** Gathers the inputs of a plan without changing anything. `wanted` must be a defined profile. @throws StackError */
export async function readProfileFacts(dependencies: ActionDependencies, wanted: string): Promise<ProfileFacts> {
  const { project } = await dependencies.compose();
  const [access, systems] = await Promise.all([dependencies.access(), loadOperableSystems()]);
  const [details, settings, knownMemory, unsettled] = await Promise.all([
    dependencies.containers(),
    readSettings(systems, access),
    readKnownMemory(dependencies.env, project.name),
    dependencies.unsettled(),
  ]);
  const existing = details.map(toExistingContainer);
  const starting = servicesToStart(servicesOf(project.file, wanted), existing);
  const seen = dependencies.seen();
  return {
    systems,
    project,
    seen: seen?.snapshot.stack === project.name ? seen : null,
    containers: existing,
    settings,
    knownMemory,
    availableBytes: dependencies.engine.local ? process.availableMemory() : null,
    inTheWay: [
      ...unsettled.map((message) => createBlocker('precondition.busy', message)),
      ...(starting.length === 0 ? [] : await findStartProblems(dependencies, project, wanted, starting, details)),
    ],
  };
}

/** Reads each system's live settings; they are empty for a system that is absent or does not respond. */
async function readSettings(
  systems: readonly OperableSystem[],
  access: readonly Access[],
): Promise<LiveSystemSettings> {
  const read = systems.map(async ({ system, leaving }) => [
    system,
    (await leaving?.settings?.(access).catch(() => undefined)) ?? {},
  ]);
  return Object.fromEntries(await Promise.all(read)) as LiveSystemSettings;
}

const toExistingContainer = (details: ContainerDetails): ExistingContainer => ({
  name: details.container.name,
  service: details.container.service ?? details.container.name,
  role: recognise(details),
  state: details.container.state,
});

/** Returns the wanted services that must be started: those without a running, restarting or paused container. */
export function servicesToStart(
  wanted: readonly ComposeService[],
  containers: readonly ExistingContainer[],
): readonly ComposeService[] {
  const present = new Set(
    containers.filter(({ state }) => ['running', 'restarting', 'paused'].includes(state)).map(({ service }) => service),
  );
  return wanted.filter(({ name }) => !present.has(name));
}

/** Whether an earlier change is still taking effect, so that a plan made now could soon be outdated. Pure. */
export const isSettling = ({ systems, seen, settings }: Pick<ProfileFacts, 'systems' | 'seen' | 'settings'>): boolean =>
  seen !== null && systems.some(({ system, leaving }) => leaving?.settling?.(seen, settings[system] ?? {}));

async function findStartProblems(
  { env, engine, cli }: ActionDependencies,
  project: ComposeDependencies['project'],
  wanted: string,
  starting: readonly ComposeService[],
  details: readonly ContainerDetails[],
): Promise<readonly ProfileBlocker[]> {
  const created = new Set(details.map(({ container }) => container.service));
  const fresh = starting.filter(({ name }) => !created.has(name));
  const built = fresh.flatMap(({ image, buildTarget }) =>
    image !== null && (project.own || buildTarget !== null) ? [image] : [],
  );
  const images = [...new Set(built)];
  const present = images.length === 0 ? new Map() : await imageLabelsOf(cli, images);
  const absent = images.filter((image) => !present.has(image));
  const hint = project.own ? `run paws-top up ${wanted} to build it` : 'build it first';
  const noPasswords = `the passwords of "${project.name}" are not stored here; run paws-top up ${wanted} to recover them`;
  const findings = await preflight({
    // Skip the subnet check: the network already exists, and its own route is not a conflict.
    project: { ...project, file: { ...project.file, subnets: [] } },
    profile: wanted,
    services: starting,
    containers: await engine.list(),
    networks: [],
    local: engine.local,
    willBuild: false,
    dataFolder: null,
    availableBytes: null,
  });
  return [
    ...absent.map((image) => createBlocker('precondition.missing-image', `image ${image} not found; ${hint}`)),
    ...(project.own && !existsSync(secretsFile(env, project.name)) && lacksSecrets(project)
      ? [createBlocker('precondition.missing-passwords', noPasswords)]
      : []),
    ...findings,
  ];
}

const lacksSecrets = ({ file, variables }: ComposeDependencies['project']): boolean =>
  file.requiredVariables.some((name) => variables[name] === undefined);
