import { checkUserCommand, declareCommand, type FlagValues, list, parsed, text, toggle } from '../declare.ts';
import { appFlags, drillExitCodes, reportFlags } from '../drill/declaration.ts';
import { allowDataLoss, mutatingExitCodes, yes } from '../flags.ts';
import { timeout } from '../timeout-flag.ts';

const listen = parsed('ADDRESS', 'listen on this HOST, PORT or HOST:PORT', '127.0.0.1', String);
const allowsRemote = toggle('allow a server on another machine');

export const rehearseFlags = {
  ...appFlags,
  attach: list('SERVICE', 'rehearse this running service instead of CMD (repeatable)'),
  appSetup: text('CMD', 'log in after each start; its last line replaces {setup}'),
  appVerify: text('CMD', 'check the data after each trial'),
  only: text('TRIALS', 'run only these trials, by id or kind: writes,redis:outage'),
  race: toggle('also send the write twice at once, as an impatient client does'),
  timeout: timeout('T', 'allow this long to answer, and to recover', '15s'),
  settle: parsed('T', 'allow a queue this long to deliver a job again', '65s', String),
  workerDelay: text('T', 'expect a worker to take this long, if more than 2s'),
  listen,
  yes,
  allowDataLoss,
  yesRemote: allowsRemote,
  ...reportFlags,
};
export type RehearseFlags = FlagValues<typeof rehearseFlags>;

export const rehearse = declareCommand({
  description: "cut your application's connection at every statement",
  argsUsage: '[-- CMD]',
  userCommand: 'after --',
  flags: rehearseFlags,
  briefFlags: { label: 'As in drill', names: [...Object.keys(appFlags), 'yes', 'allowDataLoss'] },
  details:
    'Starts CMD behind a relay to the addresses that you add, or else to the discovered stack. Repeats --app-write with a cut before and after each of its statements, and compares what was committed. Then imitates an outage, a demotion and a black hole. {id} and --app-read are optional. Without CMD, the command of --app-write is the application. The test rows stay in the database. See "paws-top help rehearsing".',
  exitCodes: drillExitCodes,
  examples: ['paws-top rehearse --app-write http://localhost:3000/orders -- npm start'],
  check: (_, args, rest) => checkUserCommand(args, rest, 'rehearse postgres://HOST/DATABASE -- npm start'),
});

const relayFlags = { listen, yesRemote: allowsRemote, json: toggle('print errors as JSON too') };
export type RelayFlags = FlagValues<typeof relayFlags>;

export const relay = declareCommand({
  description: 'give one test its own port to the database, and its own faults',
  flags: relayFlags,
  details:
    'Prints a line of JSON with a URL, which contains the password. Then answers each line of its input, until that closes: hold outage|demotion|blackhole, release, lose-answer TEXT, cut-before TEXT, or status. See "paws-top help rehearsing".',
  exitCodes: mutatingExitCodes,
  examples: ['paws-top relay postgres://app@localhost/shop'],
});
