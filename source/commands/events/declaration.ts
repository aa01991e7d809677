import { declareCommand, type FlagValues, toggle } from '../declare.ts';
import { heartbeat, recordingFile } from '../flags.ts';
import { since } from '../logs/logs-flags.ts';

const eventsFlags = {
  follow: toggle('keep printing new events', { short: 'f' }),
  json: toggle('print one JSON object per line'),
  since: { ...since, description: `${since.description} (default 1h)` },
  from: recordingFile,
  heartbeat,
};
export type EventsFlags = FlagValues<typeof eventsFlags>;

export const events = declareCommand({
  description: 'print the events of the stack in time order',
  flags: eventsFlags,
  details: "Past events come from the container engine, Patroni's history and saved drill reports.",
  exitCodes: { 0: 'done (or interrupted during --follow)', 69: 'no engine', 130: 'interrupted' },
  examples: ['paws-top events --since 21:10', 'paws-top events --follow --json'],
});
