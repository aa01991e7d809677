import { declareCommand, type FlagValues, parsed, toggle } from '../declare.ts';
import { at, heartbeat, invalidValueError, mouse } from '../flags.ts';

function parseSpeed(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw invalidValueError('--speed must be a number greater than 0');
}

export const record = declareCommand({
  description: 'record the state of the stack to a file for later replay',
  argsUsage: 'FILE',
  maxArgs: 1,
  completion: 'file',
  flags: { heartbeat },
  details: "FILE must not exist. The stack's secrets are not recorded. Press Ctrl+C to stop.",
  exitCodes: { 0: 'done', 1: 'failed' },
  examples: ['paws-top record outage.paws'],
});

export const replayFlags = {
  at,
  speed: parsed('X', 'set the playback speed', '1', parseSpeed),
  json: toggle('print the recorded status as JSON instead of opening the screen'),
  mouse,
};
export type ReplayFlags = FlagValues<typeof replayFlags>;

export const replay = declareCommand({
  description: 'play back a recording (or the built-in "demo") without an engine',
  argsUsage: 'FILE',
  maxArgs: 1,
  completion: 'file',
  flags: replayFlags,
  details:
    'Without a terminal, it prints the status at the time given by --at, or by default at the end of the recording.',
  exitCodes: { 0: 'the screen was closed, or the report is ok', 1: 'degraded', 2: 'down', 3: 'unknown' },
  examples: ['paws-top replay demo', 'paws-top replay outage.paws --at 21:04:11 --speed 4'],
});
