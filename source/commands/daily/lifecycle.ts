/** `start`, `stop` and `restart`: selects the containers as Compose does, and hands them to the screen's actions. */
import { containerActions } from '../../actions/container-actions.ts';
import { projectActions, serviceActions, startDependenciesAction } from '../../actions/project/actions.ts';
import { fallbackOnStackError, StackError, shellExitCodes } from '../../base/errors.ts';
import { displayName } from '../../base/replicas.ts';
import type { ContainerRow } from '../../model/report.ts';
import { assertValidProjectFiles, describeMissingStack } from '../../model/snapshot.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { Action, ActionTarget } from '../../systems/contract/actions/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { openProjectDependencies } from '../stack/with-project.ts';
import { runUntilAborted } from '../until-aborted.ts';
import { type ActionSession, planAction } from './confirm-action.ts';
import type { LifecycleFlags, RestartFlags } from './declaration.ts';
import { selectByName } from './open-stack.ts';

type Context = CommandDependencies<LifecycleFlags>;
type Session = ActionSession & {
  /** The containers that the arguments name, or else all. */
  readonly rows: readonly ContainerRow[];
  readonly allRows: readonly ContainerRow[];
  /** Empty if the stack has no Compose files that can be read. */
  readonly services: readonly ComposeService[];
};

function findAction(id: string): Action {
  const action = [...containerActions, ...serviceActions, ...projectActions].find((candidate) => candidate.id === id);
  if (action === undefined) throw new StackError('internal', `unknown action "${id}"`);
  return action;
}

/** The screen offers an action only on some rows. But a paused container can stop, and a running one has dependencies. */
const inAnyState = (id: string): Action => ({ ...findAction(id), unavailable: () => null });

const toTarget = (row: ContainerRow): ActionTarget => ({
  name: displayName(row),
  system: null,
  member: null,
  container: row.name,
});
const isRunning = ({ state }: ContainerRow): boolean => state === 'running' || state === 'restarting';
const isStopped = (row: ContainerRow): boolean => !isRunning(row) && row.state !== 'paused';

/** With `needsContainers`, a named service must have one, as in Compose's `start`. */
async function withSession(
  context: Context,
  use: (session: Session) => Promise<void>,
  needsContainers = false,
): Promise<number> {
  const { flags, args, stderr } = context;
  const signal = flags.dryRun ? context.createInterruptSignal() : context.createMutationSignal();
  let close: () => unknown = () => {};
  try {
    const { dependencies, ...opened } = await runUntilAborted(signal, () => openProjectDependencies(context));
    close = opened.close;
    const state = dependencies.stackState();
    if (state === null || state.snapshot.engine.state !== 'connected')
      throw new StackError('no-engine.no-stack', describeMissingStack(state?.snapshot));
    assertValidProjectFiles(state.snapshot);

    const allRows = state.report.containers.filter((row) => row.state !== 'missing');
    const isCompose = state.report.containers.some(({ service }) => service !== null);
    const compose = isCompose ? await dependencies.compose().catch(fallbackOnStackError(null)) : null;
    const services = compose?.project.file.services ?? [];
    const select = (name: string): readonly ContainerRow[] =>
      !needsContainers && services.some((service) => service.name === name)
        ? allRows.filter(({ service }) => service === name)
        : selectByName(allRows, name);
    const rows = args.length === 0 ? allRows : [...new Set(args.flatMap(select))];
    await use({ ...context, dependencies, signal, rows, allRows, services });
    return 0;
  } catch (error) {
    if (!signal.aborted) throw error;
    stderr.write(`${error instanceof StackError ? error.message : 'interrupted'}\n`);
    return shellExitCodes.interrupted;
  } finally {
    await close();
  }
}

async function perform(session: ActionSession, action: Action, targets: readonly ActionTarget[]): Promise<boolean> {
  const planned = targets.length === 0 ? null : await planAction(session, action, targets);
  await planned?.confirm();
  await planned?.run();
  return planned !== null;
}

