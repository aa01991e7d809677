import { useEffect } from 'react';
import { toProblem } from '../../base/errors.ts';
import { list } from '../../base/format.ts';
import type { Intent } from '../../keys/types.ts';
import type { Store, View } from '../../monitor/types.ts';
import { refusal } from '../../systems/kit/preview.ts';
import type { Actions, Seen } from '../../systems/kit/types.ts';
import { noted } from '../connections/state-connections.ts';
import { subjectsOf } from '../detail/subject.ts';
import { drillRuns } from '../drills/state-drills.ts';
import type { Feature } from '../feature.ts';
import { type Layer, movedInRows, replaceTop, type Shown, type UiState } from '../layers.ts';
import { engineGone, offerOf } from './action-offers.ts';
import type { ActionDialog, Offer } from './action-types.ts';
import {
  actionRuns,
  actionStage,
  askedAnew,
  askedFor,
  chosen,
  dialogOpened,
  isOverRows,
  pressedForActions,
  profilesRead,
  readingText,
  started,
  wantsName,
  withDialog,
} from './state-actions.ts';
import { marked } from './state-marks.ts';

/** Additional layers in which the action menu key works and refers to that layer's content. */
const over: ReadonlySet<Layer['kind'] | undefined> = new Set(['action-progress', 'sessions']);

