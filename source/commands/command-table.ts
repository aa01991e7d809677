import { alertReceiverKinds } from '../base/alert-receivers.ts';
import { type CompletionSource, type FlagSpec, shells } from './flag-table.ts';
import type { Flags } from './flags.ts';

/** The flags that describe an application's HTTP requests. */
const requestFlagNames = ['appMethod', 'appHeader', 'appBody', 'appStatus', 'appText'] as const;
const readFlagNames = ['appReadWithin', 'appReadText', 'appReadCount'] as const;
/** The flags with which `drill` and `measure` test the user's application. */
const appFlagNames = [
  'app',
  'appCommand',
  'appWrite',
  'appRead',
  ...readFlagNames,
  ...requestFlagNames,
  'workload',
  'warmUp',
  'stopWorkload',
] as const;

export type CommandSpec = {
  /** The positional arguments as shown in help (`argsUsage`), and their maximum number (`maxArgs`). */
  readonly argsUsage: string;
  readonly maxArgs: number;
  readonly completion?: CompletionSource;
  readonly flags: readonly (keyof Flags)[];
  /** The flags that the command's help lists without a description, so that it fits on a screen. */
  readonly briefFlags?: { readonly label: string; readonly names: readonly (keyof Flags)[] };
  /** Overrides for flags that have a different meaning in this command. */
  readonly flagOverrides?: Partial<Record<keyof Flags, Partial<FlagSpec>>>;
  /** A short summary for the command list. */
  readonly description: string;
  /** Other tools' names for this command. They cannot be run, but help and error messages point from them to it. */
  readonly synonyms?: readonly string[];
  /** Further help text, one paragraph per entry. */
  readonly details: readonly string[];
  /** Exit codes and their meanings. Usage errors exit with 64 in every command and are not listed. */
  readonly exitCodes: Readonly<Record<number, string>>;
  readonly examples: readonly string[];
};

const mutatingExitCodes = { 0: 'done', 1: 'failed', 69: 'no engine', 130: 'interrupted' } as const;
const verdictExitCodes = { 0: 'ok', 1: 'degraded', 2: 'down', 3: 'unknown' } as const;
const logFilterFlags = ['since', 'tail', 'grep', 'context', 'level'] as const;

const appCheckFlagNames = appFlagNames.filter((name) => name.startsWith('app'));
const relayFlagOverrides = {
  listen: { default: '127.0.0.1', description: 'listen on this HOST, PORT or HOST:PORT' },
  yesRemote: { description: 'allow a server on another machine' },
} as const;

