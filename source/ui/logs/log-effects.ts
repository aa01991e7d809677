import { homedir, tmpdir } from 'node:os';
import { logIgnoredError } from '../../base/debug.ts';
import { formatBytes, formatCount, formatTimeOfDay, plural } from '../../base/format.ts';
import type { KeyIntent } from '../../keys/types.ts';
import { stripEscapeSequences } from '../../logs/ansi.ts';
import { isLogSourceSelected } from '../../logs/source-names.ts';
import { parseTimeInput } from '../../logs/time-input.ts';
import type { LogLineId, LogPipeline } from '../../logs/types.ts';
import type { ListedError } from '../../systems/contract/pane.ts';
import type { FeatureContext } from '../feature.ts';
import { closeTopLayer, type ScreenLayout, type UiState } from '../layers.ts';
import { listStackChanges } from '../overview/timeline.ts';
import { performEntryIntent } from './entry-effects.ts';
import { formatEntryLines } from './entry-lines.ts';
import { createLogsModel } from './LogView.tsx';
import { fitToClipboard, setClipboard } from './log-clipboard.ts';
import { defaultLogFilePath, describeSaveError, resolveTypedPath, saveLogLines, snapshotLogLines } from './log-save.ts';
import type { LogLayout } from './log-types.ts';
import { selectedEventTime, selectedLogTarget, selectNearestEvent } from './state-log-target.ts';
import {
  findLogLayer,
  isSameLogLine,
  listShownServices,
  moveToLogLine,
  openLogLayer,
  openLogSavePrompt,
  reduceLogIntent,
  resumeFollowing,
  showLogPromptError,
  updateLogLayer,
  withLogMessage,
  withoutLogMessage,
} from './state-logs.ts';

type LogEffectsContext = Pick<FeatureContext, 'view' | 'state' | 'setState' | 'write' | 'env'> & {
  readonly logs: LogPipeline;
  readonly listErrors?: () => readonly ListedError[];
  /** Returns the current time (epoch ms). */
  readonly now: () => number;
  /** The directory that relative file paths are resolved against. */
  readonly folder?: () => string;
};

/** Returns the working directory. If that has been deleted, returns the temporary directory. */
function currentFolder(): string {
  try {
    return process.cwd();
  } catch (error) {
    logIgnoredError('read the current directory', error);
    return tmpdir();
  }
}

export type LogEffects = ReturnType<typeof createLogEffects>;

/** Side effects of the log keys. The reducer handles their effect on the screen. */
export function createLogEffects(context: LogEffectsContext) {
  return {
    model: createLogsModel(context.logs),
    perform: (intent: KeyIntent, layout: ScreenLayout): boolean => perform(context, intent, layout),
    follow: (before: UiState, after: UiState): UiState => syncStreamsAndSearch(context.logs, before, after),
    scrollToPendingTime: (layout: ScreenLayout): void => scrollToPendingTime(context, layout),
  };
}

/** Handles a key that has side effects. Returns false to leave the key to the reducer. */
function perform(context: LogEffectsContext, intent: KeyIntent, layout: ScreenLayout): boolean {
  const { logs, view, state, setState, now, folder = currentFolder } = context;
  const top = state().layers.at(-1);

  switch (intent.ui) {
    case 'logs': {
      if (top?.kind === 'log') {
        setState(closeTopLayer(state()));
      } else {
        const { services, at } = selectedLogTarget(state(), layout, view(), context.listErrors?.());
        setState(openLogLayer(state(), services, at));
      }
      return true;
    }
    case 'log-jump':
      jumpBetweenLogAndEvent(context, layout);
      return true;
    case 'log-hit': {
      // The reducer moves to the next match. During a search, its "no match" may be premature, so a remark is added.
      const search = logs.finder.state;
      if (search === null || search.caughtUp) return false;
      const next = reduceLogIntent(withoutLogMessage(state()), intent, layout);
      const message = findLogLayer(next)?.message ?? null;
      setState(message === null ? next : withLogMessage(next, `${message} (still searching)`));
      return true;
    }
    case 'log-levels':
      // Start computing the lines' levels in the background. The reducer opens the menu.
      logs.findLevels();
      return false;
    case 'log-marker':
      logs.mark(`marker ${formatTimeOfDay(now(), true)}`);
      showMessage(context, 'marker added after the newest line');
      return true;
    case 'log-clear':
      logs.buffer.clear();
      setState(updateLogLayer(resumeFollowing(state()), { marked: [], focus: null, message: 'log cleared' }));
      return true;
    case 'log-copy':
      copy(context, layout);
      return true;
    case 'log-save':
      setState(openLogSavePrompt(state(), defaultLogFilePath(now(), folder(), tmpdir())));
      return true;
    case 'accept':
      if (top?.kind === 'log-save') save(context, layout, top.typed);
      else if (top?.kind === 'log-time') goToTypedTime(context, layout, top.typed);
      else return false;
      return true;
    default:
      return performEntryIntent(context, intent, layout);
  }
}