/** The UI feature for choosing, confirming and following actions on the stack. */
export const actionsFeature: Feature = {
  keys: {
    mark: {
      there: ({ actions }) => actions,
      enabled: ({ actions, layers, pane }) => actions && layers.length === 0 && pane !== 'timeline',
      // Also move down, so that several rows can be marked in succession.
      reduce: (state, _, shown) => movedInRows(marked(state, shown), 1, shown),
    },
    actions: {
      there: ({ actions }) => actions,
      enabled: (state) => isOverRows(state) || (state.actions && over.has(state.layers.at(-1)?.kind)),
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
    action: (layer) => (wantsName(layer) ? ['text', 'dialog', 'list', 'global'] : ['dialog', 'list', 'global']),
    'action-progress': () => ['dialog', 'list', 'global'],
  },
  hands: ({ means: { actions, drills }, monitor: { store }, redraw, ...screen }) => {
    const { view, state, change, shown } = screen;
    const effects = actionEffects({ actions, view, store, state, change, busy: () => drillRuns(drills) });
    return {
      perform: (intent) => effects.perform(intent, shown()),
      follow: effects.follow,
      // Redraw on every step. The elapsed time updates with the regular screen refresh.
      begin: () => actions?.progress.subscribe(redraw),
      useFrame: () => useEffect(effects.settle),
    };
  },
};

type Surroundings = {
  readonly actions: Actions | null;
  /** The state currently shown on the screen. */
  readonly view: () => View | null;
  /** The latest stack state, even if the screen shows an older one. */
  readonly store: Pick<Store, 'get'>;
  readonly state: () => UiState;
  readonly change: (next: UiState) => void;
  /** Returns a message if changes are blocked because a drill is running; otherwise null. */
  readonly busy: () => string | null;
};

/** Performs the side effects of the action keys. Pure UI state changes are left to the reducer. */
function actionEffects({ actions, view, store, state, change, busy }: Surroundings) {
  const follow = (known: Actions, before: UiState, after: UiState): void => {
    const watched = ({ layers }: UiState) => layers.some(({ kind }) => kind === 'action-progress');
    // Closing the progress panel of a finished action dismisses its result.
    if (watched(before) && !watched(after) && actionStage(known.progress.get()) === 'ended') known.dismiss();
    const [from, to] = [before.layers.at(-1), after.layers.at(-1)];
    const menu = to?.kind === 'actions' && to.of === 'profiles';
    // The profile menu always reloads; the palette loads only once. On failure the other entries remain.
    if (from?.kind !== to?.kind && (menu || (to?.kind === 'palette' && !hasProfiles(known)))) {
      known.refresh().then(
        () => change(profilesRead(state(), null)),
        (error: unknown) => change(profilesRead(state(), toProblem(error).message)),
      );
    }
  };
  /** Loads the action's preview and puts it into the dialog if that is still open. */
  const look = (known: Actions, about: About): void => {
    const seen = store.get();
    const looking =
      seen === null
        ? Promise.resolve(refusal('the stack is not seen now'))
        : known
            .preview(about.action, about.targets, about.input, seen)
            .catch((error: unknown) => refusal(toProblem(error).message));
    void looking.then((preview) => change(withDialog(state(), about, { preview })));
  };

  const dialog = (known: Actions, about: About): void => {
    const why = actionRuns(known) ?? busy();
    change(dialogOpened(state(), about, why === null ? null : refusal(why)));
    if (why === null) look(known, about);
  };

  const open = (known: Actions, { action, targets, why, without }: Offer, input = ''): void => {
    const left = without.map(({ target, why: reason }) => `Not ${target.name}: ${reason}.`);
    const about = { action, targets: [...targets], input, left };
    if (why !== null) change(dialogOpened(state(), about, refusal(why)));
    else if (action.ask !== null && input === '') change(askedFor(state(), action, targets));
    else dialog(known, about);
  };

  /** Opens the first listed action that is available for the subjects, or else shows why the first one is unavailable. */
  const act = (known: Actions, intent: Extract<Intent, { ui: 'act' }>, shown: Shown): void => {
    const seen: Seen | null = store.get();
    if (seen === null) return;
    const subjects = intent.on ?? subjectsOf(state(), shown, view());
    const offers = intent.actions.flatMap((id) => {
      const action = known.list().find((one) => one.id === id);
      return action === undefined ? [] : (offerOf(action, subjects, seen) ?? []);
    });
    const offer = offers.find(({ why }) => why === null) ?? offers[0];
    if (offer !== undefined) open(known, offer, intent.input);
    else if (subjects.length === 0) change(noted(state(), 'nothing is selected that this could be done to'));
    else change(noted(state(), `this cannot be done to ${list(subjects.map(({ name }) => name))}`));
  };

  const confirm = (known: Actions, top: ActionDialog): void => {
    const next = chosen(state(), top);
    if (next.choice === null || top.preview === null) {
      change(next.state);
      return;
    }
    const seen = store.get();
    const why = busy() ?? (seen === null ? null : engineGone(seen));
    if (why !== null) {
      change(withDialog(state(), top, { trouble: why }));
      return;
    }
    try {
      const { action, targets, input, preview } = top;
      known.start(action, { targets, input, choice: next.choice, preview });
      change(started(state(), top));
    } catch (error) {
      change(withDialog(state(), top, { trouble: toProblem(error).message }));
    }
  };

  const accept = (known: Actions, shown: Shown): boolean => {
    const top = state().layers.at(-1);
    if (top?.kind === 'actions') {
      const offer = shown.offers[top.index];
      if (offer !== undefined) open(known, offer);
    } else if (top?.kind === 'action-ask') {
      const input = top.typed.trim();
      const { action, targets } = top;
      if (input === '') change(replaceTop(state(), { ...top, trouble: 'nothing was typed' }));
      else dialog(known, { action, targets: [...targets], input, left: [] });
    } else if (top?.kind === 'action') confirm(known, top);
    else return false;
    return true;
  };

  return {
    /** Returns true if the intent was handled. */
    perform(intent: Intent, shown: Shown): boolean {
      if (actions === null) return false;
      switch (intent.ui) {
        case 'actions':
        case 'profiles': {
          const of = intent.ui === 'actions' ? 'selection' : 'profiles';
          const subjects = of === 'selection' ? subjectsOf(state(), shown, view()) : [];
          const note = of === 'profiles' && !hasProfiles(actions) ? readingText : null;
          change(pressedForActions(state(), of, subjects, actionStage(actions.progress.get()), note));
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
      change(askedAnew(state(), fresh));
      actions?.dismiss();
    },
    /** Runs after the layers change: dismisses a closed result, and loads the profiles when they are about to be shown. */
    follow(before: UiState, after: UiState): void {
      if (actions !== null) follow(actions, before, after);
    },
  };
}

const hasProfiles = (actions: Actions): boolean => actions.list().some(({ scope }) => scope === 'profile');

type About = Pick<ActionDialog, 'action' | 'targets' | 'input' | 'left'>;
