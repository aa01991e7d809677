/** Shared by `trace` and `rehearse --attach`, which redirect a running container's connections through a relay. */

import { connectPlatform } from '../platform/connect.ts';
import { findRemoteName } from '../platform/platform.ts';
import type { AttachContext, AttachTargets } from '../rehearsal/attach/plan.ts';
import { runStackDiscovery } from '../systems/find/stack-discovery.ts';
import type { CommandDependencies } from './command-dependencies.ts';
import { type ConsentFlags, isConfirmedByFlag, requireConsent } from './consent.ts';
import { type HarmFlags, listAllowedHarms } from './drill/drill-safety.ts';
import { announceProject } from './target/announce.ts';
import { runUntilAborted } from './until-aborted.ts';

/** Connects to the platform. The caller must close the result's `platform`. @throws StackError */
export async function openAttachContext(
  { flags, env, program }: Pick<CommandDependencies<HarmFlags>, 'flags' | 'env' | 'program'>,
  findProject = (): string | null => flags.project ?? null,
): Promise<AttachContext> {
  const host = flags.host ?? null;
  const platform = await connectPlatform({ host, env });
  const discover: AttachContext['discover'] = (all) => runStackDiscovery(platform, all, { project: findProject() });
  // The build writes the relay's program next to this module.
  const agentFile = new URL('./relay-agent.cjs', import.meta.url);
  return { platform, host, env, program, agentFile, allowed: listAllowedHarms(flags), findProject, discover };
}

/** Plans, and asks the user unless `--yes` was given. @throws StackError */
export async function planAndConfirm(
  { flags, stderr }: CommandDependencies<ConsentFlags>,
  { platform }: AttachContext,
  plan: () => Promise<AttachTargets>,
  signal: AbortSignal,
): Promise<AttachTargets> {
  const targets = await runUntilAborted(signal, plan);
  const { project } = targets[0];
  const { client } = targets[0].plan;
  announceProject(stderr, project);
  const remote = findRemoteName(platform);
  if (isConfirmedByFlag(flags, remote)) return targets;

  const summary = [...new Set(targets.flatMap((target) => target.plan.effects))].join('\n');
  const subject = `closing the open connections of ${client}`;
  await requireConsent(flags, { remote, subject, summary, word: client, signal });
  // Plan again, because the stack may have changed while the user was answering.
  return runUntilAborted(signal, plan);
}
