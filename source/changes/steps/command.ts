import { formatCommand } from '../../base/redact/arguments.ts';
import { type FaultCommands, prepareCommandFault, undoCommandFault } from '../../platform/commands/command-fault.ts';
import { withMembers } from '../session.ts';
import type { StepKind } from './step.ts';

/** Stops, restarts or pauses a member without a container, through the commands of the user's members file. */
export type CommandStep = {
  readonly kind: 'command';
  readonly verb: 'stop' | 'restart' | 'pause';
  /** The key by which the guard knows the member. */
  readonly member: string;
  readonly commands: FaultCommands;
  readonly followsSwitchover: boolean;
};

const listCommands = ({ verb, commands: { preflight, run, undo } }: CommandStep): readonly string[] =>
  [preflight?.argv, run, verb === 'restart' ? undo : undefined].filter((argv) => argv !== undefined).map(formatCommand);

export const command: StepKind<CommandStep> = {
  describe: (step) => [
    {
      kind: step.verb,
      names: [step.commands.name],
      text: `${step.verb} ${step.commands.name}`,
      commands: listCommands(step),
    },
  ],
  touches: ({ verb, member, followsSwitchover }) => ({
    containers: [{ container: member, disruption: verb === 'pause' ? 'suspend' : verb }],
    switchesOverFirst: followsSwitchover,
  }),
  claims: (step) => listCommands(step).map((line) => `run ${line}`),
  async run({ verb, commands }, { session, signal, result }) {
    const before = result.before ?? session.connection?.stackState() ?? undefined;
    const { undo, inject } = await prepareCommandFault(commands);
    if (verb !== 'restart') return inject(signal).then(() => ({ before }));

    // A restart is journaled, so that the member is started even if paws-top is killed in between.
    const release = await withMembers(session, ({ journalUndo }) => journalUndo(`restart of ${commands.name}`, undo));
    // The member is started even if stopping it failed. If starting fails, the journal entry stays for `paws-top heal`.
    let keepEntry = true;
    try {
      await inject(signal).finally(async () => {
        for (const step of undo) await undoCommandFault(step);
        keepEntry = false;
      });
    } finally {
      await release({ keepEntry });
    }
    return { before };
  },
};