/** All subcommands. Help, the reference page, completions and usage errors are generated from this table. */
export const commands: Readonly<Record<string, CommandSpec>> = {
  up: {
    argsUsage: '[DIR|PROFILE]',
    maxArgs: 1,
    completion: 'profile',
    flags: [
      'build',
      'cache',
      'pull',
      'runJobs',
      'renewAnonVolumes',
      'watch',
      'service',
      'leader',
      'resetVariables',
      'resetFiles',
      'dryRun',
      'yes',
      'yesRemote',
      'install',
      'swarm',
      'observe',
      'allowDataLoss',
    ],
    description: 'start the project of this folder or of DIR, and apply changes',
    details: [
      'It asks before it replaces a container or repeats a job. With --project paws, or outside any project, it starts the included stack, whose PROFILE is minimal, backend, full (the default) or proxy.',
    ],
    exitCodes: mutatingExitCodes,
    examples: ['paws-top up', 'paws-top up --build --service web', 'paws-top up minimal --project paws'],
  },
  down: {
    argsUsage: '[DIR]',
    maxArgs: 1,
    flags: ['service', 'dryRun', 'yes', 'volumes', 'swarm', 'allowDataLoss', 'yesRemote'],
    description: 'stop the stack and remove its containers',
    details: [
      'Prints its plan, and asks for confirmation. DIR selects the Compose project of another folder. For your own project, --volumes also requires --allow-data-loss.',
      'Before stopping, moves leadership to the members that every profile includes, so that the next start is quick.',
    ],
    exitCodes: mutatingExitCodes,
    examples: ['paws-top down', 'paws-top down --project paws --volumes --yes'],
  },
  profile: {
    argsUsage: '[NAME]',
    maxArgs: 1,
    completion: 'profile',
    flags: ['add', 'remove', 'dryRun', 'yes', 'yesRemote', 'allowDataLoss', 'json'],
    description: 'switch to another profile, or switch profiles on and off',
    details: [
      'Prints the plan, asks for confirmation, and moves leaders before it stops members. If it is interrupted, run it again to continue.',
    ],
    exitCodes: mutatingExitCodes,
    examples: [
      'paws-top profile minimal --dry-run',
      'paws-top profile full --yes',
      'paws-top profile --add tools --remove debug',
    ],
  },
  status: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['json', 'verbose', 'line', 'wait', 'timeout', 'from', 'at', 'heartbeat'],
    description: 'print the health of the stack',
    details: [
      'Shows the verdict with its reasons, how many members each system can still lose, and every member. On a terminal, a healthy system takes one line.',
      'Without containers, add one or more addresses: a URI, HOST:PORT, or a connection string of psql.',
    ],
    exitCodes: { ...verdictExitCodes, 3: 'unknown (including when no engine answers)' },
    examples: [
      'paws-top status',
      'paws-top status postgres://db1/shop redis://cache1',
      'paws-top status --wait --timeout 60',
      'paws-top status --from outage.paws --at +90s',
    ],
  },
  drill: {
    argsUsage: '[ID]',
    maxArgs: 1,
    completion: 'drill',
    flags: [
      'file',
      'list',
      'dryRun',
      'yes',
      'yesRemote',
      'allowDataLoss',
      'allowSplitBrain',
      ...appFlagNames,
      'repeat',
      'seed',
      'steps',
      'maxDowntime',
      'maxLost',
      'baseline',
      'rate',
      'json',
      'markdown',
      'junit',
      'html',
      'history',
      'from',
    ],
    briefFlags: {
      label: 'Described in "paws-top help commands"',
      names: [...requestFlagNames, ...readFlagNames, 'warmUp', 'stopWorkload'],
    },
    flagOverrides: { from: { description: 'show the drill reports stored in a recording' } },
    description: 'inject and undo a fault, and measure downtime and data loss',
    details: [
      'ID is a drill from --list, "suite" for all, or "random". The fault is undone even if paws-top is interrupted or killed.',
    ],
    exitCodes: { 0: 'passed', 1: 'failed', 2: 'not run', 3: 'inconclusive', 69: 'no engine', 130: 'interrupted' },
    examples: [
      'paws-top drill patroni-leader-kill --dry-run',
      'paws-top drill redis-failover --yes --repeat 5 --junit drill.xml',
    ],
  },
  measure: {
    argsUsage: '[-- CMD]',
    maxArgs: 0,
    flags: [
      'settle',
      'timeout',
      'expectFailover',
      'table',
      'maxDowntime',
      'maxLost',
      ...appFlagNames,
      'repeat',
      'rate',
      'json',
      'markdown',
      'junit',
      'html',
      'history',
    ],
    briefFlags: { label: 'As in drill', names: appFlagNames },
    flagOverrides: {
      timeout: { default: '10m', placeholder: 'T', description: 'stop this long after CMD ends, at the latest' },
      maxDowntime: { description: 'fail if the longest outage exceeds this: 5s, or postgres=30s,redis=5s' },
      maxLost: { description: 'fail if more acknowledged writes are lost: 0, or postgres=0,redis=500' },
      app: { description: 'health-check this URL meanwhile (repeatable)' },
      repeat: { description: 'measure this many times' },
    },
    description: 'measure the downtime and data loss that your own command causes',
    details: [
      'Writes to the given addresses or the stack while CMD runs, or else until you press Enter. See "paws-top help measuring".',
    ],
    exitCodes: { 0: 'passed', 1: 'failed', 2: 'not run', 3: 'inconclusive', 69: 'no engine', 130: 'interrupted' },
    examples: [
      'paws-top measure postgres://app@db/shop --expect-failover -- ./fail-over.sh',
      'paws-top measure http://pg1:8008 --max-downtime 5s --max-lost 0 -- ./rolling-upgrade.sh',
      'paws-top measure redis://cache:6379',
    ],
  },
  break: {
    argsUsage: 'FAULT TARGET',
    maxArgs: Number.POSITIVE_INFINITY,
    flags: ['yes', 'yesRemote', 'allowDataLoss', 'allowSplitBrain', 'timeout', 'json'],
    flagOverrides: {
      timeout: { default: '10m', placeholder: 'T', description: 'undo the fault and fail after this long' },
    },
    description: 'hold one fault while your own test runs, then undo it',
    details: [
      'FAULT and TARGET are those of a drill file; add the options of a fault as KEY=VALUE. Prints one line once the fault is confirmed. With -- CMD, holds the fault while CMD runs, and exits with its code. Otherwise holds it until the input closes or paws-top is interrupted. Returns when the stack has recovered. See "paws-top help testing".',
    ],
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
  },
  rehearse: {
    argsUsage: '[-- CMD]',
    maxArgs: 0,
    flags: [
      ...appCheckFlagNames,
      'attach',
      'appSetup',
      'appVerify',
      'only',
      'race',
      'timeout',
      'settle',
      'workerDelay',
      'listen',
      'yes',
      'allowDataLoss',
      'yesRemote',
      'json',
      'markdown',
      'junit',
      'html',
    ],
    briefFlags: { label: 'As in drill', names: [...appCheckFlagNames, 'yes', 'allowDataLoss'] },
    flagOverrides: {
      ...relayFlagOverrides,
      timeout: { default: '15s', placeholder: 'T', description: 'allow this long to answer, and to recover' },
      settle: { default: '65s', description: 'allow a queue this long to deliver a job again' },
    },
    description: "cut your application's connection at every statement",
    details: [
      'Starts CMD behind a relay to the addresses that you add, or else to the discovered stack. Repeats --app-write with a cut before and after each of its statements, and compares what was committed. Then imitates an outage, a demotion and a black hole. {id} and --app-read are optional. Without CMD, the command of --app-write is the application. The test rows stay in the database. See "paws-top help rehearsing".',
    ],
    exitCodes: { 0: 'passed', 1: 'failed', 2: 'not run', 3: 'inconclusive', 69: 'no engine', 130: 'interrupted' },
    examples: ['paws-top rehearse --app-write http://localhost:3000/orders -- npm start'],
  },
  trace: {
    argsUsage: 'SERVICE',
    maxArgs: 1,
    completion: 'service',
    flags: ['yes', 'yesRemote', 'allowDataLoss', 'json'],
    flagOverrides: {
      allowDataLoss: { description: 'attach to a container that is removed when it exits' },
      json: { description: 'print one line of JSON for each statement' },
    },
    description: "print a running container's statements as they run",
    details: [
      'Leads the connections of SERVICE to PostgreSQL and Redis through a relay, until you press Ctrl+C. It needs no restart and no new settings, but its open connections are closed. Statements are printed without their values. See "paws-top help tracing".',
    ],
    exitCodes: { 0: 'the output was closed', 1: 'refused, or the client failed', 69: 'no engine', 130: 'interrupted' },
    examples: ['paws-top trace backend', 'paws-top trace web --yes --json'],
  },
  relay: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['listen', 'yesRemote', 'json'],
    flagOverrides: { ...relayFlagOverrides, json: { description: 'print errors as JSON too' } },
    description: 'give one test its own port to the database, and its own faults',
    details: [
      'Prints a line of JSON with a URL, which contains the password. Then answers each line of its input, until that closes: hold outage|demotion|blackhole, release, lose-answer TEXT, cut-before TEXT, or status. See "paws-top help rehearsing".',
    ],
    exitCodes: mutatingExitCodes,
    examples: ['paws-top relay postgres://app@localhost/shop'],
  },
  env: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['dotenv', 'json'],
    description: "print the stack's connection settings, including passwords",
    details: [
      'Prints DATABASE_URL, the PG variables and REDIS_URL for an application on this machine, by default for a POSIX shell. It prints passwords: keep its output out of logs and version control. See "paws-top help testing".',
    ],
    exitCodes: { 0: 'done', 1: 'no database can be reached from this machine', 69: 'no engine' },
    examples: ['eval "$(paws-top env)"', 'paws-top env --dotenv'],
  },
  heal: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['forget'],
    description: 'undo every fault that is still in the journal',
    details: [
      'The journal lists the faults and temporary changes that have not been undone yet. An entry is removed only after paws-top has confirmed that the change is undone.',
      'If an undo fails, heal prints the ID of its entry. Use --forget if the server is gone, or if you have undone the change yourself.',
      'It also removes what a killed paws-top has left, such as a console. That is no fault, so a failure to remove it is printed, but does not change the exit code.',
    ],
    exitCodes: { 0: 'done', 1: 'failed', 69: 'no engine' },
    examples: ['paws-top heal'],
  },
  logs: {
    argsUsage: '[SERVICE…]',
    maxArgs: Number.POSITIVE_INFINITY,
    completion: 'service',
    flags: [...logFilterFlags, 'follow', 'json', 'timestamps', 'raw', 'archive', 'archiveSize', 'from'],
    flagOverrides: {
      follow: { description: 'print the existing lines and exit' },
      json: { description: 'print one JSON object per line' },
      from: { placeholder: 'DIR', description: 'read an archive that --archive wrote', completion: 'directory' },
    },
    description: 'print and follow the logs of all services, merged in time order',
    details: [],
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
  },
  events: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['follow', 'json', 'since', 'from', 'heartbeat'],
    flagOverrides: {
      follow: { description: 'keep printing new events' },
      json: { description: 'print one JSON object per line' },
      since: { default: '1h' },
    },
    description: 'print the events of the stack in time order',
    details: ["Past events come from the container engine, Patroni's history and saved drill reports."],
    exitCodes: { 0: 'done (or interrupted during --follow)', 69: 'no engine', 130: 'interrupted' },
    examples: ['paws-top events --since 21:10', 'paws-top events --follow --json'],
  },
  record: {
    argsUsage: 'FILE',
    maxArgs: 1,
    completion: 'file',
    flags: ['heartbeat'],
    description: 'record the state of the stack to a file for later replay',
    details: ["FILE must not exist. The stack's secrets are not recorded. Press Ctrl+C to stop."],
    exitCodes: { 0: 'done', 1: 'failed' },
    examples: ['paws-top record outage.paws'],
  },
  metrics: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['listen', 'notify', 'heartbeat', 'observe'],
    flagOverrides: {
      notify: {
        description: `send incident alerts to: ${alertReceiverKinds.join(', ')}`,
        completion: alertReceiverKinds,
      },
      interval: { default: 3_000 },
      observe: { description: 'exit when the Prometheus container is removed (used by up --observe)' },
    },
    description: 'serve Prometheus metrics and send alerts, without a screen',
    details: [
      'While the stack is healthy, members are polled every 3 s unless --interval is given.',
      'Configure alert receivers with the environment variables PAWS_WEBHOOK_URL, PAWS_NTFY_URL, PAWS_SLACK_URL, PAWS_TEAMS_URL and PAWS_NOTIFY_COMMAND, or under "notify" in .paws-top.yaml. Press Ctrl+C to stop.',
    ],
    exitCodes: { 0: 'done', 1: 'failed' },
    examples: ['paws-top metrics', 'paws-top metrics --notify slack --notify command --listen none'],
  },
  replay: {
    argsUsage: 'FILE',
    maxArgs: 1,
    completion: 'file',
    flags: ['at', 'speed', 'json', 'mouse'],
    flagOverrides: { json: { description: 'print the recorded status as JSON instead of opening the screen' } },
    description: 'play back a recording (or the built-in "demo") without an engine',
    details: [
      'Without a terminal, it prints the status at the time given by --at, or by default at the end of the recording.',
    ],
    exitCodes: { ...verdictExitCodes, 0: 'the screen was closed, or the report is ok' },
    examples: ['paws-top replay demo', 'paws-top replay outage.paws --at 21:04:11 --speed 4'],
  },
  doctor: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['json', 'heartbeat', 'bundle'],
    description: 'check the machine and the stack for problems, and suggest fixes',
    details: ['Each finding says how the problem was detected and why it matters. This command changes nothing.'],
    exitCodes: { 0: 'no problems found', 1: 'problems found', 69: 'no engine' },
    examples: ['paws-top doctor', 'paws-top doctor --bundle report.tar.gz'],
  },
  init: {
    argsUsage: '',
    maxArgs: 0,
    flags: [],
    description: 'write a configuration file from what auto-discovery found',
    details: [
      'Writes .paws-top.yaml beside the compose file, or into the current directory for the included stack. The file lists each discovered service with its system. Commented examples show how to set ports and passwords, and how to add members that do not run in a container. Settings in the file override auto-discovery.',
    ],
    exitCodes: { 0: 'done', 1: 'failed', 69: 'no engine' },
    examples: ['paws-top init'],
  },
  snapshot: {
    argsUsage: '[ACTION] [NAME]',
    maxArgs: 2,
    completion: ['list', 'save', 'restore', 'delete'],
    flags: ['yes', 'yesRemote', 'dryRun', 'json'],
    flagOverrides: { json: { description: 'print the list, or the saved snapshot, as JSON' } },
    description: "save the project's volumes at one instant, and restore them",
    details: [
      'ACTION is list (the default), save, restore or delete. Without a NAME, save uses the git branch and the time. A restore first saves the present state, so it can be undone. See "paws-top help snapshots".',
    ],
    exitCodes: mutatingExitCodes,
    examples: [
      'paws-top snapshot save before-migration',
      'paws-top snapshot restore before-migration',
      'paws-top snapshot',
    ],
  },
  backup: {
    argsUsage: 'FILE',
    maxArgs: 1,
    completion: 'file',
    flags: ['yes', 'database'],
    flagOverrides: {
      yes: { description: 'overwrite an existing file' },
      database: { description: 'dump only this database, without roles' },
    },
    description: 'dump the PostgreSQL databases from the primary to a file',
    synonyms: ['dump'],
    details: [
      'Runs pg_dumpall, which includes roles, or pg_dump for one database, in the container or else on this machine. The file is compressed if its name ends in .gz. A failed backup leaves no file. To go back to it, run "paws-top restore FILE", which needs a server in a container.',
    ],
    exitCodes: mutatingExitCodes,
    examples: ['paws-top backup stack.sql.gz', 'paws-top backup before-migration.sql.gz --database shop'],
  },
  restore: {
    argsUsage: 'FILE',
    maxArgs: 1,
    completion: 'file',
    flags: ['yes', 'yesRemote', 'database', 'verify', 'inPlace'],
    description: 'restore PostgreSQL databases from a backup or a file of pg_dump',
    details: [
      'Lists the databases that will be replaced and asks for confirmation. Loads the backup alongside the old data and switches to it only at the end, so an interrupted restore changes nothing. Existing roles keep their passwords.',
      'The server must run in a container. For one that is known only by its address, see "Without containers" in "paws-top help operations".',
    ],
    exitCodes: mutatingExitCodes,
    examples: ['paws-top restore stack.sql.gz', 'paws-top restore shop.dump --database shop'],
  },
  trust: {
    argsUsage: '[ACTION] [FILE|HOST:PORT]',
    maxArgs: 2,
    completion: ['list', 'allow', 'forget'],
    flags: ['yes', 'json'],
    flagOverrides: { yes: { description: 'allow it without asking' } },
    description: 'list, give or withdraw your trust in files and certificates',
    details: [
      'ACTION is list (the default), allow or forget. "allow" shows what a project file would contact and run, or the certificate of a server, and asks. "forget" removes a yes or a no. Both default to the project file in this folder. See "paws-top help security".',
    ],
    exitCodes: { 0: 'done', 1: 'failed, or not allowed' },
    examples: ['paws-top trust', 'paws-top trust allow', 'paws-top trust forget cache.example.com:6380'],
  },
  keys: {
    argsUsage: '',
    maxArgs: 0,
    flags: ['markdown', 'json'],
    description: "list the screen's key bindings",
    details: [],
    exitCodes: { 0: 'done' },
    examples: ['paws-top keys'],
  },
  completion: {
    argsUsage: 'SHELL',
    maxArgs: 1,
    completion: shells,
    flags: [],
    description: 'print the tab completion script for bash, zsh or fish',
    details: [
      'With the script loaded, the Tab key completes commands, flags, files, drills, profiles, and the services of the running stack. To load it, add the matching example line to the start-up file of your shell.',
    ],
    exitCodes: { 0: 'done' },
    examples: [
      'source <(paws-top completion bash)    # ~/.bashrc',
      'source <(paws-top completion zsh)     # ~/.zshrc, after compinit',
      'paws-top completion fish | source     # ~/.config/fish/config.fish',
    ],
  },
  help: {
    argsUsage: '[TOPIC]',
    maxArgs: 1,
    completion: 'topic',
    flags: [],
    description: 'show help for a command, or a page of the manual',
    details: [
      'TOPIC is a command, "flags", a page of the manual, or a word to search the manual for. Run "paws-top help manual" to list the pages.',
    ],
    exitCodes: { 0: 'done' },
    examples: ['paws-top help drill', 'paws-top help troubleshooting', 'paws-top help sentinel'],
  },
};

type CommandGroup = { readonly title: string; readonly names: readonly string[] };

/** The order of `--help`. Each command is in exactly one group. */
export const commandGroups: readonly CommandGroup[] = [
  {
    title: 'Watch and diagnose',
    names: ['status', 'doctor', 'logs', 'trace', 'events', 'record', 'replay', 'metrics'],
  },
  { title: 'Test a failover', names: ['drill', 'measure', 'break', 'rehearse', 'relay', 'heal'] },
  { title: 'Run a stack', names: ['up', 'down', 'profile', 'env', 'snapshot', 'backup', 'restore'] },
  { title: 'Set up and learn', names: ['init', 'trust', 'completion', 'keys', 'help'] },
];

/** The one topic of `paws-top help` that is neither a command nor a page of the manual. */
export const flagsTopic = 'flags';

export function findCommand(name: string | null): CommandSpec | null {
  if (name === null || !Object.hasOwn(commands, name)) return null;
  return commands[name] ?? null;
}

/** Returns the name of the command that has this synonym, or null. */
export const findCommandBySynonym = (word: string): string | null =>
  Object.entries(commands).find(([, { synonyms }]) => synonyms?.includes(word.toLowerCase()))?.[0] ?? null;
