import { setTimeout as sleep } from 'node:timers/promises';
import type { App } from '../../base/app.ts';
import type { AppResult } from '../../systems/kit/drills/types.ts';
import { median } from '../words.ts';
import { type AskApp, askApp, nameOf } from './app.ts';

/** Ten times a second, whatever became of those before. */
const everyMs = 100;
const deadlineMs = 1_000;
/** A command may take its time to start: one after the other. */
const commandDeadlineMs = 5_000;
/** Where answers go on, some may be so late; a longer gap is an outage. */
const lateMs = 1_000;

export type Answer = { readonly at: number; readonly endedAt: number; readonly why: string | null };

/** Asks an application until it is stopped. Times are monotonic ms. */
export function probeApp(app: App, ask: AskApp = askApp) {
  const answers: Answer[] = [];
  const stopping = new AbortController();
  const { signal } = stopping;
  const isCommand = 'command' in app;
  const once = async (): Promise<void> => {
    const at = performance.now();
    const why = await ask(app, isCommand ? commandDeadlineMs : deadlineMs);
    if (!signal.aborted) answers.push({ at, endedAt: performance.now(), why });
  };
  const asking = async (): Promise<void> => {
    while (!signal.aborted) {
      const asked = once();
      if (isCommand) await asked;
      await sleep(everyMs, undefined, { signal }).catch(() => {});
    }
  };
  void asking();
  return {
    name: nameOf(app),
    isFound: 'found' in app,
    answers: (): readonly Answer[] => answers,
    /** How it was the last time, once it has answered; null: well. */
    trouble: (): string | null => (answers.length === 0 ? 'no answer yet' : (latest(answers)?.why ?? null)),
    stop: () => stopping.abort(),
  };
}
export type AppProbe = ReturnType<typeof probeApp>;

/** An application that has not answered by then, long after its databases, does not come back by itself. */
const mostBackMs = 60_000;

/** Waits until all of them are well, for a minute at most. */
export async function appsBack(probes: readonly AppProbe[], signal: AbortSignal): Promise<void> {
  const until = performance.now() + mostBackMs;
  while (!signal.aborted && performance.now() < until && probes.some((probe) => probe.trouble() !== null)) {
    await sleep(everyMs, undefined, { signal }).catch(() => {});
  }
}

const latest = (answers: readonly Answer[]): Answer | undefined =>
  answers.reduce<Answer | undefined>((last, one) => (last === undefined || one.at >= last.at ? one : last), undefined);

/**
 * What became of it: its longest time without a good answer, and since when it answers for good. `writableAt`: when its databases
 * took writes again; null: that is not known.
 */
export function appResult(
  { name, answers }: Pick<AppProbe, 'name' | 'answers'>,
  { injectedAt, writableAt }: { readonly injectedAt: number; readonly writableAt: number | null },
): AppResult {
  const all = answers().toSorted((a, b) => a.endedAt - b.endedAt);
  const good = all.filter(({ why }) => why === null);
  const gaps = good.flatMap(({ endedAt }, index) => {
    const from = good[index - 1]?.endedAt;
    return from === undefined || endedAt < injectedAt ? [] : [{ ms: endedAt - from, endedAt }];
  });
  const end = all.at(-1)?.endedAt ?? injectedAt;
  const isBack = good.length > 0 && end - (good.at(-1)?.endedAt ?? 0) < lateMs;
  const took = good.map((one) => one.endedAt - one.at);
  // Between two answers of a slow command there is always the time that it takes.
  const usualMs = median(took) ?? 0;
  const backAt = gaps.findLast(({ ms }) => ms > lateMs + usualMs)?.endedAt ?? null;
  const round = (ms: number): number => Math.round(ms);
  return {
    app: name,
    requests: all.length,
    failed: all.length - good.length,
    slowestMs: took.length === 0 ? null : round(took.reduce((most, ms) => Math.max(most, ms), 0)),
    outageMs: isBack && gaps.length > 0 ? round(gaps.reduce((most, { ms }) => Math.max(most, ms), 0)) : null,
    backMs: isBack ? (backAt === null ? 0 : round(backAt - injectedAt)) : null,
    ownMs: isBack && backAt !== null && writableAt !== null ? Math.max(0, round(backAt - writableAt)) : null,
    why: all.findLast(({ why }) => why !== null)?.why ?? null,
  };
}
