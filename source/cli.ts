/**
 * The program's entry point. It parses the command line, finds the stack, deals with the faults that an earlier run left,
 * and then opens the screen or runs a command. Most modules are imported on first use, so that the program starts fast.
 */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { debug } from './base/debug.ts';
import { errorCodeOf, StackError, shellExitCodes, toProblem } from './base/errors.ts';
import { isUtf8Locale } from './base/locale.ts';
import { enableOptimizingCompiler, keepHeapSmall } from './base/low-memory.ts';
import type { ParsedArguments } from './commands/arguments.ts';
import type { CommandDependencies } from './commands/command-dependencies.ts';
import type { CommandName, FlagsOf } from './commands/command-table.ts';
import { readFlags } from './commands/declare.ts';
import {
  globalFlags,
  rejectIfReadOnly,
  type ScreenFlags,
  type StartFlags,
  screenFlags,
  supportsColor,
} from './commands/flags.ts';
import { createInterruptSignal, ignoreClosedOutput } from './commands/interruption.ts';
import type { OpenMonitorOptions } from './commands/open-monitor.ts';
import { withSettings } from './commands/screen-flags.ts';
import { setComposeFlags } from './config/startup.ts';
import { hasAbandonedCleanups, hasJournalLeftovers } from './journal/leftovers.ts';
import type { Monitor } from './monitor/types.ts';
import type { DrillMonitor, JournalEntry } from './systems/contract/drills/types.ts';

/** 64 and 69 are EX_USAGE and EX_UNAVAILABLE from sysexits.h. */
const exit = { done: 0, failed: 1, usage: 64, noEngine: 69, interrupted: shellExitCodes.interrupted } as const;
const env = process.env;
/** The command line that starts another instance of this program. */
const program = [process.execPath, process.argv[1] ?? ''];
/** Probe timeout for one-off reports, generous enough for a busy machine. */
const reportTimeoutMs = 2_000;
const printNotice = (line: string): void => void process.stderr.write(`paws-top: ${line}\n`);
const isInteractive = process.stdin.isTTY === true && process.stdout.isTTY === true;
const isNativeWindows = process.platform === 'win32';
/** Whether `--json` was given. It starts as a guess from the raw command line, so that parse errors can be JSON too. */
let isJsonRequested = hasJsonFlag(process.argv);

function hasJsonFlag(argv: readonly string[]): boolean {
  const ownArgs = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv;
  return ownArgs.some((arg) => /^--json(=(true|yes|on|1))?$/i.test(arg));
}

/** Runs a command or the screen, and returns the exit code. */
async function main(argv: readonly string[]): Promise<number> {
  // The shell's completion script calls `paws-top completion -- WORD…` when the user presses Tab.
  if (argv[0] === 'completion' && argv[1] === '--') {
    const { createCompletionLookup, completeArguments } = await import('./commands/completion.ts');
    const completions = await completeArguments(argv.slice(2), createCompletionLookup(env));
    await write(process.stdout, completions);
    return exit.done;
  }

  const parsed =
    (await parseWithoutParser(argv)) ?? (await import('./commands/arguments.ts')).parseArguments(argv, version);
  // For help, the version and completion scripts, the parser returns the finished text.
  if ('text' in parsed) {
    await write(process.stdout, `${parsed.text}\n`);
    if (parsed.stderr !== undefined) await write(process.stderr, `${parsed.stderr}\n`);
    return exit.done;
  }

  // Only warn, because some commands, such as `replay`, work on Windows too.
  if (isNativeWindows)
    printNotice('native Windows is not supported. Run "wsl --install", and use paws-top inside WSL.');

  const { command, args } = parsed;
  isJsonRequested = parsed.flags.json === true;
  const flags = await applyFlags(parsed);
  const isHeadless = command !== null || !isInteractive;
  if (process.stdin.isTTY) {
    const { askBeforeStart } = await import('./commands/trust/ask-early.ts');
    await askBeforeStart({ flags, command, args, env, opensScreen: !isHeadless });
  }
  const leftoverFaults =
    command === 'heal' || command === 'trust' ? [] : await healOrListLeftoverFaults(flags, isHeadless);
  if (command === null && isInteractive) return runScreen(flags as ScreenFlags, leftoverFaults);

  // The parser has read the flags that the command declares. Without a terminal, the screen gives way to one report.
  const handler = await (loaders[(command ?? 'status') as keyof typeof loaders] as Loader<unknown>)();
  const defaults = command === null ? readFlags(await loadStatusFlags()) : {};
  const run = (project: string | undefined) => handler(createDependencies({ ...defaults, ...flags, project }, parsed));
  return run(flags.project).catch(async (error: unknown) => {
    // A command selects its stack before it changes anything, so it can start again with the user's choice.
    if (!(error instanceof StackError) || error.code !== 'usage.ambiguous-stack') throw error;
    const { askForStack } = await import('./commands/target/ask-for-stack.ts');
    const project = await askForStack(error, { flags, env });
    return project === null ? exit.interrupted : run(project);
  });
}

const loadStatusFlags = async () => (await import('./commands/status/declaration.ts')).statusFlags;

