/** Writes the patronictl commands that a fix prints. */
import { sanitizeLine } from '../../base/format.ts';
import { quoteForShell } from '../../base/shell.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { PatroniNode } from './leader.ts';

/** `isForMember`: the command does not enter a container by itself, so the user must run it on a member. */
export type PatronictlCommand = { readonly command: string; readonly isForMember: boolean };

export function formatPatronictl(
  args: readonly string[],
  node: PatroniNode | undefined,
  engine: Snapshot['engine'],
): PatronictlCommand {
  const source = node?.localSettings?.source;
  const scope = node?.reading.value?.scope;
  const config = source?.startsWith('/') ? ['-c', source] : [];
  const call = ['patronictl', ...config, ...args, ...(scope ? [scope] : [])];

  const cli = /^(Docker|Podman)/.exec(engine.version ?? '')?.[1]?.toLowerCase();
  const container = node?.containerInfo;
  const canExec = cli !== undefined && container != null && container.host === undefined;
  const words = canExec ? [cli, 'exec', container.name, ...call] : call;
  return { command: words.map((word) => quoteForShell(sanitizeLine(word))).join(' '), isForMember: !canExec };
}
