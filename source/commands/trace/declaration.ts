import { declareCommand, type FlagValues, toggle } from '../declare.ts';
import { yes, yesRemote } from '../flags.ts';

const traceFlags = {
  yes,
  yesRemote,
  allowDataLoss: toggle('attach to a container that is removed when it exits'),
  json: toggle('print one line of JSON for each statement'),
};
export type TraceFlags = FlagValues<typeof traceFlags>;

export const trace = declareCommand({
  description: "print a running container's statements as they run",
  argsUsage: 'SERVICE',
  maxArgs: 1,
  completion: 'service',
  flags: traceFlags,
  details:
    'Leads the connections of SERVICE to PostgreSQL and Redis through a relay, until you press Ctrl+C. It needs no restart and no new settings, but its open connections are closed. Statements are printed without their values. See "paws-top help rehearsing".',
  exitCodes: { 0: 'the output was closed', 1: 'refused, or the client failed', 69: 'no engine', 130: 'interrupted' },
  examples: ['paws-top trace backend', 'paws-top trace web --yes --json'],
});
