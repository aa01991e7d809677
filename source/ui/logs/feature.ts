import { useEffect } from 'react';
import type { Feature, KeyHandler } from '../feature.ts';
import type { LogEffects } from './log-effects.ts';
import type { LogIntent } from './log-types.ts';
import { isLogEnabled, logOf, reduceLog } from './state-logs.ts';
import { useLogFrames, useRedrawOnSearchResult } from './use-log-frames.ts';

const logKeyHandler: KeyHandler<LogIntent> = { there: ({ logs }) => logs, enabled: isLogEnabled, reduce: reduceLog };

/** Shows the logs of the selected service, or of all services. */
export const logsFeature: Feature = {
  keys: {
    'log-hit': logKeyHandler,
    'log-context': logKeyHandler,
    'log-shift': logKeyHandler,
    logs: logKeyHandler,
    'log-jump': logKeyHandler,
    'log-follow': logKeyHandler,
    'log-stamps': logKeyHandler,
    'log-wrap': logKeyHandler,
    'log-raw': logKeyHandler,
    'log-ansi': logKeyHandler,
    'log-only': logKeyHandler,
    'log-levels': logKeyHandler,
    'log-services': logKeyHandler,
    'log-time': logKeyHandler,
    'log-marker': logKeyHandler,
    'log-clear': logKeyHandler,
    'log-mark': logKeyHandler,
    'log-copy': logKeyHandler,
    'log-save': logKeyHandler,
    toggle: logKeyHandler,
    all: logKeyHandler,
  } satisfies Record<LogIntent['ui'], KeyHandler<LogIntent>>,
  scopes: {
    log: (_, { typing }) => (typing ? ['text', 'log', 'list', 'global'] : ['log', 'list', 'global']),
    'log-levels': () => ['dialog', 'list', 'global'],
    'log-services': () => ['dialog', 'list', 'global'],
    'log-time': () => ['text', 'dialog', 'global'],
    'log-save': () => ['text', 'dialog', 'global'],
  },
  hands: (context) => {
    const { means, clock, pace, redraw, state, shown, loaded } = context;
    let effects: LogEffects | null = null;
    // The lines for the requested time load gradually, so the jump is retried.
    const scrollToRequestedTime = (): void => {
      if (state().logGoal !== null) effects?.reach(shown());
    };
    const load = async (open: NonNullable<typeof means.logs>): Promise<void> => {
      const [loadedLogs, { logEffects }] = await Promise.all([open(), import('./log-effects.ts')]);
      effects = logEffects({ ...context, logs: loadedLogs, now: clock.now });
      loaded.current = { ...loaded.current, logs: effects.model };
    };
    return {
      load: ({ ui }) =>
        effects === null && means.logs !== null && (ui === 'logs' || ui === 'log-jump') ? load(means.logs) : null,
      perform(intent) {
        scrollToRequestedTime();
        return effects?.perform(intent, shown()) ?? false;
      },
      adjust: (before, after) => effects?.follow(before, after) ?? after,
      useFrame({ shown: drawn }) {
        const loadedLogs = loaded.current.logs?.logs ?? null;
        useEffect(scrollToRequestedTime);
        useLogFrames(loadedLogs, drawn.log !== null, clock, pace);
        useRedrawOnSearchResult(loadedLogs, logOf(state())?.filter ?? '', () => pace.key(redraw));
      },
    };
  },
};