/** Sorts the rows so that each follows the services that it depends on. */
function sortByDependencies({ services }: Session, rows: readonly ContainerRow[]): readonly ContainerRow[] {
  const seen = new Set<string | null>();
  function visit(name: string | null): readonly ContainerRow[] {
    if (seen.has(name)) return [];
    seen.add(name);
    const dependencies = services.find((service) => service.name === name)?.dependsOn ?? [];
    return [...dependencies.flatMap(({ service }) => visit(service)), ...rows.filter((row) => row.service === name)];
  }
  return rows.flatMap(({ service }) => visit(service));
}

/** Starts these containers and what they depend on, or without arguments the stack. Returns whether there was work. */
async function start(session: Session, rows: readonly ContainerRow[]): Promise<boolean> {
  const { args, allRows, services, dependencies } = session;
  if (allRows.length === 0)
    throw new StackError('precondition.no-container', 'the stack has no containers; `paws-top up` creates them');

  const stack = { name: dependencies.project, system: null, member: null, container: null };
  if (args.length === 0) return perform(session, findAction('stack.up'), allRows.every(isRunning) ? [] : [stack]);

  const paused = rows.filter(({ state }) => state === 'paused');
  const hasUnpaused = await perform(session, findAction('container.unpause'), paused.map(toTarget));
  const hasStarted = rows.every((row) => services.some(({ name }) => name === row.service))
    ? await perform(session, inAnyState('container.up'), rows.map(toTarget))
    : await perform(session, findAction('container.start'), rows.filter(isStopped).map(toTarget));
  return hasUnpaused || hasStarted;
}

async function startSelected(session: Session): Promise<void> {
  if (!(await start(session, session.rows))) session.stderr.write('nothing to start\n');
}

export const startCommand = (context: Context): Promise<number> => withSession(context, startSelected, true);

export const stopCommand = (context: Context): Promise<number> =>
  withSession(context, async (session) => {
    const rows = sortByDependencies(
      session,
      session.rows.filter((row) => !isStopped(row)),
    ).toReversed();
    // Applications stop before the servers that they use, even without `depends_on`.
    const ordered = rows.toSorted((a, b) => Number(a.role !== null) - Number(b.role !== null));
    if (!(await perform(session, inAnyState('container.stop'), ordered.map(toTarget))))
      context.stderr.write('nothing to stop\n');
  });

/** Adds the running containers of the services whose `depends_on` has `restart: true`. */
function withDependents(session: Session, rows: readonly ContainerRow[]): readonly ContainerRow[] {
  const follows = ({ service }: ContainerRow): boolean =>
    session.services
      .find(({ name }) => name === service)
      ?.dependsOn.some(
        (dependency) => dependency.restarts && rows.some((row) => row.service === dependency.service),
      ) === true;
  const added = session.allRows.filter((row) => isRunning(row) && !rows.includes(row) && follows(row));
  return added.length === 0 ? rows : withDependents(session, [...rows, ...added]);
}

export const restartCommand = (context: CommandDependencies<RestartFlags>): Promise<number> =>
  withSession(
    context,
    async (session) => {
      const rows = context.flags.deps ? withDependents(session, session.rows) : session.rows;
      const targets = sortByDependencies(
        session,
        rows.filter((row) => !isStopped(row)),
      ).map(toTarget);
      const plan = () => (targets.length === 0 ? null : planAction(session, findAction('container.restart'), targets));
      const confirmed = await plan();
      await confirmed?.confirm();
      // The stopped services start first, because the others may need them. That changes what a restart has to expect.
      const hasStarted = await start(
        session,
        rows.filter((row) => !isRunning(row)),
      );
      const current = hasStarted ? await plan() : confirmed;
      if (current?.choiceId !== confirmed?.choiceId) await current?.confirm();
      await current?.run();
    },
    true,
  );

/** Starts what a one-off container depends on. @throws StackError */
export async function startDependencies(
  context: Context,
  services: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const quiet = { ...context, stderr: { write: () => {} } }; // The project has been announced.
  const { dependencies, close } = await runUntilAborted(signal, () => openProjectDependencies(quiet));
  const targets = services.map((name) => ({ name, system: null, member: null, container: '' }));
  await perform({ ...context, dependencies, signal }, startDependenciesAction, targets).finally(close);
}
