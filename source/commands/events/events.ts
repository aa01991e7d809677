import { StackError } from '../../base/errors.ts';
import { plain } from '../../base/format.ts';
import { connectEngine } from '../../engine/connect.ts';
import type { Snapshot } from '../../stack/snapshot.ts';
import type { CommandMeans } from '../command-means.ts';
import { whenAborted } from '../logs/logs-choice.ts';
import { openOutput } from '../logs/logs-output.ts';
import { parseSince } from '../logs/logs-words.ts';
import { readBacklog, usualMs } from './events-backlog.ts';
import { tellOn, tellPast } from './events-tell.ts';
import { eventsJson, eventsText } from './events-text.ts';

/**
 * `paws-top events`: prints events since `--since` (default one hour) from the engine, Patroni and drill reports, then
 * live events with `--follow`. Exits 0, or 130 if interrupted without `--follow`. @throws StackError `no-engine`
 */
export async function events(means: CommandMeans): Promise<number> {
  const { flags, env, stdout, stderr } = means;
  const follow = flags.follow === true;
  if (flags.from !== undefined && follow) {
    throw new StackError('usage', 'nothing comes after the end of a recording: leave out --follow, or --from');
  }
  const now = Date.now();
  const ended = means.ended();
  const output = openOutput(stdout.stream);
  const format = flags.json ? eventsJson : eventsText({ color: stdout.color, ascii: stdout.ascii ?? false }, now);
  const since = flags.since === undefined ? now - usualMs : parseSince(flags.since, now).ms;
  const say = (text: string) => stderr.write(`paws-top: ${text}\n`);
  const sent = async () => {
    await Promise.race([output.flushed(), output.failed, whenAborted(output.closed), whenAborted(ended)]);
    return ended.aborted ? 130 : 0;
  };
  const nothing = async (text: string) => (flags.json ? say(text) : stdout.write(`${text}\n`));
  if (flags.from !== undefined) {
    const { recordedLines } = await import('./events-from.ts');
    const lines = recordedLines(flags.from, { since: flags.since, format, say });
    void output.write(Buffer.from(lines.join('')));
    if (lines.length === 0) await nothing('nothing happened in that time of the recording');
    return await sent();
  }
  const engine = await Promise.race([connectEngine({ host: flags.host ?? null, env }), whenAborted(ended)]);
  if (engine === undefined) return follow ? 0 : 130;
  const monitor = await means.openMonitor(follow);
  const read = (snapshot: Snapshot, until: number) => readBacklog({ engine, env, snapshot }, { since, until });
  try {
    const told = { monitor, readBacklog: read, format, output };
    if (follow) {
      const over = AbortSignal.any([ended, output.closed]);
      await tellOn({ ...told, ended: over, say: (error) => say(`nothing is told of before: ${reason(error)}`) });
      return 0;
    }
    const lines = await Promise.race([tellPast(told), whenAborted(ended)]);
    if (lines === undefined) return 130;
    if (lines === 0) await nothing(nothingText(monitor.store.get()?.snapshot.stack ?? '', since));
    return await sent();
  } finally {
    engine.close();
    await monitor.stop();
  }
}

const reason = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function nothingText(stack: string, since: number): string {
  if (stack === '') return 'there is no stack here that anybody could tell of';
  return `nothing happened in "${plain(stack)}" since ${new Date(since).toLocaleString('sv')}, as far as anybody remembers`;
}