/** Saves loading the parser for the screen and for a plain `status`, which users wait for most. Null for all else. */
async function parseWithoutParser(argv: readonly string[]): Promise<ParsedArguments | null> {
  const isPlainStatus = argv.length === 1 && argv[0] === 'status';
  if (argv.length > 0 && !isPlainStatus) return null;
  const flags = readFlags({ ...globalFlags, ...(isPlainStatus ? await loadStatusFlags() : screenFlags) });
  return { command: isPlainStatus ? 'status' : null, args: [], userCommand: [], flags, givenFlags: [] };
}

/** Applies the flags that affect the whole process. Returns the flags with the user's settings and the selected hosts. */
async function applyFlags(parsed: ParsedArguments): Promise<StartFlags> {
  const { command, startAddresses } = parsed;
  if (parsed.flags.debug !== undefined || parsed.flags.bundle !== undefined) {
    const { startDebugLog } = await import('./commands/debug/start.ts');
    startDebugLog(parsed, version(), env);
  }
  if (parsed.flags.sslmode !== undefined || parsed.flags.sslrootcert !== undefined) {
    const { applySslFlags } = await import('./commands/ssl-flags.ts');
    await applySslFlags(parsed.flags, env);
  }
  if (parsed.composeFiles !== undefined) {
    const { applyComposeFiles } = await import('./commands/stack/user-files.ts');
    applyComposeFiles(parsed.composeFiles, env);
  }
  if (!isInteractive || command !== null) enableOptimizingCompiler();

  const loadScreen = async () => (await import('./ui/run.tsx')).loadUiModules();
  const opensScreen = isInteractive && (command === null || command === 'replay');
  const flags = opensScreen ? await withSettings(parsed.flags, parsed.givenFlags, env) : parsed.flags;

  const { selectHosts } = await import('./commands/hosts.ts');
  setComposeFlags(env, {}); // clears the flags that were inherited from another paws-top process
  return selectHosts(startAddresses, flags, command, env, loadScreen);
}

/** Runs the terminal UI. It draws the first frame before loading the database clients, so that startup feels instant. */
async function runScreen(flags: ScreenFlags, leftoverFaults: readonly JournalEntry[]): Promise<number> {
  const [{ runTerminalUi }, { createScreenDependencies }, monitor] = await Promise.all([
    import('./ui/run.tsx'),
    import('./commands/screen-dependencies.ts'),
    loadMonitor(flags, {
      isContinuous: true,
      keepsPast: true,
      followsProject: true,
      checksFolder: true,
      sharesReports: true,
    }),
  ]);
  const options = { flags, env, program, version: version(), monitor, leftoverFaults, openDrillMonitor };
  const { close, ...features } = await createScreenDependencies(options);

  const onFirstFrame = (): void => {
    keepHeapSmall();
    monitor.start();
  };

  const { readOnly, color, preferences } = flags;
  // An unattended screen polls less often, unless the user has chosen the interval.
  const slowDownWhen = flags.hasFixedInterval ? undefined : monitor.slowDownWhen;
  const code = await runTerminalUi({ monitor, ...features, readOnly, color, preferences, onFirstFrame, slowDownWhen });
  await close(printNotice);
  await monitor.stop();
  return code;
}

/** Loads the code that runs a command and returns its exit code. */
type Loader<OwnFlags> = () => Promise<(dependencies: CommandDependencies<OwnFlags>) => Promise<number>>;

const loaders: { readonly [Name in Exclude<CommandName, 'help' | 'completion'>]: Loader<FlagsOf<Name>> } = {
  status: async () => (await import('./commands/status/status-command.ts')).statusCommand,
  exec: async () => (await import('./commands/daily/exec.ts')).execCommand,
  run: async () => (await import('./commands/daily/run.ts')).runCommand,
  psql: async () => (await import('./commands/daily/client.ts')).createClientCommand('psql'),
  'redis-cli': async () => (await import('./commands/daily/client.ts')).createClientCommand('redis-cli'),
  start: async () => (await import('./commands/daily/lifecycle.ts')).startCommand,
  stop: async () => (await import('./commands/daily/lifecycle.ts')).stopCommand,
  restart: async () => (await import('./commands/daily/lifecycle.ts')).restartCommand,
  break: async () => (await import('./commands/break/break-command.ts')).breakCommand,
  keys: async () => (await import('./commands/keys.ts')).keysCommand,
  doctor: async () => (await import('./commands/doctor/doctor.ts')).doctor,
  drill: async () => (await import('./commands/drill/drill-command.ts')).drillCommand,
  env: async () => (await import('./commands/env/env-command.ts')).envCommand,
  events: async () => (await import('./commands/events/events.ts')).eventsCommand,
  logs: async () => (await import('./commands/logs/logs-command.ts')).printOrArchiveLogs,
  measure: async () => (await import('./commands/measure/measure-command.ts')).measureCommand,
  metrics: async () => (await import('./commands/metrics/metrics.ts')).metricsCommand,
  record: async () => (await import('./commands/recording/record.ts')).recordCommand,
  replay: async () => (await import('./commands/recording/replay-command.ts')).replayCommand,
  rehearse: async () => (await import('./commands/rehearse/rehearse-command.ts')).rehearseCommand,
  relay: async () => (await import('./commands/rehearse/relay-command.ts')).relayCommand,
  up: async () => (await import('./commands/stack/up-command.ts')).upCommand,
  down: async () => (await import('./commands/stack/up-command.ts')).downCommand,
  profile: async () => (await import('./commands/stack/profile.ts')).profileCommand,
  heal: async () => (await import('./commands/stack/heal-command.ts')).healOrWatch,
  init: async () => (await import('./commands/stack/init.ts')).initCommand,
  snapshot: async () => (await import('./commands/stack/snapshot.ts')).snapshotCommand,
  backup: async () => (await import('./commands/stack/backup.ts')).backupCommand,
  restore: async () => (await import('./commands/stack/restore.ts')).restoreCommand,
  trace: async () => (await import('./commands/trace/trace-command.ts')).traceCommand,
  trust: async () => (await import('./commands/trust/trust-command.ts')).trustCommand,
};

