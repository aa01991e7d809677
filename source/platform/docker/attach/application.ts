/**
 * Notices an application that has exited while its container runs on. A file watcher such as nodemon then waits for a
 * changed file, so the engine reports nothing.
 */
import type Docker from 'dockerode';
import { fallbackOnStackError } from '../../../base/errors.ts';
import { waitUntil } from '../../../base/wait.ts';
import type { DetachUndo, SupervisedApplication } from '../../faults/undo-steps.ts';
import type { ContainerPlatform } from '../../platform.ts';
import { getJson } from '../request.ts';

/** How long to wait for a supervisor to restart its program, before the application counts as exited. */
const respawnWait = { intervalMs: 500, timeoutMs: 2_000 };
const watchIntervalMs = 1_000;
const timeoutMs = 5_000;
/** Matches commands that restart a program when files change, such as `nodemon app.js` or `uvicorn app --reload`. */
const fileWatcher = /(^|[\s/])(nodemon|(ts-)?node-dev|air|watch(exec|files|medo)?|--watch|--reload)([\s.=-]|$)/;

/** `undo` records what ran in the client before the relay was attached. `RunningClient` is what runs there now. */
type Client = Readonly<{ docker: Docker; engine: ContainerPlatform; undo: DetachUndo }>;
type RunningClient = Readonly<{
  startedAt: number | null;
  commands: readonly string[];
  readPorts(): Promise<readonly number[]>;
}>;

/**
 * Returns the commands of a container's first process and its descendants, from rows of PID, PPID and command. What
 * `docker exec` has started is left out, because a restart would not bring it back.
 */
export function listOwnCommands(rows: readonly (readonly string[])[], hostPid: number | null): readonly string[] {
  // Podman puts a whole row into one cell, and lists the PIDs that the container sees.
  const processes = rows.map((row) => row.join(' ').trim().split(/\s+/));
  const root = processes.find(([pid]) => pid === String(hostPid)) ?? processes.find(([pid]) => pid === '1');
  const tree = root === undefined ? [] : [root];
  // The loop also visits the children that it adds.
  for (const [pid] of tree) tree.push(...processes.filter(([, parent]) => parent === pid));
  return tree.map((fields) => fields.slice(2).join(' ')).filter((command) => !command.endsWith('<defunct>'));
}

/** Returns null if the container does not run. @throws StackError */
async function readRunning({ docker, engine, undo }: Client): Promise<RunningClient | null> {
  const details = await engine.inspect(undo.container);
  if (details?.container.state !== 'running') return null;
  const { container, pid } = details;
  const call = { path: `/containers/${container.id}/top`, query: { ps_args: '-eo pid,ppid,args' }, timeoutMs };
  const table = (await getJson(docker, { ...call, operation: 'list processes' })) as { Processes?: string[][] | null };
  const commands = listOwnCommands(table.Processes ?? [], pid);
  if (commands.length === 0) return null;
  return {
    startedAt: container.startedAt,
    commands,
    readPorts: () => engine.listeningPorts({ id: container.id, pid }),
  };
}

/** Returns null if the container has only one process, whose exit the engine reports. @throws StackError */
export async function describeApplication(
  client: Client,
): Promise<Omit<SupervisedApplication, 'coversRestarts'> | null> {
  const running = await readRunning(client);
  if (running === null || running.commands.length === 1) return null;
  return { processCount: running.commands.length, ports: await running.readPorts() };
}

/** Whether a process is missing, confirmed by a closed port or a file watcher. Otherwise a job may simply have finished. */
export async function isApplicationMissing(
  { application, startedAt }: DetachUndo,
  running: RunningClient,
): Promise<boolean> {
  if (application === undefined || running.commands.length >= application.processCount) return false;
  // A container that the user has restarted may still be starting. `coversRestarts` means that paws-top restarts it.
  if (running.startedAt !== startedAt && !application.coversRestarts) return false;
  if (application.ports.length === 0) return running.commands.some((command) => fileWatcher.test(command));
  const ports = await running.readPorts();
  return application.ports.some((port) => !ports.includes(port));
}

/** Returns false if the engine cannot tell, so that no container is restarted on a guess. */
function isMissingNow(client: Client): Promise<boolean> {
  return readRunning(client)
    .then((running) => running !== null && isApplicationMissing(client.undo, running))
    .catch(fallbackOnStackError(false));
}

export async function hasApplicationExited(client: Client): Promise<boolean> {
  if (client.undo.application === undefined) return false;
  const isBack = await waitUntil(async () => !(await isMissingNow(client)), respawnWait);
  return !isBack;
}

/** Resolves with false if the signal aborts, or at once if `undo` records no application to watch. */
export async function waitForApplicationExit(client: Client, signal: AbortSignal): Promise<boolean> {
  const { application, startedAt } = client.undo;
  if (application === undefined) return false;

  // After a restart, the application is missing until it has started.
  const hasStarted = async (): Promise<boolean> => {
    const running = await readRunning(client);
    if (running === null) return false;
    if (running.startedAt === startedAt) return true;
    const ports = await running.readPorts();
    return running.commands.length >= application.processCount && ports.length >= application.ports.length;
  };
  const options = { intervalMs: watchIntervalMs, timeoutMs: Number.POSITIVE_INFINITY, signal };
  await waitUntil(() => hasStarted().catch(fallbackOnStackError(false)), options);
  return (await waitUntil(() => hasApplicationExited(client), options)) && !signal.aborted;
}
