import { StackError } from '../../base/errors.ts';
import { list, plain } from '../../base/format.ts';
import { untilDisplayed, withRollback } from '../kit/actions/rollback.ts';
import { settleFirst } from '../kit/actions/settle-first.ts';
import { wayTo } from '../kit/actions/targets.ts';
import { previewOf, refusal } from '../kit/preview.ts';
import type { Action, Given, Running, Seen, Target } from '../kit/types.ts';
import { actionsFor, formOf, labelOf, readServer, restoreState, restoreStep, setAdminState } from './admin-state.ts';
import { type AdminState, adminStateOf, type HaproxyRoute, type HaproxyServer } from './claim.ts';
import type { ServerName } from './drains.ts';

type Order = {
  readonly id: string;
  readonly label: string;
  readonly does: string;
  readonly action: AdminState;
  readonly effect: (server: string, sessions: number) => string;
  readonly result: string;
};

const orders: readonly Order[] = [
  {
    id: 'haproxy.drain',
    label: 'Drain a server',
    does: 'Sends a server no new sessions; those that it has go on.',
    action: 'drain',
    effect: (server, sessions) => `${server} gets no new sessions; its ${sessions} go on until they end by themselves.`,
    result: 'gets no new sessions',
  },
  {
    id: 'haproxy.maintenance',
    label: 'Server off',
    does: 'Puts a server into maintenance: no sessions, and no checks.',
    action: 'maint',
    effect: (server, sessions) =>
      `${server} gets nothing, whatever its check says; its ${sessions} sessions end where HAProxy is told to end them.`,
    result: 'is in maintenance',
  },
  {
    id: 'haproxy.ready',
    label: 'Server back',
    does: 'Ends draining and maintenance: the check decides again.',
    action: 'ready',
    effect: (server) => `${server} gets sessions again as soon as it passes its check.`,
    result: 'is checked again',
  },
];

type Place = { readonly route: HaproxyRoute; readonly server: HaproxyServer };

const placesOf = ({ member }: Pick<Target, 'member'>, { snapshot }: Seen): readonly Place[] =>
  (snapshot.haproxy?.find(({ name }) => name === member)?.reading.value?.routes ?? []).flatMap((route) =>
    route.servers.map((server) => ({ route, server })),
  );

/** Formats `primary/patroni1`, as in HAProxy's own commands. */
const nameOf = ({ route, server }: Place): string => `${route.name}/${server.name}`;

const chosen = ({ targets: [target], input }: Given, seen: Seen): Place | null =>
  placesOf(target ?? { member: null }, seen).find((place) => nameOf(place) === input.trim()) ?? null;

const serverNameOf = ({ route, server }: Place): ServerName => ({ backend: route.name, server: server.name });

async function run(running: Running, { action: state, result }: Order): Promise<string> {
  const { means, targets, seen } = running;
  const [place, member] = [chosen(running, means.seen() ?? seen), targets[0]?.member ?? ''];
  const missing = new StackError('precondition', `${member} no longer has that server`);
  if (place === null) throw missing;
  const name = serverNameOf(place);
  // Re-enabling a server uses neither the journal nor its lock, so that nothing can block it.
  if (state !== 'ready') await settleFirst(means);
  const access = await wayTo(means, 'haproxy', member);
  const before = await readServer(access, name);
  if (before === null) throw missing;
  const apply = () => setAdminState(access, name, before, state);
  const what = `${state === 'drain' ? 'drain' : 'maintenance'} of ${labelOf(name)} at ${member}`;
  const steps = [restoreStep(access, name, adminStateOf(before), what)];
  const after = await (state === 'ready'
    ? apply()
    : withRollback(means, { what, steps, undo: (step) => restoreState(access, step) }, apply));
  await untilDisplayed(running, (now) => adminStateOf(chosen(running, now)?.server ?? before) === state);
  const isHidden = state === 'drain' && !after.status.startsWith('DRAIN');
  return `${labelOf(name)} ${result}${isHidden ? '; HAProxy itself shows it as DOWN until it passes its check' : ''}`;
}

export const haproxyActions: readonly Action[] = orders.map((order) => ({
  id: order.id,
  label: order.label,
  does: order.does,
  scope: 'member',
  system: 'haproxy',
  danger: order.action === 'ready' ? 'safe' : 'disrupts',
  many: false,
  ask: { what: 'Backend and server', hint: 'primary/patroni1', initial: '' },
  unavailable: (target, seen) => (placesOf(target, seen).length === 0 ? 'it does not tell its servers' : null),
  async preview(given) {
    const place = chosen(given, given.seen);
    if (place === null) {
      const [target] = given.targets;
      const there = target === undefined ? [] : placesOf(target, given.seen).map(nameOf);
      return refusal(`there is no ${plain(given.input)}; there are ${list(there.map(plain))}`);
    }
    return previewOf({
      effects: [order.effect(plain(nameOf(place)), place.server.sessions)],
      literal: actionsFor(place.server, order.action).map(
        (action) => `POST ${plain(formOf(serverNameOf(place), action))}   # to its statistics page`,
      ),
      choices: [{ id: 'go', label: order.label.toLowerCase() }],
    });
  },
  run: (running) => run(running, order),
}));
