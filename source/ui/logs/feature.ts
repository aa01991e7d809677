import { useEffect } from 'react';
import type { Feature, Key } from '../feature.ts';
import type { LogEffects } from './log-effects.ts';
import type { LogIntent } from './log-types.ts';
import { isLogEnabled, logOf, reduceLog } from './state-logs.ts';
import { useLogFrames, useSearchAnswer } from './use-log-frames.ts';

const inLogs: Key<LogIntent> = { there: ({ logs }) => logs, enabled: isLogEnabled, reduce: reduceLog };

/** Shows the logs of the selected service, or of all services. */
export const logsFeature: Feature = {
  keys: {
    'log-hit': inLogs,
    'log-context': inLogs,
    'log-shift': inLogs,
    logs: inLogs,
    'log-jump': inLogs,
    'log-follow': inLogs,
    'log-stamps': inLogs,
    'log-wrap': inLogs,
    'log-raw': inLogs,
    'log-ansi': inLogs,
    'log-only': inLogs,
    'log-levels': inLogs,
    'log-services': inLogs,
    'log-time': inLogs,
    'log-marker': inLogs,
    'log-clear': inLogs,
    'log-mark': inLogs,
    'log-copy': inLogs,
    'log-save': inLogs,
    toggle: inLogs,
    all: inLogs,
  } satisfies Record<LogIntent['ui'], Key<LogIntent>>,
  scopes: {
    log: (_, { typing }) => (typing ? ['text', 'log', 'list', 'global'] : ['log', 'list', 'global']),
    'log-levels': () => ['dialog', 'list', 'global'],
    'log-services': () => ['dialog', 'list', 'global'],
    'log-time': () => ['text', 'dialog', 'global'],
    'log-save': () => ['text', 'dialog', 'global'],
  },
  hands: (ground) => {
    const { means, clock, pace, redraw, state, shown, loaded } = ground;
    let effects: LogEffects | null = null;
    // The lines for the requested time load gradually, so the jump is retried.
    const reachGoal = (): void => {
      if (state().logGoal !== null) effects?.reach(shown());
    };
    const load = async (open: NonNullable<typeof means.logs>): Promise<void> => {
      const [known, { logEffects }] = await Promise.all([open(), import('./log-effects.ts')]);
      effects = logEffects({ ...ground, logs: known, now: clock.now });
      loaded.current = { ...loaded.current, logs: effects.model };
    };
    return {
      load: ({ ui }) =>
        effects === null && means.logs !== null && (ui === 'logs' || ui === 'log-jump') ? load(means.logs) : null,
      perform(intent) {
        reachGoal();
        return effects?.perform(intent, shown()) ?? false;
      },
      adjust: (before, after) => effects?.follow(before, after) ?? after,
      useFrame({ shown: drawn }) {
        const known = loaded.current.logs?.logs ?? null;
        useEffect(reachGoal);
        useLogFrames(known, drawn.log !== null, clock, pace);
        useSearchAnswer(known, logOf(state())?.filter ?? '', () => pace.key(redraw));
      },
    };
  },
};
