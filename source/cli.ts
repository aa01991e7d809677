/**
 * The program's entry point. It parses the command line, finds the stack, deals with the faults that an earlier run left,
 * and then opens the screen or runs a command. Most modules are imported on first use, so that the program starts fast.
 */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { debug } from './base/debug.ts';
import { errorCodeOf, StackError, shellExitCodes, toProblem } from './base/errors.ts';
import { isUtf8Locale } from './base/locale.ts';
import {
  enableOptimizingCompiler,
  enforceHeapBudget,
  keepHeapSmall,
  releaseCompileCacheSoon,
  stopYoungGenerationGrowth,
} from './base/low-memory.ts';
import type { ParsedArguments } from './commands/arguments.ts';
import type { CommandDependencies } from './commands/command-dependencies.ts';
import type { ScreenFlags } from './commands/flags.ts';
import { defaultFlags, type Flags, rejectIfReadOnly, supportsColor } from './commands/flags.ts';
import { createInterruptSignal, ignoreClosedOutput } from './commands/interruption.ts';
import type { OpenMonitorOptions } from './commands/open-monitor.ts';
import { withSettings } from './commands/screen-flags.ts';
import { setComposeFlags } from './config/startup.ts';
import { hasAbandonedCleanups, hasJournalLeftovers } from './journal/leftovers.ts';
import type { WatchdogArguments } from './journal/watchdog.ts';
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

  const parsed = parseWithoutParser(argv) ?? (await import('./commands/arguments.ts')).parseArguments(argv, version);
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
  isJsonRequested = parsed.flags.json;
  const flags = await applyFlags(parsed);
  const isHeadless = command !== null || !isInteractive;
  if (process.stdin.isTTY) {
    const { askBeforeStart } = await import('./commands/trust/ask-early.ts');
    await askBeforeStart({ flags, command, args, env, opensScreen: !isHeadless });
  }
  const leftoverFaults =
    command === 'heal' || command === 'trust' ? [] : await healOrListLeftoverFaults(flags, isHeadless);
  if (command === null && isInteractive) return runScreen(flags, leftoverFaults);

  const run = handlers[command ?? 'status'];
  if (run === undefined) throw new StackError('usage.unknown-command', `command "${command}" is not implemented`);
  return run(flags, args).catch(async (error: unknown) => {
    // A command selects its stack before it changes anything, so it can start again with the user's choice.
    if (!(error instanceof StackError) || error.code !== 'usage.ambiguous-stack') throw error;
    const { askForStack } = await import('./commands/target/ask-for-stack.ts');
    const project = await askForStack(error, { flags, env });
    return project === null ? exit.interrupted : run({ ...flags, project }, args);
  });
}

/** Saves loading the parser for the screen and for a plain `status`, which users wait for most. Null for all else. */
function parseWithoutParser(argv: readonly string[]): ParsedArguments | null {
  const isPlainStatus = argv.length === 1 && argv[0] === 'status';
  if (argv.length > 0 && !isPlainStatus) return null;
  return { command: isPlainStatus ? 'status' : null, args: [], flags: defaultFlags, givenFlags: [] };
}

