import { readFileSync } from 'node:fs';
import process from 'node:process';
import { StackError, toProblem } from './base/errors.ts';
import { isUtf8 } from './base/locale.ts';
import { holdYoungGeneration } from './base/young-generation.ts';
import type { CommandMeans } from './commands/command-means.ts';
import { defaultFlags, type Flags, refuseReadOnly } from './commands/flags.ts';
import { interruption } from './commands/interruption.ts';
import type { Watching } from './commands/open-monitor.ts';
import { anythingLeft } from './drills/journal/left-behind.ts';
import type { Monitor } from './monitor/types.ts';
import type { JournalEntry, Watch } from './systems/kit/drills/types.ts';

/** 64 and 69 are EX_USAGE and EX_UNAVAILABLE from sysexits.h; 130 is the shell's code for SIGINT. */
const exit = { done: 0, failed: 1, usage: 64, noEngine: 69, interrupted: 130 } as const;
const env = process.env;
/** The command line that starts another instance of this program. */
const program = [process.execPath, process.argv[1] ?? ''];
/** Probe timeout for one-off reports, generous enough for a busy machine. */
const patientMs = 2_000;
const say = (line: string): void => void process.stderr.write(`paws-top: ${line}\n`);
const screenful = process.stdin.isTTY === true && process.stdout.isTTY === true;

/** Dispatches to a command or the terminal UI. Heavy modules are imported lazily. */
async function main(argv: readonly string[]): Promise<number> {
  if (argv[0] === 'completion' && argv[1] === '--') {
    const { lookupIn, offer } = await import('./commands/completion.ts');
    await write(process.stdout, await offer(argv.slice(2), lookupIn(env)));
    return exit.done;
  }
  const said = argv.length === 0 ? bare() : (await import('./commands/arguments.ts')).parseArguments(argv, version);
  if ('text' in said) {
    await write(process.stdout, `${said.text}\n`);
    return exit.done;
  }
  const { command, words } = said;
  if ((said.flags.sslmode ?? said.flags.sslrootcert) !== undefined)
    await (await import('./commands/ssl-flags.ts')).applySslFlags(said.flags, env);
  const loadScreen = async () => (await import('./ui/run.tsx')).loadScreen();
  const flags = await (await import('./commands/hosts.ts')).withHosts(said.flags, command, env, loadScreen);
  const left = command === 'heal' ? [] : await leftBehind(flags, command !== null || !screenful);
  if (command === null) return screenful ? screen(flags, left) : report(flags, []);
  const runs: Readonly<Record<string, (flags: Flags, words: readonly string[]) => Promise<number>>> = {
    up,
    down,
    profile,
    status: report,
    drill,
    heal,
    logs,
    events,
    record,
    metrics,
    replay,
    doctor,
    init,
    backup,
    restore,
    keys,
  };
  const run = runs[command];
  if (run === undefined) throw new StackError('usage', `"${command}" is not wired`);
  return run(flags, words);
}

function bare(): { command: null; words: readonly string[]; flags: Flags } {
  return { command: null, words: [], flags: defaultFlags };
}

/** Runs the terminal UI. It draws the first frame before loading the database clients, so that startup feels instant. */
async function screen(flags: Flags, left: readonly JournalEntry[]): Promise<number> {
  const [{ runScreen }, { screenMeans }, monitor] = await Promise.all([
    import('./ui/run.tsx'),
    import('./commands/screen-means.ts'),
    watching(flags, { whole: true, keepsPast: true }),
  ]);
  const given = await screenMeans({ flags, env, program, version: version(), monitor, left, openWatch: drillWatch });
  const onFirstFrame = (): void => {
    holdYoungGeneration();
    monitor.start();
  };
  const code = await runScreen({ monitor, ...given, readOnly: flags.readOnly, color: flags.color, onFirstFrame });
  await given.close(say);
  await monitor.stop();
  return code;
}

/** Replays a recording in the terminal UI; without a terminal or with `--json`, prints one report instead. */
async function replay(flags: Flags, [name]: readonly string[]): Promise<number> {
  if (name === undefined) throw new StackError('usage', 'replay takes a FILE that `paws-top record` wrote, or "demo"');
  if (flags.json || !screenful) return report({ ...flags, from: name }, []);
  const [{ runScreen }, { openReplay }, { systemClock }] = await Promise.all([
    import('./ui/run.tsx'),
    import('./commands/recording/replay.ts'),
    import('./ui/frame/use-view.ts'),
  ]);
  const { notes, close, monitor, ...means } = openReplay(name, flags, systemClock);
  const code = await runScreen({ monitor, means, readOnly: flags.readOnly, color: flags.color, mouse: flags.mouse });
  close();
  for (const note of notes) say(note);
  return code;
}

