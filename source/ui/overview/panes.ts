/** Lists the overview's panes, and decides which panes and which keys apply to the current stack. */
import { isApplication } from '../../base/topology.ts';
import { isOptionalPane, systemPanes } from '../../keys/panes.ts';
import type { KeyBinding } from '../../keys/types.ts';
import type { StackView } from '../../model/view.ts';
import { hasDatabase, isSmallStack } from '../../stack/clusters.ts';
import type { Pane, PaneId } from '../../systems/contract/pane.ts';
import { explainNoErrors } from '../activity/error-list.ts';
import { containersPane } from './containers.ts';
import { timelinePane } from './timeline.ts';

/** `label` is the key in the pane's title. */
export type OverviewPane = Pane & { readonly id: PaneId; readonly label: string };

/** Whether a pane shows what the clients do, rather than the state of members. */
export const isActivityPane = (pane: PaneId): boolean =>
  pane === 'clients' || pane === 'statements' || pane === 'errors';

/** Like the log, it shows the key that opens it in full. Its digit would be out of order below the optional panes. */
const timeline: OverviewPane = { ...timelinePane, id: 'timeline', label: 'v' };

const memberPanes: readonly OverviewPane[] = [
  { ...containersPane, id: 'containers', label: '1' },
  ...systemPanes.map((pane) => ({ ...pane, label: String(pane.number) })),
];

/** The contents of the activity panes are loaded after the first frame. */
const unloadedPane: Omit<Pane, 'title'> = {
  present: hasDatabase,
  content: () => ({ level: 'ok', facts: [], sections: [], emptyMessage: 'loading …' }),
};

const statements: OverviewPane = { ...unloadedPane, title: 'Statements', id: 'statements', label: 'b' };
const clients: OverviewPane = { ...unloadedPane, title: 'Clients', id: 'clients', label: 'c' };
const errors: OverviewPane = {
  title: 'Errors',
  id: 'errors',
  label: 'w',
  present: (report) => hasDatabase(report) || report.containers.some(isApplication),
  // It is always on the screen, and usually empty. Then the first frame need not wait for its code.
  content: (view, options) => ({
    ...unloadedPane.content(view, options),
    ...(!options.errors?.length && { emptyMessage: explainNoErrors(view) }),
  }),
};

/** In the order of their keys, which is also their order on the screen. */
const panes = [...memberPanes, statements, clients, timeline, errors];

/**
 * Returns the stack's panes, from the top of the screen to the bottom. A large stack shows its statements and clients
 * only while one of them has the focus, because polling them costs every member. Until then they are the `other` panes.
 */
export function panesInStack(
  view: StackView | null,
  focused: PaneId,
): Readonly<Record<'shown' | 'other', readonly OverviewPane[]>> {
  if (view === null) {
    const defaults = memberPanes.filter(({ label }) => !isOptionalPane({ number: Number(label) }));
    return { shown: [...defaults, timeline], other: [] };
  }

  const present = panes.filter((pane) => pane.present(view.report));
  const showsAll = isSmallStack(view.report) || focused === statements.id || focused === clients.id;
  const other = showsAll ? [] : present.filter((pane) => pane === statements || pane === clients);
  return { shown: present.filter((pane) => !other.includes(pane)), other };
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
