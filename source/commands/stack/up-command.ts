/** Hands `up` and `down` to the platform's own deployer, to Swarm or to Compose. */
import process from 'node:process';
import { toProblem } from '../../base/errors.ts';
import type { Monitor } from '../../monitor/types.ts';
import { platformTraitsAt } from '../../platform/address.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { readFlags } from '../declare.ts';
import { rejectIfReadOnly, type StartFlags } from '../flags.ts';
import { replayFlags } from '../recording/declaration.ts';
import { parseStackArgument } from './arguments.ts';
import type { DownFlags, UpFlags } from './declaration.ts';

function loadOtherDeployer({ host, swarm }: StartFlags) {
  if (platformTraitsAt(host).hasDeployer) return import('./platform-deployer.ts');
  return swarm ? import('./swarm.ts') : null;
}

/** Every flag is passed on under its own name. */
export async function upCommand(context: CommandDependencies<UpFlags>): Promise<number> {
  const { flags, env, program } = context;
  const options = toOptions('up', context);
  const { up } = await (loadOtherDeployer(flags) ?? import('./up.ts'));
  let monitor: Monitor | undefined;
  return up({
    ...flags,
    ...options,
    install: flags.install && !flags.dryRun,
    build: flags.build || !flags.cache,
    noCache: !flags.cache,
    async ready(project) {
      const { checkStackReadiness } = await import('../../changes/wait/services.ts');
      const { openMonitor } = await import('../open-monitor.ts');
      const ignored = { ignoresJournal: true, ignoresUntrustedFiles: true };
      monitor ??= openMonitor({ flags: { ...flags, project }, env, program, ...ignored });
      return checkStackReadiness(monitor);
    },
  })
    .catch((error: unknown) => offerDemoWithoutEngine(error, context))
    .finally(() => monitor?.stop());
}

/** If no container engine is available, prints the error and offers to replay the demo recording. */
async function offerDemoWithoutEngine(error: unknown, context: CommandDependencies): Promise<number> {
  if (!context.isInteractive || toProblem(error).kind !== 'no-engine') throw error;
  const code = await context.printError(error);
  const { promptForDemo } = await import('../recording/offer-demo.ts');
  if (await promptForDemo(process.stdin, process.stderr)) {
    const { replayCommand } = await import('../recording/replay-command.ts');
    await replayCommand({ ...context, flags: { ...context.flags, ...readFlags(replayFlags) }, args: ['demo'] });
  }
  return code;
}

export async function downCommand(context: CommandDependencies<DownFlags>): Promise<number> {
  const options = toOptions('down', context);
  const { down } = await (loadOtherDeployer(context.flags) ?? import('./down.ts'));
  return down({ ...context.flags, ...options });
}

function toOptions(command: 'up' | 'down', context: CommandDependencies<UpFlags | DownFlags>) {
  const { flags, args, env, program, stderr, color } = context;
  const { project = null, host = null, composeFile = null, cluster = null, dryRun, service: services } = flags;
  // A dry run changes nothing, so --read-only allows it.
  if (!dryRun) rejectIfReadOnly(flags);
  return {
    ...parseStackArgument(command, args[0], flags),
    ...{ project, host, composeFile, services, env, stderr, color },
    stdout: process.stdout,
    signal: context.createInterruptSignal(),
    // These load only if a leader has to move.
    async openDependencies(name: string) {
      const { openActionDependencies } = await import('../action-dependencies.ts');
      const openDrillMonitor = () => context.openDrillMonitor(name);
      // The change that needs the members has checked the checkout, and holds the lock.
      const assertMayChange = async () => rejectIfReadOnly(flags);
      return openActionDependencies({
        assertMayChange,
        host,
        env,
        project: name,
        cluster,
        composeFile,
        program,
        openDrillMonitor,
      });
    },
  };
}
