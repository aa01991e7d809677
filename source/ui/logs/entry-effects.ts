/** The keys that read an entry: to open it, to show its request or one of its values alone, or to mute a value. */
import type { KeyIntent } from '../../keys/types.ts';
import type { EntrySelector, FieldValue, LogPipeline } from '../../logs/types.ts';
import type { FeatureContext } from '../feature.ts';
import { closeTopLayer, replaceTopLayer, type ScreenLayout, toggleLayer, type UiState } from '../layers.ts';
import { openEntry } from './entry-lines.ts';
import { formatFieldValue } from './log-title.ts';
import type { LogEntryLayer, LogLayer, OpenedEntry } from './log-types.ts';
import {
  enterLogFocus,
  findLogLayer,
  moveToError,
  pauseFollowing,
  updateLogLayer,
  withLogMessage,
  withoutLogMessage,
} from './state-logs.ts';

type Context = Pick<FeatureContext, 'state' | 'setState'> & { readonly logs: LogPipeline };

/** Returns false to leave the key to the reducer. */
export function performEntryIntent(context: Context, intent: KeyIntent, layout: ScreenLayout): boolean {
  const state = withoutLogMessage(context.state());
  const top = state.layers.at(-1);
  let next: UiState | null = null;
  if (top?.kind === 'log') next = performInLog(context, state, top, intent, layout);
  if (top?.kind === 'log-entry') next = performInEntry(context, state, top, intent, layout);
  if (next !== null) context.setState(next);
  return next !== null;
}

function performInLog(
  context: Context,
  state: UiState,
  log: LogLayer,
  { ui }: KeyIntent,
  layout: ScreenLayout,
): UiState | null {
  const { logs } = context;
  if (ui === 'log-unmute') {
    if (logs.muted.criterion === null)
      return withLogMessage(state, 'nothing is muted; open an entry and press m to mute');
    changeMutes(context, []);
    return withLogMessage(state, 'removed all mutes');
  }
  if (ui !== 'log-open' && ui !== 'log-request') return null;

  // A step of 0 yields the shown line at the cursor, or the newest line in follow mode.
  const line = layout.log?.step(log.cursor, 0) ?? null;
  if (line === null) return state;
  const entry = openEntry(logs, line);
  if (ui === 'log-request')
    return showRequest(state, entry) ?? withLogMessage(state, `${noRequestId}; press Enter to choose a field`);
  return toggleLayer(pauseFollowing(state, layout.log), { kind: 'log-entry', entry, index: 0 });
}

const noRequestId = 'this entry has no request id';

function showRequest(state: UiState, { requestIds: ids, source, id }: OpenedEntry): UiState | null {
  const selector: EntrySelector = { kind: 'request', ids, source };
  return ids.length === 0 ? null : enterLogFocus(state, { selector, from: id });
}

function performInEntry(
  context: Context,
  state: UiState,
  layer: LogEntryLayer,
  intent: KeyIntent,
  layout: ScreenLayout,
): UiState | null {
  const { entry, index } = layer;
  if (intent.ui === 'log-error') return openNextError(context.logs, state, intent.by, layout);
  if (intent.ui === 'log-request')
    return (
      showRequest(closeTopLayer(state), entry) ??
      withLogMessage(state, `${noRequestId}; select a field and press Enter`)
    );
  if (intent.ui !== 'log-field' && intent.ui !== 'log-mute') return null;

  const value = entry.lines[layout.entryLineOfRow?.[index] ?? -1]?.value;
  if (value === undefined) return withLogMessage(state, 'select the message or a field first');
  if (intent.ui === 'log-field')
    return enterLogFocus(closeTopLayer(state), { selector: { kind: 'field', ...value }, from: entry.id });

  const others = (context.logs.muted.criterion ?? []).filter(
    (mute) => mute.name !== value.name || mute.value !== value.value,
  );
  changeMutes(context, [...others, value]);
  const unfocused = updateLogLayer(closeTopLayer(state), { focus: null });
  return withLogMessage(unfocused, `muted ${formatFieldValue(value)}, except for errors`);
}

function openNextError(logs: LogPipeline, state: UiState, by: 1 | -1, layout: ScreenLayout): UiState {
  const log = findLogLayer(state);
  const moved = log === null ? state : moveToError(state, log, by, layout.log);
  const cursor = findLogLayer(moved)?.cursor ?? null;
  if (cursor === null || cursor === log?.cursor) return moved;
  return replaceTopLayer(moved, { kind: 'log-entry', entry: openEntry(logs, cursor), index: 0 });
}

function changeMutes({ logs, state, setState }: Context, mutes: readonly FieldValue[]): void {
  logs.setMutes(mutes).catch((error: unknown) => {
    const reason = error instanceof Error ? error.message : String(error);
    setState(withLogMessage(state(), `the change of the mutes lasts only until you quit: ${reason}`));
  });
}
