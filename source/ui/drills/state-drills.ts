import { formatList } from '../../base/format.ts';
import type { DrillController, DrillPlan, DrillProgress } from '../../systems/contract/drills/types.ts';
import {
  clampIndex,
  closeTopLayer,
  type Layer,
  replaceTopLayer,
  type ScreenLayout,
  toggleLayer,
  type UiState,
  updateTopLayer,
} from '../layers.ts';

/** Returns whether a drill is running or is done and not yet dismissed; null if neither. */
export function drillRunStatus(progress: DrillProgress | null): ScreenLayout['drill'] {
  if (progress === null) return null;
  return progress.stage === 'done' ? 'done' : 'running';
}

export const isDrillRunning = (drills: Pick<DrillController, 'progress'> | null): boolean =>
  drillRunStatus(drills?.progress.get() ?? null) === 'running';

/** Returns the error to show if a running drill prevents other changes to the stack, or null. */
export function drillBusyReason(drills: Pick<DrillController, 'progress'> | null): string | null {
  const progress = drills?.progress.get() ?? null;
  if (progress === null || progress.stage === 'done') return null;

  const { id, isHeldByUser } = progress.plan.drill;
  if (isHeldByUser && progress.stage === 'recovering') return 'a fault is held; press H to release it first';
  return `the drill ${id} is still running; wait for it to finish, or press H to heal it now`;
}

/**
 * Handles `!`: opens the running or just finished drill (the layer `drill`), or else the menu (the layer `drills`). A
 * second press closes it. `selectedId` names the drill to select in the menu.
 */
export function toggleDrillScreen(state: UiState, layout: ScreenLayout, selectedId: string | null = null): UiState {
  const topKind = state.layers.at(-1)?.kind;
  const runStatus = layout.drill;
  if (selectedId !== null && runStatus !== 'running')
    return toggleLayer(withoutDrillLayers(state), { kind: 'drills', drill: selectedId, filter: '' });
  if (runStatus === null)
    return toggleLayer(withoutDrillLayers(state, topKind), { kind: 'drills', drill: null, filter: '' });
  if (topKind === 'drill') return closeDrillScreen(state, layout);
  return toggleLayer(withoutDrillLayers(state, topKind), { kind: 'drill', top: null });
}

/** Removes the drill layers, so that they do not stack up. `keptKind` stays, so that `toggleLayer` can close it. */
function withoutDrillLayers(state: UiState, keptKind?: Layer['kind']): UiState {
  const kinds: readonly Layer['kind'][] = ['drills', 'confirm', 'drill'];
  return { ...state, layers: state.layers.filter(({ kind }) => kind === keptKind || !kinds.includes(kind)) };
}

/** Tells the drill menu, if it is on top, which member was selected. That decides the order of its drills. */
export const startMenuAtMember = (state: UiState, member: string | undefined): UiState =>
  member === undefined ? state : updateTopLayer(state, 'drills', () => ({ member }));

export const toggleHealDialog = (state: UiState): UiState =>
  toggleLayer(state, { kind: 'heal', stage: 'confirming', message: [], top: 0 });

/** Closes the drill screen. If the drill has finished, the drill menu replaces it. */
export const closeDrillScreen = (state: UiState, layout: ScreenLayout): UiState =>
  layout.drill === 'done' ? replaceTopLayer(state, { kind: 'drills', drill: null, filter: '' }) : closeTopLayer(state);

/** Returns the plan selected in the menu, defaulting to the first. */
export const selectedDrillPlan = (drill: string | null, plans: readonly DrillPlan[]): DrillPlan | undefined =>
  plans.find((plan) => plan.drill.id === drill) ?? plans[0];

export function openDrillConfirmation(state: UiState, layout: ScreenLayout): UiState {
  const topLayer = state.layers.at(-1);
  const plan = topLayer?.kind === 'drills' ? selectedDrillPlan(topLayer.drill, layout.plans) : undefined;
  return plan === undefined ? state : toggleLayer(state, { kind: 'confirm', plan, top: 0, typed: '', error: null });
}

