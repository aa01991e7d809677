import { StackError } from '../../base/errors.ts';
import { logLevels } from '../../logs/types.ts';
import {
  declareCommand,
  type FlagValues,
  integer,
  optional,
  parsed,
  parseSize,
  path,
  text,
  toggle,
} from '../declare.ts';
import { conflictingFlagsError } from '../flags.ts';
import { parseLevel, parseTail, since } from './logs-flags.ts';

const logsFlags = {
  since,
  tail: optional('N', 'read only the last N lines of each service, counted before filtering', parseTail),
  grep: text(
    'RE',
    'show entries that match this regular expression or FIELD=VALUE (case-insensitive if it is all lowercase)',
  ),
  exclude: text('RE', 'hide entries that match this regular expression'),
  // Without a number, this is kubectl's flag.
  context: {
    ...integer('N', 'show this many entries around each --grep match', { default: 0, min: 0, max: 1_000 }),
    claims: /^-?[\d.]+$/,
  },
  level: {
    ...optional('L', `show only entries at or above this level: ${logLevels.join(', ')}`, parseLevel),
    completion: logLevels,
  },
  follow: toggle('print the existing lines and exit', { default: true, short: 'f' }),
  json: toggle('print one JSON object per line'),
  timestamps: toggle('print the time before each line'),
  raw: toggle('print or archive the original lines, with their secrets'),
  archive: path('DIR', 'write all lines to files in this directory instead of printing them', 'directory'),
  archiveSize: parsed('SIZE', 'limit the size of the archive', '1G', parseSize),
  from: path('DIR', 'read an archive that --archive wrote', 'directory'),
};
export type LogsFlags = FlagValues<typeof logsFlags>;

/** @throws StackError `usage` */
function checkLogFlags(flags: LogsFlags): void {
  const conflicting = (['from', 'grep', 'exclude', 'level', 'json', 'timestamps'] as const).find((name) => flags[name]);
  if (flags.archive !== undefined && conflicting !== undefined)
    throw conflictingFlagsError(`cannot use --${conflicting} with --archive, which saves all lines and prints none`);
  if (flags.context > 0 && flags.grep === undefined)
    throw new StackError('usage.missing-flag', '--context requires --grep');
}

export const logs = declareCommand({
  description: 'print and follow the logs of all services, merged in time order',
  argsUsage: '[SERVICE…]',
  maxArgs: Number.POSITIVE_INFINITY,
  completion: 'service',
  flags: logsFlags,
  exitCodes: {
    0: 'done or the output pipe was closed',
    1: 'some logs could not be read',
    69: 'no engine',
    130: 'interrupted',
  },
  examples: [
    'paws-top logs patroni1 patroni2 --since 10m',
    'paws-top logs --level error --grep timeout --context 3 --no-follow',
    'paws-top logs --archive logs/ --archive-size 5G',
  ],
  check: checkLogFlags,
});
