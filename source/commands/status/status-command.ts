import { StackError } from '../../base/errors.ts';
import type { CommandMeans } from '../command-means.ts';
import { status } from './status.ts';

/** `paws-top status`, or `paws-top` without a terminal: prints one report of the stack or, with `--from`, of a recording. */
export async function statusCommand({ flags, stdout, stderr, openMonitor }: CommandMeans): Promise<number> {
  const printed = { ...stdout, json: flags.json };
  if (flags.from !== undefined) {
    const { statusFrom } = await import('../recording/recording-status.ts');
    return statusFrom(flags.from, flags, { ...printed, say: (line) => void stderr.write(`paws-top: ${line}\n`) });
  }
  if (flags.at !== undefined) throw new StackError('usage', '--at takes a moment of a recording: add --from FILE');
  return status({ ...printed, monitor: await openMonitor(false), waitMs: flags.wait ? flags.timeout : null });
}
