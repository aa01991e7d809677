import { levels } from '../logs/types.ts';

export const notices = ['bell', 'osc9', 'osc777'] as const;
export const receiverKinds = ['webhook', 'ntfy', 'slack', 'teams', 'command'] as const;
export type ReceiverKind = (typeof receiverKinds)[number];
export const shells = ['bash', 'zsh', 'fish'] as const;

/** What can stand in a place of the command line, for completions: one of these words, or of a kind that is looked up. */
export type Fill = 'file' | 'directory' | 'service' | 'drill' | 'profile' | 'project' | 'command' | readonly string[];

export type FlagWords = {
  readonly type: 'boolean' | 'number' | 'string';
  /** What holds when nothing is said, as it is typed. */
  readonly default?: boolean | number | string;
  /** What stands for its value. */
  readonly value?: string;
  /** Half a sentence: help and the page of the commands show it. */
  readonly does: string;
  readonly fill?: Fill;
  /** It may be given several times. */
  readonly isMultiple?: true;
};

/** Every flag; meow reads it as it is. What is on by default is spelt by its denial. */
export const flagTable = {
  project: {
    type: 'string',
    value: 'NAME',
    does: 'the Compose project; else the one with members in it',
    fill: 'project',
  },
  cluster: {
    type: 'string',
    value: 'NAME',
    does: 'one of several in the project: its scope, or the name of its master',
  },
  config: {
    type: 'string',
    value: 'FILE',
    does: 'members by their addresses, without a container engine',
    fill: 'file',
  },
  host: {
    type: 'string',
    isMultiple: true,
    value: 'URL',
    does: 'the engine, also ssh://, or several; else DOCKER_HOST, context, sockets',
  },
  sslmode: {
    type: 'string',
    value: 'MODE',
    does: 'use TLS as libpq does: require, verify-ca, verify-full, and others',
    fill: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'],
  },
  sslrootcert: {
    type: 'string',
    value: 'FILE',
    does: 'verify members against this CA file, or "system"',
    fill: 'file',
  },
  composeFile: { type: 'string', value: 'FILE', does: 'a stack of your own for up and down', fill: 'file' },
  interval: { type: 'number', default: 1_000, value: 'MS', does: 'how often members are asked' },
  readOnly: { type: 'boolean', default: false, does: 'no key and no command changes anything' },
  heartbeat: {
    type: 'boolean',
    default: false,
    does: 'write once a second to a stack of your own too, which proves that it takes writes',
  },
  heal: { type: 'boolean', default: true, does: 'faults of an earlier run stay as they are' },
  color: { type: 'boolean', default: true, does: 'no colours, as with NO_COLOR' },
  json: { type: 'boolean', default: false, does: 'print JSON' },
  wait: { type: 'boolean', default: false, does: 'wait until it is ok' },
  timeout: { type: 'number', default: 120, value: 'S', does: 'how many seconds --wait waits at most' },
  volumes: { type: 'boolean', default: false, does: 'remove its data and its secrets, too' },
  markdown: { type: 'boolean', default: false, does: 'as a table in Markdown' },
  swarm: { type: 'boolean', default: false, does: 'as a stack of Docker Swarm; give a --host for each node' },
  install: {
    type: 'boolean',
    default: false,
    does: 'where no engine is found, install one: on Debian and Ubuntu, as root',
  },
  file: { type: 'string', value: 'F', does: 'run the chain of steps in this file (YAML)', fill: 'file' },
  list: { type: 'boolean', default: false, does: 'print the drills there are' },
  dryRun: { type: 'boolean', default: false, does: 'print what would be done, and do nothing' },
  yes: { type: 'boolean', default: false, does: 'do not ask' },
  inPlace: {
    type: 'boolean',
    default: false,
    does: 'drop the old data first, for a disk without room for both copies',
  },
  yesRemote: { type: 'boolean', default: false, does: 'do not ask, on an engine elsewhere either' },
  app: {
    type: 'string',
    isMultiple: true,
    value: 'URL',
    does: 'an application that is to get through it; several times for several',
  },
  appCommand: { type: 'string', value: 'CMD', does: 'the same by a command, which ends with 0 as long as it is well' },
  appMethod: { type: 'string', value: 'M', does: 'the method that each --app is asked with, in place of GET' },
  appHeader: {
    type: 'string',
    isMultiple: true,
    value: 'H',
    does: "a header to send to it, 'Name: value'; several times for several",
  },
  appBody: { type: 'string', value: 'TEXT', does: 'the body to send to it' },
  appStatus: { type: 'string', value: 'N', does: 'the status that it is well with, in place of any below 400' },
  appText: { type: 'string', value: 'TEXT', does: 'what its answer has to have in it' },
  repeat: { type: 'number', default: 1, value: 'N', does: 'how many times to run it' },
  seed: { type: 'number', default: 1, value: 'N', does: 'what random draws from: the same list for the same number' },
  steps: { type: 'number', default: 5, value: 'K', does: 'how many drills random draws' },
  rate: { type: 'number', default: 20, value: 'N', does: 'writes a second to each system' },
  junit: { type: 'string', value: 'F', does: 'write the result as JUnit XML', fill: 'file' },
  html: { type: 'string', value: 'F', does: 'write the result as a page', fill: 'file' },
  history: { type: 'boolean', default: false, does: 'compare the runs that were kept' },
  since: { type: 'string', value: 'T', does: 'from then on: 10m, 1h30m, a time of day (21:10) or an ISO time' },
  tail: {
    type: 'string',
    value: 'N',
    does: 'only the last lines of each service, counted before anything is left out',
  },
  grep: {
    type: 'string',
    value: 'RE',
    does: 'lines that match a regular expression; any case, unless it has a capital',
  },
  context: { type: 'number', default: 0, value: 'N', does: 'lines around each that --grep finds' },
  level: { type: 'string', value: 'L', does: `this and worse: ${levels.join(', ')}`, fill: levels },
  follow: { type: 'boolean', does: 'go on with what comes' },
  timestamps: { type: 'boolean', default: false, does: 'put the time before each line' },
  archive: { type: 'string', value: 'DIR', does: 'keep all lines in files there, and print none', fill: 'directory' },
  archiveSize: { type: 'string', default: '1G', value: 'SIZE', does: 'how large --archive may grow' },
  from: { type: 'string', value: 'FILE', does: 'read a recording instead of the stack', fill: 'file' },
  at: {
    type: 'string',
    value: 'T',
    does: 'its moment: +90s after the beginning, 21:04:11, an ISO time, 5m before the end',
  },
  speed: { type: 'number', default: 1, value: 'X', does: 'how fast it plays' },
  notify: {
    type: 'string',
    isMultiple: true,
    value: 'HOW',
    does: `${notices.join(', ')}: the terminal tells of a change of the verdict; ${receiverKinds.join(', ')}: is told of incidents; several times for several`,
    fill: [...notices, ...receiverKinds],
  },
  listen: { type: 'string', default: '127.0.0.1:9464', value: 'ADDRESS', does: 'where metrics are served, or none' },
  observe: {
    type: 'boolean',
    default: false,
    does: 'with Prometheus, exporters, alerting rules and Grafana beside it',
  },
  mouse: {
    type: 'boolean',
    default: true,
    does: 'leave the mouse to the terminal, for marking text',
  },
  logLines: { type: 'number', default: 100_000, value: 'N', does: 'lines of logs that the screen keeps' },
  logBytes: { type: 'string', default: '64M', value: 'SIZE', does: 'what they may take' },
  deadMan: { type: 'string', does: 'ours alone to say' },
  help: { type: 'boolean', default: false, does: 'what a command does' },
  version: { type: 'boolean', default: false, does: 'the version' },
} as const satisfies Readonly<Record<string, FlagWords>>;
