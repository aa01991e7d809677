/** What the commands that attach to a client share. */
import process from 'node:process';
import { StackError } from '../base/errors.ts';
import { connectPlatform } from '../platform/connect.ts';
import type { AttachContext, AttachTargets } from '../rehearsal/attach/plan.ts';
import { runStackDiscovery } from '../systems/find/stack-discovery.ts';
import type { CommandDependencies } from './command-dependencies.ts';
import { createTerminalPrompt } from './drill/drill-confirm.ts';
import { listAllowedHarms } from './drill/drill-safety.ts';
import { announceProject } from './target/announce.ts';
import { warnIfOtherProject } from './target/other-project.ts';
import { runUntilAborted } from './until-aborted.ts';

/** The caller closes its platform. @throws StackError */
export async function openAttachContext(
  { flags, env, program }: Pick<CommandDependencies, 'flags' | 'env' | 'program'>,
  findProject = (): string | null => flags.project ?? null,
): Promise<AttachContext> {
  const host = flags.host ?? null;
  const platform = await connectPlatform({ host, env });
  const discover: AttachContext['discover'] = (all) => runStackDiscovery(platform, all, { project: findProject() });
  // The build puts it beside this module.
  const agentFile = new URL('./relay-agent.cjs', import.meta.url);
  return { platform, host, env, program, agentFile, allowed: listAllowedHarms(flags), findProject, discover };
}

/** Plans, and asks the user unless `--yes` was given. @throws StackError */
export async function planAndConfirm(
  dependencies: CommandDependencies,
  plan: () => Promise<AttachTargets>,
  signal: AbortSignal,
): Promise<AttachTargets> {
  const { flags, stderr } = dependencies;
  const targets = await runUntilAborted(signal, plan);
  const { project } = targets[0];
  const { client } = targets[0].plan;
  announceProject(stderr, project);
  await warnIfOtherProject(dependencies, project);
  if (flags.yes || flags.yesRemote) return targets;

  const prompt = createTerminalPrompt(process.stdin, process.stderr, signal);
  if (prompt === null) {
    const message = `attaching closes the open connections of ${client}, and cannot be confirmed without a terminal; use --yes`;
    throw new StackError('usage.confirmation-required', message);
  }
  const effects = new Set(targets.flatMap((target) => target.plan.effects));
  const typed = await prompt(`${[...effects].join('\n')}\nType ${client} to confirm: `);
  if (typed.trim() !== client)
    throw new StackError('precondition.not-confirmed', `the input did not match "${client}"; nothing was attached`);
  // The stack may have changed while the question was open.
  return runUntilAborted(signal, plan);
}
