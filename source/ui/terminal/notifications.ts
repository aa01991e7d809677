import type { Level } from '../../base/levels.ts';
import type { StackView } from '../../model/view.ts';
import type { MonitorStore } from '../../monitor/types.ts';
import { sanitizeText } from '../../text/text.ts';
import { listVerdictReasons } from '../frame/Header.tsx';
import type { Clock } from '../frame/use-view.ts';
import { wrapForMultiplexer } from '../logs/log-clipboard.ts';

/** The notification method: the terminal bell, or a desktop notification (iTerm2's OSC 9 or urxvt's OSC 777). */
export type NotificationMethod = 'bell' | 'osc9' | 'osc777';

type Env = Readonly<Record<string, string | undefined>>;

/** Verdict changes are ignored for this long after startup, while the members' first responses arrive. */
const startupGraceMs = 3_000;
/** Minimum time between notifications, so that a flapping verdict is reported once. */
const minIntervalMs = 5_000;
const maxTextLength = 120;

/**
 * Notifies the terminal of verdict changes until the returned function is called. Notifications are at least five
 * seconds apart. One that has to be delayed reports the verdict at the time it is sent.
 */
export function startVerdictNotifications(
  method: NotificationMethod,
  { store, clock, env, write }: { store: MonitorStore; clock: Clock; env: Env; write: (sequence: string) => void },
): () => void {
  let lastLevel: Level | null = null;
  let firstViewAt: number | null = null;
  let notifiedAt = -Infinity;
  let cancelDelayedCheck: (() => void) | null = null;

  function check(): void {
    const view = store.get();
    if (view === null || cancelDelayedCheck !== null) return;

    const { level } = view.report.verdict;
    const now = clock.now();
    firstViewAt ??= now;
    if (level === lastLevel) return;
    if (lastLevel === null || now - firstViewAt < startupGraceMs) {
      lastLevel = level;
      return;
    }

    const wait = notifiedAt + minIntervalMs - now;
    if (wait > 0) {
      cancelDelayedCheck = clock.after(wait, () => {
        cancelDelayedCheck = null;
        check();
      });
      return;
    }

    lastLevel = level;
    notifiedAt = now;
    write(notificationSequence(method, notificationText(view), env));
  }

  const unsubscribe = store.subscribe(check);
  check();
  return () => {
    unsubscribe();
    cancelDelayedCheck?.();
  };
}

/** Builds the notification text, with printable characters only: `paws: degraded: patroni1 is not running`. */
export function notificationText(view: StackView): string {
  const { stack, verdict } = view.report;
  const [reason] = listVerdictReasons(view, view.snapshot.at);
  const why = verdict.level === 'ok' || reason === undefined ? '' : `: ${reason.text}`;
  return sanitizeText(`${stack || 'paws-top'}: ${verdict.level}${why}`, maxTextLength);
}

/** Builds the escape sequence for a notification. Semicolons are replaced in OSC 777, where they end a field. */
export function notificationSequence(method: NotificationMethod, text: string, env: Env): string {
  if (method === 'bell') return '\x07';
  if (method === 'osc9') return wrapForMultiplexer(`\x1b]9;${text}\x07`, env);
  return wrapForMultiplexer(`\x1b]777;notify;paws-top;${text.replaceAll(';', ',')}\x07`, env);
}
