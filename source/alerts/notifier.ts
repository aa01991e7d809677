import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Lock, tryLock } from '../drills/journal/lock.ts';
import { keepingIn, stackDir, stateDir } from '../engine/state-dir.ts';
import { isSettled } from '../monitor/settled.ts';
import type { Store } from '../monitor/types.ts';
import { type Alert, alertsAfter, resumed } from './alert.ts';
import { deliver } from './deliver.ts';
import { messageOf } from './message.ts';
import { type OutboxOptions, openOutbox } from './outbox.ts';
import type { Receiver } from './receivers.ts';

export type NotifierOptions = Pick<OutboxOptions, 'say'> & {
  readonly store: Store;
  readonly env: NodeJS.ProcessEnv;
  /** null means the auto-discovered project. */
  readonly project: string | null;
  readonly cluster: string | null;
  readonly signal: AbortSignal;
};

const outboxName = 'outbox.json';
const deadlineMs = 30_000;
const lookMs = 1_000;
/** Grace period after startup: on a busy machine the first responses are slow even though the stack is healthy. */
const firstAnswersMs = 10_000;
/** Open alerts are saved to disk at least this often; a change of level is saved immediately. */
const keepMs = 5_000;

/**
 * Sends incident alerts to one receiver until aborted. If several processes share a receiver, one sends and another
 * takes over when it exits. @throws StackError `precondition` if the state directory is not writable
 */
export async function notify(receiver: Receiver, options: NotifierOptions): Promise<void> {
  const { store, env, say, signal } = options;
  const turn = await awaitTurn(receiver, options);
  if (turn === null) return;
  const outbox = await openOutbox({
    path: join(turn.folder, outboxName),
    send: (message, onHanded) => deliver(receiver, message, { env, deadlineMs, onHanded }),
    say,
  });
  let alerts: readonly Alert[] | null = null;
  let keptAt = 0;
  const begun = performance.now();
  const look = (): void => {
    const view = store.get();
    if (!isSettled(view)) return;
    const isUnsure = view.report.verdict.reasons.some(({ level }) => level === 'unknown');
    if (alerts === null && isUnsure && performance.now() - begun < firstAnswersMs) return;
    const now = view.snapshot.at;
    const before = alerts ?? outbox.left.map((alert) => resumed(alert, now));
    const next = alertsAfter(before, view, now);
    alerts = next.alerts;
    const isStale = alerts.length > 0 && Math.abs(now - keptAt) >= keepMs;
    if (next.news.length === 0 && !isStale && gistOf(before) === gistOf(alerts)) return;
    keptAt = now;
    outbox.keep(
      alerts,
      next.news.map((news) => messageOf(news, turn.stack)),
    );
  };
  const unsubscribe = store.subscribe(look);
  look();
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  unsubscribe();
  await outbox.close();
  await turn.lock.release();
}

const gistOf = (alerts: readonly Alert[]): string =>
  JSON.stringify(alerts.map(({ level, cause, outages }) => [level, cause, outages]));

/** Waits for the lock that makes this process the receiver's only sender. Returns null if aborted first. */
async function awaitTurn(
  receiver: Receiver,
  { store, env, project, cluster, say, signal }: NotifierOptions,
): Promise<{ readonly stack: string; readonly folder: string; readonly lock: Lock } | null> {
  const where = receiver.kind === 'command' ? receiver.command : receiver.url;
  const key = createHash('sha256').update(`${cluster} ${where}`).digest('hex').slice(0, 16);
  let isSaid = false;
  while (!signal.aborted) {
    const stack = project ?? store.get()?.snapshot.stack ?? '';
    if (stack !== '') {
      const under = (root: typeof stateDir) =>
        join(root(env, encodeURIComponent(stack)), 'alerts', `${receiver.kind}-${key}`);
      const folder = under(stackDir);
      const lock = await keepingIn(folder, () => tryLock(join(folder, 'lock')));
      if ('release' in lock) {
        await adoptLegacyQueue(under(stateDir), folder);
        return { stack, folder, lock };
      }
      if (!isSaid) say(`process ${lock.heldBy.pid} notifies it already; this one takes over when that ends`, 'info');
      isSaid = true;
    }
    await sleep(lookMs, undefined, { signal }).catch(() => {}); // aborted
  }
  return null;
}

/** Migrates the queue that version 0.1.0 shared among all engines. The first notifier takes it, to avoid duplicates. */
async function adoptLegacyQueue(legacy: string, folder: string): Promise<void> {
  const [from, to] = [join(legacy, outboxName), join(folder, outboxName)];
  if (!existsSync(from) || existsSync(to)) return;
  const lock = await tryLock(join(legacy, 'lock'));
  if ('heldBy' in lock) return; // an older paws-top is still sending from it
  try {
    if (existsSync(from)) await rename(from, to);
  } finally {
    await lock.release();
  }
}
