import { StackError } from '../../base/errors.ts';
import type { Reading } from '../../logs/follow/following.ts';
import { isSelected } from '../../logs/source-names.ts';

/** Reports each engine or log error once, however often reading is retried. */
export type Trouble = {
  /** Reports a reader's errors whenever its state changes. Only these services count for the timeout. */
  watch(reading: Reading, services: readonly string[] | null): void;
  /** Rejects with StackError `no-engine` if a one-off read makes no progress for too long. Never rejects when following. */
  readonly givenUp: Promise<never>;
  stop(): void;
};

/** How long the engine may be unreachable before a one-off read gives up. */
const mostAwayMs = 10_000;

export function createTrouble(say: (line: string) => void, follow: boolean): Trouble {
  const over = Promise.withResolvers<never>();
  over.promise.catch(() => {}); // avoids an unhandled rejection if no caller awaits it
  let told: string | null = null;
  let giveUp: NodeJS.Timeout | null = null;

  /** Whether a lost source could still deliver lines. Sources that the engine refuses never will, so they do not count. */
  function isStuck({ sources, refuses, trouble }: Reading, services: readonly string[] | null): boolean {
    const wanted = sources.filter(({ source }) => isSelected(source, services));
    if (wanted.length === 0) return trouble !== null;
    return wanted.some(({ source, state }) => state === 'lost' && !refuses(source.index));
  }

  function look(reading: Reading, services: readonly string[] | null): void {
    if (follow || !isStuck(reading, services)) {
      if (giveUp !== null) clearTimeout(giveUp);
      giveUp = null;
    } else {
      giveUp ??= setTimeout(() => {
        over.reject(new StackError('no-engine', reading.trouble ?? 'the engine does not answer'));
      }, mostAwayMs);
    }
  }

  return {
    watch(reading, services) {
      let trouble: string | null = null;
      reading.subscribe(() => {
        look(reading, services);
        if (reading.trouble === trouble) return;
        trouble = reading.trouble;
        if (trouble === told) return;
        told = trouble;
        say(told ?? 'all logs can be read again');
      });
    },
    givenUp: over.promise,
    stop() {
      if (giveUp !== null) clearTimeout(giveUp);
    },
  };
}
