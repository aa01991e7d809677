import { shellExitCodes, toProblem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { whenAborted } from '../../base/wait.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { conflictingFlagsError } from '../flags.ts';
import { parseSince } from '../logs/logs-flags.ts';
import { openPipeWriter } from '../logs/logs-output.ts';
import { rejectAmbiguousStack } from '../target/select.ts';
import type { EventsFlags } from './declaration.ts';
import { defaultLookbackMs, loadPastEvents } from './events-backlog.ts';
import { followEvents, printPastEvents } from './events-print.ts';
import { createTextEventFormat, jsonEventFormat } from './events-text.ts';

/**
 * `paws-top events`: prints events since `--since` (default one hour) from the engine, Patroni and drill reports, then
 * live events with `--follow`. Exits 0, or 130 if interrupted without `--follow`. @throws StackError `no-engine`
 */
export async function eventsCommand(dependencies: CommandDependencies<EventsFlags>): Promise<number> {
  const { flags, env, stdout, stderr } = dependencies;
  const { follow } = flags;
  if (flags.from !== undefined && follow)
    throw conflictingFlagsError('cannot use --follow with --from: a recording gets no new events');

  const now = Date.now();
  const interrupted = dependencies.createInterruptSignal();
  const output = openPipeWriter(stdout.stream);
  const format = flags.json
    ? jsonEventFormat
    : createTextEventFormat({ color: stdout.color, ascii: stdout.ascii ?? false }, now);
  const since = flags.since === undefined ? now - defaultLookbackMs : parseSince(flags.since, now).ms;
  const print = (text: string) => stderr.write(`paws-top: ${text}\n`);

  const waitForFlush = async () => {
    await Promise.race([output.flushed(), output.failed, whenAborted(output.closed), whenAborted(interrupted)]);
    return interrupted.aborted ? shellExitCodes.interrupted : 0;
  };

  const printEmptyNotice = async (text: string) => (flags.json ? print(text) : stdout.write(`${text}\n`));
  if (flags.from !== undefined) {
    const { formatRecordedEvents } = await import('./events-recorded.ts');
    const lines = formatRecordedEvents(flags.from, { since: flags.since, format, print });
    void output.write(Buffer.from(lines.join('')));
    if (lines.length === 0) await printEmptyNotice('the recording has no events in the selected time range');
    return await waitForFlush();
  }

  const connecting = rejectAmbiguousStack(dependencies).then(() => connectPlatform({ host: flags.host ?? null, env }));
  const platform = await Promise.race([connecting, whenAborted(interrupted)]);
  if (platform === undefined) return follow ? 0 : shellExitCodes.interrupted;

  const monitor = await dependencies.openMonitor(follow);
  const read = (snapshot: Snapshot, until: number) => loadPastEvents({ platform, env, snapshot }, { since, until });
  try {
    const printOptions = { monitor, loadPastEvents: read, format, output };
    if (follow) {
      const onError = (error: unknown) => print(`cannot load past events: ${toProblem(error).message}`);
      await followEvents({ ...printOptions, signal: AbortSignal.any([interrupted, output.closed]), onError });
      return 0;
    }

    const lineCount = await Promise.race([printPastEvents(printOptions), whenAborted(interrupted)]);
    if (lineCount === undefined) return shellExitCodes.interrupted;

    if (lineCount === 0) await printEmptyNotice(noEventsText(monitor.store.get()?.snapshot.stack ?? '', since));
    return await waitForFlush();
  } finally {
    platform.close();
    await monitor.stop();
  }
}

function noEventsText(stack: string, since: number): string {
  if (stack === '') return 'no events to show, because no stack was found';
  const localTime = new Date(since).toLocaleString('sv'); // the Swedish locale gives YYYY-MM-DD HH:MM:SS
  return `no events found for "${sanitizeLine(stack)}" since ${localTime}`;
}