export const stepDrillDetails = (state: UiState): UiState =>
  updateTopLayer(state, 'drills', ({ detailsStep = 0 }) => ({ detailsStep: detailsStep + 1 }));

/** Moves the selection or scrolls in a drill layer. Returns null if the top layer is neither the menu nor a drill. */
export function moveInDrillLayer(state: UiState, by: number, layout: ScreenLayout): UiState | null {
  const layer = state.layers.at(-1);
  if (layer?.kind === 'drills') {
    const selected = selectedDrillPlan(layer.drill, layout.plans);
    const index = selected === undefined ? 0 : layout.plans.indexOf(selected);
    const next = layout.plans[clampIndex(index + by, layout.plans.length - 1)];
    return replaceTopLayer(state, { ...layer, drill: next?.drill.id ?? layer.drill, detailsStep: 0 });
  }
  if (layer?.kind !== 'drill') return null;

  const maxTop = Math.max(0, layout.lines - layout.page);
  // `top` is the first visible line. Null is the unscrolled view, with the summary and the newest events.
  const top = clampIndex((layer.top ?? 0) + by, maxTop);
  return replaceTopLayer(state, { ...layer, top: top === 0 ? null : top });
}

/**
 * Handles Enter in the confirmation dialog. Returns the next state, and the plan to start or null. `plan` must be
 * current. Its targets are checked before the typed name, because that name is out of date if they have changed.
 */
export function submitDrillConfirmation(
  state: UiState,
  plan: DrillPlan | undefined,
): { state: UiState; start: DrillPlan | null } {
  const topLayer = state.layers.at(-1);
  if (topLayer?.kind !== 'confirm') return { state, start: null };
  if (plan === undefined) return { state: showDrillRefusal(state, 'the stack state is not known yet'), start: null };
  if (targetIds(plan) !== targetIds(topLayer.plan)) {
    const error = { kind: 'moved', from: formatDrillTargets(topLayer.plan) } as const;
    return { state: replaceTopLayer(state, { ...topLayer, plan, top: 0, typed: '', error }), start: null };
  }
  // `missing` lists the drill's unmet preconditions, which the dialog then shows.
  if (plan.missing.length > 0)
    return { state: replaceTopLayer(state, { ...topLayer, plan, top: 0, error: null }), start: null };
  if (topLayer.typed.trim() !== plan.confirm) {
    return { state: replaceTopLayer(state, { ...topLayer, plan, error: { kind: 'wrong' } }), start: null };
  }
  // The user holds a fault in order to watch its effects elsewhere, so return to the view beneath the menu.
  if (plan.drill.isHeldByUser) return { state: withoutDrillLayers(state), start: plan };
  return { state: toggleLayer(withoutDrillLayers(state), { kind: 'drill', top: null }), start: plan };
}

/** Shows in the confirmation dialog why the drill did not start. */
export const showDrillRefusal = (state: UiState, text: string): UiState =>
  updateTopLayer(state, 'confirm', () => ({ error: { kind: 'refused', text } }));

const targetIds = ({ breaks }: DrillPlan): string =>
  breaks.map(({ targets }) => targets.map(({ name, containerId }) => `${name} ${containerId}`).join()).join(';');

/** Lists the distinct targets of a plan: `patroni2`, `etcd1, patroni2 and redis3`. */
export const formatDrillTargets = ({ breaks }: DrillPlan): string =>
  formatList([...new Set(breaks.flatMap(({ targets }) => targets.map(({ name }) => name)))]);

/** Advances the heal dialog to `stage`. Has no effect if the dialog has been closed. */
export function setHealDialogStage(state: UiState, stage: 'healing' | 'done', message: readonly string[]): UiState {
  const layers = state.layers.map((layer) => (layer.kind === 'heal' ? { ...layer, stage, message, top: 0 } : layer));
  return { ...state, layers };
}
