/** Decides which keys work in the screen's present state. An *intent* is what a key asks for, such as `sort`. */
import { isLogBinding, isStackChangingIntent } from '../keys/resolve.ts';
import type { KeyBinding, KeyIntent, KeyScope } from '../keys/types.ts';
import { markedRowKeys } from './actions/state-marks.ts';
import { keyHandlerOf, keyScopesOfLayer } from './features.ts';
import { activeFilterText, type Layer, topologyPane, type UiState } from './layers.ts';
import { isActivityPane } from './overview/panes.ts';

/**
 * Returns the active key scopes, which are named groups of bindings, in order of precedence. The history keys (`past`)
 * come first, except in dialogs and text input.
 */
export function activeKeyScopes(state: UiState): readonly KeyScope[] {
  const scopes = topLayerScopes(state);
  const isInInputOrDialog = scopes[0] === 'text' || scopes.includes('dialog');
  return state.timeTravel && !isInInputOrDialog ? ['past', ...scopes] : scopes;
}

function topLayerScopes(state: UiState): readonly KeyScope[] {
  const top = state.layers.at(-1);
  // The statements pane shares the keys of the sessions screen, such as the one that explains a query.
  if (top === undefined && state.pane === 'statements' && !state.typing) return ['sessions', 'list', 'global'];
  const layerScopes = top && keyScopesOfLayer(top, state);
  return layerScopes ?? (state.typing ? ['text', 'list', 'global'] : ['list', 'global']);
}

/** Whether an intent can do anything now. If it cannot, its key is ignored and is not shown in the footer. */
export function isIntentEnabled(state: UiState, intent: KeyIntent): boolean {
  const hasLayers = state.layers.length > 0;
  const top = state.layers.at(-1);
  // In read-only mode, keep the keys that change the stack enabled, so that pressing one shows why it is refused.
  if (state.readOnlyReason !== null && isStackChangingIntent(intent) && !activeKeyScopes(state).includes('dialog'))
    return true;

  switch (intent.ui) {
    case 'back':
      return canGoBack(state);
    case 'graph-span':
      return hasGraphs(state);
    case 'stopped': // shows or hides the stopped containers
      return !hasLayers && state.pane === 'containers';
    case 'sort':
      if (hasLayers) return top?.kind === 'sort' || top?.kind === 'sessions';
      return state.pane !== 'timeline' && state.pane !== topologyPane;
    case 'open':
    case 'zoom':
      return !hasLayers;
    case 'filter':
      return top === undefined ? state.pane !== topologyPane : 'filter' in top;
    case 'move':
    case 'page':
    case 'jump':
      return top === undefined || !staticDialogs.has(top.kind);
    case 'accept':
      return canAccept(top);
    case 'hold': // pauses the live display
      return !state.replay;
    case 'pane-step':
      // Switching panes closes all layers, which would discard the typed text.
      return activeKeyScopes(state)[0] !== 'text';
    case 'pane':
      // The keys of the activity panes are letters, so disable them in a dialog, which they could close by accident.
      return !hasLayers || !isActivityPane(intent.to);
    case 'refresh':
    case 'events':
    case 'palette':
    case 'help':
    case 'quit':
    case 'quit-now':
    case 'erase':
    case 'erase-all':
      return true;
    default: {
      const handler = keyHandlerOf(intent);
      return handler?.isEnabled?.(state, intent) ?? handler?.isAvailable(state) ?? true;
    }
  }
}

function hasGraphs({ layers, pane }: UiState): boolean {
  const top = layers.at(-1);
  if (top !== undefined) return top.kind === 'detail' && !isActivityPane(top.pane);
  return pane !== 'timeline' && !isActivityPane(pane);
}

/** Whether there is anything to close, clear or resume. */
function canGoBack(state: UiState): boolean {
  return (
    state.layers.length > 0 ||
    state.typing !== false ||
    state.zoomed ||
    state.hasChosenRow ||
    state.pane === topologyPane ||
    isActivityPane(state.pane) ||
    state.isPaused ||
    state.statusMessage !== null ||
    activeFilterText(state) !== '' ||
    markedRowKeys(state).length > 0
  );
}

/** Whether Enter can confirm the top layer. It cannot while a plan is loading or refused, or if nothing is asked. */
function canAccept(top: Layer | undefined): boolean {
  if (top?.kind === 'confirm') return top.plan.missing.length === 0;
  if (top?.kind === 'action') return top.preview !== null && top.preview.refused === null;
  if (top?.kind === 'attach') return top.plan !== null;
  // The drill menu has its own binding for Enter.
  if (top?.kind === 'action-progress' || top?.kind === 'dialog' || top?.kind === 'drills') return false;
  if (top?.kind === 'heal') return top.stage !== 'healing';
  return top?.kind !== 'leave';
}

/** Dialogs with nothing to select or scroll. */
const staticDialogs: ReadonlySet<Layer['kind']> = new Set([
  'leave',
  'log-time',
  'log-save',
  'action-input',
  'password',
]);

/** Whether a binding is available at all. For example, --read-only removes keys that change the stack. */
export function isBindingAvailable(state: UiState, binding: KeyBinding): boolean {
  if (binding.scope === 'sessions') return state.sessions && !state.replay;
  if (binding.scope === 'trace') return state.canAttach;
  // A replay has its own key to play and pause.
  if (binding.intent.ui === 'hold') return !state.replay;
  if (isLogBinding(binding) && !state.logs) return false;
  return keyHandlerOf(binding.intent)?.isAvailable(state) ?? true;
}
