/** The one list of errors on the screen: those of the diagnosis, of the servers' counters, and of the applications. */
import type { StackEvent } from '../../base/events.ts';
import type { LoggedError } from '../../evidence/services/types.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { StackView } from '../../model/view.ts';
import { interruptionKinds, wasActionRunning, wasProjectStopping } from '../../stack/incident-signals.ts';
import type { ListedError, PaneOptions } from '../../systems/contract/pane.ts';
import type { ModelPart } from '../frame/screen.ts';

const recentMs = 60_000;
/** A client's error and a server's error count as the same one if they are this close in time. */
const sameErrorMs = 2_000;

export const isRecentError = ({ isOngoing, lastAt }: ErrorRow, now: number): boolean =>
  isOngoing || now - lastAt < recentMs;

/** Returns the polled sessions and statements. Null means not loaded yet, and undefined that this view has none. */
export const readLiveActivity = ({ state, sessions = null }: ModelPart<'sessions'>): PaneOptions['activity'] =>
  state.sessions && !state.replay && state.past === null ? sessions : undefined;

/**
 * Lists the errors, recent ones first. They are sorted by first occurrence, so that recurring ones keep their places.
 */
export function listErrors(model: ModelPart<'sessions' | 'logFeed'>): readonly ListedError[] {
  const { view, state, logFeed } = model;
  if (view === null) return [];

  const { at } = view.snapshot;
  const isLive = state.past === null && !state.isPaused;
  const logged = (logFeed?.listErrors() ?? []).filter(({ firstAt }) => isLive || firstAt <= at);
  const diagnosed = [...(view.report.evidence?.errors ?? []), ...(readLiveActivity(model)?.errors ?? [])];
  // An error that is in both lists is shown once, as the diagnosed row with the stack trace from the application's log.
  const errors = [
    ...diagnosed.map((row) => ({ ...row, listStack: logged.find((error) => isSameError(row, error))?.listStack })),
    ...logged.filter((error) => !diagnosed.some((row) => isSameError(row, error))).map(toErrorRow),
  ].filter((error) => !error.isFromChange && !isCausedByAction(error, view.events));

  // Build the row key from the error's origin, because its text changes with each occurrence.
  const byOrigin = Map.groupBy(errors, ({ kind, member, client, firstAt }) => [kind, member, client, firstAt].join());
  return [...byOrigin]
    .flatMap(([origin, group]) => group.map((error, index) => ({ ...error, key: `${origin} ${index}` })))
    .sort((a, b) => Number(isRecentError(b, at)) - Number(isRecentError(a, at)) || b.firstAt - a.firstAt);
}

export function explainNoErrors({ snapshot }: StackView): string {
  if (snapshot.engine.lacks?.includes('logs')) return 'none counted; logs cannot be read by address';
  return snapshot.evidence === undefined ? 'not checked yet' : 'no recent errors seen';
}

/**
 * Whether an error is an interruption that the user has confirmed: it began and ended during actions, or while the
 * project was stopped. A drill's errors are listed, because they are what it is meant to show.
 */
function isCausedByAction(error: ErrorRow, events: readonly StackEvent[]): boolean {
  if (error.isOngoing || !interruptionKinds.includes(error.kind)) return false;
  return [error.firstAt, error.lastAt].every((at) => wasActionRunning(events, at) || wasProjectStopping(events, at));
}

const isSameError = (row: ErrorRow, error: LoggedError): boolean =>
  error.isFromDatabase &&
  row.client === error.service &&
  error.firstAt < row.lastAt + sameErrorMs &&
  row.firstAt < error.lastAt + sameErrorMs;

const toErrorRow = ({ service, isFromDatabase, ...error }: LoggedError): Omit<ListedError, 'key'> => ({
  ...error,
  kind: 'unknown',
  protocol: null,
  member: null,
  client: service,
  address: null,
  statement: null,
  perSecond: 0,
  isOngoing: false,
});
