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

/** Returns the stopped containers to `start`, and the services whose missing containers Compose must `make`. */
function findStopped({ report }: StackState): {
  readonly start: readonly ContainerRow[];
  readonly make: readonly string[];
} {
  const start = report.containers.filter(({ state }) => ['exited', 'created', 'dead'].includes(state));
  const make = report.containers.flatMap(({ state, service }) =>
    state === 'missing' && service !== null ? [service] : [],
  );
  return { start, make };
}

function previewUp({ seen }: ActionContext): ActionPreview {
  const { start, make } = findStopped(seen);
  const names = [...start.map(displayName), ...make];
  return previewOf({
    effects: [`${list(names)} ${names.length === 1 ? 'starts' : 'start'}; awaited until everything is ok.`],
    literal: [
      ...start.map(({ name }) => `POST /containers/${name}/start`),
      ...(make.length === 0 ? [] : [`docker compose ${composeStartArgs(make).join(' ')}`]),
    ],
    choices: [{ id: 'go', label: 'start' }],
  });
}

async function up(running: ActionRunContext): Promise<string> {
  const { means, seen, say, signal } = running;
  const { start, make } = findStopped(means.seen() ?? seen);
  // Start all containers before waiting: an etcd or Patroni member that starts alone waits for its peers.
  for (const container of start) {
    signal.throwIfAborted();
    await means.engine.control.start(container.name);
    say(`${displayName(container)} started`);
  }
  if (make.length > 0) {
    await (await importComposeRunner()).runComposeCommand(means, composeStartArgs(make), {
      what: `making ${list(make)}`,
      signal,
    });
    say(`${list(make)} made and started`);
  }
  await waitForStackHealthy(running, Date.now());
  return `${plural(start.length + make.length, 'container')} started, everything is ok`;
}

/** Returns commands that remove the observe containers, which hold the stack's network. `metrics` then exits itself. */
async function observeTeardownCommands({
  engine,
  project,
}: ActionDependencies): Promise<readonly (readonly string[])[]> {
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
      `All ${plural(count, 'container')} are stopped and removed: nothing answers until the next "up". Volumes${lost.length === 0 ? ', and so the data,' : ''} stay.`,
      ...(hasNonCore
        ? [`Leadership moves to ${list(core)} first, and the others stop: so any profile can start from there.`]
        : []),
      ...(observe.length === 0 ? [] : ['Observe ends with it; what Prometheus has stored stays.']),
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
    say(`leadership was not moved first: ${error.message}`);
  }
  signal.throwIfAborted();
  const count = (means.seen() ?? seen).report.containers.filter(({ state }) => state !== 'missing').length;
  for (const args of await observeTeardownCommands(means)) await runEngineCli(means, args, { what: 'ending observe' });
  await runComposeCommand(means, downArgs, { what: 'taking the stack down' });
  const left = await means.containers();
  if (left.length > 0) {
    throw new StackError('rejected', `still there: ${list(left.map(({ container }) => container.name))}`);
  }
  return `${plural(count, 'container')} removed; volumes stay`;
}

export const upDownActions: readonly Action[] = [
  {
    ...base,
    id: 'stack.up',
    label: 'Start stopped',
    does: 'Starts everything of the present profile that is stopped or gone, and waits until the stack is ok.',
    danger: 'safe',
    unavailable(_target, seen) {
      const { start, make } = findStopped(seen);
      return start.length + make.length > 0 ? null : 'nothing is stopped';
    },
    preview: async (given) => previewUp(given),
    run: up,
  },
  {
    ...base,
    id: 'stack.down',
    label: 'Take down',
    does: 'Stops and removes every container of the stack; volumes stay.',
    danger: 'destroys',
    unavailable: (_target, { report }) =>
      report.containers.some(({ state }) => state !== 'missing') ? null : 'nothing is there',
    preview: previewDown,
    run: down,
  },
];