function createDependencies(flags: StartFlags, { args, userCommand }: ParsedArguments): CommandDependencies {
  return {
    flags,
    args,
    userCommand,
    env,
    program,
    version,
    isInteractive,
    openMonitor: (isContinuous, project = flags.project, known) =>
      loadMonitor(
        { ...flags, project },
        { followsProject: true, known, ...(isContinuous ? { isContinuous } : { timeoutMs: reportTimeoutMs }) },
      ),
    openDrillMonitor: (project, scope) => openDrillMonitor({ ...flags, ...scope, project: project ?? flags.project }),
    stdout: {
      color: supportsColor(process.stdout, flags, env),
      width: process.stdout.columns ?? 100,
      ascii: !isUtf8Locale(env, process.platform),
      write: (text) => write(process.stdout, text),
      stream: process.stdout,
    },
    stderr: process.stderr,
    printError,
    color: supportsColor(process.stderr, flags, env),
    createMutationSignal() {
      rejectIfReadOnly(flags);
      return createInterruptSignal();
    },
    createInterruptSignal,
  };
}

/** Opens a monitor for drills. It polls at least every 500 ms, with a probe timeout long enough for a busy machine. */
async function openDrillMonitor(flags: StartFlags): Promise<DrillMonitor> {
  const { startDrillMonitor } = await import('./commands/drill/drill-monitor.ts');
  const interval = Math.min(flags.interval, 500);
  const options = { timeoutMs: 900, mayPollFast: true, ignoresJournal: true };
  return startDrillMonitor(await loadMonitor({ ...flags, interval }, options));
}

/** Undoes the faults that an earlier run left, unless the screen will offer to. Returns those that remain. */
async function healOrListLeftoverFaults(flags: StartFlags, isHeadless: boolean): Promise<readonly JournalEntry[]> {
  if (!hasJournalLeftovers(env) && !(await hasAbandonedCleanups(env))) return [];
  const { healLeftoverFaults } = await import('./commands/drill/leftover-faults.ts');
  return healLeftoverFaults(flags, env, isHeadless, (line) => void process.stderr.write(`${line}\n`));
}

async function loadMonitor(flags: StartFlags, monitorOptions: OpenMonitorOptions = {}): Promise<Monitor> {
  const { openMonitor } = await import('./commands/open-monitor.ts');
  return openMonitor({ flags, env, program, ...monitorOptions });
}

function version(): string {
  return JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')).version;
}

/** Resolves when the text has been written or the reader has closed the stream. */
function write(stream: NodeJS.WriteStream, text: string): Promise<void> {
  return new Promise((resolve) => stream.write(text, () => resolve()));
}

/** Prints the error, and returns its exit code. */
async function printError(error: unknown): Promise<number> {
  debug?.writeError('run', 'error', error);
  const problem = toProblem(error);
  const { kind, cause } = problem;
  const message = error instanceof StackError && !isJsonRequested ? error.wholeMessage : problem.message;
  // Multi-line messages end in a command to paste, so put the cause on its own line.
  const gap = message.includes('\n') ? '\n' : ' ';
  const text = cause === null || message.includes(cause) ? message : `${message}${gap}(${cause})`;
  const isBug = kind === 'internal' && !isNativeWindows;
  const trace = isBug && error instanceof Error ? `${error.stack}\n` : '';
  const json = JSON.stringify({ schema: 1, error: { code: errorCodeOf(problem), message: text } });
  const jsonLine = isJsonRequested ? `${json}\n` : '';
  const { sanitizeLines } = await import('./base/format.ts');
  await write(process.stderr, sanitizeLines(`paws-top: ${text}\n${trace}`) + jsonLine);
  if (kind === 'usage') return exit.usage;
  if (kind === 'no-engine' || kind === 'not-permitted') return exit.noEngine;
  if (kind !== 'timeout') return exit.failed;
  return (await import('./commands/change/exit-codes.ts')).exitCodeOfFailure(problem.code);
}

// Deprecation warnings from client libraries are of no use to the user and would be drawn over the UI.
process.noDeprecation = true;
ignoreClosedOutput();

process.exit(await main(process.argv.slice(2)).catch(printError));