async function up(flags: Flags, [profile]: readonly string[]): Promise<number> {
  const monitor = await watching({ ...flags, project: projectOf(flags) }, { ignoresJournal: true });
  const { up } = await (flags.swarm ? import('./commands/swarm/up.ts') : import('./commands/stack/up.ts'));
  return up({
    ...changing(flags),
    profile: profile ?? null,
    install: flags.install,
    observe: flags.observe,
    openMeans: movingMeans(flags),
    ready: async () => {
      const { readiness } = await import('./commands/stack/up-wait.ts');
      return readiness(monitor);
    },
  })
    .catch((error: unknown) => withoutEngine(error, flags))
    .finally(() => monitor.stop());
}

/** If no container engine is available, prints the error and offers to replay the demo recording. */
async function withoutEngine(error: unknown, flags: Flags): Promise<number> {
  if (!screenful || toProblem(error).kind !== 'no-engine') throw error;
  const code = await fail(error);
  const { wantsDemo } = await import('./commands/recording/offer-demo.ts');
  if (await wantsDemo(process.stdin, process.stderr)) await replay(flags, ['demo']);
  return code;
}

async function down(flags: Flags): Promise<number> {
  const { down } = await (flags.swarm ? import('./commands/swarm/down.ts') : import('./commands/stack/down.ts'));
  return down({ ...changing(flags), volumes: flags.volumes, openMeans: movingMeans(flags) });
}

/** Returns a function that opens the dependencies for a switchover; it is called only if a leader has to move. */
function movingMeans(flags: Flags) {
  return async (project: string) => {
    const { openActionMeans } = await import('./commands/action-means.ts');
    const openWatch = () => drillWatch({ ...flags, project });
    const { host = null, composeFile = null, cluster = null } = flags;
    return openActionMeans({ host, env, project, cluster, composeFile, program, openWatch });
  };
}

/** Wraps a lazily loaded command and passes it the shared command dependencies. */
const withMeans =
  (load: () => Promise<(means: CommandMeans) => Promise<number>>) =>
  async (flags: Flags, words: readonly string[]): Promise<number> => {
    const command = await load();
    return command({
      flags,
      words,
      env,
      program,
      version,
      openMonitor: (whole) => watching(flags, whole ? { whole } : { deadlineMs: patientMs }),
      openWatch: (project) => drillWatch({ ...flags, project: project ?? flags.project }),
      stdout: {
        color: colored(process.stdout, flags),
        width: process.stdout.columns ?? 100,
        ascii: !isUtf8(env, process.platform),
        write: (text) => write(process.stdout, text),
        stream: process.stdout,
      },
      stderr: process.stderr,
      color: colored(process.stderr, flags),
      interrupted: () => changing(flags).signal,
      ended: interruption,
    });
  };
const report = withMeans(async () => (await import('./commands/status/status-command.ts')).statusCommand);
const drill = withMeans(async () => (await import('./commands/drill/drill-command.ts')).drillCommand);
const profile = withMeans(async () => (await import('./commands/stack/profile.ts')).profile);
const init = withMeans(async () => (await import('./commands/stack/init.ts')).init);
const doctor = withMeans(async () => (await import('./commands/doctor/doctor.ts')).doctor);
const events = withMeans(async () => (await import('./commands/events/events.ts')).events);
const record = withMeans(async () => (await import('./commands/recording/record.ts')).record);
const metrics = withMeans(async () => (await import('./commands/metrics/metrics.ts')).metrics);
const backup = withMeans(async () => (await import('./commands/stack/backup.ts')).backup);
const restore = withMeans(async () => (await import('./commands/stack/restore.ts')).restore);

/** Opens a monitor for drills. It polls twice as often as the UI, with a timeout that a busy machine can meet. */
async function drillWatch(flags: Flags): Promise<Watch> {
  const { watchOf } = await import('./commands/drill/ground.ts');
  return watchOf(
    await watching({ ...flags, interval: Math.min(flags.interval, 500) }, { deadlineMs: 900, ignoresJournal: true }),
  );
}

