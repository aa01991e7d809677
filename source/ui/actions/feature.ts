import { useEffect } from 'react';
import { ignoreError } from '../../base/debug.ts';
import { toProblem } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import type { KeyIntent } from '../../keys/types.ts';
import { findRemoteName } from '../../platform/platform.ts';
import { refusedPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionController } from '../../systems/contract/actions/types.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import { markedOrSelectedTargets } from '../detail/targets.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { closeTopLayer, type Layer, moveRowSelection, replaceTopLayer, type UiState } from '../layers.ts';
import { engineUnavailableReason, toActionMenuItem } from './action-menu-items.ts';
import type { ActionDialog, ActionMenuItem } from './action-types.ts';
import {
  actionBusyReason,
  actionRunStatus,
  canActOnRow,
  fillInRequiredText,
  findRequiredText,
  finishLoadingProfiles,
  hasCommandsToShow,
  loadingProfilesText,
  needsTypedConfirmation,
  openActionDialog,
  openActionMenuOrProgress,
  openActionPrompt,
  reopenActionDialog,
  reopenActionProgress,
  showActionProgress,
  submitActionDialog,
  toggleDialogCommands,
  updateActionDialog,
} from './state-actions.ts';
import { toggleRowMark } from './state-marks.ts';

/** Layers that have no selected member or container, but in which the action menu key (`x`) still works. */
const menuKeyLayers: ReadonlySet<Layer['kind'] | undefined> = new Set(['action-progress', 'sessions']);

/**
 * The UI feature for actions on the stack. An action passes through up to four layers: the menu (`actions`), a prompt
 * (`action-input`), a confirmation with a preview (`action`) and its progress (`action-progress`). In the UI state,
 * `actions` only says whether the feature is available. In the effects, it is the controller that runs them.
 */
export const actionsFeature: Feature = {
  keys: {
    mark: {
      isAvailable: ({ actions }) => actions,
      isEnabled: ({ actions, layers, pane }) => actions && layers.length === 0 && pane !== 'timeline',
      // Also move down, so that several rows can be marked in succession.
      reduce: (state, _, layout) => moveRowSelection(toggleRowMark(state, layout), 1, layout),
    },
    actions: {
      isAvailable: ({ actions }) => actions,
      isEnabled: (state) => canActOnRow(state) || (state.actions && menuKeyLayers.has(state.layers.at(-1)?.kind)),
    },
    profiles: { isAvailable: ({ actions }) => actions },
    act: { isAvailable: ({ actions }) => actions, isEnabled: canActOnRow },
    'action-result': { isAvailable: ({ actions }) => actions, reduce: reopenActionProgress },
    'action-variant': {
      isAvailable: ({ actions }) => actions,
      isEnabled: (state, { id }) => findVariant(state, id) !== null,
    },
    'action-commands': {
      isAvailable: ({ actions }) => actions,
      isEnabled: hasCommandsToShow,
      reduce: (state, _, layout) => toggleDialogCommands(state, layout),
    },
    'fill-in': {
      isAvailable: ({ actions, replay }) => actions && !replay,
      isEnabled: ({ canFillIn }) => canFillIn,
      reduce: fillInRequiredText,
    },
    'action-stop': {
      isAvailable: ({ actions }) => actions,
      isEnabled: ({ actions, layers }) => actions && layers.at(-1)?.kind === 'action-progress',
    },
  },
  scopes: {
    actions: () => ['text', 'dialog', 'global'],
    'action-input': () => ['text', 'dialog', 'global'],
    action: (layer) =>
      needsTypedConfirmation(layer) ? ['text', 'dialog', 'list', 'global'] : ['dialog', 'list', 'global'],
    'action-progress': () => ['dialog', 'list', 'global'],
  },
  createEffects: (context) => {
    const { actions } = context.dependencies;
    if (actions === null) return {};

    const actionContext = { ...context, actions };
    return {
      perform: (intent) => perform(actionContext, intent),
      adjust: (_, after) => withFillInOffer(context, after),
      afterIntent: (before, after) => afterIntent(actionContext, before, after),
      // Redraw on every step. The elapsed time updates with the regular screen refresh.
      start: () => actions.progress.subscribe(context.redraw),
      useFrame: () => useEffect(() => reopenIfStackChanged(actionContext)),
    };
  },
};

type ActionContext = FeatureContext & { readonly actions: ActionController };
/** What a confirmation dialog asks about. */
type DialogSubject = Pick<ActionDialog, 'action' | 'targets' | 'input' | 'skippedMessages'>;