/** Applies the flags that affect the whole process. Returns the flags with the user's settings and the selected hosts. */
async function applyFlags(parsed: ParsedArguments): Promise<ScreenFlags> {
  const { command, startAddresses } = parsed;
  if (parsed.flags.debug !== undefined || parsed.flags.bundle !== undefined) {
    const { startDebugLog } = await import('./commands/debug/start.ts');
    startDebugLog(parsed, version(), env);
  }
  if (parsed.flags.sslmode !== undefined || parsed.flags.sslrootcert !== undefined) {
    const { applySslFlags } = await import('./commands/ssl-flags.ts');
    await applySslFlags(parsed.flags, env);
  }
  // Tune V8: for speed in a command, and for low memory use on the screen.
  if (!isInteractive || command !== null) enableOptimizingCompiler();
  else stopYoungGenerationGrowth();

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
    loadMonitor(flags, { isContinuous: true, keepsPast: true, followsProject: true, sharesVerdict: true }),
  ]);
  const options = { flags, env, program, version: version(), monitor, leftoverFaults, openDrillMonitor };
  const { close, ...features } = await createScreenDependencies(options);

  const onFirstFrame = (): void => {
    keepHeapSmall();
    releaseCompileCacheSoon();
    enforceHeapBudget(() => monitor.store.get()?.report.verdict.level === 'ok');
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

/** Replays a recording in the terminal UI; without a terminal or with `--json`, prints one report instead. */
async function replay(flags: ScreenFlags, [name]: readonly string[]): Promise<number> {
  if (name === undefined) throw new StackError('usage.missing-argument', 'replay requires a recording FILE, or "demo"');
  if (flags.json || !isInteractive) return printReport({ ...flags, from: name }, []);

  const [{ runTerminalUi }, { openReplay }, { systemClock }] = await Promise.all([
    import('./ui/run.tsx'),
    import('./commands/recording/replay.ts'),
    import('./ui/frame/use-view.ts'),
  ]);
  const { notes, close, monitor, ...dependencies } = openReplay(name, flags, systemClock);
  const { readOnly, color, mouse, preferences } = flags;
  const code = await runTerminalUi({ monitor, dependencies, readOnly, color, mouse, preferences });
  close();
  for (const note of notes) printNotice(note);
  return code;
}

async function up(flags: Flags, [argument]: readonly string[]): Promise<number> {
  const options = await stackCommandOptions('up', argument, flags);
  const { loadUpCommand } = await import('./commands/deployers.ts');
  const { up } = await loadUpCommand(flags);
  let monitor: Monitor | undefined;
  return up({
    ...options,
    install: flags.install && !flags.dryRun,
    observe: flags.observe,
    build: flags.build || !flags.cache,
    noCache: !flags.cache,
    pull: flags.pull,
    renewAnonVolumes: flags.renewAnonVolumes,
    runJobs: flags.runJobs,
    watch: flags.watch,
    leader: flags.leader,
    resetVariables: flags.resetVariables,
    async ready(project) {
      const { checkStackReadiness } = await import('./actions/project/up/wait.ts');
      monitor ??= await loadMonitor({ ...flags, project }, { ignoresJournal: true, ignoresUntrustedFiles: true });
      return checkStackReadiness(monitor);
    },
  })
    .catch((error: unknown) => offerDemoWithoutEngine(error, flags))
    .finally(() => monitor?.stop());
}

/** If no container engine is available, prints the error and offers to replay the demo recording. */
async function offerDemoWithoutEngine(error: unknown, flags: Flags): Promise<number> {
  if (!isInteractive || toProblem(error).kind !== 'no-engine') throw error;
  const code = await fail(error);
  const { promptForDemo } = await import('./commands/recording/offer-demo.ts');
  if (await promptForDemo(process.stdin, process.stderr)) await replay(flags, ['demo']);
  return code;
}

async function down(flags: Flags, [argument]: readonly string[]): Promise<number> {
  const options = await stackCommandOptions('down', argument, flags);
  const { loadDownCommand } = await import('./commands/deployers.ts');
  const { down } = await loadDownCommand(flags);
  return down({ ...options, volumes: flags.volumes });
}

async function stackCommandOptions(command: 'up' | 'down', argument: string | undefined, flags: Flags) {
  const { parseStackArgument } = await import('./commands/stack/arguments.ts');
  const { dryRun, yes, yesRemote, service: services } = flags;
  return {
    // A dry run changes nothing, so --read-only allows it.
    ...mutatingCommandOptions({ ...flags, readOnly: flags.readOnly && !dryRun }),
    ...parseStackArgument(command, argument, flags),
    dryRun,
    yes,
    yesRemote,
    services,
    stdout: process.stdout,
    openDependencies: switchoverDependencies(flags),
  };
}

/** Returns a function that opens the dependencies for a switchover, so that they load only if a leader has to move. */
function switchoverDependencies(flags: Flags) {
  return async (project: string) => {
    const { openActionDependencies } = await import('./commands/action-dependencies.ts');
    const { host = null, composeFile = null, cluster = null } = flags;
    const options = { host, env, project, cluster, composeFile, program };
    return openActionDependencies({ ...options, openDrillMonitor: () => openDrillMonitor({ ...flags, project }) });
  };
}

const withCommandDependencies =
  (load: () => Promise<(dependencies: CommandDependencies) => Promise<number>>) =>
  async (flags: Flags, args: readonly string[]): Promise<number> => {
    const command = await load();
    return command({
      flags,
      args,
      env,
      program,
      version,
      openMonitor: (isContinuous, project = flags.project) =>
        loadMonitor(
          { ...flags, project },
          {
            followsProject: true,
            ...(isContinuous ? { isContinuous } : { timeoutMs: reportTimeoutMs }),
          },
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
      createMutationSignal: () => mutatingCommandOptions(flags).signal,
      createInterruptSignal,
    });
  };

/** `status --line` first asks an open screen, so that it loads none of the monitoring code if one answers. */
async function status(flags: Flags, args: readonly string[]): Promise<number> {
  if (!flags.line) return printReport(flags, args);

  const { askOpenScreens } = await import('./commands/status/ask-screen.ts');
  const answer = await askOpenScreens(flags, env);
  if (answer === null) return printReport(flags, args);

  await write(process.stdout, `${answer.line}\n`);
  return answer.exitCode;
}

const printReport = withCommandDependencies(
  async () => (await import('./commands/status/status-command.ts')).statusCommand,
);
const handlers: Readonly<Record<string, (flags: Flags, args: readonly string[]) => Promise<number>>> = {
  up,
  down,
  heal,
  logs,
  replay,
  keys: withCommandDependencies(async () => (await import('./commands/keys.ts')).keysCommand),
  trust: withCommandDependencies(async () => (await import('./commands/trust/trust-command.ts')).trustCommand),
  status,
  drill: withCommandDependencies(async () => (await import('./commands/drill/drill-command.ts')).drillCommand),
  measure: withCommandDependencies(async () => (await import('./commands/measure/measure-command.ts')).measureCommand),
  break: withCommandDependencies(async () => (await import('./commands/break/break-command.ts')).breakCommand),
  rehearse: withCommandDependencies(
    async () => (await import('./commands/rehearse/rehearse-command.ts')).rehearseCommand,
  ),
  trace: withCommandDependencies(async () => (await import('./commands/trace/trace-command.ts')).traceCommand),
  relay: withCommandDependencies(async () => (await import('./commands/rehearse/relay-command.ts')).relayCommand),
  env: withCommandDependencies(async () => (await import('./commands/env/env-command.ts')).envCommand),
  profile: withCommandDependencies(async () => (await import('./commands/stack/profile.ts')).profileCommand),
  init: withCommandDependencies(async () => (await import('./commands/stack/init.ts')).initCommand),
  doctor: withCommandDependencies(async () => (await import('./commands/doctor/doctor.ts')).doctor),
  events: withCommandDependencies(async () => (await import('./commands/events/events.ts')).eventsCommand),
  record: withCommandDependencies(async () => (await import('./commands/recording/record.ts')).recordCommand),
  metrics: withCommandDependencies(async () => (await import('./commands/metrics/metrics.ts')).metricsCommand),
  backup: withCommandDependencies(async () => (await import('./commands/stack/backup.ts')).backupCommand),
  snapshot: withCommandDependencies(async () => (await import('./commands/stack/snapshot.ts')).snapshotCommand),
  restore: withCommandDependencies(async () => (await import('./commands/stack/restore.ts')).restoreCommand),
};

/** Opens a monitor for drills. It polls at least every 500 ms, with a probe timeout long enough for a busy machine. */
async function openDrillMonitor(flags: Flags): Promise<DrillMonitor> {
  const { startDrillMonitor } = await import('./commands/drill/drill-context.ts');
  const interval = Math.min(flags.interval, 500);
  const options = { timeoutMs: 900, mayPollFast: true, ignoresJournal: true };
  return startDrillMonitor(await loadMonitor({ ...flags, interval }, options));
}

async function heal(flags: Flags): Promise<number> {
  const loadDependencies = async () =>
    (await import('./commands/stack/heal-dependencies.ts')).createHealDependencies(env);
  // Drills and actions start `heal --dead-man` as a watchdog process, which undoes their changes if they are killed.
  if (flags.deadMan !== undefined) {
    // The flag's value says what to watch: either one cleanup, such as ending a console, or a drill's or action's changes.
    const args = JSON.parse(flags.deadMan) as WatchdogArguments | { readonly cleanup: JournalEntry };
    if ('cleanup' in args) {
      const { runCleanupWatchdog } = await import('./journal/cleanups.ts');
      await runCleanupWatchdog(args.cleanup, { env, ...(await loadDependencies()) });
    } else {
      const { runWatchdog } = await import('./journal/watchdog.ts');
      await runWatchdog({ ...args, env, loadDependencies });
    }
    return exit.done;
  }

  rejectIfReadOnly(flags);
  const { forgetEntry, healCommand } = await import('./commands/stack/heal.ts');
  if (flags.forget !== undefined) {
    await write(process.stdout, await forgetEntry(flags.forget, { env, project: flags.project ?? null }));
    return exit.done;
  }

  const output = { write: (text: string) => write(process.stdout, text), stderr: process.stderr };
  const selectStack = async () =>
    (await import('./commands/target/select.ts')).selectStackName({ flags, env }, 'change');
  return healCommand({ env, project: flags.project ?? null, selectStack, ...(await loadDependencies()), ...output });
}

/** Undoes the faults that an earlier run left, unless the screen will offer to. Returns those that remain. */
async function healOrListLeftoverFaults(flags: Flags, isHeadless: boolean): Promise<readonly JournalEntry[]> {
  if (!hasJournalLeftovers(env) && !(await hasAbandonedCleanups(env))) return [];
  const { healLeftoverFaults } = await import('./commands/drill/leftover-faults.ts');
  return healLeftoverFaults(flags, env, isHeadless, (line) => void process.stderr.write(`${line}\n`));
}

async function logs(flags: Flags, services: readonly string[]): Promise<number> {
  const { sanitizeLine } = await import('./base/format.ts');
  const options = {
    flags,
    services,
    connect: async () => (await import('./platform/connect.ts')).connectPlatform({ host: flags.host ?? null, env }),
    stdout: process.stdout,
    color: supportsColor(process.stdout, flags, env),
    // The notices name services and files.
    print: (line: string) => printNotice(sanitizeLine(line)),
    interrupted: createInterruptSignal(),
  };
  if (flags.archive !== undefined) {
    const { archiveLogs } = await import('./commands/logs/logs-archive.ts');
    return archiveLogs(options);
  }

  const { logsCommand } = await import('./commands/logs/logs.ts');
  return logsCommand(options);
}

/** Returns the options shared by the commands that change the stack. Throws if `--read-only` is set. */
function mutatingCommandOptions(flags: Flags) {
  rejectIfReadOnly(flags);
  return {
    project: flags.project ?? null,
    composeFile: flags.composeFile ?? null,
    allowDataLoss: flags.allowDataLoss,
    host: flags.host ?? null,
    env,
    stderr: process.stderr,
    color: supportsColor(process.stderr, flags, env),
    signal: createInterruptSignal(),
  };
}

async function loadMonitor(flags: Flags, monitorOptions: OpenMonitorOptions = {}): Promise<Monitor> {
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

async function printError(error: unknown): Promise<void> {
  debug?.writeError('run', 'error', error);
  const problem = toProblem(error);
  const { kind, message, cause } = problem;
  // Multi-line messages end in a command to paste, so put the cause on its own line.
  const gap = message.includes('\n') ? '\n' : ' ';
  const text = cause === null || message.includes(cause) ? message : `${message}${gap}(${cause})`;
  const isBug = kind === 'internal' && !isNativeWindows;
  const trace = isBug && error instanceof Error ? `${error.stack}\n` : '';
  const json = JSON.stringify({ schema: 1, error: { code: errorCodeOf(problem), message: text } });
  const jsonLine = isJsonRequested ? `${json}\n` : '';
  const { sanitizeLines } = await import('./base/format.ts');
  return write(process.stderr, sanitizeLines(`paws-top: ${text}\n${trace}`) + jsonLine);
}

/** Prints the error and returns its exit code. */
async function fail(error: unknown): Promise<number> {
  await printError(error);
  const { kind } = toProblem(error);
  if (kind === 'usage') return exit.usage;
  return kind === 'no-engine' || kind === 'not-permitted' ? exit.noEngine : exit.failed;
}

// Deprecation warnings from client libraries are of no use to the user and would be drawn over the UI.
process.noDeprecation = true;
ignoreClosedOutput();

process.exit(await main(process.argv.slice(2)).catch(fail));
