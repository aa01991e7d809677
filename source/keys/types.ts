import type { PaneId } from '../systems/kit/pane.ts';
import type { ActionIntent } from '../ui/actions/action-types.ts';
import type { DrillIntent } from '../ui/drills/state-drills.ts';
import type { LogIntent } from '../ui/logs/log-types.ts';
import type { PastIntent } from '../ui/past/state-past.ts';
import type { SessionIntent } from '../ui/sessions/feature.ts';

/** Where a key is live. The stack of live scopes, innermost first, decides which binding a chord means. */
export const scopes = ['global', 'list', 'log', 'sessions', 'dialog', 'drill', 'past', 'text'] as const;
export type Scope = (typeof scopes)[number];

/** What a key asks for, as data. What features have keys for is said by them. */
export type Intent =
  | { readonly ui: 'move'; readonly by: number }
  | { readonly ui: 'page'; readonly by: number }
  | { readonly ui: 'jump'; readonly to: 'first' | 'last' }
  | { readonly ui: 'pane'; readonly to: PaneId }
  | { readonly ui: 'pane-step'; readonly by: 1 | -1 }
  | {
      readonly ui:
        | 'open'
        | 'back'
        | 'zoom'
        | 'filter'
        | 'sort'
        | 'stopped'
        | 'hold'
        | 'graph-span'
        | 'refresh'
        | 'events'
        | 'palette'
        | 'help'
        | 'quit'
        | 'quit-now'
        | 'accept'
        | 'erase'
        | 'erase-all';
    }
  | DrillIntent
  | LogIntent
  | ActionIntent
  | SessionIntent
  | PastIntent;

export type Binding = {
  /** Dotted, unique: what tests, logs and the palette call it. */
  readonly id: string;
  /** The first is the one shown in the footer. */
  readonly chords: readonly string[];
  readonly scope: Scope;
  readonly intent: Intent;
  /** One to three words, for footer and palette. */
  readonly label: string;
  /** One line, for `?` and the README. */
  readonly help: string;
  /** Changes the stack: with --read-only there is no such key. */
  readonly changes?: true;
  /** Leads to a system that not every stack has: where it is missing there is no such key. */
  readonly further?: true;
  /** Footer: higher stays longer when the terminal is narrow. `keys` and `label` stand for a pair of bindings. */
  readonly hint?: { readonly priority: number; readonly keys?: readonly string[]; readonly label?: string };
};