/** Performs the side effects of the action keys. Pure UI state changes are left to the reducer. */
function perform(context: ActionContext, intent: KeyIntent): boolean | KeyIntent {
  switch (intent.ui) {
    case 'actions':
      openMenu(context, 'selection');
      return true;
    case 'profiles':
      openMenu(context, 'profiles');
      return true;
    case 'act':
      openFirstAvailableAction(context, intent);
      return true;
    case 'action-stop':
      // The outcome is reported through the action's progress.
      context.actions.stop().catch(ignoreError('stop an action'));
      return true;
    case 'action-variant':
      return openVariant(context, intent.id);
    case 'accept':
      return accept(context);
    default:
      return false;
  }
}

/**
 * Lets Tab fill in a typed confirmation, but only for the included stack on this machine, which is easy to recreate.
 */
function withFillInOffer({ monitor }: FeatureContext, state: UiState): UiState {
  const platform = monitor.readPlatform?.()?.platform;
  const isLocal = platform != null && findRemoteName(platform) === null;
  const isIncluded = monitor.store.get()?.snapshot.project?.isShipped === true;
  const canFillIn = isLocal && isIncluded && findRequiredText(state) !== null;
  return canFillIn === state.canFillIn ? state : { ...state, canFillIn };
}

function afterIntent(context: ActionContext, before: UiState, after: UiState): void {
  dismissEndedActionOnClose(context, before, after);
  loadProfilesOnOpen(context, before, after);
}

function dismissEndedActionOnClose({ actions }: ActionContext, before: UiState, after: UiState): void {
  const showsProgress = ({ layers }: UiState) => layers.some(({ kind }) => kind === 'action-progress');
  if (showsProgress(before) && !showsProgress(after) && actionRunStatus(actions.progress.get()) === 'ended')
    actions.dismiss();
}

function loadProfilesOnOpen({ actions, state, setState }: ActionContext, before: UiState, after: UiState): void {
  const layer = after.layers.at(-1);
  if (layer?.kind === before.layers.at(-1)?.kind) return;

  const isProfileMenu = layer?.kind === 'actions' && layer.of === 'profiles';
  // Load the profiles each time their menu opens, but for the palette only if they have not been loaded yet.
  if (isProfileMenu || (layer?.kind === 'palette' && !hasProfiles(actions))) {
    actions.refresh().then(
      () => setState(finishLoadingProfiles(state(), null)),
      (error: unknown) => setState(finishLoadingProfiles(state(), toProblem(error).message)),
    );
  }
}

/** Runs after each frame: reopens the confirmation dialog if the action did not start because the stack had changed. */
function reopenIfStackChanged({ actions, state, setState }: ActionContext): void {
  const changedPreview = actions.progress.get()?.changedPreview;
  // `from` is the dialog that started the action. It is null if the user opened the progress panel later.
  const canReopen = state().layers.some((layer) => layer.kind === 'action-progress' && layer.from);
  if (changedPreview === undefined || !canReopen) return;

  setState(reopenActionDialog(state(), changedPreview));
  actions.dismiss();
}

function openMenu({ actions, state, setState, layout, view }: ActionContext, of: 'selection' | 'profiles'): void {
  const subjects = of === 'selection' ? markedOrSelectedTargets(state(), layout(), view()) : [];
  const note = of === 'profiles' && !hasProfiles(actions) ? loadingProfilesText : null;
  // A hidden success needs no reading. A failure stays in the header and in the menu until the user has opened it.
  const showsProgress = state().layers.some(({ kind }) => kind === 'action-progress');
  if (actions.progress.get()?.stage === 'done' && !showsProgress) actions.dismiss();
  setState(openActionMenuOrProgress(state(), of, subjects, actionRunStatus(actions.progress.get()), note));
}

/** Loads the action's preview and puts it into the dialog if that is still open. */
function loadPreview({ actions, monitor, state, setState }: ActionContext, subject: DialogSubject): void {
  const stackState = monitor.store.get();
  const pendingPreview =
    stackState === null
      ? Promise.resolve(refusedPreview('the stack state is not known yet'))
      : actions
          .preview(subject.action, subject.targets, subject.input, stackState)
          .catch((error: unknown) => refusedPreview(toProblem(error).message));
  void pendingPreview.then((preview) => setState(updateActionDialog(state(), subject, { preview })));
}

function openDialog(context: ActionContext, subject: DialogSubject): void {
  const { actions, dependencies, state, setState, view } = context;
  const blockReason = actionBusyReason(actions) ?? drillBusyReason(dependencies.drills);
  const preview = blockReason === null ? null : refusedPreview(blockReason);
  // Commands from a members file run on this machine and can do anything, so the user sees them before confirming.
  const showsCommands = view()?.snapshot.engine.faults?.usesCommands === true;
  setState(openActionDialog(state(), { ...subject, showsCommands }, preview));
  if (blockReason === null) loadPreview(context, subject);
}

