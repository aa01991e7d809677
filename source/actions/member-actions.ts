/**
 * Stops, starts and pauses members through the commands in the user's members file. It reuses the faults of drills:
 * Stop and Pause inject a fault and leave it in place, Start and Unpause undo it, and Restart does both.
 */

import type { ProblemKind } from '../base/errors.ts';
import { formatCommand } from '../base/redact/arguments.ts';
import type { StackState } from '../model/view.ts';
import { type FaultCommands, undoCommandFault } from '../platform/commands/command-fault.ts';
import { describeSharedCommand, resolveFaultCommands } from '../platform/commands/resolve.ts';
import { createActionPreview } from '../systems/contract/actions/preview.ts';
import { createTargetGoal, healthyTimeoutMs, waitUntilReady } from '../systems/contract/actions/ready.ts';
import type { Action, ActionContext, ActionTarget } from '../systems/contract/actions/types.ts';
import { toCommandTarget } from '../systems/contract/drills/command-targets.ts';
import { toWork } from './changes/work.ts';
import { guardAction } from './guarded.ts';

type Kind = 'stop' | 'kill' | 'pause';
type ResolvedCommands = FaultCommands & { readonly warnings: readonly string[] };

const base = { scope: 'member', system: null, acceptsMultiple: false, prompt: null } as const;

async function resolveCommands(
  kind: Kind,
  { targets: [target], dependencies }: ActionContext,
): Promise<ResolvedCommands> {
  const member = { name: target?.member ?? '', system: target?.system ?? '' };
  const context = {
    file: dependencies.platform.membersFile,
    members: (await dependencies.access()).map(toCommandTarget),
  };
  const commands = resolveFaultCommands({ kind }, member, context);
  return { ...commands, warnings: describeSharedCommand({ kind }, member, context) };
}

/** Returns why the member's last poll failed; null if it did not. An answer that is overdue counts as a timeout. */
function findFailure({ system, member }: ActionTarget, { snapshot }: StackState): ProblemKind | null {
  const reading = system === null ? undefined : snapshot[system]?.find(({ name }) => name === member)?.reading;
  return reading?.status === 'ok' ? null : (reading?.problem?.kind ?? 'timeout');
}

function requireAnswer(target: ActionTarget, state: StackState): string | null {
  const isSilent = ['timeout', 'refused', 'closed', 'unreachable'].includes(findFailure(target, state) ?? '');
  return isSilent ? 'the member does not answer' : null;
}

function createDisruptiveAction(verb: 'stop' | 'restart' | 'pause', label: string, description: string): Action {
  return {
    ...base,
    id: `container.${verb}`,
    label,
    description,
    danger: 'disrupts',
    unavailable: requireAnswer,
    ...toWork(async (context) => {
      const byCommands = await resolveCommands(verb === 'pause' ? 'pause' : 'stop', context);
      return { request: { kind: 'containers', verb, targets: context.targets, byCommands } };
    }),
  };
}

function createResumingAction(kind: Kind): Action {
  const { id, verb, label, done } =
    kind === 'pause'
      ? { id: 'member.unpause', verb: 'unpause', label: 'Unpause', done: 'unpaused' }
      : { id: 'container.start', verb: 'start', label: 'Start', done: 'started' };
  return {
    ...base,
    id,
    label,
    description: `${label}s the member and waits until it is healthy.`,
    danger: 'safe',
    unavailable(target, state) {
      const failure = findFailure(target, state);
      if (failure === null) return 'the member is running';
      // A frozen member times out, but so does one whose machine is off.
      return kind === 'pause' && failure !== 'timeout' ? 'the member is not paused' : null;
    },
    async preview(context) {
      const { undo } = await resolveCommands(kind, context);
      return createActionPreview({
        effects: [`Waits up to ${healthyTimeoutMs / 1_000} s for ${context.targets[0]?.name} to become healthy.`],
        commands: [formatCommand(undo)],
        choices: [{ id: 'go', label: verb }],
      });
    },
    async run(running) {
      const { undo: argv, sign, ...commands } = await resolveCommands(kind, running);
      const since = Date.now();
      // `sign` tells whether the member is still down: by ports that do not answer, or by a check command. Use only the
      // first port, because while the member is down, it is unknown whether this machine can reach the others.
      const ownPort = 'ports' in sign ? { ports: sign.ports.slice(0, 1) } : sign;
      const outcome = await undoCommandFault({ ...commands, argv, sign: ownPort }, running.signal);
      running.log(outcome ?? `${commands.name} was back already`);
      for (const target of running.targets)
        await waitUntilReady(running, createTargetGoal(target), { since, before: running.stackState });
      return `${commands.name} ${done} and healthy`;
    },
  };
}

/**
 * Returns the actions that these kinds of faults allow. They reuse the ids of the container actions, to get the same
 * key bindings. Unpause has its own id, so that the key `S` prefers it to Start, which cannot help a frozen member.
 */
export function listMemberActions(kinds: readonly string[]): readonly Action[] {
  const actions: Action[] = [];
  const undoneByStart = (['stop', 'kill'] as const).find((kind) => kinds.includes(kind));
  if (undoneByStart !== undefined) actions.push(createResumingAction(undoneByStart));
  if (kinds.includes('stop')) {
    actions.push(
      createDisruptiveAction('restart', 'Restart', 'Stops and starts the member, and waits until it is healthy.'),
      createDisruptiveAction('stop', 'Stop', 'Stops the member gracefully. For a leader, you can switch over first.'),
    );
  }
  if (kinds.includes('pause')) {
    const description = "Freezes the member's processes. Its connections stay open, but it does not answer.";
    actions.push(createDisruptiveAction('pause', 'Pause', description), createResumingAction('pause'));
  }
  return actions.map(guardAction);
}