/**
 * Reacts to a state change: streams only the visible services (none while the log is closed) and keeps the search
 * in sync with the typed text. Returns the state to store.
 */
function syncStreamsAndSearch(logs: LogPipeline, before: UiState, after: UiState): UiState {
  const previousLog = findLogLayer(before);
  const currentLog = findLogLayer(after);
  if (previousLog === currentLog) return after;
  if (currentLog === null) {
    logs.follower.select([]);
    logs.finder.search(null);
    logs.focused.set(null);
    return { ...after, pendingLogTime: null };
  }

  const services = listShownServices(currentLog);
  if (previousLog === null || String(listShownServices(previousLog)) !== String(services))
    logs.follower.select(services);
  const { focus } = currentLog;
  if ((previousLog?.focus ?? null) !== focus) logs.focused.set(focus?.selector ?? null, focus?.from);
  if ((previousLog?.filter ?? '') !== currentLog.filter)
    logs.finder.search(currentLog.filter === '' ? null : currentLog.filter);

  // The cursor is null while the log follows new lines. `pausedAt` is a line count, from which new lines are counted.
  const hasJustPaused = currentLog.cursor !== null && (previousLog === null || previousLog.cursor === null);
  return hasJustPaused ? updateLogLayer(after, { pausedAt: logs.buffer.counts.added }) : after;
}

/** Scrolls the log to `pendingLogTime` as its lines load. Call this repeatedly while that time is set. */
function scrollToPendingTime({ logs, state, setState }: LogEffectsContext, layout: ScreenLayout): void {
  const targetTime = state().pendingLogTime;
  const log = findLogLayer(state());
  if (targetTime === null || log === null || layout.log === null) return;

  const line = layout.log.at(targetTime);
  // Until the backlog has been read, older lines may still arrive.
  const isBacklogRead = hasReadBacklog(logs, log.services);
  if (line === null) {
    if (isBacklogRead) setState({ ...state(), pendingLogTime: null });
    return;
  }

  const needsMove = log.cursor === null || !isSameLogLine(log.cursor, line);
  if (!needsMove && !isBacklogRead) return;

  const moved = needsMove ? moveToLogLine(state(), line, layout.log) : state();
  // The title counts the lines that arrive after `pausedAt` as new. The lines of the backlog are not.
  const pausedAt = logs.buffer.counts.added;
  const message = isBacklogRead ? startsLaterMessage(layout.log, targetTime) : null;
  const next = updateLogLayer(moved, { pausedAt, message });
  setState(isBacklogRead ? { ...next, pendingLogTime: null } : next);
}

/** Whether the services' earlier lines have all been read: a stream has reached the present, and none is behind. */
function hasReadBacklog(logs: LogPipeline, services: readonly string[] | null): boolean {
  const states = logs.follower.sources
    .filter(({ source }) => isLogSourceSelected(source, services))
    .map(({ state }) => state);
  return states.includes('following') && !states.includes('reading');
}

function showMessage({ state, setState }: LogEffectsContext, text: string): void {
  setState(withLogMessage(state(), text));
}

/** Returns the slots of all lines of the entries that these lines belong to. */
const listEntrySlots = ({ buffer }: LogPipeline, lines: readonly LogLineId[]): readonly number[] =>
  [...new Set(lines.map(({ slot }) => buffer.head(slot)))].flatMap(buffer.entrySlots);

/** Returns the marked lines that are still in the buffer, in log order. Null if no line is marked. */
function markedLines({ logs, state }: LogEffectsContext): readonly LogLineId[] | null {
  const marked = findLogLayer(state())?.marked ?? [];
  if (marked.length === 0) return null;

  return marked
    .map((id) => ({ id, position: logs.buffer.positionOf(id) }))
    .filter((line): line is { id: LogLineId; position: number } => line.position !== null)
    .sort((a, b) => a.position - b.position)
    .map(({ id }) => id);
}

function noLinesMessage(state: UiState, verb: string): string {
  const hasMarks = (findLogLayer(state)?.marked.length ?? 0) > 0;
  return hasMarks ? 'the marked lines are no longer in the buffer' : `no lines to ${verb}`;
}

/** Lines are copied and saved as they are shown: masked, except in raw mode. `remark` says so in the message. */
function chooseMasking({ logs, state }: LogEffectsContext) {
  return state().logDisplay.raw
    ? { mask: (line: string) => line, remark: ', not masked' }
    : { mask: logs.follower.mask, remark: '' };
}

