import { StackError } from '../../base/errors.ts';
import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import type { SystemOperations } from '../contract/actions/operations.ts';
import { createActionPreview, refusedPreview } from '../contract/actions/preview.ts';
import { undoLeftoverChanges, waitUntilChangeIsShown, withRollback } from '../contract/actions/rollback.ts';
import { findMemberAccess } from '../contract/actions/targets.ts';
import type { Action, ActionContext, ActionRunContext, ActionTarget, SystemUndo } from '../contract/actions/types.ts';
import {
  adminActionsForState,
  createAdminStateUndo,
  encodeAdminForm,
  formatServerName,
  readHaproxyServer,
  restoreAdminState,
  setAdminState,
} from './admin-state.ts';
import type { BackendServerName } from './drains.ts';
import { type AdminState, adminStateOf, type HaproxyBackend, type HaproxyServer } from './stats.ts';

type AdminActionSpec = {
  readonly id: string;
  readonly label: string;
  readonly description: string;
  /** The state that the action puts the server into. */
  readonly state: AdminState;
  readonly effect: (server: string) => string;
  /** The message after the change, worded to follow the server's name. */
  readonly result: string;
};

const adminActionSpecs: readonly AdminActionSpec[] = [
  {
    id: 'haproxy.drain',
    label: 'Drain server',
    description: 'Stops sending new sessions to a server; its open sessions continue.',
    state: 'drain',
    effect: (server) => `${server} gets no new sessions. Open sessions continue until they end.`,
    result: 'gets no new sessions',
  },
  {
    id: 'haproxy.maintenance',
    label: 'Disable server',
    description: 'Puts a server into maintenance mode, with no new sessions and no health checks.',
    state: 'maint',
    effect: (server) =>
      `${server} gets no new sessions, even if it is healthy. Open sessions are closed only if HAProxy is configured to close them.`,
    result: 'is in maintenance',
  },
  {
    id: 'haproxy.ready',
    label: 'Enable server',
    description: 'Ends draining or maintenance, so that the server gets sessions whenever it passes its health check.',
    state: 'ready',
    effect: (server) => `${server} gets sessions again as soon as it passes its health check.`,
    result: 'is enabled again',
  },
];

type BackendServer = { readonly route: HaproxyBackend; readonly server: HaproxyServer };

function listBackendServers({ member }: Pick<ActionTarget, 'member'>, { snapshot }: StackState): BackendServer[] {
  const proxy = snapshot.haproxy?.find(({ name }) => name === member);
  const routes = proxy?.reading.value?.routes ?? [];
  return routes.flatMap((route) => route.servers.map((server) => ({ route, server })));
}

/** Formats `primary/patroni1`, as in HAProxy's own commands. */
const nameOf = ({ route, server }: BackendServer): string => `${route.name}/${server.name}`;

const selectedServer = ({ targets: [target], input }: ActionContext, state: StackState): BackendServer | null =>
  listBackendServers(target ?? { member: null }, state).find((entry) => nameOf(entry) === input.trim()) ?? null;

const serverNameOf = ({ route, server }: BackendServer): BackendServerName => ({
  backend: route.name,
  server: server.name,
});

async function run(context: ActionRunContext, { state, result }: AdminActionSpec): Promise<string> {
  const { dependencies, targets, stackState } = context;
  const entry = selectedServer(context, dependencies.stackState() ?? stackState);
  const member = targets[0]?.member ?? '';
  const missing = new StackError('precondition.unknown-server', `${member} no longer lists the selected server`);
  if (entry === null) throw missing;

  const name = serverNameOf(entry);
  // Re-enabling a server uses neither the journal nor its lock, so that nothing can block it.
  if (state !== 'ready') await undoLeftoverChanges(dependencies);
  const access = await findMemberAccess(dependencies, 'haproxy', member);
  const before = await readHaproxyServer(access, name);
  if (before === null) throw missing;

  const apply = () => setAdminState(access, name, before, state);
  const what = `${state === 'drain' ? 'drain' : 'maintenance'} of ${formatServerName(name)} on ${member}`;
  const steps = [createAdminStateUndo(access, name, adminStateOf(before), what)];
  const undo = (step: SystemUndo) => restoreAdminState(access, step);
  const after = state === 'ready' ? await apply() : await withRollback(dependencies, { what, steps, undo }, apply);

  await waitUntilChangeIsShown(context, (polled) => {
    const server = selectedServer(context, polled)?.server ?? before;
    return adminStateOf(server) === state;
  });

  const isHidden = state === 'drain' && !after.status.startsWith('DRAIN');
  const note = isHidden ? '; the stats page shows it as DOWN instead of DRAIN until it passes its health check' : '';
  return `${formatServerName(name)} ${result}${note}`;
}

const haproxyActions: readonly Action[] = adminActionSpecs.map((spec) => ({
  id: spec.id,
  label: spec.label,
  description: spec.description,
  scope: 'member',
  system: 'haproxy',
  danger: spec.state === 'ready' ? 'safe' : 'disrupts',
  acceptsMultiple: false,
  prompt: { label: 'Backend and server', hint: 'primary/patroni1', initial: '' },
  unavailable: (target, state) =>
    listBackendServers(target, state).length === 0 ? 'HAProxy reports no servers' : null,
  async preview(context) {
    const entry = selectedServer(context, context.stackState);
    if (entry === null) {
      const [target] = context.targets;
      const available = target === undefined ? [] : listBackendServers(target, context.stackState).map(nameOf);
      return refusedPreview(
        `unknown server "${sanitizeLine(context.input)}"; available: ${formatList(available.map(sanitizeLine))}`,
      );
    }
    return createActionPreview({
      effects: [spec.effect(sanitizeLine(nameOf(entry)))],
      measurements: spec.state === 'ready' ? [] : [`It has ${plural(entry.server.sessions, 'open session')} now.`],
      commands: adminActionsForState(entry.server, spec.state).map((action) => {
        const form = encodeAdminForm(serverNameOf(entry), action);
        return `POST ${sanitizeLine(form)}   # to the HAProxy stats page`;
      }),
      choices: [{ id: 'go', label: spec.label.toLowerCase() }],
    });
  },
  run: (context) => run(context, spec),
}));

export const haproxyOperations: SystemOperations = {
  actions: { occasional: haproxyActions },
  describeImpact: (names) =>
    `${formatList(names)}: open sessions are closed, and new sessions need another HAProxy instance.`,
  describeOutage: (left) => (left > 0 ? null : 'No HAProxy would be left, so its clients could not reach any database'),
};
