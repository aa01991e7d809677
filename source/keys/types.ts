import type { ProjectCommand } from '../base/project-command.ts';
import type { CutKind, RelayFault } from '../model/drills/rehearsal.ts';
import type { UserCapability } from '../platform/platform.ts';
import type { AttachPurpose, LiveStatement } from '../rehearsal/attach/types.ts';
import type { ActionTarget } from '../systems/contract/actions/types.ts';
import type { PaneId } from '../systems/contract/pane.ts';

/** The contexts in which keys are active. The active scopes, innermost first, determine which binding a chord triggers. */
export const keyScopes = [
  'global',
  'list',
  'log',
  'entry',
  'sessions',
  'trace',
  'finding',
  'dialog',
  'drill',
  'past',
  'text',
] as const;
export type KeyScope = (typeof keyScopes)[number];

/**
 * What a key requests, as data. `ui` is the intent's name. The `help` texts in bindings.ts say what each intent does.
 * For example, `hold` pauses the display, `break` opens the drills, and `stopped` shows or hides stopped containers.
 */
export type KeyIntent =
  | { readonly ui: 'move'; readonly by: number }
  | { readonly ui: 'page'; readonly by: number }
  | { readonly ui: 'jump'; readonly to: 'first' | 'last' }
  | { readonly ui: 'pane'; readonly to: PaneId }
  | { readonly ui: 'pane-step'; readonly by: 1 | -1 }
  | { readonly ui: 'open' | 'back' | 'zoom' | 'filter' | 'sort' | 'stopped' | 'hold' | 'graph-span' | 'refresh' }
  | { readonly ui: 'events' | 'palette' | 'help' | 'quit' | 'quit-now' | 'suspend' }
  /** Switches between the topology and the tables, or selects the next node of the topology. */
  | { readonly ui: 'topology' }
  | { readonly ui: 'node-step'; readonly by: 1 | -1 }
  /** Opens or closes one of the `namedDialogs` of ui/OpenLayer.tsx. A test checks the name. */
  | { readonly ui: 'dialog'; readonly name: string }
  /** Opens the details of a row. */
  | { readonly ui: 'show'; readonly pane: PaneId; readonly key: string }
  | { readonly ui: 'accept' | 'erase' | 'erase-all' }
  /** Types the name that the open dialog asks for. */
  | { readonly ui: 'fill-in' }
  /** Opens the list of other stacks, or restarts paws-top on the one that these flags select. */
  | { readonly ui: 'stacks' }
  | { readonly ui: 'switch'; readonly flags: readonly string[] }
  /** Shows a root cause with its fix, opens the action that fixes it, copies the fix, or shows another cause. */
  | { readonly ui: 'finding' | 'finding-act' | 'finding-copy' }
  /** Sends the shown finding's failed GET request again. */
  | { readonly ui: 'finding-repeat' }
  | { readonly ui: 'finding-step'; readonly by: 1 | -1 }
  | DrillIntent
  | LogIntent
  | ActionIntent
  | SessionIntent
  | TraceIntent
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
  /** The binding is not offered on a platform without this capability. */
  readonly needs?: UserCapability;
  /** The binding is offered even without `needs` if the user has a command that injects this kind of fault. */
  readonly orFaultCommand?: 'stop';
  /**
   * The footer hint. In a narrow terminal, hints with a low priority are dropped first. Set `keys` and `label` to
   * show one hint for two bindings, such as up and down.
   */
  readonly hint?: { readonly priority: number; readonly keys?: readonly string[]; readonly label?: string };
};

/** The intents of the keys that change the stack or leave the UI for a console. */
export type ActionIntent =
  /** Toggles a row's mark, copies a connection string, or opens the actions, profiles, connection strings or doctor. */
  | { readonly ui: 'mark' | 'actions' | 'profiles' | 'connections' | 'copy' | 'doctor' }
  /** Opens the selected service's published port in the browser. */
  | { readonly ui: 'browse' }
  /** Asks for a password that a server requires. */
  | { readonly ui: 'password' }
  /** Opens the first available action in `actions`. `on` overrides the selected targets; `input` skips the prompt. */
  | Readonly<{ ui: 'act'; actions: readonly string[]; on?: readonly ActionTarget[]; input?: string }>
  /** Asks the running action to stop at its next safe point. */
  | { readonly ui: 'action-stop' }
  /** Shows the result of the action that has failed while its panel was hidden. */
  | { readonly ui: 'action-result' }
  /** Shows or hides the commands of the open dialog's plan. */
  | { readonly ui: 'action-commands' }
  /** Picks the open dialog's choice with this id, which shows another plan. */
  | { readonly ui: 'action-variant'; readonly id: string }
  | Readonly<{ ui: 'console'; of: 'command'; command: ProjectCommand; target: ActionTarget }>
  | { readonly ui: 'console'; readonly of: 'shell' | 'client' };

/** Intents of the drill keys: open the menu or running drill, choose or read the selected drill, or heal all faults. */
export type DrillIntent =
  { readonly ui: 'break'; readonly drill?: string } | { readonly ui: 'choose' | 'drill-details' | 'heal' };

export type HistoryIntent =
  | { readonly ui: 'step'; readonly to: 'second' | 'event' | 'incident'; readonly by: 1 | -1 }
  /** Return to the live view, go to the selected event, play or pause, show the drill report, or start or stop recording. */
  | { readonly ui: 'now' | 'go' | 'play' | 'report' | 'record' }
  /** Doubles or halves the playback speed. */
  | { readonly ui: 'speed'; readonly by: 1 | -1 };

// biome-ignore format: one name per line adds nothing
export const simpleLogIntents = [
  'logs', 'log-jump', 'log-follow', 'log-stamps', 'log-wrap', 'log-raw', 'log-ansi', 'log-only', 'log-levels',
  'log-services', 'log-time', 'log-marker', 'log-clear', 'log-mark', 'log-copy', 'log-save', 'toggle', 'all',
  'log-open', 'log-request', 'log-field', 'log-mute', 'log-unmute',
] as const;

export type LogIntent =
  /** Go to the next (1) or previous (-1) match or error, show more or less context, or scroll right or left. */
  | { readonly ui: 'log-hit' | 'log-error' | 'log-context' | 'log-shift'; readonly by: 1 | -1 }
  | { readonly ui: (typeof simpleLogIntents)[number] };

export type SessionIntent =
  | { readonly ui: 'sessions' | 'session-open' | 'session-only' | 'session-explain' }
  | { readonly ui: 'session-view'; readonly by: 1 | -1 };

/** A request to route a client's connections through paws-top's relay. `fault` is injected as soon as that is done. */
export type AttachRequest = { readonly client: string; readonly purpose: AttachPurpose; readonly fault?: RelayFault };

type TraceIntent =
  /** Without a request, shows the running trace, or offers to trace the selected client. */
  | { readonly ui: 'trace'; readonly request?: AttachRequest }
  | { readonly ui: 'trace-open' | 'trace-explain' | 'trace-copy' | 'trace-menu' | 'trace-comparison' | 'trace-detach' }
  | { readonly ui: 'trace-cut'; readonly kind: CutKind; readonly statement: LiveStatement };
