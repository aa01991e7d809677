import { StackError } from '../../base/errors.ts';
import { lastOutputLines } from '../../base/process/run.ts';
import { joinShellWords } from '../../base/quoting.ts';
import { rememberLastRuns } from '../../guard/last-run.ts';
import { describeRemoval, describeTakeDown } from '../../guard/removal.ts';
import { parseComposeProgressLine } from '../../platform/compose/compose.ts';
import type { ProjectResources, RemovalOptions } from '../../platform/compose/engine.ts';
import { createInputRedactor, createInputRunner, formatComposeCommand } from '../../platform/compose/project/config.ts';
import { parseComposeWarnings } from '../../platform/compose/project/dry-run.ts';
import { listAllContainersOn, selectUninspected } from '../../platform/listing.ts';
import { isInspected } from '../../platform/platform.ts';
import { remember } from '../compose/remember.ts';
import { forgetStack, removeObservers, savePasswords } from '../included/take-down.ts';
import { listRemoved, type TakeDown } from '../observe/take-down.ts';
import { formatNames, listNames, summariseRemoval } from '../take-down/describe.ts';
import type { StepKind } from './step.ts';

export type TakeDownStep = { readonly kind: 'take-down'; readonly subject: TakeDown; readonly deletesData: boolean };

function formatCommands(plan: TakeDown): readonly string[] {
  const { setup, args, volumes } = plan;
  const format = (...words: readonly string[]): string => joinShellWords(['docker', ...words]);
  if (setup !== null) return [formatComposeCommand(setup.input.project, setup.profiles, args)];

  const names = listNames(listRemoved(plan));
  const commands = names.length === 0 ? [] : [format('stop', ...names), format('rm', ...names)];
  return volumes.length === 0 ? commands : [...commands, format('volume rm', ...volumes)];
}

export const takeDown: StepKind<TakeDownStep> = {
  describe({ subject }) {
    const names = listNames(listRemoved(subject));
    const hasWork = subject.effects.length > 0;
    return hasWork
      ? [{ kind: 'down', names, text: `take ${subject.name} down`, commands: formatCommands(subject) }]
      : [];
  },
  touches({ subject, deletesData }) {
    // The user has asked for exactly the loss that the guard would refuse, which `needs` weighs instead.
    if (deletesData) return null;
    return (subject.isPartial ? describeRemoval : describeTakeDown)(subject.containers);
  },
  claims: ({ subject }) => [
    ...listNames(listRemoved(subject)).map((name) => `remove the container ${name}`),
    ...subject.volumes.map((name) => `volume ${name} goes`),
  ],
  needs({ subject: { effects, losses }, deletesData }) {
    if (effects.length === 0) return 'nothing';
    return deletesData || losses.length > 0 ? 'name' : 'consent';
  },
  async run({ subject, deletesData }, { progress, signal }) {
    const remove = subject.isPartial ? removeServices : removeEverything;
    const options = { volumes: deletesData, progress, signal };
    return {
      text: await rememberLastRuns(subject.engine.platform, subject.containers, () => remove(subject, options)),
    };
  },
};

/** Returns what was removed, or null if nothing was. */
async function removeEverything(plan: TakeDown, options: RemovalOptions): Promise<string | null> {
  const { remover, name } = plan;
  await removeObservers(remover, name, options);
  await remover.assertComposeProject(name, options.volumes);

  const before = await listResources(plan);
  const hasWork = before.containers.length + before.networks.length + plan.volumes.length > 0;
  if (hasWork) await removeProject(plan, before, options);
  const after = hasWork ? await listResources(plan) : before;
  // `forgetStack` deletes the stored passwords, so it must wait until no volume needs them. With `ownsLabel`, a volume
  // that the plan spares is that of another project with the same name, and does not count.
  const remaining = after.volumes.filter((volume) => !plan.ownsLabel || plan.volumes.includes(volume));
  if (options.volumes && remaining.length === 0) await forgetStack(plan);
  return summariseRemoval(before, after);
}

/**
 * Lists the project's containers, networks and volumes that exist now. In a user's project, only the planned containers
 * count, because a `docker run` container inherits the project's label from an image that Compose has built.
 */
