import { useEffect } from 'react';
import { toProblem } from '../../base/errors.ts';
import { list } from '../../base/format.ts';
import type { Intent } from '../../keys/types.ts';
import type { MonitorStore, StackView } from '../../monitor/types.ts';
import { refusedPreview } from '../../systems/kit/preview.ts';
import type { ActionController, StackState } from '../../systems/kit/types.ts';
import { withNote } from '../connections/state-connections.ts';
import { subjectsOf } from '../detail/subject.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { Feature } from '../feature.ts';
import { type Layer, moveRowSelection, replaceTop, type ScreenLayout, type UiState } from '../layers.ts';
import { engineUnavailableReason, offerOf } from './action-offers.ts';
import type { ActionDialog, ActionOffer } from './action-types.ts';
import {
  actionStage,
  isOverRows,
  loadingProfilesText,
  needsTypedConfirmation,
  openActionDialog,
  openActionMenu,
  openActionPrompt,
  reopenActionDialog,
  runningActionReason,
  showActionProgress,
  submitActionDialog,
  withDialog,
  withProfilesLoaded,
} from './state-actions.ts';
import { toggleRowMark } from './state-marks.ts';

/** Additional layers in which the action menu key works and refers to that layer's content. */
const menuKeyLayers: ReadonlySet<Layer['kind'] | undefined> = new Set(['action-progress', 'sessions']);

/** The UI feature for choosing, confirming and following actions on the stack. */
export const actionsFeature: Feature = {
  keys: {
    mark: {
      there: ({ actions }) => actions,
      enabled: ({ actions, layers, pane }) => actions && layers.length === 0 && pane !== 'timeline',
      // Also move down, so that several rows can be marked in succession.
      reduce: (state, _, shown) => moveRowSelection(toggleRowMark(state, shown), 1, shown),
    },
    actions: {
      there: ({ actions }) => actions,
      enabled: (state) => isOverRows(state) || (state.actions && menuKeyLayers.has(state.layers.at(-1)?.kind)),
    },
    profiles: { there: ({ actions }) => actions },
    act: { there: ({ actions }) => actions, enabled: isOverRows },
    'action-stop': {
      there: ({ actions }) => actions,
      enabled: ({ actions, layers }) => actions && layers.at(-1)?.kind === 'action-progress',
    },
  },
  scopes: {
    actions: () => ['text', 'dialog', 'global'],
    'action-ask': () => ['text', 'dialog', 'global'],
    action: (layer) =>
      needsTypedConfirmation(layer) ? ['text', 'dialog', 'list', 'global'] : ['dialog', 'list', 'global'],
    'action-progress': () => ['dialog', 'list', 'global'],
  },
  hands: ({ means: { actions, drills }, monitor: { store }, redraw, ...screen }) => {
    const { view, state, change, shown } = screen;
    const effects = actionEffects({ actions, view, store, state, change, busy: () => drillBusyReason(drills) });
    return {
      perform: (intent) => effects.perform(intent, shown()),
      follow: effects.follow,
      // Redraw on every step. The elapsed time updates with the regular screen refresh.
      begin: () => actions?.progress.subscribe(redraw),
      useFrame: () => useEffect(effects.settle),
    };
  },
};

type ActionEffectsDependencies = {
  readonly actions: ActionController | null;
  /** The state currently shown on the screen. */
  readonly view: () => StackView | null;
  /** The latest stack state, even if the screen shows an older one. */
  readonly store: Pick<MonitorStore, 'get'>;
  readonly state: () => UiState;
  readonly change: (next: UiState) => void;
  /** Returns a message if changes are blocked because a drill is running; otherwise null. */
  readonly busy: () => string | null;
};

