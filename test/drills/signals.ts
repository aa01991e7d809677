import type { Member } from '../../source/base/topology.ts';
import type { FailoverSignal } from '../../source/model/drills/report.ts';

/** Collects signals, and lets a test wait for one. */
export function collectSignals() {
  const signals: FailoverSignal[] = [];
  const waiting = new Set<() => void>();
  return {
    signals,
    emit: (signal: FailoverSignal): void => {
      signals.push(signal);
      for (const check of waiting) check();
    },
    /** Returns the signals as `kind source text`, oldest first. */
    lines: () => signals.map(({ kind, source, text }) => `${kind} ${source} ${text}`),
    /** Resolves with the first matching signal. On timeout, rejects with the signals received so far. */
    next: (pattern: RegExp, timeoutMs = 5_000): Promise<FailoverSignal> =>
      new Promise((resolve, reject) => {
        const check = (): void => {
          const found = signals.find(({ kind, source, text }) => pattern.test(`${kind} ${source} ${text}`));
          if (found === undefined) return;
          clearTimeout(timer);
          waiting.delete(check);
          resolve(found);
        };
        const timer = setTimeout(() => reject(new Error(`no ${pattern} among ${JSON.stringify(signals)}`)), timeoutMs);
        waiting.add(check);
        check();
      }),
  };
}

/** Returns three members of a system, at 10.0.0.1 to 10.0.0.3. */
export const threeMembersOf = (system: Member['system']): readonly Member[] =>
  [1, 2, 3].map((n) => ({
    name: `${system}${n}`,
    system,
    container: `${system}${n}`,
    aliases: [`${system}${n}`, `10.0.0.${n}`],
  }));