async function heal(flags: Flags): Promise<number> {
  const means = async () => (await import('./commands/stack/healing.ts')).healingMeans(env);
  if (flags.deadMan !== undefined) {
    const { deadMan } = await import('./drills/journal/dead-man.ts');
    await deadMan({ ...JSON.parse(flags.deadMan), env, means });
    return exit.done;
  }
  refuseReadOnly(flags);
  const { heal } = await import('./commands/stack/heal.ts');
  return heal({
    env,
    project: flags.project ?? null,
    ...(await means()),
    write: (text) => write(process.stdout, text),
    stderr: process.stderr,
  });
}

async function leftBehind(flags: Flags, headless: boolean): Promise<readonly JournalEntry[]> {
  if (!anythingLeft(env)) return [];
  const { leftAtStart } = await import('./commands/drill/left-at-start.ts');
  return leftAtStart(flags, env, headless, (line) => void process.stderr.write(`${line}\n`));
}

async function logs(flags: Flags, words: readonly string[]): Promise<number> {
  const means = {
    flags,
    services: words,
    connect: async () => (await import('./engine/connect.ts')).connectEngine({ host: flags.host ?? null, env }),
    stdout: process.stdout,
    color: colored(process.stdout, flags),
    say,
    interrupted: interruption(),
  };
  if (flags.archive !== undefined) return (await import('./commands/logs/logs-archive.ts')).archiveLogs(means);
  return (await import('./commands/logs/logs.ts')).logs(means);
}

/** Returns the shared options of commands that change the stack. Throws with `--read-only`. */
function changing(flags: Flags) {
  refuseReadOnly(flags);
  return {
    project: flags.project ?? null,
    composeFile: flags.composeFile ?? null,
    host: flags.host ?? null,
    env,
    stderr: process.stderr,
    color: colored(process.stderr, flags),
    signal: interruption(),
  };
}

/** Returns the project name for `up`; undefined if only Compose can determine it. */
function projectOf(flags: Flags): string | undefined {
  return flags.project ?? (flags.composeFile === undefined ? (env.PAWS_PROJECT ?? 'paws') : undefined);
}

async function keys(flags: Flags): Promise<number> {
  const { keysMarkdown, keysText } = await import('./keys/markdown.ts');
  await write(process.stdout, flags.markdown ? keysMarkdown() : keysText());
  return exit.done;
}

/** Lazily imports and opens a monitor. */
async function watching(flags: Flags, how: Watching = {}): Promise<Monitor> {
  return (await import('./commands/open-monitor.ts')).openMonitor({ flags, env, ...how });
}

function colored(stream: NodeJS.WriteStream, flags: Flags): boolean {
  if (!flags.color || env.NO_COLOR || env.TERM === 'dumb') return false;
  return stream.isTTY === true || (env.FORCE_COLOR !== undefined && env.FORCE_COLOR !== '0');
}

function version(): string {
  const found: unknown = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  return (found as { version: string }).version;
}

/** Resolves when the text has been written or the reader has closed the stream. */
function write(stream: NodeJS.WriteStream, text: string): Promise<void> {
  return new Promise((resolve) => stream.write(text, () => resolve()));
}

async function fail(error: unknown): Promise<number> {
  const { kind, message, cause } = toProblem(error);
  // Multi-line messages end in a command to paste, so put the cause on its own line.
  const gap = message.includes('\n') ? '\n' : ' ';
  const why = cause === null || message.includes(cause) ? '' : `${gap}(${cause})`;
  const trace = kind === 'internal' && error instanceof Error ? `${error.stack}\n` : '';
  await write(process.stderr, `paws-top: ${message}${why}\n${trace}`);
  if (kind === 'usage') return exit.usage;
  return kind === 'no-engine' || kind === 'not-permitted' ? exit.noEngine : exit.failed;
}

// Deprecation warnings from client libraries are of no use to the user and would be drawn over the UI.
process.noDeprecation = true;

// Ignore a closed pipe (`paws-top status | head -1`) and a closed terminal: injected faults must still be undone.
// Other errors are thrown unless another listener handles them.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    const isGone = error.code === 'EPIPE' || (error.code === 'EIO' && stream.isTTY);
    if (!isGone && stream.listenerCount('error') === 1) throw error;
  });
}

process.exit(await main(process.argv.slice(2)).catch(fail));
