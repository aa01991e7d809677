import { cancelChoice } from '../../systems/contract/actions/preview.ts';
import type {
  Action,
  ActionController,
  ActionPreview,
  ActionProgress,
  ActionTarget,
} from '../../systems/contract/actions/types.ts';
import type { Layer, ScreenLayout, UiState } from '../layers.ts';
import { clampIndex, closeTopLayer, replaceTopLayer, toggleLayer, updateTopLayer } from '../layers.ts';
import type { ActionDialog, RowTarget } from './action-types.ts';

/** Whether an action is running, or has ended but has not been dismissed. Null if there is no action. */
export function actionRunStatus(progress: ActionProgress | null): ScreenLayout['action'] {
  if (progress === null) return null;
  return progress.endedAt === null ? 'running' : 'ended';
}

/** Returns the error to show if a running action prevents a drill or another action from starting, or null. */
export function actionBusyReason(actions: Pick<ActionController, 'progress'> | null): string | null {
  const progress = actions?.progress.get() ?? null;
  if (progress === null || actionRunStatus(progress) !== 'running') return null;
  return `the action "${progress.action.label}" is still running; press x to show it, then S to stop it`;
}

/** Returns the message to print on exit if quitting stopped an action. Returns null if there is no action. */
export function actionExitMessage(actions: Pick<ActionController, 'progress'> | null): string | null {
  const progress = actions?.progress.get() ?? null;
  if (progress === null) return null;
  const { action, endedAt, result } = progress;
  if (endedAt === null) return `${action.label} was interrupted; run \`paws-top status\` to check the stack`;
  return `${action.label}: ${result ?? 'done'}`;
}

const rowLayers: ReadonlySet<Layer['kind']> = new Set(['detail', 'events', 'log']);

/** Whether actions can be run on the selected row, which must stand for a member or a container. */
export function canActOnRow({ actions, layers, pane }: UiState): boolean {
  if (!actions) return false;
  const topLayer = layers.at(-1);
  return topLayer === undefined ? pane !== 'statements' && pane !== 'errors' : rowLayers.has(topLayer.kind);
}

const actionLayerKinds: readonly Layer['kind'][] = ['actions', 'action-input', 'action', 'action-progress'];

/** Closes all action layers, so that they do not stack up. */
const closeActionLayers = (state: UiState): UiState => ({
  ...state,
  typing: false,
  layers: state.layers.filter(({ kind }) => !actionLayerKinds.includes(kind)),
});

/** Handles `x` or `P`: closes an action's panel, shows that of a running action, or else opens the menu. */
export function openActionMenuOrProgress(
  state: UiState,
  of: 'selection' | 'profiles',
  subjects: readonly RowTarget[],
  runStatus: ScreenLayout['action'],
  note: string | null = null,
): UiState {
  if (runStatus !== null && state.layers.at(-1)?.kind === 'action-progress') return closeTopLayer(state);
  if (runStatus === 'running') return reopenActionProgress(state);
  return toggleLayer(closeActionLayers(state), { kind: 'actions', of, subjects, index: 0, filter: '', note });
}

export const reopenActionProgress = (state: UiState): UiState =>
  toggleLayer(closeActionLayers(state), { kind: 'action-progress', top: null, from: null });

/** While this text is shown, the profile menu has no entries, so that an early Enter cannot pick the wrong one. */
export const loadingProfilesText = 'loading the profiles from the Compose file …';

/** Records that loading the profiles has finished, with the error message if it failed. */
export const finishLoadingProfiles = (state: UiState, errorMessage: string | null): UiState => ({
  ...state,
  layers: state.layers.map((layer) => (layer.kind === 'actions' ? { ...layer, note: errorMessage } : layer)),
});

export const openActionPrompt = (
  state: UiState,
  action: Action,
  targets: readonly ActionTarget[],
  typed = action.prompt?.initial ?? '',
): UiState => toggleLayer(state, { kind: 'action-input', action, targets, typed, error: null });

/** Opens an action's confirmation dialog. `preview` is null while the preview is loading. */
export const openActionDialog = (
  state: UiState,
  subject: Pick<ActionDialog, 'action' | 'targets' | 'input' | 'skippedMessages' | 'showsCommands'>,
  preview: ActionPreview | null = null,
): UiState => ({
  ...state,
  typing: false,
  layers: [...state.layers, { kind: 'action', ...subject, preview, index: 0, top: 0, typed: '', error: null }],
});

/** Updates the dialog for these targets and this input, even if another layer covers it. Ignores a closed dialog. */
export const updateActionDialog = (
  state: UiState,
  { targets, input }: Pick<ActionDialog, 'targets' | 'input'>,
  change: Partial<ActionDialog>,
): UiState => ({
  ...state,
  layers: state.layers.map((layer) =>
    layer.kind === 'action' && layer.targets === targets && layer.input === input ? { ...layer, ...change } : layer,
  ),
});

/** Whether the open dialog has a plan with commands. */
export function hasCommandsToShow({ layers }: UiState): boolean {
  const dialog = layers.at(-1);
  return dialog?.kind === 'action' && dialog.preview?.refused === null && dialog.preview.commands.length > 0;
}

