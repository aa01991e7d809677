import type { Member } from '../../source/base/topology.ts';
import type { Signal } from '../../source/systems/kit/drills/types.ts';

/** Collects signals, and lets a test wait for one. */
export function collect() {
  const signals: Signal[] = [];
  const waiting = new Set<() => void>();
  return {
    signals,
    tell: (signal: Signal): void => {
      signals.push(signal);
      for (const look of waiting) look();
    },
    /** Returns the signals as `kind source text`, oldest first. */
    lines: () => signals.map(({ kind, source, text }) => `${kind} ${source} ${text}`),
    /** Resolves with the first matching signal. On timeout, rejects with the signals received so far. */
    next: (pattern: RegExp, timeoutMs = 5_000): Promise<Signal> =>
      new Promise((resolve, reject) => {
        const look = (): void => {
          const found = signals.find(({ kind, source, text }) => pattern.test(`${kind} ${source} ${text}`));
          if (found === undefined) return;
          clearTimeout(timer);
          waiting.delete(look);
          resolve(found);
        };
        const timer = setTimeout(() => reject(new Error(`no ${pattern} among ${JSON.stringify(signals)}`)), timeoutMs);
        waiting.add(look);
        look();
      }),
  };
}

/** Returns three members of a system, at 10.0.0.1 to 10.0.0.3. */
export const three = (system: Member['system']): readonly Member[] =>
  [1, 2, 3].map((n) => ({
    name: `${system}${n}`,
    system,
    container: `${system}${n}`,
    aliases: [`${system}${n}`, `10.0.0.${n}`],
  }));
