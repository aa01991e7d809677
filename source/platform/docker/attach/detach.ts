/** Removes a relay (a proxy that injects faults) and its firewall rules from a client's container. */
import type Docker from 'dockerode';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { pause, pollUntilTrue, retryOnce } from '../../../base/wait.ts';
import { transactionGraceMs } from '../../attach/attacher.ts';
import { clearRelayRulesScript } from '../../attach/rules.ts';
import type { ContainerDetails } from '../../container.ts';
import type { DetachUndo } from '../../faults/undo-steps.ts';
import type { ContainerPlatform } from '../../platform.ts';
import { removeHelper } from '../control.ts';
import { undoEngineFault } from '../faults/undo.ts';
import { hasApplicationExited } from './application.ts';
import { attachmentLabel, helperNameOf, relayImage } from './helper.ts';

/** The stop timeout of the relay's helper container: long enough for open transactions to end. */
const helperGraceS = transactionGraceMs / 1_000 + 2;
/** How long to wait for a client to crash after its connections were closed. */
const crashWaitMs = 700;
/** The stop timeout for restarting a client. A shell as PID 1 ignores SIGTERM, and the default of 10 s would delay Ctrl+C. */
const supervisorGraceS = 3;
/** 128 plus SIGKILL or SIGTERM. */
const signalExitCodes = [137, 143];

/** Stops and removes the helper container. Returns false, and does nothing, if it now runs a different relay. */
export async function endHelper(docker: Docker, engine: ContainerPlatform, undo: DetachUndo): Promise<boolean> {
  const helper = await retryOnce(() => engine.inspect(helperNameOf(undo.container)));
  if (helper === null) return true;
  if (helper.labels[attachmentLabel] !== undo.attachment) return false;

  const { id } = helper.container;
  // The engine may be removing it already, which Podman reports as an internal error. Only the outcome counts.
  await engine.control.stop(id, helperGraceS).catch(fallbackOnStackError(null));
  await removeHelper(docker, `/containers/${id}`).catch(fallbackOnStackError(null));
  const options = { intervalMs: 50, timeoutMs: 10_000, what: "the relay's container is removed" };
  await pollUntilTrue(async () => (await engine.inspect(id).catch(fallbackOnStackError(undefined))) === null, options);
  return true;
}

/** Returns what was done. Safe to repeat. @throws StackError unless the rules are verified to be gone */
export async function detach(
  docker: Docker,
  engine: ContainerPlatform,
  undo: DetachUndo,
  project: string,
): Promise<string> {
  const { container, name } = undo;
  if (!(await endHelper(docker, engine, undo))) return `${name} is attached to another relay by now`;
  await Promise.all([clearRules(engine, undo, project), pause(crashWaitMs)]);

  if (await hasApplicationExited({ docker, engine, undo })) {
    await engine.control.restart(container, supervisorGraceS);
    return `detached from ${name}, and restarted it, because its application had exited`;
  }

  const client = await engine.inspect(container);
  if (client === null || !(await hasCrashed(engine, client, undo))) return `detached from ${name}`;
  await undoEngineFault({ op: 'start', container, name }, { platform: engine, project });
  return `detached from ${name}, and started it again, because it had exited with code ${client.container.exitCode}`;
}

/** Removes the relay's firewall rules. A failure does not count if the client has stopped or restarted meanwhile. */
async function clearRules(engine: ContainerPlatform, { container, name }: DetachUndo, project: string): Promise<void> {
  const readStart = async () => (await engine.inspect(container))?.container.startedAt ?? null;
  // The rules end with the network namespace, when the container stops.
  const startedAt = await readStart();
  if (startedAt === null) return;

  try {
    const helper = { image: relayImage, argv: ['sh', '-c', clearRelayRulesScript], project };
    const { exitCode, output } = await engine.control.runSidecar(container, helper);
    const why = output.trim().replaceAll('\n', '; ') || `exit code ${exitCode}`;
    if (exitCode !== 0)
      throw new StackError('rejected.network-undo', `cannot remove the relay's rules from ${name}: ${why}`);
  } catch (error) {
    // The engine reports an exit a moment after the namespace has gone.
    await pause(crashWaitMs);
    if ((await readStart()) === startedAt) throw error;
  }
}

/** Whether the client exited with an error by itself. A finished job or a requested stop is not a crash. */
async function hasCrashed(engine: ContainerPlatform, { container }: ContainerDetails, { startedAt }: DetachUndo) {
  const { id, state, exitCode } = container;
  if (state !== 'exited' || !exitCode || signalExitCodes.includes(exitCode)) return false;

  const skew = await engine.skew();
  const events = await engine.pastEvents(startedAt, Date.now() + skew.ms);
  const types = events.filter(({ containerId }) => containerId === id).map(({ type }) => type);
  return types.includes('exited') && !types.includes('signalled') && !types.includes('stopped');
}
