import type { PaneId } from '../systems/kit/pane.ts';
import type { ActionIntent } from '../ui/actions/action-types.ts';
import type { DrillIntent } from '../ui/drills/state-drills.ts';
import type { HistoryIntent } from '../ui/history/state-history.ts';
import type { LogIntent } from '../ui/logs/log-types.ts';
import type { SessionIntent } from '../ui/sessions/feature.ts';

/** The contexts in which keys are active. The active scopes, innermost first, determine which binding a chord triggers. */
export const keyScopes = ['global', 'list', 'log', 'sessions', 'dialog', 'drill', 'past', 'text'] as const;
export type KeyScope = (typeof keyScopes)[number];

/** The action that a key requests, as data. Each feature defines its own intents. */
export type KeyIntent =
  | { readonly ui: 'move'; readonly by: number }
  | { readonly ui: 'page'; readonly by: number }
  | { readonly ui: 'jump'; readonly to: 'first' | 'last' }
  | { readonly ui: 'pane'; readonly to: PaneId }
  | { readonly ui: 'pane-step'; readonly by: 1 | -1 }
  | { readonly ui: 'open' | 'back' | 'zoom' | 'filter' | 'sort' | 'stopped' | 'hold' | 'graph-span' | 'refresh' }
  | { readonly ui: 'events' | 'palette' | 'help' | 'quit' | 'quit-now' }
  | { readonly ui: 'accept' | 'erase' | 'erase-all' }
  | DrillIntent
  | LogIntent
  | ActionIntent
  | SessionIntent
  | HistoryIntent;

export type KeyBinding = {
  /** A unique dotted ID, used by tests, logs and the palette. */
  readonly id: string;
  /** The first chord is shown in the footer. */
  readonly chords: readonly string[];
  readonly scope: KeyScope;
  readonly intent: KeyIntent;
  /** A name of one to three words, shown in the footer and the command palette. */
  readonly label: string;
  /** A one-line description, shown on the help screen and by `paws-top keys`. */
  readonly help: string;
  /** The binding changes the stack and is unavailable with --read-only. */
  readonly changesStack?: true;
  /** The binding opens an optional system's pane and is unavailable if the stack lacks that system. */
  readonly isOptionalPane?: true;
  /**
   * The footer hint. In a narrow terminal, hints with a low priority are dropped first. Set `keys` and `label` to
   * show one hint for two bindings, such as up and down.
   */
  readonly hint?: { readonly priority: number; readonly keys?: readonly string[]; readonly label?: string };
};
