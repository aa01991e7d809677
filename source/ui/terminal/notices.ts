import type { Store, View } from '../../monitor/types.ts';
import type { Level } from '../../stack/report.ts';
import { clean } from '../../text/text.ts';
import { reasonsOf } from '../frame/header.ts';
import type { Clock } from '../frame/use-view.ts';
import { passedOn } from '../logs/log-clipboard.ts';

/** The notification method: the terminal bell, or a desktop notification (iTerm2's OSC 9 or urxvt's OSC 777). */
export type Notify = 'bell' | 'osc9' | 'osc777';

type Env = Readonly<Record<string, string | undefined>>;

/** Verdict changes are ignored for this long after startup, while the members' first responses arrive. */
const settledMs = 3_000;
/** Minimum time between notifications, so that a flapping verdict is reported once. */
const apartMs = 5_000;
const longest = 120;

/**
 * Notifies the terminal of verdict changes until the returned function is called. It notifies immediately but at most
 * every five seconds; a delayed notification reports the verdict at that later time.
 */
export function openNotices(
  how: Notify,
  { store, clock, env, write }: { store: Store; clock: Clock; env: Env; write: (sequence: string) => void },
): () => void {
  let known: Level | null = null;
  let first: number | null = null;
  let toldAt = -Infinity;
  let cancel: (() => void) | null = null;

  function look(): void {
    const view = store.get();
    if (view === null || cancel !== null) return;
    const { level } = view.report.verdict;
    const now = clock.now();
    first ??= now;
    if (level === known) return;
    if (known === null || now - first < settledMs) {
      known = level;
      return;
    }
    const wait = toldAt + apartMs - now;
    if (wait > 0) {
      cancel = clock.after(wait, () => {
        cancel = null;
        look();
      });
      return;
    }
    known = level;
    toldAt = now;
    write(noticeSequence(how, noticeText(view), env));
  }

  const unsubscribe = store.subscribe(look);
  look();
  return () => {
    unsubscribe();
    cancel?.();
  };
}

/** Builds the notification text, with printable characters only: `paws: degraded: patroni1 is not running`. */
export function noticeText(view: View): string {
  const { stack, verdict } = view.report;
  const [reason] = reasonsOf(view, view.snapshot.at);
  const why = verdict.level === 'ok' || reason === undefined ? '' : `: ${reason.text}`;
  return clean(`${stack || 'paws-top'}: ${verdict.level}${why}`, longest);
}

/** Builds the escape sequence for a notification. Semicolons are replaced in OSC 777, where they end a field. */
export function noticeSequence(how: Notify, text: string, env: Env): string {
  if (how === 'bell') return '\x07';
  if (how === 'osc9') return passedOn(`\x1b]9;${text}\x07`, env);
  return passedOn(`\x1b]777;notify;paws-top;${text.replaceAll(';', ',')}\x07`, env);
}
