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

/** sysexits.h: EX_USAGE, EX_UNAVAILABLE; 130 as a shell tells of SIGINT. */
const exit = { done: 0, failed: 1, usage: 64, noEngine: 69, interrupted: 130 } as const;
const env = process.env;
/** How this program is started again. */
const program = [process.execPath, process.argv[1] ?? ''];
/** For one report: a busy machine takes its time. */
const patientMs = 2_000;
const say = (line: string): void => void process.stderr.write(`paws-top: ${line}\n`);
const screenful = process.stdin.isTTY === true && process.stdout.isTTY === true;

/** Dispatches to a command or the screen. Everything heavy is imported where it is needed, not before. */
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

/** The first frame comes before the clients are loaded: a person sees at once that something happens. */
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

/** The screen on a recording; without a terminal, or for JSON, one report of it. */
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

/** Who can't have a stack can still see what there would be to see. */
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

/** What moving leaders takes; connected when there are any that have to. */
function movingMeans(flags: Flags) {
  return async (project: string) => {
    const { openActionMeans } = await import('./commands/action-means.ts');
    const openWatch = () => drillWatch({ ...flags, project });
    const { host = null, composeFile = null, cluster = null } = flags;
    return openActionMeans({ host, env, project, cluster, composeFile, program, openWatch });
  };
}

/** A command that is given everything that changing or examining takes. */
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

/** A monitor for drills: it asks twice as often as the screen's, with a deadline that a busy machine keeps. */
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

/** What the commands that change the stack need. */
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

/** The project that `up` is about; undefined where only Compose can say. */
function projectOf(flags: Flags): string | undefined {
  return flags.project ?? (flags.composeFile === undefined ? (env.PAWS_PROJECT ?? 'paws') : undefined);
}

async function keys(flags: Flags): Promise<number> {
  const { keysMarkdown, keysText } = await import('./keys/markdown.ts');
  await write(process.stdout, flags.markdown ? keysMarkdown() : keysText());
  return exit.done;
}

/** A monitor, loaded when there is something to watch. */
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

/** Resolves when the text is out, or nobody reads any more. */
function write(stream: NodeJS.WriteStream, text: string): Promise<void> {
  return new Promise((resolve) => stream.write(text, () => resolve()));
}

async function fail(error: unknown): Promise<number> {
  const { kind, message, cause } = toProblem(error);
  // Commands to run stand on lines of their own; nothing may stick to the last one when it is pasted.
  const gap = message.includes('\n') ? '\n' : ' ';
  const why = cause === null || message.includes(cause) ? '' : `${gap}(${cause})`;
  const trace = kind === 'internal' && error instanceof Error ? `${error.stack}\n` : '';
  await write(process.stderr, `paws-top: ${message}${why}\n${trace}`);
  if (kind === 'usage') return exit.usage;
  return kind === 'no-engine' || kind === 'not-permitted' ? exit.noEngine : exit.failed;
}

// A client library's use of old Node functions is no news for who runs this, and would be drawn over the screen.
process.noDeprecation = true;

// `paws-top status | head -1` is no error: what was read was enough; nor is a terminal that was closed, while what was broken is
// still to be undone. Other errors are thrown unless somebody tells of them.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    const isGone = error.code === 'EPIPE' || (error.code === 'EIO' && stream.isTTY);
    if (!isGone && stream.listenerCount('error') === 1) throw error;
  });
}

process.exit(await main(process.argv.slice(2)).catch(fail));
