import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { type FileLock, tryLock } from '../base/process/lock.ts';
import { pause } from '../base/wait.ts';
import { isFirstPollComplete } from '../monitor/store.ts';
import type { MonitorStore } from '../monitor/types.ts';
import { projectStateDir, stackStateDir, writeInStateDir } from '../platform/state-dir.ts';
import { type Alert, adjustAlertForMonitoringGap, updateAlerts } from './alert.ts';
import { deliverAlert } from './deliver.ts';
import { toAlertMessage } from './message.ts';
import { type AlertOutboxOptions, openAlertOutbox } from './outbox.ts';
import type { AlertReceiver } from './receivers.ts';

export type NotifierOptions = Pick<AlertOutboxOptions, 'log'> & {
  readonly store: MonitorStore;
  readonly env: NodeJS.ProcessEnv;
  /** The project name; null if the project is discovered automatically. */
  readonly project: string | null;
  readonly cluster: string | null;
  readonly signal: AbortSignal;
};

const outboxName = 'outbox.json';
const deliveryTimeoutMs = 30_000;
const lockRetryMs = 1_000;
/** Grace period after startup: on a busy machine the first responses are slow even though the stack is healthy. */
const startupGraceMs = 10_000;
/** Open alerts are saved to disk at least this often; a change of level, cause or outage is saved immediately. */
const saveIntervalMs = 5_000;

/**
 * Sends incident alerts to one receiver until aborted. If several processes share a receiver, one sends and another
 * takes over when it exits. @throws StackError `precondition` if the state directory is not writable
 */
export async function runAlertNotifier(receiver: AlertReceiver, options: NotifierOptions): Promise<void> {
  const { store, env, log, signal } = options;
  const sender = await acquireSenderLock(receiver, options);
  if (sender === null) return;

  const outbox = await openAlertOutbox({
    path: join(sender.folder, outboxName),
    send: (message, onSent) => deliverAlert(receiver, message, { env, timeoutMs: deliveryTimeoutMs, onSent }),
    log,
  });
  // Null until the first evaluation, which continues the alerts that the previous process saved.
  let alerts: readonly Alert[] | null = null;
  let savedAt = 0;
  const startedAt = performance.now();

  const evaluate = (): void => {
    const view = store.get();
    if (!isFirstPollComplete(view)) return;

    const hasUnknown = view.report.verdict.reasons.some(({ level }) => level === 'unknown');
    if (alerts === null && hasUnknown && performance.now() - startedAt < startupGraceMs) return;

    const now = view.snapshot.at;
    const before = alerts ?? outbox.restoredAlerts.map((alert) => adjustAlertForMonitoringGap(alert, now));
    const next = updateAlerts(before, view, now);
    alerts = next.alerts;

    const isSaveDue = alerts.length > 0 && Math.abs(now - savedAt) >= saveIntervalMs;
    if (next.notifications.length === 0 && !isSaveDue && fingerprint(before) === fingerprint(alerts)) return;

    savedAt = now;
    const messages = next.notifications.map((notification) => toAlertMessage(notification, sender.stack));
    outbox.update(alerts, messages);
  };

  const unsubscribe = store.subscribe(evaluate);
  evaluate();
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  unsubscribe();
  await outbox.close();
  await sender.lock.release();
}

/** Summarizes the fields whose change must be saved at once. */
const fingerprint = (alerts: readonly Alert[]): string =>
  JSON.stringify(alerts.map(({ level, cause, outages }) => [level, cause, outages]));

/** Waits for the lock that makes this process the receiver's only sender. Returns null if aborted first. */
async function acquireSenderLock(
  receiver: AlertReceiver,
  { store, env, project, cluster, log, signal }: NotifierOptions,
): Promise<{ readonly stack: string; readonly folder: string; readonly lock: FileLock } | null> {
  const destination = receiver.kind === 'command' ? receiver.command : receiver.url;
  const key = createHash('sha256').update(`${cluster} ${destination}`).digest('hex').slice(0, 16);
  let hasLoggedWait = false;
  while (!signal.aborted) {
    // The lock is in the stack's folder, so wait while the name is empty, which means that no stack is found yet.
    const stack = project ?? store.get()?.snapshot.stack ?? '';
    if (stack !== '') {
      const encodedStack = encodeURIComponent(stack);
      const subfolder = join('alerts', `${receiver.kind}-${key}`);
      const folder = join(stackStateDir(env, encodedStack), subfolder);
      const lock = await writeInStateDir(folder, () => tryLock(join(folder, 'lock')));
      // `tryLock` returns either the lock, or the process that holds it.
      if ('release' in lock) {
        await adoptSharedQueue(join(projectStateDir(env, encodedStack), subfolder), folder);
        return { stack, folder, lock };
      }

      const text = `process ${lock.heldBy.pid} is already sending these alerts; this process will take over when that one exits`;
      if (!hasLoggedWait) log(text, 'info');
      hasLoggedWait = true;
    }
    await pause(lockRetryMs, signal);
  }
  return null;
}

/** Takes over the queue that version 0.1.0 shared among all container engines. It is moved, so that nothing is sent twice. */
async function adoptSharedQueue(shared: string, folder: string): Promise<void> {
  const to = join(folder, outboxName);
  if (existsSync(to)) return;
  await rename(join(shared, outboxName), to).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
}