/** Returns the opened entry as it is shown, or else the logged lines of the marked entries or of the selected one. */
function listLinesToCopy(context: LogEffectsContext, layout: ScreenLayout): readonly string[] {
  const { logs, state } = context;
  const top = state().layers.at(-1);
  if (top?.kind === 'log-entry') return formatEntryLines(top.entry);

  // A step of 0 yields the shown line at the cursor, or the newest line if there is no cursor.
  const cursor = layout.log?.step(findLogLayer(state())?.cursor ?? null, 0) ?? null;
  const { mask } = chooseMasking(context);
  const texts = listEntrySlots(logs, markedLines(context) ?? (cursor === null ? [] : [cursor])).map(logs.buffer.text);
  return texts.map((text) => stripEscapeSequences(mask(text)));
}

function copy(context: LogEffectsContext, layout: ScreenLayout): void {
  const { state, env, write } = context;
  const texts = listLinesToCopy(context, layout);
  if (texts.length === 0) {
    showMessage(context, noLinesMessage(state(), 'copy'));
    return;
  }

  // An opened entry is masked even in raw mode.
  const remark = state().layers.at(-1)?.kind === 'log-entry' ? '' : chooseMasking(context).remark;
  const clipping = fitToClipboard(texts);
  const size = formatBytes(Buffer.byteLength(clipping.text));
  const lineCount = texts.length === 1 ? '1 line' : `${formatCount(texts.length)} lines`;
  const message = clipping.isTruncated
    ? `clipboard limit reached: copied ${formatCount(clipping.lines)} of ${plural(texts.length, 'line')} (${size})`
    : `copied ${lineCount} (${size}) to the clipboard`;
  showMessage(context, message + remark);
  void setClipboard(clipping.text, env, write);
}

function save(context: LogEffectsContext, layout: ScreenLayout, typed: string): void {
  const { logs, state, setState, env, folder = currentFolder } = context;
  const path = resolveTypedPath(typed, folder(), env.HOME ?? homedir());
  const marked = markedLines(context);
  const slots = marked === null ? (layout.log?.slots() ?? []) : listEntrySlots(logs, marked);
  if (slots.length === 0) {
    setState(withLogMessage(closeTopLayer(state()), noLinesMessage(state(), 'save')));
    return;
  }

  setState(withLogMessage(closeTopLayer(state()), `saving to ${path} …`));
  const sources = logs.follower.sources.map(({ source }) => source);
  const { mask, remark } = chooseMasking(context);
  saveLogLines(path, snapshotLogLines(slots, logs.buffer, path), sources, mask)
    .then((saved) => `saved ${formatCount(slots.length)} line${slots.length === 1 ? '' : 's'} to ${saved}${remark}`)
    .catch((error: unknown) => describeSaveError(error, path))
    .then((message) => showMessage(context, message));
}

function goToTypedTime({ state, setState, now }: LogEffectsContext, layout: ScreenLayout, typed: string): void {
  const top = state().layers.at(-1);
  const moment = parseTimeInput(typed, now());
  if (top?.kind !== 'log-time') return;
  if (moment === null || layout.log === null) {
    setState(showLogPromptError(state(), top, 'invalid time; use 21:04, 21:04:11, 10m, 1h30m or 2026-11-23T21:04:11'));
    return;
  }

  setState(scrollToTime(closeTopLayer(state()), moment.ms, layout.log));
}

/** Scrolls the log to a time, or as close to it as the buffered lines allow. */
function scrollToTime(before: UiState, ms: number, layout: LogLayout): UiState {
  const line = layout.at(ms);
  if (line === null) return withLogMessage(before, `no log lines at or after ${formatTimeOfDay(ms)}`);

  const moved = { ...moveToLogLine(before, line, layout), pendingLogTime: null };
  return updateLogLayer(moved, { message: startsLaterMessage(layout, ms) });
}

/** Returns a message if the buffer starts after the requested time, otherwise null. */
function startsLaterMessage(layout: LogLayout, ms: number): string | null {
  const first = layout.first();
  const oldest = first === null ? null : layout.ms(first);
  return oldest !== null && oldest > ms ? `the log buffer starts at ${formatTimeOfDay(oldest)}` : null;
}

/** From an event, opens the log of all services at its time. From the log, selects the event nearest to the cursor. */
function jumpBetweenLogAndEvent(context: LogEffectsContext, layout: ScreenLayout): void {
  const { view, state, setState, now } = context;
  const log = state().layers.at(-1);
  if (log?.kind !== 'log') {
    setState(openLogLayer(state(), null, selectedEventTime(state(), layout, view())));
    return;
  }

  const line = layout.log?.step(log.cursor, 0) ?? null;
  const ms = (line === null ? null : layout.log?.ms(line)) ?? now();
  const next = selectNearestEvent(state(), listStackChanges(view()?.events ?? []), ms);
  if (next === null) showMessage(context, 'the timeline has no events yet');
  else setState(next);
}