/** Performs the side effects of the action keys. Pure UI state changes are left to the reducer. */
function actionEffects({ actions, view, store, state, change, busy }: ActionEffectsDependencies) {
  const follow = (availableActions: ActionController, before: UiState, after: UiState): void => {
    const watched = ({ layers }: UiState) => layers.some(({ kind }) => kind === 'action-progress');
    // Closing the progress panel of a finished action dismisses its result.
    if (watched(before) && !watched(after) && actionStage(availableActions.progress.get()) === 'ended')
      availableActions.dismiss();
    const [from, to] = [before.layers.at(-1), after.layers.at(-1)];
    const menu = to?.kind === 'actions' && to.of === 'profiles';
    // The profile menu always reloads; the palette loads only once. On failure the other entries remain.
    if (from?.kind !== to?.kind && (menu || (to?.kind === 'palette' && !hasProfiles(availableActions)))) {
      availableActions.refresh().then(
        () => change(withProfilesLoaded(state(), null)),
        (error: unknown) => change(withProfilesLoaded(state(), toProblem(error).message)),
      );
    }
  };
  /** Loads the action's preview and puts it into the dialog if that is still open. */
  const loadPreview = (availableActions: ActionController, subject: DialogSubject): void => {
    const seen = store.get();
    const pendingPreview =
      seen === null
        ? Promise.resolve(refusedPreview('the stack is not seen now'))
        : availableActions
            .preview(subject.action, subject.targets, subject.input, seen)
            .catch((error: unknown) => refusedPreview(toProblem(error).message));
    void pendingPreview.then((preview) => change(withDialog(state(), subject, { preview })));
  };

  const openDialog = (availableActions: ActionController, subject: DialogSubject): void => {
    const why = runningActionReason(availableActions) ?? busy();
    change(openActionDialog(state(), subject, why === null ? null : refusedPreview(why)));
    if (why === null) loadPreview(availableActions, subject);
  };

  const open = (
    availableActions: ActionController,
    { action, targets, why, without }: ActionOffer,
    input = '',
  ): void => {
    const left = without.map(({ target, why: reason }) => `Not ${target.name}: ${reason}.`);
    const subject = { action, targets: [...targets], input, left };
    if (why !== null) change(openActionDialog(state(), subject, refusedPreview(why)));
    else if (action.ask !== null && input === '') change(openActionPrompt(state(), action, targets));
    else openDialog(availableActions, subject);
  };

  /** Opens the first listed action that is available for the subjects, or else shows why the first one is unavailable. */
  const act = (
    availableActions: ActionController,
    intent: Extract<Intent, { ui: 'act' }>,
    shown: ScreenLayout,
  ): void => {
    const seen: StackState | null = store.get();
    if (seen === null) return;
    const subjects = intent.on ?? subjectsOf(state(), shown, view());
    const offers = intent.actions.flatMap((id) => {
      const action = availableActions.list().find((one) => one.id === id);
      return action === undefined ? [] : (offerOf(action, subjects, seen) ?? []);
    });
    const offer = offers.find(({ why }) => why === null) ?? offers[0];
    if (offer !== undefined) open(availableActions, offer, intent.input);
    else if (subjects.length === 0) change(withNote(state(), 'nothing is selected that this could be done to'));
    else change(withNote(state(), `this cannot be done to ${list(subjects.map(({ name }) => name))}`));
  };

  const confirm = (availableActions: ActionController, top: ActionDialog): void => {
    const next = submitActionDialog(state(), top);
    if (next.choice === null || top.preview === null) {
      change(next.state);
      return;
    }
    const seen = store.get();
    const why = busy() ?? (seen === null ? null : engineUnavailableReason(seen));
    if (why !== null) {
      change(withDialog(state(), top, { trouble: why }));
      return;
    }
    try {
      const { action, targets, input, preview } = top;
      availableActions.start(action, { targets, input, choice: next.choice, preview });
      change(showActionProgress(state(), top));
    } catch (error) {
      change(withDialog(state(), top, { trouble: toProblem(error).message }));
    }
  };

  const accept = (availableActions: ActionController, shown: ScreenLayout): boolean => {
    const top = state().layers.at(-1);
    if (top?.kind === 'actions') {
      const offer = shown.offers[top.index];
      if (offer !== undefined) open(availableActions, offer);
    } else if (top?.kind === 'action-ask') {
      const input = top.typed.trim();
      const { action, targets } = top;
      if (input === '') change(replaceTop(state(), { ...top, trouble: 'nothing was typed' }));
      else openDialog(availableActions, { action, targets: [...targets], input, left: [] });
    } else if (top?.kind === 'action') confirm(availableActions, top);
    else return false;
    return true;
  };

  return {
    /** Returns true if the intent was handled. */
    perform(intent: Intent, shown: ScreenLayout): boolean {
      if (actions === null) return false;
      switch (intent.ui) {
        case 'actions':
        case 'profiles': {
          const of = intent.ui === 'actions' ? 'selection' : 'profiles';
          const subjects = of === 'selection' ? subjectsOf(state(), shown, view()) : [];
          const note = of === 'profiles' && !hasProfiles(actions) ? loadingProfilesText : null;
          change(openActionMenu(state(), of, subjects, actionStage(actions.progress.get()), note));
          return true;
        }
        case 'act':
          act(actions, intent, shown);
          return true;
        case 'action-stop':
          // The outcome is reported through the action's progress.
          actions.stop().catch(() => {});
          return true;
        case 'accept':
          return accept(actions, shown);
        default:
          return false;
      }
    },
    /** Runs after each frame: reopens the confirmation dialog if the action did not start because the stack had changed. */
    settle(): void {
      const fresh = actions?.progress.get()?.fresh;
      if (fresh === undefined || !state().layers.some((layer) => layer.kind === 'action-progress' && layer.from))
        return;
      change(reopenActionDialog(state(), fresh));
      actions?.dismiss();
    },
    /** Runs after the layers change: dismisses a closed result, and loads the profiles when they are about to be shown. */
    follow(before: UiState, after: UiState): void {
      if (actions !== null) follow(actions, before, after);
    },
  };
}

const hasProfiles = (actions: ActionController): boolean => actions.list().some(({ scope }) => scope === 'profile');

type DialogSubject = Pick<ActionDialog, 'action' | 'targets' | 'input' | 'left'>;
