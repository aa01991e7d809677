import { formatList } from '../../base/format.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import { openEngineInventory } from '../../platform/providers.ts';
import type { ColdStartRequirements, RequiredMembers } from '../../systems/contract/actions/cold-start.ts';
import { recogniseComposeService } from '../../systems/find/recognise.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import { loadSystemOperations } from '../operable-systems.ts';
import { listDeclaredMembers } from './declared-members.ts';

/** How long a newly started member may take to respond. */
const responseTimeoutMs = 20_000;

/** `notes` say why the `services` are needed. The `undecided` systems can tell only once their members run. */
export type Extras = {
  readonly services: readonly string[];
  readonly notes: readonly string[];
  readonly undecided: readonly ColdStartRequirements[];
};

export const noExtras: Extras = { services: [], notes: [], undecided: [] };

type Query = {
  readonly engine: Pick<ProjectEngine, 'platform' | 'cli'>;
  readonly project: ComposeProject;
  /** The services of the profiles. */
  readonly services: readonly ComposeService[];
  /** The members run, so they are asked if their stored data does not tell. */
  readonly asksMembers: boolean;
  /** The systems whose stored data has been read in vain. */
  readonly undecided?: readonly ColdStartRequirements[];
  readonly signal?: AbortSignal | undefined;
};

/** Finds the stopped services outside the profiles that must run temporarily, because the others cannot lead without them. */
export async function findExtraServices(query: Query): Promise<Extras> {
  const {
    engine: { platform, cli },
    project,
    services,
    signal,
  } = query;
  const hasOthers = project.file.services.some(
    (service) => !services.includes(service) && recogniseComposeService(service),
  );
  if (!hasOthers) return noExtras;
  const volumes = await (await openEngineInventory(cli)).listVolumes(project.name);
  const declaredMembers = listDeclaredMembers(project, services, volumes);
  const absent = declaredMembers.filter(({ isInProfile, hasData }) => !isInProfile && hasData);
  if (absent.length === 0) return noExtras;

  const systems = await loadSystemOperations([...new Set(absent.map(({ role }) => role))]);
  const asked = query.undecided ?? systems.flatMap(({ coldStartRequirements }) => coldStartRequirements ?? []);
  const all = await platform.list(project.name);
  const alive = listServiceContainers(all, project.name).filter(({ container }) => container.state === 'running');
  const running = new Set(alive.map(({ container }) => container.service));
  const stack = { declaredMembers, services: project.file.services, running, volumes };
  const context = { ...stack, cli, signal, timeoutMs: responseTimeoutMs };

  let discovery: ReturnType<typeof runStackDiscovery> | undefined;
  async function ask({ fromStoredData, fromRunningMembers }: ColdStartRequirements): Promise<RequiredMembers | null> {
    const stored = query.undecided === undefined ? await fromStoredData?.(context) : null;
    if (stored || !query.asksMembers) return stored ?? null;
    discovery ??= runStackDiscovery(platform, all, { project: project.name });
    return fromRunningMembers({ ...context, access: (await discovery).access });
  }
  const answers = await Promise.all(asked.map(ask));

  const found: string[] = [];
  const notes: string[] = [];
  for (const { services: needed, why } of answers.filter((answer) => answer !== null)) {
    const missing = needed.filter((service) => !running.has(service));
    if (why !== null && needed.length === 0) notes.push(why);
    if (missing.length > 0) notes.push(`${why}; temporarily starting ${formatList(missing)} as well`);
    found.push(...missing);
  }
  return {
    services: found,
    notes,
    undecided: query.asksMembers ? [] : asked.filter((_, index) => answers[index] === null),
  };
}
