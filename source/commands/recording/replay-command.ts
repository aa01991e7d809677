import { StackError } from '../../base/errors.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { readFlags } from '../declare.ts';
import type { UserSettings } from '../flags.ts';
import { statusFlags } from '../status/declaration.ts';
import type { ReplayFlags } from './declaration.ts';

/** Replays a recording in the terminal UI; without a terminal or with `--json`, prints one report instead. */
export async function replayCommand(context: CommandDependencies<ReplayFlags & UserSettings>): Promise<number> {
  const { flags, args, stderr } = context;
  const [name] = args;
  if (name === undefined) throw new StackError('usage.missing-argument', 'replay requires a recording FILE, or "demo"');
  if (flags.json || !context.isInteractive) {
    const { statusCommand } = await import('../status/status-command.ts');
    return statusCommand({ ...context, flags: { ...readFlags(statusFlags), ...flags, from: name } });
  }

  const [{ runTerminalUi }, { openReplay }, { systemClock }] = await Promise.all([
    import('../../ui/run.tsx'),
    import('./replay.ts'),
    import('../../ui/frame/use-view.ts'),
  ]);
  const { notes, close, monitor, ...dependencies } = openReplay(name, flags, systemClock);
  const { readOnly, color, mouse, preferences } = flags;
  const code = await runTerminalUi({ monitor, dependencies, readOnly, color, mouse, preferences });
  close();
  for (const note of notes) stderr.write(`paws-top: ${note}\n`);
  return code;
}