/** Some choices of a dialog open a variant: the same action with another input. Returns that variant, or null. */
function findVariant({ layers }: UiState, id: string | undefined): DialogSubject | null {
  const dialog = layers.at(-1);
  if (dialog?.kind !== 'action') return null;
  const input = dialog.preview?.choices.find((choice) => choice.id === id)?.input;
  return input === undefined ? null : { ...dialog, targets: [...dialog.targets], input };
}

function openVariant(context: ActionContext, id: string | undefined): boolean {
  const subject = findVariant(context.state(), id);
  if (subject === null) return false;
  context.setState(closeTopLayer(context.state()));
  openDialog(context, subject);
  return true;
}

function openMenuItem(context: ActionContext, item: ActionMenuItem, input = ''): void {
  const { state, setState, view } = context;
  const { action, targets, unavailableReason, skipped } = item;
  const skippedMessages = skipped.map(({ target, unavailableReason: reason }) => `Skips ${target.name}: ${reason}.`);
  // The array is copied because its identity tells dialogs apart: a late preview must not land in a newer dialog.
  const subject = { action, targets: [...targets], input, skippedMessages };

  if (unavailableReason !== null) setState(openActionDialog(state(), subject, refusedPreview(unavailableReason)));
  else if (action.prompt !== null && input === '')
    setState(openActionPrompt(state(), action, targets, action.prompt.suggest?.(view()?.report.stack ?? '')));
  else openDialog(context, subject);
}

/** Opens the first action in the intent that is available. If none is, shows why the first one cannot run. */
function openFirstAvailableAction(context: ActionContext, intent: Extract<KeyIntent, { ui: 'act' }>): void {
  const { actions, monitor, state, setState, layout, view } = context;
  const stackState = monitor.store.get();
  if (stackState === null) return;

  const subjects = intent.on ?? markedOrSelectedTargets(state(), layout(), view());
  const items = intent.actions
    .map((id) => actions.list().find((action) => action.id === id))
    .filter((action) => action !== undefined)
    .map((action) => toActionMenuItem(action, subjects, stackState))
    .filter((item) => item !== null);
  const item = items.find(({ unavailableReason }) => unavailableReason === null) ?? items[0];

  const names = formatList(subjects.map(({ name }) => name));
  if (item !== undefined) openMenuItem(context, item, intent.input);
  else if (subjects.length === 0) setState(withStatusMessage(state(), 'select a member or container first'));
  else setState(withStatusMessage(state(), `this action does not apply to ${names}`));
}

/** Starts the dialog's action, unless the confirmation is incomplete, a drill runs or the engine is unreachable. */
function startConfirmedAction(
  { actions, dependencies, monitor, state, setState }: ActionContext,
  dialog: ActionDialog,
): void {
  const next = submitActionDialog(state(), dialog);
  if (next.choice === null || dialog.preview === null) {
    setState(next.state);
    return;
  }

  const stackState = monitor.store.get();
  const blockReason =
    drillBusyReason(dependencies.drills) ?? (stackState === null ? null : engineUnavailableReason(stackState));
  if (blockReason !== null) {
    setState(updateActionDialog(state(), dialog, { error: blockReason }));
    return;
  }

  try {
    const { action, targets, input, preview } = dialog;
    actions.start(action, { targets, input, choice: next.choice, preview });
    setState({ ...showActionProgress(state(), dialog), containersBeforeAction: stackState?.snapshot.containers ?? [] });
  } catch (error) {
    setState(updateActionDialog(state(), dialog, { error: toProblem(error).message }));
  }
}

/** Handles Enter. Returns false if the top layer is not an action's menu, prompt or confirmation. */
function accept(context: ActionContext): boolean | KeyIntent {
  const { state, setState, layout } = context;
  const top = state().layers.at(-1);
  switch (top?.kind) {
    case 'actions': {
      const entry = layout().menuEntries[top.index];
      if (entry === undefined) return true;
      if ('intent' in entry) return entry.intent;
      openMenuItem(context, entry);
      return true;
    }
    case 'action-input': {
      const input = top.typed.trim();
      const { action, targets } = top;
      if (input === '') setState(replaceTopLayer(state(), { ...top, error: 'a value is required' }));
      else openDialog(context, { action, targets: [...targets], input, skippedMessages: [] });
      return true;
    }
    case 'action': {
      const { id, prompt } = top.preview?.choices[top.index] ?? {};
      if (prompt !== undefined) setState(openActionPrompt(state(), { ...top.action, prompt }, top.targets));
      else if (!openVariant(context, id)) startConfirmedAction(context, top);
      return true;
    }
    default:
      return false;
  }
}

const hasProfiles = (actions: ActionController): boolean => actions.list().some(({ scope }) => scope === 'profile');
