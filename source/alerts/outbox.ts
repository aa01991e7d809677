import { rename } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { toProblem } from '../base/errors.ts';
import { pause } from '../base/wait.ts';
import { readStoredJson, writePrivateFile } from '../platform/state-dir.ts';
import type { Alert } from './alert.ts';
import type { DeliveryFailure } from './http-failures.ts';
import type { AlertMessage } from './message.ts';

/** Alerts and queue share one file, so that a crash cannot leave an alert marked as sent without its queued message. */
type OutboxFile = { readonly version: 1; readonly alerts: readonly Alert[]; readonly queue: readonly AlertMessage[] };

export type AlertOutbox = {
  /** The alerts that were open when the previous process exited. */
  readonly restoredAlerts: readonly Alert[];
  update(alerts: readonly Alert[], messages: readonly AlertMessage[]): void;
  close(): Promise<void>;
};

export type AlertOutboxOptions = {
  readonly path: string;
  readonly send: (message: AlertMessage, onSent: () => void) => Promise<DeliveryFailure | null>;
  readonly log: (text: string, level: 'info' | 'warning') => void;
};

const maxQueued = 200;
/** The pause before a retry doubles up to `maxBackoff`. A receiver's Retry-After can extend it to `maxRetryAfter`. */
const pauseMs = { first: 1_000, maxBackoff: 30_000, maxRetryAfter: 300_000 };
/** A receiver that has not rejected a message within this time is assumed to have accepted it. */
const assumeAcceptedMs = 250;

/** Opens the persistent queue for one receiver. Messages are saved to disk first and then sent oldest first. */
export async function openAlertOutbox({ path, send, log }: AlertOutboxOptions): Promise<AlertOutbox> {
  let { alerts, queue } = await readOutboxFile(path, log);
  /** The message the receiver is processing. It is left out of the file, so that a crash does not send it twice. */
  let inFlight: AlertMessage | null = null;
  /** Saves run one after another. This resolves when the latest one has ended. */
  let lastSave = Promise.resolve();
  let hasLastSaveFailed = false;
  /** Resumes the sending loop, which sleeps while the queue is empty. */
  let wake = (): void => {};
  const closing = new AbortController();

  function save(): Promise<void> {
    lastSave = lastSave.then(async () => {
      const contents: OutboxFile = { version: 1, alerts, queue: queue.filter((queued) => queued !== inFlight) };
      const problem = await writePrivateFile(path, JSON.stringify(contents)).then(() => null, toProblem);
      // Keep sending from memory: alerts matter most when the disk is full.
      if (problem !== null && !hasLastSaveFailed)
        log(`cannot save the alert queue to disk: ${problem.message}`, 'warning');
      hasLastSaveFailed = problem !== null;
    });
    return lastSave;
  }

  async function attemptDelivery(message: AlertMessage): Promise<DeliveryFailure | null> {
    let timer: NodeJS.Timeout | undefined;
    // `send` calls back when the message has gone out, and resolves when the receiver has answered. If the answer is
    // slow, the message is removed from the file meanwhile. It is put back if the delivery then fails and can be retried.
    const failure = await send(message, () => {
      timer = setTimeout(() => {
        inFlight = message;
        void save();
      }, assumeAcceptedMs);
    });
    clearTimeout(timer);
    inFlight = null;
    if (failure?.isRetryable !== true) queue = queue.filter((queued) => queued !== message);
    await save();
    return failure;
  }

  function logAttempt(message: AlertMessage, failure: DeliveryFailure | null, isRetry: boolean): void {
    if (failure === null) log(`sent: ${message.title}`, 'info');
    else if (!failure.isRetryable) log(`${failure.message}; alert will not be retried: ${message.title}`, 'warning');
    else if (!isRetry) log(`${failure.message}; alerts are queued and will be retried`, 'warning');
  }

  async function sendUntilClosed(): Promise<void> {
    const { signal } = closing;
    let failures = 0;
    while (!signal.aborted) {
      const [message] = queue;
      if (message === undefined) {
        await new Promise<void>((resolve) => (wake = resolve));
        continue;
      }

      await lastSave;
      const failure = await attemptDelivery(message);
      logAttempt(message, failure, failures > 0);
      failures = failure?.isRetryable ? failures + 1 : 0;
      if (failures === 0) continue;

      const backoffMs = Math.min(pauseMs.maxBackoff, pauseMs.first * 2 ** (failures - 1));
      const retryAfterMs = Math.min(pauseMs.maxRetryAfter, failure?.retryAfterMs ?? 0);
      await pause(Math.max(backoffMs, retryAfterMs), signal);
    }
  }

  const sending = sendUntilClosed();
  return {
    restoredAlerts: alerts,
    update(openAlerts, messages) {
      const all = [...queue, ...messages];
      for (const { title } of all.slice(0, -maxQueued)) log(`the alert queue is full; dropped: ${title}`, 'warning');
      alerts = openAlerts;
      queue = all.slice(-maxQueued);
      void save();
      wake();
    },
    async close() {
      closing.abort();
      wake();
      // Give a delivery that is under way the time to be accepted, but do not let a slow receiver delay the exit.
      await Promise.race([sending, sleep(2 * assumeAcceptedMs)]);
      await lastSave;
    },
  };
}

async function readOutboxFile(path: string, log: AlertOutboxOptions['log']): Promise<Omit<OutboxFile, 'version'>> {
  const contents = readStoredJson(path) as Partial<OutboxFile> | null | undefined;
  if (contents !== undefined) {
    const { version, alerts, queue } = contents ?? {};
    // Version 0.1.0 saved its alerts without codes.
    if (version === 1 && Array.isArray(alerts) && Array.isArray(queue))
      return { alerts: alerts.map((alert) => ({ reasonCodes: [], ...alert })), queue };

    await rename(path, `${path}.unread`);
    log(`the alert queue is corrupt or was written by a newer paws-top; moved it to ${path}.unread`, 'warning');
  }
  return { alerts: [], queue: [] };
}
