import type { Told } from '../base/events.ts';
import type { Report } from '../stack/report.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { figureKinds, figures } from './figures.ts';

/** Rounds follow each other so fast while it matters when something happens, ms. */
const everyMs = 150;
/** For so long after the last sign of trouble, unless all is well before. */
const attentiveMs = 60_000;
/** All is well for so long: nothing more is to come. */
const calmMs = 2_000;
/** What breaks again and again is watched closely for two minutes, then for a tenth of the time. */
const budgetMs = 120_000;
const refill = 0.1;
const leastMs = 5_000;
/** Writes are about to go on after an election, which is worth a look beyond the budget: so long, and at most so often. */
const election = { forMs: 1_500, everyMs: 7_500 };

/** How often to ask: more often for a while when something has just gone wrong, so that its end is timed well. */
export type Attention = {
  /** Something has happened that may change the stack. */
  wake(at: number, elected?: boolean): void;
  /** What is seen now. Wakes where a verdict has changed. */
  look(report: Report, at: number): void;
  /** ms until the next round. */
  next(at: number, usualMs: number): number;
};

/** All times are monotonic, ms. */
export function createAttention(): Attention {
  let until = Number.NEGATIVE_INFINITY;
  let budget = budgetMs;
  let countedAt: number | null = null;
  let verdicts: string | null = null;
  let wellSince: number | null = null;
  let electedAt = Number.NEGATIVE_INFINITY;

  const isAwake = (at: number): boolean => (at < until && budget > 0) || at - electedAt < election.forMs;

  function count(at: number): void {
    const passed = at - (countedAt ?? at);
    const spent = Math.min(passed, Math.max(0, until - (countedAt ?? at)));
    budget = Math.min(budgetMs, Math.max(0, budget - spent) + passed * refill);
    countedAt = at;
    if (budget < everyMs) until = at; // until something else happens
  }

  function wake(at: number, elected = false): void {
    count(at);
    if (elected && at - electedAt >= election.everyMs) electedAt = at;
    wellSince = null;
    if (budget >= leastMs) until = at + attentiveMs;
  }

  return {
    wake,
    look(report, at) {
      count(at);
      const now = [report.verdict.level, ...systemNames.map((system) => report[system]?.verdict ?? '')].join(' ');
      const changed = verdicts !== null && verdicts !== now;
      verdicts = now;
      if (changed) wake(at);
      if (report.verdict.level !== 'ok') {
        wellSince = null;
        return;
      }
      wellSince ??= at;
      if (at - wellSince >= calmMs) until = Math.min(until, at);
    },
    next: (at, usualMs) => (isAwake(at) ? Math.min(everyMs, usualMs) : usualMs),
  };
}

/** What is another one each time somebody looks: every figure, and what only counts up. */
const measured: ReadonlySet<string> = new Set([
  ...['at', 'ageMs', 'uptimeMs', 'unwrittenMs'],
  ...figureKinds.flatMap((kind) => figures[kind].map(({ field }) => field)),
  ...Object.values<System>(systems).flatMap(({ counters = [] }) => counters),
]);

/** A report without what is measured: two of which that are equal have nothing new to show before the usual time. */
export const shapeOf = (report: Report): string =>
  JSON.stringify(report, (key, value: unknown) => (measured.has(key) ? undefined : value));

/** What is told by itself, and may be the beginning of more. */
export const isAlarming = ({ mark, level }: Told): boolean =>
  mark !== undefined || level === 'bad' || level === 'warning';
