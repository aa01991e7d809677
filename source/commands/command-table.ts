import { type Fill, type FlagWords, receiverKinds, shells } from './flag-table.ts';
import type { Flags } from './flags.ts';

export type Command = {
  /** Its words as help shows them, and how many it takes at most. */
  readonly words: string;
  readonly most: number;
  readonly fill?: Fill;
  readonly flags: readonly (keyof Flags)[];
  /** Where a flag means something else than in other commands. */
  readonly own?: Partial<Record<keyof Flags, Partial<FlagWords>>>;
  /** Half a sentence, for the list of all commands. */
  readonly does: string;
  /** The rest that there is to know; a paragraph each. */
  readonly more: readonly string[];
  /** A wrong flag, command or word is 64 everywhere. */
  readonly exits: Readonly<Record<number, string>>;
  readonly examples: readonly string[];
};

const changing = { 0: 'done', 1: 'failed', 69: 'no engine', 130: 'interrupted' } as const;
const verdicts = { 0: 'ok', 1: 'degraded', 2: 'down', 3: 'unknown' } as const;

/** Every subcommand. Help, its page, completions and the errors about unknown words derive from it. */
export const commands: Readonly<Record<string, Command>> = {
  up: {
    words: '[PROFILE]',
    most: 1,
    fill: 'profile',
    flags: ['install', 'swarm', 'observe'],
    does: 'build what is missing, start, wait until healthy',
    more: [
      'PROFILE is minimal, backend, full (the default) or proxy. Run again, it does only what is missing. Interrupted, it goes on from there the next time. With --compose-file it starts a stack of your own.',
    ],
    exits: changing,
    examples: ['paws-top up', 'paws-top up minimal --observe', 'paws-top up --compose-file shop/compose.yaml'],
  },
  down: {
    words: '',
    most: 0,
    flags: ['volumes', 'swarm'],
    does: 'stop and remove the stack; --volumes: its data too',
    more: ['Before that, leaders move to the members that every profile has, so that the next start is a quick one.'],
    exits: changing,
    examples: ['paws-top down', 'paws-top down --volumes'],
  },
  profile: {
    words: 'NAME',
    most: 1,
    fill: 'profile',
    flags: ['dryRun', 'yes', 'json'],
    does: 'change the profile while it runs: leaders move first, nothing is lost',
    more: ['Prints the plan, asks, and goes step by step. Interrupted, the same command goes on from there.'],
    exits: changing,
    examples: ['paws-top profile minimal --dry-run', 'paws-top profile full --yes'],
  },
  status: {
    words: '',
    most: 0,
    flags: ['json', 'wait', 'timeout', 'from', 'at', 'heartbeat'],
    does: 'one report of the stack',
    more: ['The verdict with its reasons, how much more the stack can lose, and every member.'],
    exits: { ...verdicts, 3: 'unknown, also when no engine answers' },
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
    own: { from: { does: 'the drills of a recording' } },
    does: 'break something, mend it, and measure what that did',
    more: [
      'ID is one of --list, or random. What is broken is mended even if paws-top is killed meanwhile; Ctrl+C ends a drill after its undo.',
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
      follow: { does: 'end with the last line there is' },
      json: { does: 'an object a line' },
      from: { value: 'DIR', does: 'read what --archive has kept', fill: 'directory' },
    },
    does: 'lines of all services in the order of time: all there are, then new ones as they come',
    more: [],
    exits: {
      0: 'done, also when nobody reads any more',
      1: 'not all could be read',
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
      follow: { does: 'then what happens, as it happens' },
      json: { does: 'an object a line' },
      since: { default: '1h' },
    },
    does: 'what happened in the stack, in the order of time',
    more: ['Told is what the engine, Patroni and the reports of drills remember.'],
    exits: { 0: 'done; with --follow also when interrupted', 69: 'no engine', 130: 'interrupted' },
    examples: ['paws-top events --since 21:10', 'paws-top events --follow --json'],
  },
  record: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['heartbeat'],
    does: 'write what is seen into a file, until it is stopped',
    more: ['FILE must not be there yet. Secrets of the stack are left out. Ctrl+C ends it.'],
    exits: { 0: 'done', 1: 'failed' },
    examples: ['paws-top record outage.paws'],
  },
  metrics: {
    words: '',
    most: 0,
    flags: ['listen', 'notify', 'heartbeat', 'observe'],
    own: {
      notify: { does: `who is told of incidents: ${receiverKinds.join(', ')}`, fill: receiverKinds },
      interval: { default: 3_000 },
      observe: { does: 'as up --observe starts it: end when its Prometheus is gone' },
    },
    does: 'watch without a screen: serve Prometheus, and send alerts',
    more: [
      'While all is well it asks the members every 3 s, unless --interval says otherwise.',
      'Receivers come from PAWS_WEBHOOK_URL, PAWS_NTFY_URL, PAWS_SLACK_URL, PAWS_TEAMS_URL and PAWS_NOTIFY_COMMAND, or from notify in .paws-top.yaml. Ctrl+C ends it.',
    ],
    exits: { 0: 'done', 1: 'failed' },
    examples: ['paws-top metrics', 'paws-top metrics --notify slack --notify command --listen none'],
  },
  replay: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['at', 'speed', 'json', 'mouse'],
    own: { json: { does: 'the report at that moment, as JSON, instead of the screen' } },
    does: 'the screen on such a file, or "demo": nothing else is needed',
    more: ['Without a terminal it prints the report at that moment.'],
    exits: { ...verdicts, 0: 'the screen was closed, or the report is ok' },
    examples: ['paws-top replay demo', 'paws-top replay outage.paws --at 21:04:11 --speed 4'],
  },
  doctor: {
    words: '',
    most: 0,
    flags: ['json'],
    does: 'what is wrong with machine and stack, and how to mend it',
    more: ['Each finding says how it was found and why it matters. Nothing is changed.'],
    exits: { 0: 'nothing found', 1: 'findings', 69: 'no engine' },
    examples: ['paws-top doctor'],
  },
  init: {
    words: '',
    most: 0,
    flags: [],
    does: 'write down what was found, to put it right where it is wrong',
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
    own: { yes: { does: 'replace a file that is there already' } },
    does: 'all databases into a file, from whoever leads',
    more: ['By pg_dumpall, roles included. Compressed if the name ends in .gz. A backup that fails leaves no file.'],
    exits: changing,
    examples: ['paws-top backup stack.sql.gz'],
  },
  restore: {
    words: 'FILE',
    most: 1,
    fill: 'file',
    flags: ['yes', 'inPlace'],
    does: 'all databases back from such a file, into whoever leads',
    more: [
      'Lists the databases that are replaced, and asks. Loads the backup beside the old data and swaps at the end, so an interrupted restore changes nothing. Existing roles keep their passwords.',
    ],
    exits: changing,
    examples: ['paws-top restore stack.sql.gz'],
  },
  keys: {
    words: '',
    most: 0,
    flags: ['markdown'],
    does: 'the keys of the screen',
    more: [],
    exits: { 0: 'done' },
    examples: ['paws-top keys'],
  },
  completion: {
    words: 'SHELL',
    most: 1,
    fill: shells,
    flags: [],
    does: 'what makes Tab work in bash, zsh or fish',
    more: [
      'Tab then completes commands, flags, files, drills, profiles, and the services of the running stack. Put the line of your shell into its start-up file.',
    ],
    exits: { 0: 'done' },
    examples: [
      'source <(paws-top completion bash)    # ~/.bashrc',
      'source <(paws-top completion zsh)     # ~/.zshrc, after compinit',
      'paws-top completion fish | source     # ~/.config/fish/config.fish',
    ],
  },
  help: {
    words: '[COMMAND]',
    most: 1,
    fill: 'command',
    flags: [],
    does: 'what a command does, its flags, how it exits',
    more: ['The same as --help behind the command.'],
    exits: { 0: 'done' },
    examples: ['paws-top help drill'],
  },
};

/** null: there is none of that name. */
export function commandOf(name: string | null): Command | null {
  return (name !== null && Object.hasOwn(commands, name) && commands[name]) || null;
}
