import { logLevels } from '../logs/types.ts';

export const terminalNotificationKinds = ['bell', 'osc9', 'osc777'] as const;
export const receiverKinds = ['webhook', 'ntfy', 'slack', 'teams', 'command'] as const;
export type ReceiverKind = (typeof receiverKinds)[number];
export const shells = ['bash', 'zsh', 'fish'] as const;

/** How an argument is completed: with a kind of name that is looked up, or from a fixed list. */
export type CompletionSource =
  | 'file'
  | 'directory'
  | 'service'
  | 'drill'
  | 'profile'
  | 'project'
  | 'command'
  | 'topic'
  | readonly string[];

export type FlagSpec = {
  readonly type: 'boolean' | 'number' | 'string';
  /** The default value, in the form a user would type it. */
  readonly default?: boolean | number | string;
  /** The placeholder for the value in help, such as `FILE`. */
  readonly value?: string;
  /** A short description, shown in help and on the command reference page. */
  readonly does: string;
  readonly fill?: CompletionSource;
  readonly isMultiple?: true;
};

/** All flags; the table is passed to meow as is. Flags that are on by default are described in their `--no-` form. */
export const flagTable = {
  project: {
    type: 'string',
    value: 'NAME',
    does: 'select the Compose project (default: the one with the most members)',
    fill: 'project',
  },
  cluster: {
    type: 'string',
    value: 'NAME',
    does: 'select one cluster by its Patroni scope or its Sentinel master name',
  },
  config: {
    type: 'string',
    value: 'FILE',
    does: 'read member addresses from this file, and use no container engine',
    fill: 'file',
  },
  host: {
    type: 'string',
    isMultiple: true,
    value: 'URL',
    does: 'use this engine, such as ssh://HOST (repeatable; default: same as docker)',
  },
  sslmode: {
    type: 'string',
    value: 'MODE',
    does: 'set the TLS mode as in libpq, such as require or verify-full',
    fill: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'],
  },
  sslrootcert: {
    type: 'string',
    value: 'FILE',
    does: 'verify members against this CA file, or "system"',
    fill: 'file',
  },
  composeFile: { type: 'string', value: 'FILE', does: 'use your own compose file for up and down', fill: 'file' },
  interval: { type: 'number', default: 1_000, value: 'MS', does: 'poll members at this interval' },
  readOnly: { type: 'boolean', default: false, does: 'disable every key and command that changes the stack' },
  heartbeat: {
    type: 'boolean',
    default: false,
    does: 'send test writes to your own stack, to prove that it accepts writes',
  },
  heal: { type: 'boolean', default: true, does: 'do not undo faults left by an earlier run' },
  color: { type: 'boolean', default: true, does: 'disable colours, like NO_COLOR' },
  json: { type: 'boolean', default: false, does: 'print JSON' },
  wait: { type: 'boolean', default: false, does: 'wait until the stack is ok' },
  timeout: { type: 'number', default: 120, value: 'S', does: 'give up --wait after this many seconds' },
  volumes: { type: 'boolean', default: false, does: "also remove the stack's data and secrets" },
  markdown: { type: 'boolean', default: false, does: 'print a Markdown table' },
  swarm: { type: 'boolean', default: false, does: 'use Docker Swarm; give one --host for each node' },
  install: {
    type: 'boolean',
    default: false,
    does: 'install Docker if no engine is found (Debian and Ubuntu, as root)',
  },
  file: { type: 'string', value: 'F', does: 'run the steps in this YAML drill file', fill: 'file' },
  list: { type: 'boolean', default: false, does: 'list the available drills' },
  dryRun: { type: 'boolean', default: false, does: 'print the plan without changing anything' },
  yes: { type: 'boolean', default: false, does: 'do not ask for confirmation' },
  inPlace: {
    type: 'boolean',
    default: false,
    does: 'drop the old data first, for a disk without room for both copies',
  },
  yesRemote: { type: 'boolean', default: false, does: 'do not ask for confirmation, even on a remote engine' },
  app: { type: 'string', isMultiple: true, value: 'URL', does: 'health-check this URL during the drill (repeatable)' },
  appCommand: { type: 'string', value: 'CMD', does: 'run this command as a health check; exit code 0 means healthy' },
  appMethod: { type: 'string', value: 'M', does: 'use this HTTP method for --app (default: GET)' },
  appHeader: {
    type: 'string',
    isMultiple: true,
    value: 'H',
    does: "send this header, 'Name: value', to --app (repeatable)",
  },
  appBody: { type: 'string', value: 'TEXT', does: 'send this request body to --app' },
  appStatus: { type: 'string', value: 'N', does: 'expect this HTTP status from --app (default: any below 400)' },
  appText: { type: 'string', value: 'TEXT', does: 'expect this text in the response from --app' },
  repeat: { type: 'number', default: 1, value: 'N', does: 'run the drill this many times' },
  seed: { type: 'number', default: 1, value: 'N', does: 'seed "drill random"; the same seed selects the same drills' },
  steps: { type: 'number', default: 5, value: 'K', does: 'run this many drills in "drill random"' },
  rate: { type: 'number', default: 20, value: 'N', does: 'send this many test writes per second to each system' },
  junit: { type: 'string', value: 'F', does: 'write the result as JUnit XML', fill: 'file' },
  html: { type: 'string', value: 'F', does: 'write the result as an HTML page', fill: 'file' },
  history: { type: 'boolean', default: false, does: 'compare earlier runs' },
  since: {
    type: 'string',
    value: 'T',
    does: 'start at this time: 10m or 1h30m ago, a time of day (21:10) or an ISO time',
  },
  tail: { type: 'string', value: 'N', does: 'read only the last N lines of each service, counted before filtering' },
  grep: {
    type: 'string',
    value: 'RE',
    does: 'show lines that match a regular expression; ignores case unless it has a capital letter',
  },
  context: { type: 'number', default: 0, value: 'N', does: 'show this many lines around each --grep match' },
  level: {
    type: 'string',
    value: 'L',
    does: `show this level and more severe ones: ${logLevels.join(', ')}`,
    fill: logLevels,
  },
  follow: { type: 'boolean', does: 'keep printing new output' },
  timestamps: { type: 'boolean', default: false, does: 'print the time before each line' },
  archive: {
    type: 'string',
    value: 'DIR',
    does: 'write all lines to files in this directory instead of printing them',
    fill: 'directory',
  },
  archiveSize: { type: 'string', default: '1G', value: 'SIZE', does: 'limit the size of the archive' },
  from: { type: 'string', value: 'FILE', does: 'read a recording instead of the stack', fill: 'file' },
  at: {
    type: 'string',
    value: 'T',
    does: 'select a moment in the recording: +90s from its start, 5m before its end, 21:04:11 or an ISO time',
  },
  speed: { type: 'number', default: 1, value: 'X', does: 'set the playback speed' },
  notify: {
    type: 'string',
    isMultiple: true,
    value: 'HOW',
    does: `signal verdict changes in the terminal (${terminalNotificationKinds.join(', ')}), or send incident alerts (${receiverKinds.join(', ')}); repeatable`,
    fill: [...terminalNotificationKinds, ...receiverKinds],
  },
  listen: {
    type: 'string',
    default: '127.0.0.1:9464',
    value: 'ADDRESS',
    does: 'serve metrics at this address; "none" disables them',
  },
  observe: { type: 'boolean', default: false, does: 'also start Prometheus, exporters, alerting rules and Grafana' },
  mouse: { type: 'boolean', default: true, does: 'do not capture the mouse, so that the terminal can select text' },
  logLines: { type: 'number', default: 100_000, value: 'N', does: 'keep this many log lines in memory' },
  logBytes: { type: 'string', default: '64M', value: 'SIZE', does: 'limit the memory used for log lines' },
  deadMan: { type: 'string', does: 'run as the watchdog process (internal)' },
  help: { type: 'boolean', default: false, does: 'show help' },
  version: { type: 'boolean', default: false, does: 'print the version' },
} as const satisfies Readonly<Record<string, FlagSpec>>;
