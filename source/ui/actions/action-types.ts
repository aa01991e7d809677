import type { KeyIntent } from '../../keys/types.ts';
import type { Action, ActionPreview, ActionTarget } from '../../systems/contract/actions/types.ts';

/** The layers that actions, connection strings and the doctor show on top of the overview. */
export type ActionLayer =
  /** A menu of the actions for the selection, of the profiles to switch to, or of the given `commands`. */
  | {
      readonly kind: 'actions';
      readonly of: 'selection' | 'profiles' | 'commands';
      /** All entries of a menu of `commands`. */
      readonly commands?: readonly MenuCommand[];
      readonly subjects: readonly RowTarget[];
      readonly index: number;
      readonly filter: string;
      /** In the profile menu, a loading or error message; null once the profiles have been loaded. */
      readonly note: string | null;
    }
  /** Prompts for input that the action needs before it can be previewed. */
  | ({ readonly kind: 'action-input' } & Pick<ActionDialog, 'action' | 'targets' | 'typed' | 'error'>)
  | ActionDialog
  /**
   * An action's progress and result. `top` is the first visible line, or null to show the newest steps. `from` is the
   * confirmation dialog to reopen if the action does not start, or null if the user opened this panel later.
   */
  | { readonly kind: 'action-progress'; readonly top: number | null; readonly from: ActionDialog | null }
  | Readonly<{ kind: 'connections'; index: number; message: string | null; isLoading: boolean }>
  /** The doctor's findings. `top` is the first visible line. */
  | { readonly kind: 'doctor'; readonly top: number; readonly filter: string };

/** The dialog that confirms an action before it runs, or explains why it cannot run. */
export type ActionDialog = {
  readonly kind: 'action';
  readonly action: Action;
  readonly targets: readonly ActionTarget[];
  /** The value that the action needs, such as the answer to its prompt; '' if it needs none. */
  readonly input: string;
  /** One message for each selected target that is skipped, with the reason. */
  readonly skippedMessages: readonly string[];
  /** The preview shown to the user; null while it is loading. */
  readonly preview: ActionPreview | null;
  /** The index of the selected choice in the preview. */
  readonly index: number;
  /** Scroll position: the first visible line of the preview. */
  readonly top: number;
  /** Whether the preview's commands are shown below its effects. */
  readonly showsCommands?: boolean;
  /** The text typed so far, if the target's name is required as confirmation. */
  readonly typed: string;
  /** A message explaining why Enter did not start the action. */
  readonly error: string | null;
};

/** The member or container that a row represents. */
export type RowTarget = ActionTarget;

export type ActionMenuItem = {
  readonly action: Action;
  /** The targets for which the action is available, or all selected targets if it is available for none. */
  readonly targets: readonly ActionTarget[];
  /** Why the action is unavailable, as a sentence fragment; null if it is available. */
  readonly unavailableReason: string | null;
  readonly skipped: readonly { readonly target: ActionTarget; readonly unavailableReason: string }[];
};

/** A menu entry that stands for an intent, as a key does. */
export type MenuCommand = {
  readonly group: string;
  readonly name: string;
  readonly description: string;
  readonly intent: KeyIntent;
};

export type MenuEntry = ActionMenuItem | MenuCommand;
