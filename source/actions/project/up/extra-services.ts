import { formatList } from '../../../base/format.ts';
import { retryOnce } from '../../../base/wait.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { openEngineInventory } from '../../../platform/providers.ts';
import type { RequiredMembers } from '../../../systems/contract/actions/cold-start.ts';
import { runStackDiscovery } from '../../../systems/find/stack-discovery.ts';
import { loadSystemOperations, type SystemWithOperations } from '../../operable-systems.ts';
import { listDeclaredMembers } from '../profile/declared-members.ts';
import type { UpContext } from './context.ts';

/** How long a newly started member may take to respond. */
const responseTimeoutMs = 20_000;

/** Finds services outside the profile that must run temporarily, because without them the profile's members cannot lead. */
export type ExtraServiceFinder = {
  /** Call before starting the profile. Returns the extra services needed, judging by the data in the volumes. */
  before(): Promise<readonly string[]>;
  /** Call after starting the profile. Queries its members and returns the extra services that they need. */
  after(): Promise<readonly string[]>;
};

/** Returns null if no service outside the profile has data. The finder omits running services and prints why it needs the rest. */
export async function createExtraServiceFinder(
  upContext: UpContext,
  services: readonly ComposeService[],
): Promise<ExtraServiceFinder | null> {
  const { project, progress, setup, signal } = upContext;
  const inventory = await openEngineInventory(setup.cli);
  const volumes = await inventory.listVolumes(project.name);
  const declaredMembers = listDeclaredMembers(project, services, volumes);
  const absent = declaredMembers.filter(({ isInProfile, hasData }) => !isInProfile && hasData);
  if (absent.length === 0) return null;

  const systems = await loadSystemOperations();
  let systemsToQuery: readonly SystemWithOperations[] = systems.filter(({ system }) =>
    absent.some(({ role }) => role === system),
  );

  async function listRunningServices(): Promise<ReadonlySet<string | null>> {
    const all = await retryOnce(() => setup.platform.list(project.name));
    const running = all.filter(({ container }) => container.project === project.name && container.state === 'running');
    return new Set(running.map(({ container }) => container.service));
  }

  const buildContext = async () => ({
    declaredMembers,
    services: project.file.services,
    running: await listRunningServices(),
    volumes,
    cli: setup.cli,
    signal,
    timeoutMs: responseTimeoutMs,
  });

  /**
   * Returns the needed services that are not running, and prints why they are needed. Null means there was no answer.
   */
  async function announceMissing(needed: RequiredMembers | null): Promise<readonly string[]> {
    if (needed === null) return [];
    const runningServices = await listRunningServices();
    const missing = needed.services.filter((service) => !runningServices.has(service));
    if (needed.why !== null && needed.services.length === 0) progress.note(needed.why);
    if (missing.length > 0) progress.note(`${needed.why}; temporarily starting ${formatList(missing)} as well`);
    return missing;
  }

  return {
    async before() {
      const context = await buildContext();
      const requirements = await Promise.all(
        systemsToQuery.map(async (system) => (await system.coldStartRequirements?.fromStoredData?.(context)) ?? null),
      );
      // Only the systems whose stored data gave no answer are queried after the start.
      systemsToQuery = systemsToQuery.filter((_, index) => requirements[index] === null);
      const missing = await Promise.all(requirements.map(announceMissing));
      return missing.flat();
    },
    async after() {
      const containers = await setup.platform.list(project.name);
      const { access } = await runStackDiscovery(setup.platform, containers, { project: project.name });
      const context = { ...(await buildContext()), access };

      const queries = systemsToQuery.map(async ({ coldStartRequirements }) => {
        const required = await coldStartRequirements?.fromRunningMembers(context);
        return announceMissing(required ?? null);
      });
      const missing = await Promise.all(queries);
      return missing.flat();
    },
  };
}