/** Shows the dialog's commands and scrolls to the first, or hides them and returns to the top of the plan. */
export const toggleDialogCommands = (state: UiState, { lines }: ScreenLayout): UiState =>
  updateTopLayer(state, 'action', ({ showsCommands }) => ({
    showsCommands: !showsCommands,
    top: showsCommands ? 0 : lines,
  }));

/** The text to type to confirm a destructive action: the target's name, or the action and the number of targets. */
export function requiredConfirmationText(
  dialog: Pick<ActionDialog, 'action' | 'targets'> & Partial<Pick<ActionDialog, 'preview' | 'index'>>,
): string {
  const { action, targets, preview, index = 0 } = dialog;
  const own = targets.length === 1 ? (targets[0]?.name ?? '') : `${action.label.toLowerCase()} ${targets.length}`;
  return preview?.choices[index]?.confirmation ?? own;
}

/** Whether the dialog requires a typed confirmation. Also true while the preview is loading, because users type ahead. */
export function needsTypedConfirmation({
  action,
  preview,
  index,
}: Pick<ActionDialog, 'action' | 'preview' | 'index'>): boolean {
  const choice = preview?.choices[index];
  const isDestructive =
    action.danger === 'destroys' || choice?.isDestructive === true || choice?.confirmation !== undefined;
  return isDestructive && (preview?.refused ?? null) === null;
}

/** Returns the text that the open dialog of a drill or an action asks for; null if there is none. */
export function findRequiredText({ layers }: UiState): string | null {
  const topLayer = layers.at(-1);
  // `confirm` is a drill's dialog, which asks for nothing while prerequisites are `missing`.
  if (topLayer?.kind === 'confirm') return topLayer.plan.missing.length === 0 ? topLayer.plan.confirm : null;
  return topLayer?.kind === 'action' && needsTypedConfirmation(topLayer) ? requiredConfirmationText(topLayer) : null;
}

/** Handles Tab in the dialog. Enter is still needed. */
export function fillInRequiredText(state: UiState): UiState {
  const topLayer = state.layers.at(-1);
  const typed = findRequiredText(state);
  if (typed === null || (topLayer?.kind !== 'confirm' && topLayer?.kind !== 'action')) return state;
  return replaceTopLayer(state, { ...topLayer, typed, error: null });
}

/** Handles Enter in the dialog. Returns the next state and the ID of the choice to run, or null to run nothing. */
export function submitActionDialog(state: UiState, dialog: ActionDialog): { state: UiState; choice: string | null } {
  const { preview, index, typed } = dialog;
  const choice = preview?.choices[index];
  if (preview === null || preview.refused !== null || choice === undefined) return { state, choice: null };
  if (choice.id === cancelChoice.id) return { state: closeTopLayer(state), choice: null };

  const wanted = requiredConfirmationText(dialog);
  if (needsTypedConfirmation(dialog) && typed.trim() !== wanted) {
    return { state: updateActionDialog(state, dialog, { error: `does not match "${wanted}"` }), choice: null };
  }
  return { state, choice: choice.id };
}

/** After an action starts, replaces the action layers with its progress panel and clears the marks. */
export const showActionProgress = (state: UiState, from: ActionDialog): UiState => ({
  ...toggleLayer(closeActionLayers(state), { kind: 'action-progress', top: null, from }),
  marks: {},
});

/** Reopens the dialog with a fresh preview when the action did not start because the stack had changed. */
export const reopenActionDialog = (state: UiState, fresh: ActionPreview): UiState => ({
  ...state,
  layers: state.layers.map((layer) =>
    layer.kind === 'action-progress' && layer.from !== null
      ? { ...layer.from, preview: fresh, index: 0, top: 0, typed: '', error: stackChangedText }
      : layer,
  ),
});

const stackChangedText = 'The stack has changed, so the action was not started. Review the updated preview above.';

/** Moves the selection or scrolls in an action dialog or progress panel. Returns null for any other layer. */
export function moveInActionLayer(state: UiState, by: number, layout: ScreenLayout): UiState | null {
  const layer = state.layers.at(-1);
  const maxTop = Math.max(0, layout.lines - layout.page);
  if (layer?.kind === 'action') {
    const choiceCount = layer.preview?.choices.length ?? 0;
    if (choiceCount > 1 && Math.abs(by) === 1)
      return replaceTopLayer(state, { ...layer, index: clampIndex(layer.index + by, choiceCount - 1) });

    // Scroll the text when paging or when there is no choice to make.
    const shownTop = clampIndex(layer.top, maxTop);
    return replaceTopLayer(state, { ...layer, top: clampIndex(shownTop + by, maxTop) });
  }
  if (layer?.kind !== 'action-progress') return null;

  // `top` is the first visible line. Where the panel opened it becomes null, which keeps showing the newest steps.
  const { openingTop = maxTop } = layout;
  const top = clampIndex((layer.top ?? openingTop) + by, maxTop);
  return replaceTopLayer(state, { ...layer, top: top === openingTop ? null : top });
}
