import { StackError } from '../base/errors.ts';
import { list, plural } from '../base/format.ts';
import { displayName } from '../base/replicas.ts';
import type { ContainerRow } from '../stack/report.ts';
import { observeProjectOf, observerLabel } from '../systems/find/graphs.ts';
import { cancelChoice, cancelledMessage, composeStartArgs, previewOf } from '../systems/kit/preview.ts';
import type {
  Action,
  ActionContext,
  ActionDependencies,
  ActionPreview,
  ActionRunContext,
  StackState,
} from '../systems/kit/types.ts';
import { coreServicesOf, nonCoreContainers } from './stack-core.ts';
import { waitForStackHealthy } from './stack-healthy.ts';

const downArgs = ['down', '--remove-orphans'] as const;

/** Imported lazily, because the action table is loaded before the first frame is drawn. */
const importComposeRunner = () => import('../systems/kit/actions/by-compose.ts');

const base = { scope: 'stack', system: null, many: false, ask: null } as const;

/** Returns the stopped containers to `start`, and the services whose missing containers Compose must `create`. */
function findStopped({ report }: StackState): { start: readonly ContainerRow[]; create: readonly string[] } {
  const start = report.containers.filter(({ state }) => ['exited', 'created', 'dead'].includes(state));
  const create = report.containers.flatMap(({ state, service }) =>
    state === 'missing' && service !== null ? [service] : [],
  );
  return { start, create };
}

function previewUp({ seen }: ActionContext): ActionPreview {
  const { start, create } = findStopped(seen);
  const names = [...start.map(displayName), ...create];
  return previewOf({
    effects: [`Starts ${list(names)} and waits until the stack is healthy.`],
    literal: [
      ...start.map(({ name }) => `POST /containers/${name}/start`),
      ...(create.length === 0 ? [] : [`docker compose ${composeStartArgs(create).join(' ')}`]),
    ],
    choices: [{ id: 'go', label: 'start' }],
  });
}

async function up(running: ActionRunContext): Promise<string> {
  const { means, seen, say, signal } = running;
  const { start, create } = findStopped(means.seen() ?? seen);
  // Start all containers before waiting: an etcd or Patroni member that starts alone waits for its peers.
  for (const container of start) {
    signal.throwIfAborted();
    await means.engine.control.start(container.name);
    say(`${displayName(container)} started`);
  }
  if (create.length > 0) {
    const { runComposeCommand } = await importComposeRunner();
    await runComposeCommand(means, composeStartArgs(create), { what: `creating ${list(create)}`, signal });
    say(`${list(create)} created and started`);
  }
  await waitForStackHealthy(running, Date.now());
  return `${plural(start.length + create.length, 'container')} started; the stack is healthy`;
}

/** Returns commands that remove the observe containers, which hold the stack's network. `metrics` then exits itself. */
async function observeTeardownCommands({ engine, project }: ActionDependencies): Promise<string[][]> {
  const names = (await engine.list())
    .filter(({ container, labels }) => container.project === observeProjectOf(project) && observerLabel in labels)
    .map(({ container }) => container.name)
    .sort(); // the engine's order varies, and a changed preview needs another confirmation
  return names.length === 0 ? [] : ['stop', 'rm'].map((verb) => [verb, ...names]);
}

async function previewDown({ seen, means }: ActionContext): Promise<ActionPreview> {
  const { servicesWithoutDataVolume, withDataLossWarning } = await import('./data-loss.ts');
  const { project } = await means.compose();
  const lost = servicesWithoutDataVolume(await means.containers());
  const count = seen.report.containers.filter(({ state }) => state !== 'missing').length;
  const core = [...coreServicesOf(project)];
  const hasNonCore = core.length < seen.report.containers.length;
  const observe = await observeTeardownCommands(means);
  const preview = previewOf({
    effects: [
      `Stops and removes ${plural(count, 'container')}. The stack is down until the next "up". Volumes${lost.length === 0 ? ' and their data' : ''} are kept.`,
      ...(hasNonCore ? [`Leadership first moves to ${list(core)}, so that any profile can be started later.`] : []),
      ...(observe.length === 0 ? [] : ['"paws-top observe" is stopped too. The Prometheus data is kept.']),
    ],
    literal: [...observe, ['compose', ...downArgs]].map((args) => `docker ${args.join(' ')}`),
    choices: [{ id: 'go', label: 'take it down' }],
  });
  return withDataLossWarning(preview, lost);
}

async function down(running: ActionRunContext): Promise<string> {
  const { means, seen, say, signal, choice } = running;
  if (choice === cancelChoice.id) return cancelledMessage;
  const [{ runEngineCli, runComposeCommand }, { moveLeadership }] = await Promise.all([
    importComposeRunner(),
    import('./profile/leave-leadership.ts'),
  ]);
  const core = coreServicesOf((await means.compose()).project);
  try {
    await moveLeadership({ means, staying: core, say, signal });
    const nonCore = nonCoreContainers(await means.containers(), core);
    await Promise.all(nonCore.map(({ container }) => means.engine.control.stop(container.id)));
  } catch (error) {
    if (signal.aborted || !(error instanceof StackError)) throw error;
    say(`could not move leadership before stopping: ${error.message}`);
  }
  signal.throwIfAborted();
  const count = (means.seen() ?? seen).report.containers.filter(({ state }) => state !== 'missing').length;
  for (const args of await observeTeardownCommands(means))
    await runEngineCli(means, args, { what: 'stopping observe' });
  await runComposeCommand(means, downArgs, { what: 'taking the stack down' });
  const left = (await means.containers()).map(({ container }) => container.name);
  if (left.length > 0) throw new StackError('rejected.containers-remain', `could not remove ${list(left)}`);
  return `${plural(count, 'container')} removed; volumes are kept`;
}

export const upDownActions: readonly Action[] = [
  {
    ...base,
    id: 'stack.up',
    label: 'Start stopped',
    does: 'Starts all stopped or missing containers of the current profile and waits until the stack is healthy.',
    danger: 'safe',
    unavailable(_target, seen) {
      const { start, create } = findStopped(seen);
      return start.length + create.length > 0 ? null : 'no container is stopped';
    },
    preview: async (context) => previewUp(context),
    run: up,
  },
  {
    ...base,
    id: 'stack.down',
    label: 'Take down',
    does: 'Stops and removes every container of the stack. Volumes are kept.',
    danger: 'destroys',
    unavailable: (_target, { report }) =>
      report.containers.some(({ state }) => state !== 'missing') ? null : 'the stack has no containers',
    preview: previewDown,
    run: down,
  },
];
