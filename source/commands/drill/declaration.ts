import { declareCommand, type FlagValues, integer, list, text, toggle } from '../declare.ts';
import { allowDataLoss, allowSplitBrain, dryRun, json, rate, recordingFile, yes, yesRemote } from '../flags.ts';

export const drillExitCodes = {
  0: 'passed',
  1: 'failed',
  2: 'not run',
  3: 'inconclusive',
  69: 'no engine',
  130: 'interrupted',
};

/** The flags with which `drill`, `measure` and `rehearse` test the user's application. */
export const appFlags = {
  app: list('URL', 'health-check this URL during the drill (repeatable)'),
  appCommand: text('CMD', 'run this command as a health check; exit code 0 means healthy'),
  appWrite: text('W', 'store {id} with this URL (POST) or command; rows stay'),
  appRead: text('R', 'fetch {id} with this URL or command, to find data loss'),
  appReadWithin: text('T', 'allow a write this long to become readable'),
  appReadText: text('TEXT', 'take a write as stored if the read has this text'),
  appReadCount: text('FIELD', "count the copies in this field of the read's JSON"),
  appMethod: text('M', 'use this HTTP method for --app-write, or else for --app'),
  appHeader: list('H', "add this header ('Name: value') to every request to the application (repeatable)"),
  appBody: text('TEXT', 'send this body to --app-write, or else to --app'),
  appStatus: text('N', 'expect this HTTP status from --app (default: any below 400)'),
  appText: text('TEXT', 'expect this text in the response from --app'),
};
export type AppFlags = FlagValues<typeof appFlags>;

export const workloadFlags = {
  workload: text('CMD', 'run these tests or this load during the fault'),
  warmUp: text('T', 'let the connected workload run this long before the fault'),
  stopWorkload: text('T', 'stop an endless workload this long after recovery'),
};
export type WorkloadFlags = FlagValues<typeof workloadFlags>;

export const reportFlags = {
  json,
  markdown: toggle('print the scorecard of a suite as a Markdown table'),
  junit: text('F', 'write the result as JUnit XML', { completion: 'file' }),
  html: text('F', 'write the result as an HTML page', { completion: 'file' }),
};
export type ReportFlags = FlagValues<typeof reportFlags>;

export const drillFlags = {
  file: text('F', 'run the steps in this YAML drill file', { short: 'f', completion: 'file' }),
  list: toggle('list the drills, with the reason for each that cannot run'),
  dryRun,
  yes,
  yesRemote,
  allowDataLoss,
  allowSplitBrain,
  ...appFlags,
  ...workloadFlags,
  repeat: integer('N', 'run the drill this many times', { default: 1, min: 1, max: 1_000 }),
  seed: integer('N', 'select the drills of "drill random" with this seed', { default: 1, min: 0, max: 2 ** 32 - 1 }),
  steps: integer('K', 'run this many drills in "drill random"', { default: 5, min: 1, max: 1_000 }),
  maxDowntime: text('T', 'limit the downtime: 30s, or patroni=30s,redis=5s'),
  maxLost: text('N', 'limit the lost writes: 0, or patroni=0,redis=500'),
  baseline: text('F', 'fail "drill suite" if it does worse than this earlier --json output', { completion: 'file' }),
  rate,
  ...reportFlags,
  history: toggle('compare the results of earlier runs'),
  from: { ...recordingFile, description: 'show the drill reports stored in a recording' },
};
export type DrillFlags = FlagValues<typeof drillFlags>;

export const drill = declareCommand({
  description: 'inject and undo a fault, and measure downtime and data loss',
  argsUsage: '[ID]',
  maxArgs: 1,
  completion: 'drill',
  flags: drillFlags,
  briefFlags: {
    label: 'Described in "paws-top help commands"',
    names: [
      'appMethod',
      'appHeader',
      'appBody',
      'appStatus',
      'appText',
      'appReadWithin',
      'appReadText',
      'appReadCount',
      'warmUp',
      'stopWorkload',
    ],
  },
  details:
    'ID is a drill from --list, "suite" for all, or "random". The fault is undone even if paws-top is interrupted or killed.',
  exitCodes: drillExitCodes,
  examples: [
    'paws-top drill patroni-leader-kill --dry-run',
    'paws-top drill redis-failover --yes --repeat 5 --junit drill.xml',
  ],
});