async function listResources(plan: TakeDown): Promise<ProjectResources> {
  const labelled = await plan.remover.list(plan.name);
  if (plan.ownsLabel) return labelled;
  const volumes = new Set([...labelled.volumes, ...(await plan.remover.findVolumes(plan.volumes))]);
  return { containers: await listRemainingIds(plan), networks: labelled.networks, volumes: [...volumes] };
}

async function listRemainingIds(plan: TakeDown): Promise<readonly string[]> {
  const existing = (await listAllContainersOn(plan.engine.platform)).map(({ container }) => container.id);
  return listRemoved(plan)
    .map(({ container }) => container.id)
    .filter((id) => existing.includes(id));
}

async function removeProject(plan: TakeDown, before: ProjectResources, options: RemovalOptions): Promise<void> {
  const { engine, remover, name, launch, containers, ownsLabel } = plan;
  if (launch !== null && containers.length > 0) {
    // `remember` saves how the project runs, for the plan of its next start.
    if (plan.uninspected.length === 0) await remember(engine, launch, containers);
    if (ownsLabel && !options.volumes) await savePasswords(plan, launch.project, before.volumes);
  }

  options.signal?.throwIfAborted();
  options.progress.step('down');
  const hasComposeRun = await runCompose(plan, options);
  // The engine removes what Compose has left, but not a network or volume that Compose has spared in a user's project.
  const sparesNetworks = hasComposeRun && !ownsLabel;
  const sparesVolumes = sparesNetworks && plan.args.includes('--volumes');
  const left = await listResources(plan);
  const networks = sparesNetworks ? [] : left.networks;
  const volumes = sparesVolumes ? [] : left.volumes.filter((volume) => plan.volumes.includes(volume));
  await remover.remove({ containers: left.containers, networks, volumes }, { ...options, sparesUsed: !ownsLabel });

  const spared = plan.strangers.map(({ container }) => container.id);
  const all = await listAllContainersOn(engine.platform);
  const remaining = all.filter(({ container }) => container.project === name && !spared.includes(container.id));
  if (remaining.length > 0)
    throw new StackError('rejected.containers-remain', `could not remove ${formatNames(remaining)}`);
}

async function removeServices(plan: TakeDown, options: RemovalOptions): Promise<string | null> {
  const { engine, remover, name, launch } = plan;
  const containers = listRemoved(plan);
  const withVolumes = false;
  await remover.assertComposeProject(name, withVolumes);
  if (containers.length === 0) return null;
  options.progress.step('down');
  await runCompose(plan, options);
  await remover.remove({ containers: await listRemainingIds(plan), networks: [], volumes: [] }, options);
  const remaining = await listAllContainersOn(engine.platform);
  const areAllInspected = plan.uninspected.length === 0 && selectUninspected(remaining, name).length === 0;
  if (launch !== null && areAllInspected) await remember(engine, launch, remaining.filter(isInspected));
  return `removed ${formatNames(containers)}`;
}

/**
 * Compose stops dependents first, and runs the services' stop hooks. Returns false if it cannot read the files.
 * @throws StackError if it fails, as it does to keep the data when a hook has failed
 */
async function runCompose(
  { engine, name, setup, args }: TakeDown,
  { progress, signal }: RemovalOptions,
): Promise<boolean> {
  if (setup === null) return false;
  const redact = createInputRedactor(setup.input);
  const shown = new Set<string>();

  function onLine(line: string): void {
    progress.detail(parseComposeProgressLine(line, name) ?? '');
    // Compose reports what it spares as progress (pkg/compose/down.go).
    const [warning] = line.includes('still in use')
      ? [line.trim().replace(/\s+Resource/, '')]
      : parseComposeWarnings(line);
    if (warning === undefined || shown.has(warning)) return;
    shown.add(warning);
    progress.note(`warning: ${redact(warning)}`);
  }

  const compose = createInputRunner(engine, setup.input, setup.profiles);
  const result = await compose(args, { signal, onLine });
  if (result.exitCode === 0) return true;
  const hint = 'what it has not removed stays; correct the cause, and try again';
  throw new StackError('rejected.command-failed', `Compose failed: ${redact(lastOutputLines(result, 1))}; ${hint}`);
}
