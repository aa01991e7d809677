import { useEffect } from 'react';
import { type LogIntent, simpleLogIntents } from '../../keys/types.ts';
import { listErrors } from '../activity/error-list.ts';
import type { Feature, KeyHandler } from '../feature.ts';
import { splitLayers } from '../layers.ts';
import type { LogEffects } from './log-effects.ts';
import { findLogLayer, isLogIntentEnabled, reduceLogIntent } from './state-logs.ts';
import { useRedrawOnLogLines, useRedrawOnSearchResult } from './use-log-frames.ts';

const logKeyHandler: KeyHandler<LogIntent> = {
  isAvailable: ({ logs }) => logs,
  isEnabled: isLogIntentEnabled,
  reduce: reduceLogIntent,
};

const logIntents: readonly LogIntent['ui'][] = [
  ...simpleLogIntents,
  'log-hit',
  'log-error',
  'log-context',
  'log-shift',
];

/** Shows the logs of the selected service, or of all services. */
export const logsFeature: Feature = {
  keys: Object.fromEntries(logIntents.map((ui) => [ui, logKeyHandler])),
  scopes: {
    log: (_, { typing }) => (typing ? ['text', 'log', 'list', 'global'] : ['log', 'list', 'global']),
    'log-entry': () => ['entry', 'list', 'global'],
    'log-levels': () => ['dialog', 'list', 'global'],
    'log-services': () => ['dialog', 'list', 'global'],
    'log-time': () => ['text', 'dialog', 'global'],
    'log-save': () => ['text', 'dialog', 'global'],
  },
  createEffects: (context) => {
    const { dependencies, clock, pacer, redraw, state, layout, loaded } = context;
    // Null until the first log is opened, which loads the log code and creates the pipeline that reads the lines.
    let effects: LogEffects | null = null;

    // The lines for the requested time load gradually, so the jump is retried.
    const scrollToRequestedTime = (): void => {
      if (state().pendingLogTime !== null) effects?.scrollToPendingTime(layout());
    };

    const load = async (open: NonNullable<typeof dependencies.logs>): Promise<void> => {
      const [loadedLogs, { createLogEffects }] = await Promise.all([open(), import('./log-effects.ts')]);
      effects = createLogEffects({
        ...context,
        logs: loadedLogs,
        now: clock.now,
        listErrors: () => listErrors(context.model()),
      });
      loaded.current = { ...loaded.current, logs: effects.model };
    };

    return {
      load({ ui }) {
        const opensLog = ui === 'logs' || ui === 'log-jump';
        return opensLog && effects === null && dependencies.logs !== null ? load(dependencies.logs) : null;
      },
      perform(intent) {
        scrollToRequestedTime();
        return effects?.perform(intent, layout()) ?? false;
      },
      // `follow` starts and stops the streams and the search, so that they match the new state.
      adjust: (before, after) => effects?.follow(before, after) ?? after,
      useFrame({ state: drawn }) {
        const loadedLogs = loaded.current.logs?.logs ?? null;
        useEffect(scrollToRequestedTime);
        useRedrawOnLogLines(loadedLogs, splitLayers(drawn).page?.kind === 'log', clock, pacer);
        useRedrawOnSearchResult(loadedLogs, findLogLayer(state())?.filter ?? '', () => pacer.scheduleKeyFrame(redraw));
      },
    };
  },
};
