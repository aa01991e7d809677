import { StackError } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import type { ProgressReporter } from '../../changes/progress.ts';
import type { Session } from '../../changes/session.ts';
import { hasStore } from '../../changes/snapshots/store.ts';
import { withStackLock } from '../../journal/stack-lock.ts';
import { openProjectEngine } from '../../platform/compose/project/config.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { Platform } from '../../platform/platform.ts';
import { startsStatefulServer } from '../../systems/find/recognise.ts';
import { selectStack } from '../../systems/find/select-stack.ts';
import { confirm, propose } from '../change/confirm.ts';
import { createPermit } from '../change/permit.ts';
import { createSteppedRun, type SteppedRun } from '../change/run.ts';
import { shareMembers } from '../change/share-members.ts';
import { conflictingFlagsError } from '../flags.ts';
import { stopMetricsProcess } from '../metrics/metrics-process.ts';
import { announceProject } from '../target/announce.ts';
import { listForSelection } from '../target/select.ts';
import { runStackCommand } from '../until-aborted.ts';
import type { StackCommandOptions } from './options.ts';
import { createProgressReporter } from './progress.ts';

export type DownOptions = StackCommandOptions & { readonly volumes: boolean };

/**
 * Removes a project's containers and network; with `volumes`, also its data and secrets. Returns 0 on success or if
 * nothing exists, 1 on failure, 130 if interrupted. @throws StackError `usage` (64), `no-engine` or `not-permitted` (69)
 */
export async function down(options: DownOptions): Promise<number> {
  const { env, stderr, signal, services = [] } = options;
  if (services.length > 0 && options.volumes)
    throw conflictingFlagsError('cannot use --volumes with --service, because services may share a volume');

  const progress = createProgressReporter({ output: stderr, env, color: options.color });
  const stepped = createSteppedRun(progress);
  const members = shareMembers(options.openDependencies);
  let platform: Platform | null = null;
  const interruptHint = 'run the command again to continue';
  return runStackCommand({ stderr, signal, progress, stepped, interruptHint, failureKinds: ['rejected'] }, async () => {
    const connect = options.connect ?? connectPlatform;
    platform = await connect(options);
    await remove({ ...options, stepped, progress, openDependencies: members.open }, platform);
    return 0;
  }).finally(() => {
    platform?.close();
    return members.close();
  });
}

type Context = DownOptions & { readonly stepped: SteppedRun; readonly progress: ProgressReporter };

async function remove(context: Context, platform: Platform): Promise<void> {
  const {
    env,
    stderr,
    progress,
    volumes,
    services,
    composeFile,
    allowDataLoss,
    signal = new AbortController().signal,
  } = context;
  const select = async () =>
    selectStack(await listForSelection(platform), { ...context, purpose: volumes ? 'delete' : 'change' });
  const { name, folder } = await select();
  announceProject(stderr, name);

  const session: Session = {
    project: name,
    engine: openProjectEngine(platform, { ...context, mayFetch: true, startsServer: startsStatefulServer }),
    assertMayChange: createPermit(context, name, async () => (await select()).name),
    connection: null,
    openDependencies: context.openDependencies,
    omitsUninspected: allowDataLoss,
    compose: startsNothing,
  };
  const command = { ...context, session, flags: context, signal };
  const proposal = await propose(command, {
    kind: 'down',
    services,
    volumes,
    allowDataLoss,
    folder,
    composeFile,
    isDryRun: context.dryRun,
  });
  const consent = await confirm(command, proposal.plans[0]);
  if (context.dryRun) return;

  const { text, wayBack } = await withStackLock(env, name, async () => {
    if (!services?.length) await stopMetricsProcess(env, name);
    return context.stepped.run(command, proposal, consent);
  });
  if (text !== null) progress.done([text, wayBack].filter(Boolean).join('; '));
  else if (proposal.observed.kind === 'down') {
    const { length } = (await proposal.observed.remover.list(name)).volumes;
    stderr.write(`nothing to remove for "${name}"${length === 0 ? '' : `; kept ${plural(length, 'volume')}`}\n`);
  }
  if (volumes && (await hasStore(platform, name)))
    stderr.write('kept the snapshots, which `paws-top snapshot list` shows\n');
}

/** A take-down finds the files by itself, because it must also work without them. */
const startsNothing = (): Promise<never> => Promise.reject(new StackError('internal', 'a take-down starts nothing'));
