import { StackError } from '../base/errors.ts';
import type { MemberAccess } from '../model/access.ts';
import { listAllContainersOn } from '../platform/listing.ts';
import { isFailedRequest, type Platform } from '../platform/platform.ts';
import { allowExtraConnection, withReservedConnections } from '../systems/clients/connection-budget.ts';
import type { SystemUndo } from '../systems/contract/actions/types.ts';
import { isSystemUndoStep, toSystemUndo } from '../systems/contract/drills/system-undo.ts';
import type { UndoStep } from '../systems/contract/drills/types.ts';
import type { ApplyUndo } from './heal.ts';

/**
 * Creates the handler for every kind of undo step. Members are discovered, and their clients loaded, only when needed.
 * `onRetry` receives a platform's failure before the step is repeated.
 */
export function createUndoHandler(
  discover: (project: string) => Promise<readonly MemberAccess[]>,
  onRetry: (error: StackError) => void = () => {},
): ApplyUndo {
  const applyUndo: ApplyUndo = async (undo, { project }, platform) => {
    if (undo.op === 'clean-ledger' && undo.address !== undefined) return cleanThroughAddress(undo, undo.address);
    if (undo.op === 'clean-ledger') return cleanLedger(undo, await discover(project));
    if (isSystemUndoStep(undo)) return undoSystemStep(toSystemUndo(undo), platform, project, await discover(project));
    if (undo.op === 'remove-container') return removeContainer(undo, platform);
    if (undo.op === 'revert-restore')
      throw new StackError('precondition.restore-unfinished', 'a restore was interrupted; run paws-top heal');
    if (undo.op === 'end-console') {
      const { endTerminalSession } = await import('../platform/terminal-session.ts');
      return endTerminalSession(platform, undo);
    }
    if (undo.op === 'remove-heartbeat') {
      const { removeHeartbeat } = await import('./heartbeat-cleanup.ts');
      return (await removeHeartbeat(undo.writer, await discover(project))) ? `${undo.name} removed` : null;
    }

    const { openFaultInjector } = await import('../platform/faults/open-injector.ts');
    const injector = await openFaultInjector(platform, undo.op);
    return injector.undo(undo, project).catch((error: unknown) => {
      // Retry a failed request once. A drill would retry only after waiting for recovery, which prolongs the outage.
      if (undo.op === 'command' || !isFailedRequest(error)) throw error;
      onRetry(error);
      return injector.undo(undo, project);
    });
  };
  return async (...step) => {
    // paws-top limits its own connections to each server. An undo must not wait for that budget, so it uses the reserve.
    const result = await withReservedConnections(() => applyUndo(...step));
    // A proxy's old connections may not notice the undo for a long time, so a new one may be opened at once.
    allowExtraConnection();
    return result;
  };
}

async function undoSystemStep(undo: SystemUndo, platform: Platform, project: string, access: readonly MemberAccess[]) {
  if (access.length === 0 && (await isRemoved(platform, project))) return describeSkipped(undo.name);

  const { systemByName } = await import('../systems/systems.ts');
  const load = systemByName(undo.system)?.undo?.[undo.action];
  if (load === undefined) {
    const message = `unknown undo step "${undo.action}"; run heal with a newer paws-top`;
    throw new StackError('precondition.unknown-undo', message);
  }

  const applyUndo = await load();
  return applyUndo(undo, { platform, access });
}

async function removeContainer(
  { container, name }: Extract<UndoStep, { op: 'remove-container' }>,
  platform: Platform,
): Promise<string | null> {
  if ((await platform.inspect(container)) === null) return null;

  const { createEngineCliRunners } = await import('../platform/engine-cli.ts');
  const { cli } = createEngineCliRunners(platform, { env: process.env });
  const { exitCode, stderr } = await cli(['rm', '--force', '--volumes', container], { timeoutMs: 30_000 });
  if (exitCode !== 0) throw new StackError('rejected.cleanup', stderr.trim());
  return `${name} removed`;
}

/** Removes a drill's test writes through the stack's members. */
async function cleanLedger(undo: Extract<UndoStep, { op: 'clean-ledger' }>, access: readonly MemberAccess[]) {
  const { system, run, name, database, table } = undo;
  // Leftover ledger data is harmless, and keeping the entry would make every later command report it.
  if (access.length === 0) return describeSkipped(name);
  if (table !== undefined) {
    const { openRoutesTo } = await import('../ledger/routes.ts');
    const members = access.filter(({ member }) => member.system === system);
    for (const route of await openRoutesTo(members, run, table)) await route.clean();
    return `${name} removed`;
  }

  const { deleteTestWrites } = await import('../ledger/ledgers.ts');
  await deleteTestWrites(system, run, access, database);
  return `${name} removed`;
}

/** Removes test writes through the address to which they were sent. */
async function cleanThroughAddress(
  { system, run, name, table }: Extract<UndoStep, { op: 'clean-ledger' }>,
  address: string,
) {
  const { openRoutesAt } = await import('../ledger/routes.ts');
  const routes = await openRoutesAt(address, run, process.env, table);
  for (const route of routes) if (route.system === system) await route.clean();
  return `${name} removed`;
}

const describeSkipped = (name: string): string => `${name}: skipped, because the stack no longer exists`;

/** Whether a project has neither containers nor volumes left. @throws StackError if a host does not respond */
async function isRemoved(platform: Platform, project: string): Promise<boolean> {
  // Members that are given by address have no containers or volumes whose absence could show a removal.
  if (platform.membersFile !== undefined) return false;
  const engines = (await platform.hosts?.all()) ?? [platform];
  const containers = await listAllContainersOn(platform);
  if (containers.some(({ container }) => container.project === project)) return false;

  const hasVolumesByHost = await Promise.all(engines.map((host) => host.hasVolumes?.(project)));
  return !hasVolumesByHost.includes(true);
}
