import { type CompletionSource, type FlagSpec, receiverKinds, shells } from './flag-table.ts';
import type { Flags } from './flags.ts';

export type CommandSpec = {
  /** The positional arguments as shown in help (`words`), and their maximum number (`most`). */
  readonly words: string;
  readonly most: number;
  readonly fill?: CompletionSource;
  readonly flags: readonly (keyof Flags)[];
  /** Overrides for flags that have a different meaning in this command. */
  readonly own?: Partial<Record<keyof Flags, Partial<FlagSpec>>>;
  /** A short summary for the command list. */
  readonly does: string;
  /** Further help text, one paragraph per entry. */
  readonly more: readonly string[];
  /** Exit codes and their meanings. Usage errors exit with 64 in every command and are not listed. */
  readonly exits: Readonly<Record<number, string>>;
  readonly examples: readonly string[];
};

const mutatingExitCodes = { 0: 'done', 1: 'failed', 69: 'no engine', 130: 'interrupted' } as const;
const verdictExitCodes = { 0: 'ok', 1: 'degraded', 2: 'down', 3: 'unknown' } as const;

/** All subcommands. Help, the reference page, completions and usage errors are generated from this table. */
export const commands: Readonly<Record<string, CommandSpec>> = {
  up: {
    words: '[PROFILE]',
    most: 1,
    fill: 'profile',
    flags: ['install', 'swarm', 'observe'],
    does: 'build missing images, start the stack and wait until it is healthy',
    more: [
      'PROFILE is minimal, backend, full (the default) or proxy. The command is safe to repeat, and continues where an interrupted run stopped. Use --compose-file to start your own stack.',
    ],
    exits: mutatingExitCodes,
    examples: ['paws-top up', 'paws-top up minimal --observe', 'paws-top up --compose-file shop/compose.yaml'],
  },
  down: {
    words: '',
    most: 0,
    flags: ['volumes', 'swarm'],
    does: 'stop the stack and remove its containers',
    more: ['Leaders first move to the members that are in every profile, so that the next start is quick.'],
    exits: mutatingExitCodes,
    examples: ['paws-top down', 'paws-top down --volumes'],
  },
  profile: {
    words: 'NAME',
    most: 1,
    fill: 'profile',
    flags: ['dryRun', 'yes', 'json'],
    does: 'switch the running stack to another profile without data loss',
    more: [
      'Prints the plan, asks for confirmation, and moves leaders before it stops members. If it is interrupted, run it again to continue.',
    ],
    exits: mutatingExitCodes,
    examples: ['paws-top profile minimal --dry-run', 'paws-top profile full --yes'],
  },
  status: {
    words: '',
    most: 0,
    flags: ['json', 'wait', 'timeout', 'from', 'at', 'heartbeat'],
    does: 'print the health of the stack',
    more: ['Shows the verdict with its reasons, how many members each system can still lose, and every member.'],
    exits: { ...verdictExitCodes, 3: 'unknown, also when no engine answers' },
    examples: [
      'paws-top status',
      'paws-top status --wait --timeout 60',
      'paws-top status --from outage.paws --at +90s',
    ],
  },
  drill: {
    words: '[ID]',
    most: 1,
    fill: 'drill',
    flags: [
      'file',
      'list',
      'dryRun',
      'yes',
      'yesRemote',
      'app',
      'appCommand',
      'appMethod',
      'appHeader',
      'appBody',
      'appStatus',
      'appText',
      'repeat',
      'seed',
      'steps',
      'rate',
      'json',
      'junit',
      'html',
      'history',
      'from',
    ],
    own: { from: { does: 'show the drills in a recording' } },
    does: 'inject a fault, measure downtime and data loss, and undo it',
    more: [
      'ID is a drill from --list, or "random". The fault is undone even if paws-top is killed. Ctrl+C undoes it and ends the drill.',
    ],
    exits: { 0: 'passed', 1: 'failed', 2: 'not run', 3: 'inconclusive', 69: 'no engine', 130: 'interrupted' },
    examples: [
      'paws-top drill patroni-leader-kill --dry-run',
      'paws-top drill redis-failover --yes --repeat 5 --junit drill.xml',
      'paws-top drill random --seed 7 --steps 20 --yes',
    ],
  },
  heal: {
    words: '',
    most: 0,
    flags: [],
    does: 'undo every fault that is still in the journal',
    more: [
      'The journal lists the faults and temporary changes that are not undone yet. An entry stays until its undo is confirmed.',
    ],
    exits: { 0: 'done', 1: 'failed', 69: 'no engine' },
    examples: ['paws-top heal'],
  },
  logs: {
    words: '[SERVICE…]',
    most: Number.POSITIVE_INFINITY,
    fill: 'service',
    flags: [
      'since',
      'tail',
      'grep',
      'context',
      'level',
      'follow',
      'json',
      'timestamps',
      'archive',
      'archiveSize',
      'from',
    ],
    own: {
      follow: { does: 'print the existing lines and exit' },
      json: { does: 'print one JSON object per line' },
      from: { value: 'DIR', does: 'read an archive that --archive wrote', fill: 'directory' },
    },
    does: 'print and follow the logs of all services, merged in time order',
    more: [],
    exits: {
      0: 'done, also when the output pipe is closed',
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
    words: '',
    most: 0,
    flags: ['follow', 'json', 'since', 'from', 'heartbeat'],
    own: {
      follow: { does: 'keep printing new events' },
      json: { does: 'print one JSON object per line' },
      since: { default: '1h' },
    },
    does: 'print the events of the stack in time order',
    more: ["Past events come from the container engine, Patroni's history and saved drill reports."],
    exits: { 0: 'done; with --follow also when interrupted', 69: 'no engine', 130: 'interrupted' },
    examples: ['paws-top events --since 21:10', 'paws-top events --follow --json'],
  },
  record: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['heartbeat'],
    does: 'record the state of the stack to a file for later replay',
    more: ["FILE must not exist. The stack's secrets are not recorded. Press Ctrl+C to stop."],
    exits: { 0: 'done', 1: 'failed' },
    examples: ['paws-top record outage.paws'],
  },
  metrics: {
    words: '',
    most: 0,
    flags: ['listen', 'notify', 'heartbeat', 'observe'],
    own: {
      notify: { does: `send incident alerts to: ${receiverKinds.join(', ')}`, fill: receiverKinds },
      interval: { default: 3_000 },
      observe: { does: 'exit when the Prometheus container is removed (used by up --observe)' },
    },
    does: 'serve Prometheus metrics and send alerts, without a screen',
    more: [
      'While the stack is healthy, members are polled every 3 s unless --interval is given.',
      'Receivers come from PAWS_WEBHOOK_URL, PAWS_NTFY_URL, PAWS_SLACK_URL, PAWS_TEAMS_URL and PAWS_NOTIFY_COMMAND, or from notify in .paws-top.yaml. Press Ctrl+C to stop.',
    ],
    exits: { 0: 'done', 1: 'failed' },
    examples: ['paws-top metrics', 'paws-top metrics --notify slack --notify command --listen none'],
  },
  replay: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['at', 'speed', 'json', 'mouse'],
    own: { json: { does: 'print the report for that moment as JSON instead of opening the screen' } },
    does: 'play a recording, or the built-in "demo"; needs no engine',
    more: ['Without a terminal, it prints the report for the moment given by --at.'],
    exits: { ...verdictExitCodes, 0: 'the screen was closed, or the report is ok' },
    examples: ['paws-top replay demo', 'paws-top replay outage.paws --at 21:04:11 --speed 4'],
  },
  doctor: {
    words: '',
    most: 0,
    flags: ['json'],
    does: 'check the machine and the stack for problems, and suggest fixes',
    more: ['Each finding says how it was found and why it matters. Nothing is changed.'],
    exits: { 0: 'no problems found', 1: 'problems found', 69: 'no engine' },
    examples: ['paws-top doctor'],
  },
  init: {
    words: '',
    most: 0,
    flags: [],
    does: 'write a configuration file from what auto-discovery found',
    more: [
      'Writes .paws-top.yaml beside the compose file, or into the current directory for the shipped stack. It lists services with their ports and passwords, and members without a container. Its settings override auto-discovery.',
    ],
    exits: { 0: 'done', 1: 'failed', 69: 'no engine' },
    examples: ['paws-top init'],
  },
  backup: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['yes'],
    own: { yes: { does: 'overwrite an existing file' } },
    does: 'dump all PostgreSQL databases from the primary to a file',
    more: [
      'Runs pg_dumpall, which includes roles. The file is compressed if its name ends in .gz. A failed backup leaves no file.',
    ],
    exits: mutatingExitCodes,
    examples: ['paws-top backup stack.sql.gz'],
  },
  restore: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['yes', 'inPlace'],
    does: 'restore all PostgreSQL databases from a backup to the primary',
    more: [
      'Lists the databases that will be replaced and asks for confirmation. Loads the backup alongside the old data and swaps them at the end, so an interrupted restore changes nothing. Existing roles keep their passwords.',
    ],
    exits: mutatingExitCodes,
    examples: ['paws-top restore stack.sql.gz'],
  },
  keys: {
    words: '',
    most: 0,
    flags: ['markdown'],
    does: "list the screen's key bindings",
    more: [],
    exits: { 0: 'done' },
    examples: ['paws-top keys'],
  },
  completion: {
    words: 'SHELL',
    most: 1,
    fill: shells,
    flags: [],
    does: 'print the tab completion script for bash, zsh or fish',
    more: [
      'Tab then completes commands, flags, files, drills, profiles, and the services of the running stack. Add the line for your shell to its start-up file.',
    ],
    exits: { 0: 'done' },
    examples: [
      'source <(paws-top completion bash)    # ~/.bashrc',
      'source <(paws-top completion zsh)     # ~/.zshrc, after compinit',
      'paws-top completion fish | source     # ~/.config/fish/config.fish',
    ],
  },
  help: {
    words: '[TOPIC]',
    most: 1,
    fill: 'topic',
    flags: [],
    does: 'show the help of a command, or a page of the manual',
    more: ['TOPIC is a command, or a page that "paws-top help manual" lists.'],
    exits: { 0: 'done' },
    examples: ['paws-top help drill', 'paws-top help troubleshooting'],
  },
};

export function commandOf(name: string | null): CommandSpec | null {
  return (name !== null && Object.hasOwn(commands, name) && commands[name]) || null;
}
