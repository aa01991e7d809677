/** Lists the overview's panes, and decides which panes and which keys apply to the current stack. */
import { isApplication } from '../../base/topology.ts';
import { isOptionalPane, systemPanes, timelinePaneNumber } from '../../keys/panes.ts';
import type { KeyBinding } from '../../keys/types.ts';
import type { StackView } from '../../model/view.ts';
import { hasDatabase, isSmallStack } from '../../stack/clusters.ts';
import type { Pane, PaneId } from '../../systems/contract/pane.ts';
import { containersPane } from './containers.ts';
import { timelinePane } from './timeline.ts';

/** `label` is the key in the pane's title. */
export type OverviewPane = Pane & { readonly id: PaneId; readonly label: string };

/** Whether a pane shows what the clients do, rather than the state of members. */
export const isActivityPane = (pane: PaneId): boolean =>
  pane === 'clients' || pane === 'statements' || pane === 'errors';

const timeline: OverviewPane = { ...timelinePane, id: 'timeline', label: String(timelinePaneNumber) };

const memberPanes: readonly OverviewPane[] = [
  { ...containersPane, id: 'containers', label: '1' },
  ...systemPanes.map((pane) => ({ ...pane, label: String(pane.number) })),
];

/** The contents of the activity panes are loaded after the first frame. */
const unloadedPane: Omit<Pane, 'title'> = {
  typicalLines: 1,
  present: hasDatabase,
  content: () => ({ level: 'ok', facts: [], sections: [], emptyMessage: 'loading …' }),
};

const activityPanes: readonly OverviewPane[] = [
  { ...unloadedPane, title: 'Clients', id: 'clients', label: 'c' },
  { ...unloadedPane, title: 'Statements', id: 'statements', label: 'b' },
  {
    ...unloadedPane,
    title: 'Errors',
    id: 'errors',
    label: 'w',
    present: (report) => hasDatabase(report) || report.containers.some(isApplication),
  },
];

/** The order below the log pane. Panes that are often empty come first, so that the others keep their places. */
const activityPanesBelowLog = activityPanes.toReversed();

const panes = [...memberPanes, ...activityPanes, timeline];

type Pages = Readonly<Record<'shown' | 'other', readonly OverviewPane[]>>;

/**
 * Returns the panes of the page with the focus, from the top of the screen to the bottom, and those of the other page.
 * Before the first data arrives, returns the default panes.
 */
export function panesInStack(view: StackView | null, focused: PaneId): Pages {
  const members = memberPanes.filter((pane) =>
    view === null ? !isOptionalPane({ number: Number(pane.label) }) : pane.present(view.report),
  );
  // The activity panes of a small stack fit on the first page.
  if (view !== null && isSmallStack(view.report)) {
    const activity = view.report.containers.length > 0 ? activityPanesBelowLog : activityPanes;
    return { shown: [...members, ...activity, timeline], other: [] };
  }

  const secondPage = activityPanes.filter((pane) => view !== null && pane.present(view.report));
  // Without a database, the errors are the only activity, and need no page of their own.
  if (secondPage.length === 1) return { shown: [...members, ...secondPage, timeline], other: [] };
  const firstPage = [...members, timeline];
  return isActivityPane(focused) && secondPage.length > 0
    ? { shown: secondPage, other: firstPage }
    : { shown: firstPage, other: secondPage };
}

export function paneById(id: PaneId): OverviewPane {
  const pane = panes.find((candidate) => candidate.id === id);
  if (pane === undefined) throw new Error(`unknown pane "${id}"`);
  return pane;
}

type Shown = { readonly view: StackView | null; readonly state: { readonly isByAddress: boolean } };

/** Whether a key binding needs a capability that the platform lacks, or a `develop.watch` that the project lacks. */
export function lacksCapabilityFor({ id, needs, orFaultCommand }: KeyBinding, { view, state }: Shown): boolean {
  const { lacks, faults } = view?.snapshot.engine ?? {};
  if (needs === undefined) return false;
  if (id === 'list.watch' && view?.snapshot.watch === undefined) return true;
  if (orFaultCommand !== undefined && faults?.usesCommands && faults.kinds.includes(orFaultCommand)) return false;
  return state.isByAddress || lacks?.includes(needs) === true;
}

/** Whether a key binding needs a capability that the platform lacks, or a pane that the stack does not have. */
export function isBindingUnsupported(binding: KeyBinding, shown: Shown): boolean {
  const { intent } = binding;
  if (intent.ui === 'pane') return !panesInStack(shown.view, intent.to).shown.some(({ id }) => id === intent.to);
  return lacksCapabilityFor(binding, shown);
}
