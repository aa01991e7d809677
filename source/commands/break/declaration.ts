import { declareCommand, type FlagValues } from '../declare.ts';
import { allowDataLoss, allowSplitBrain, json, yes, yesRemote } from '../flags.ts';
import { timeout } from '../timeout-flag.ts';
import { checkArguments, separateTarget } from './arguments.ts';

const breakFlags = {
  yes,
  yesRemote,
  allowDataLoss,
  allowSplitBrain,
  timeout: timeout('T', 'undo the fault and fail after this long', '10m'),
  json,
};
export type BreakFlags = FlagValues<typeof breakFlags>;

export const breakFault = declareCommand({
  description: 'hold one fault while your own test runs, then undo it',
  argsUsage: 'FAULT TARGET',
  maxArgs: Number.POSITIVE_INFINITY,
  userCommand: 'after --',
  flags: breakFlags,
  details:
    'FAULT and TARGET are those of a drill file; add the options of a fault as KEY=VALUE. Prints one line once the fault is confirmed. With -- CMD, holds the fault while CMD runs, and exits with its code. Otherwise holds it until the input closes or paws-top is interrupted. Returns when the stack has recovered. See "paws-top help ci".',
  exitCodes: {
    0: 'done',
    1: 'the fault was refused, ended early or was not undone, or the stack did not recover',
    69: 'no engine',
    130: 'interrupted',
  },
  examples: [
    'paws-top break pause postgres.primary --yes -- pytest tests/test_outage.py',
    'paws-top break delay redis.master delay=200ms',
  ],
  separate: separateTarget,
  check: (_, args, rest) => checkArguments(args, rest),
});
