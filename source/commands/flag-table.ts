import { alertReceiverKinds } from '../base/alert-receivers.ts';
import { logLevels } from '../logs/types.ts';

/** Where the completions for an argument come from: a kind of path or name, or a fixed list. */
export type CompletionSource = 'file' | 'directory' | 'command' | 'topic' | LookupKind | readonly string[];
/** The kinds of names that have to be looked up in the stack or the drill catalogue. */
export type LookupKind = 'service' | 'project' | 'profile' | 'drill';

export type FlagSpec = {
  readonly type: 'boolean' | 'number' | 'string';
  /** The default value, in the form a user would type it. */
  readonly default?: boolean | number | string;
  /** The name to show, if it differs from the key. */
  readonly spelling?: string;
  /** The placeholder for the value in help, such as `FILE`. */
  readonly placeholder?: string;
  /** A short description, shown in help and on the command reference page. */
  readonly description: string;
  readonly completion?: CompletionSource;
  readonly isMultiple?: true;
};

export const terminalNotificationKinds = ['bell', 'osc9', 'osc777'] as const;
export const pullPolicies = ['always', 'missing', 'never'] as const;
export const shells = ['bash', 'zsh', 'fish'] as const;

/** All flags; the table is passed to meow as is. Flags that are on by default are described in their `--no-` form. */
export const flagTable = {
  project: {
    type: 'string',
    placeholder: 'NAME',
    description: "select the stack (default: this folder's project, or else the only one)",
    completion: 'project',
  },
  cluster: {
    type: 'string',
    placeholder: 'NAME',
    description: 'select one cluster by its Patroni scope or its Sentinel master name',
  },
  config: {
    type: 'string',
    placeholder: 'FILE',
    description: 'read member addresses from this file, and use no container engine',
    completion: 'file',
  },
  // Not Compose's --env-file, because Node.js itself reads a file with that flag, even in a package manager.
  varsFile: {
    type: 'string',
    isMultiple: true,
    placeholder: 'FILE',
    description:
      'take addresses such as DATABASE_URL from this file; with up, down or profile, give it to Compose (repeatable)',
    completion: 'file',
  },
  patroniConfig: {
    type: 'string',
    placeholder: 'FILE',
    description: "find the members from Patroni's configuration, and use no container engine",
    completion: 'file',
  },
  host: {
    type: 'string',
    isMultiple: true,
    placeholder: 'URL',
    description: 'use this engine, such as ssh://HOST (repeatable; default: the one that docker uses)',
  },
  kubeContext: {
    type: 'string',
    spelling: 'context',
    placeholder: 'NAME',
    description: 'use this Kubernetes context instead of a container engine',
  },
  namespace: {
    type: 'string',
    placeholder: 'NAME',
    description: "use this Kubernetes namespace (also -n; default: the context's)",
  },
  kubeconfig: {
    type: 'string',
    placeholder: 'FILE',
    description: 'use Kubernetes with this file (default: KUBECONFIG, or ~/.kube/config)',
    completion: 'file',
  },
  sslmode: {
    type: 'string',
    placeholder: 'MODE',
    description: 'set the TLS mode as in libpq, such as require or verify-full',
    completion: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'],
  },
  sslrootcert: {
    type: 'string',
    placeholder: 'FILE',
    description: 'verify TLS certificates against this CA file; "system" uses the system CAs',
    completion: 'file',
  },
  composeFile: {
    type: 'string',
    placeholder: 'FILE',
    description: 'use this Compose file alone, like -f',
    completion: 'file',
  },
  interval: { type: 'number', default: 1_000, placeholder: 'MS', description: 'poll members at this interval' },
  readOnly: { type: 'boolean', default: false, description: 'disable every key and command that changes the stack' },
  heartbeat: {
    type: 'boolean',
    default: false,
    description: 'check availability with test writes (on by default only for the included stack)',
  },
  clientProbes: {
    type: 'boolean',
    default: true,
    description: "do not probe entry points, or use applications' passwords",
  },
  heal: { type: 'boolean', default: true, description: 'do not undo faults left by an earlier run' },
  color: { type: 'boolean', default: true, description: 'disable colours, like NO_COLOR' },
  debug: { type: 'string', placeholder: 'FILE', description: 'write a debug log to this file', completion: 'file' },
  json: { type: 'boolean', default: false, description: 'print JSON' },
  verbose: { type: 'boolean', default: false, description: 'show all details on a terminal too' },
  line: { type: 'boolean', default: false, description: 'print the verdict and its first cause on one line' },
  wait: { type: 'boolean', default: false, description: 'wait until the stack is ok' },
  timeout: { type: 'number', default: 120, placeholder: 'S', description: 'limit --wait to this many seconds' },
  volumes: { type: 'boolean', default: false, description: "also remove the stack's data and secrets" },
  build: { type: 'boolean', default: false, description: 'build the images again, and replace their containers' },
  cache: { type: 'boolean', default: true, description: 'like --build, but without the build cache' },
  pull: {
    type: 'string',
    placeholder: '[WHEN]',
    description: 'pull the images: always (if WHEN is omitted), missing or never',
    completion: pullPolicies,
  },
  renewAnonVolumes: { type: 'boolean', default: false, description: 'replace the anonymous volumes with new ones' },
  leader: {
    type: 'string',
    placeholder: 'NAME',
    description: 'keep the data of this member, and let the others copy it',
  },
  runJobs: { type: 'boolean', default: false, description: 'also run the unchanged jobs that the services wait for' },
  watch: {
    type: 'boolean',
    default: false,
    description: 'then sync or rebuild at each save, as develop.watch declares',
  },
  service: {
    type: 'string',
    isMultiple: true,
    placeholder: 'NAME',
    description: 'change only this service (repeatable)',
  },
  resetVariables: {
    type: 'boolean',
    default: false,
    description: 'drop the values that an earlier shell gave the containers',
  },
  resetFiles: {
    type: 'boolean',
    default: false,
    description: "use Compose's choice of files and name, not those of the last start",
  },
  add: {
    type: 'string',
    isMultiple: true,
    placeholder: 'NAME',
    description: 'switch this profile on (repeatable)',
    completion: 'profile',
  },
  remove: {
    type: 'string',
    isMultiple: true,
    placeholder: 'NAME',
    description: 'switch this profile off (repeatable)',
    completion: 'profile',
  },
  markdown: { type: 'boolean', default: false, description: 'print a Markdown table' },
  dotenv: { type: 'boolean', default: false, description: 'print lines for a .env file' },
  swarm: { type: 'boolean', default: false, description: 'use Docker Swarm; give one --host for each node' },
  install: {
    type: 'boolean',
    default: false,
    description: 'install Docker if no engine is found (Debian and Ubuntu, as root)',
  },
  file: { type: 'string', placeholder: 'F', description: 'run the steps in this YAML drill file', completion: 'file' },
  list: { type: 'boolean', default: false, description: 'list the drills, with the reason for each that cannot run' },
  dryRun: { type: 'boolean', default: false, description: 'print the plan without changing anything' },
  yes: { type: 'boolean', default: false, description: 'do not ask for confirmation' },
  inPlace: {
    type: 'boolean',
    default: false,
    description: 'drop the old data first; use this if the disk cannot hold both copies',
  },
  database: {
    type: 'string',
    placeholder: 'NAME',
    description: 'replace or create only this database; required for a file of pg_dump',
  },
  verify: { type: 'boolean', default: false, description: 'test whether the file loads, and keep the old data' },
  allowDataLoss: {
    type: 'boolean',
    default: false,
    description: 'go on even if data, a quorum or a container would be lost for good',
  },
  allowSplitBrain: {
    type: 'boolean',
    default: false,
    description: 'go on even if the old primary may return as a second one, as with repmgr',
  },
  yesRemote: {
    type: 'boolean',
    default: false,
    description: 'do not ask for confirmation, even on a remote engine or a cluster',
  },
  app: {
    type: 'string',
    isMultiple: true,
    placeholder: 'URL',
    description: 'health-check this URL during the drill (repeatable)',
  },
  attach: {
    type: 'string',
    isMultiple: true,
    placeholder: 'SERVICE',
    description: 'rehearse this running service instead of CMD (repeatable)',
  },
  appCommand: {
    type: 'string',
    placeholder: 'CMD',
    description: 'run this command as a health check; exit code 0 means healthy',
  },
  appMethod: {
    type: 'string',
    placeholder: 'M',
    description: 'use this HTTP method for --app-write, or else for --app',
  },
  appHeader: {
    type: 'string',
    isMultiple: true,
    placeholder: 'H',
    description: "add this header ('Name: value') to every request to the application (repeatable)",
  },
  appBody: { type: 'string', placeholder: 'TEXT', description: 'send this body to --app-write, or else to --app' },
  appStatus: {
    type: 'string',
    placeholder: 'N',
    description: 'expect this HTTP status from --app (default: any below 400)',
  },
  appText: { type: 'string', placeholder: 'TEXT', description: 'expect this text in the response from --app' },
  appWrite: { type: 'string', placeholder: 'W', description: 'store {id} with this URL (POST) or command; rows stay' },
  appRead: { type: 'string', placeholder: 'R', description: 'fetch {id} with this URL or command, to find data loss' },
  appReadWithin: { type: 'string', placeholder: 'T', description: 'allow a write this long to become readable' },
  appReadText: { type: 'string', placeholder: 'TEXT', description: 'take a write as stored if the read has this text' },
  appReadCount: {
    type: 'string',
    placeholder: 'FIELD',
    description: "count the copies in this field of the read's JSON",
  },
  appSetup: {
    type: 'string',
    placeholder: 'CMD',
    description: 'log in after each start; its last line replaces {setup}',
  },
  appVerify: { type: 'string', placeholder: 'CMD', description: 'check the data after each trial' },
  race: {
    type: 'boolean',
    default: false,
    description: 'also send the write twice at once, as an impatient client does',
  },
  workerDelay: { type: 'string', placeholder: 'T', description: 'expect a worker to take this long, if more than 2s' },
  workload: { type: 'string', placeholder: 'CMD', description: 'run these tests or this load during the fault' },
  warmUp: {
    type: 'string',
    placeholder: 'T',
    description: 'let the connected workload run this long before the fault',
  },
  stopWorkload: { type: 'string', placeholder: 'T', description: 'stop an endless workload this long after recovery' },
  repeat: { type: 'number', default: 1, placeholder: 'N', description: 'run the drill this many times' },
  seed: {
    type: 'number',
    default: 1,
    placeholder: 'N',
    description: 'select the drills of "drill random" with this seed',
  },
  steps: { type: 'number', default: 5, placeholder: 'K', description: 'run this many drills in "drill random"' },
  rate: {
    type: 'number',
    default: 20,
    placeholder: 'N',
    description: 'send this many test writes per second to each system',
  },
  junit: { type: 'string', placeholder: 'F', description: 'write the result as JUnit XML', completion: 'file' },
  html: { type: 'string', placeholder: 'F', description: 'write the result as an HTML page', completion: 'file' },
  baseline: {
    type: 'string',
    placeholder: 'F',
    description: 'fail "drill suite" if it does worse than this earlier --json output',
    completion: 'file',
  },
  maxDowntime: {
    type: 'string',
    placeholder: 'T',
    description: 'limit the downtime: 30s, or patroni=30s,redis=5s',
  },
  maxLost: {
    type: 'string',
    placeholder: 'N',
    description: 'limit the lost writes: 0, or patroni=0,redis=500',
  },
  settle: {
    type: 'string',
    default: '30s',
    placeholder: 'T',
    description: 'after CMD ends, go on until writes have been healthy this long',
  },
  only: {
    type: 'string',
    placeholder: 'TRIALS',
    description: 'run only these trials, by id or kind: writes,redis:outage',
  },
  expectFailover: { type: 'boolean', default: false, description: 'be inconclusive if the server does not change' },
  forget: { type: 'string', placeholder: 'ID', description: 'remove this entry from the journal without undoing it' },
  table: { type: 'string', placeholder: 'NAME', description: 'store test writes in this PostgreSQL table' },
  history: { type: 'boolean', default: false, description: 'compare the results of earlier runs' },
  since: {
    type: 'string',
    placeholder: 'T',
    description: 'start at this time: a duration before now (10m, 1h30m), a time of day (21:10) or an ISO time',
  },
  tail: {
    type: 'string',
    placeholder: 'N',
    description: 'read only the last N lines of each service, counted before filtering',
  },
  grep: {
    type: 'string',
    placeholder: 'RE',
    description: 'show lines that match this regular expression (case-insensitive if it is all lowercase)',
  },
  context: {
    type: 'number',
    default: 0,
    placeholder: 'N',
    description: 'show this many lines around each --grep match',
  },
  level: {
    type: 'string',
    placeholder: 'L',
    description: `show only lines at or above this level: ${logLevels.join(', ')}`,
    completion: logLevels,
  },
  follow: { type: 'boolean', description: 'keep printing new output' },
  timestamps: { type: 'boolean', default: false, description: 'print the time before each line' },
  raw: { type: 'boolean', default: false, description: 'print or archive the original lines, with their secrets' },
  archive: {
    type: 'string',
    placeholder: 'DIR',
    description: 'write all lines to files in this directory instead of printing them',
    completion: 'directory',
  },
  archiveSize: { type: 'string', default: '1G', placeholder: 'SIZE', description: 'limit the size of the archive' },
  from: {
    type: 'string',
    placeholder: 'FILE',
    description: 'read from a recording instead of the live stack',
    completion: 'file',
  },
  at: {
    type: 'string',
    placeholder: 'T',
    description: 'select a moment in the recording: +90s from its start, 5m before its end, 21:04:11 or an ISO time',
  },
  speed: { type: 'number', default: 1, placeholder: 'X', description: 'set the playback speed' },
  notify: {
    type: 'string',
    isMultiple: true,
    placeholder: 'HOW',
    description: `signal verdict changes in the terminal (${terminalNotificationKinds.join(', ')}), or send incident alerts (${alertReceiverKinds.join(', ')}); repeatable`,
    completion: [...terminalNotificationKinds, ...alertReceiverKinds],
  },
  listen: {
    type: 'string',
    default: '127.0.0.1:9464',
    placeholder: 'ADDRESS',
    description: 'serve metrics at this address; "none" turns the metrics server off',
  },
  observe: {
    type: 'boolean',
    default: false,
    description: 'also start Prometheus, exporters, alerting rules and Grafana',
  },
  mouse: {
    type: 'boolean',
    default: true,
    description: 'do not capture the mouse, so that the terminal can select text',
  },
  logLines: { type: 'number', default: 100_000, placeholder: 'N', description: 'keep this many log lines in memory' },
  logBytes: { type: 'string', default: '64M', placeholder: 'SIZE', description: 'limit the memory used for log lines' },
  bundle: {
    type: 'string',
    placeholder: 'FILE',
    description: 'also write a tar.gz archive for a bug report, without passwords',
    completion: 'file',
  },
  deadMan: { type: 'string', description: 'run as the watchdog process (internal)' },
  help: { type: 'boolean', default: false, description: 'show help' },
  version: { type: 'boolean', default: false, description: 'print the version and the commit' },
} as const satisfies Readonly<Record<string, FlagSpec>>;
