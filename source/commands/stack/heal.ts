/**
 * The three ways in which a command deals with the journal: `heal`, `heal --forget`, and the automatic healing at startup.
 * An entry is *abandoned* if its process has left it behind, and *running* if a drill or an action still owns it.
 */
import { fallbackOnStackError, StackError, toProblem } from '../../base/errors.ts';
import { formatMoment, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { warnOnce } from '../../base/warnings.ts';
import { runAbandonedCleanups } from '../../journal/cleanups.ts';
import { type HealOptions, healJournals, isAbandonedEntry } from '../../journal/heal.ts';
import { takeUndoRecords } from '../../journal/healed-log.ts';
import { isEntryOnEngine, type Journal, openAllJournals } from '../../journal/journal.ts';
import { isLedgerCleanupEntry } from '../../journal/journal-entry.ts';
import { hasJournalEntries } from '../../journal/leftovers.ts';
import type { JournalEntry } from '../../systems/contract/drills/types.ts';
import { announceProject } from '../target/announce.ts';

export type HealCommandOptions = Pick<HealOptions, 'env' | 'connect' | 'applyUndo'> & {
  /** Null selects every project that has a journal. */
  readonly project: string | null;
};

type JournalSelection = Pick<HealCommandOptions, 'env' | 'project'>;

type HealInvocation = HealCommandOptions & {
  /** Returns the stack that the user means, if there is one. @throws StackError if that is unclear */
  readonly selectStack: () => Promise<string | undefined>;
  readonly write: (text: string) => Promise<void>;
  readonly stderr: { write(text: string): unknown };
};

/**
 * `paws-top heal`: undoes the faults that any project has left in the journal, and those of this project's running
 * drill or action. Exits 0 on success, 1 if a fault could not be undone, 69 if there is no engine.
 */
export async function healCommand(options: HealInvocation): Promise<number> {
  const { write, stderr } = options;
  const journals = openSelectedJournals(options);
  for (const message of await takeWatchdogMessages(options, journals)) stderr.write(`${message}\n`);
  for (const { project } of journals) if (hasJournalEntries(options.env, project)) announceProject(stderr, project);
  const writes: Promise<void>[] = [];
  const print = (message: string) => writes.push(write(`${message}\n`));

  try {
    const onWait = (entry: JournalEntry, until: number): void => {
      const seconds = Math.ceil((until - Date.now()) / 1000);
      stderr.write(`the fault "${entry.what}" may not have taken effect yet; waiting up to ${seconds} s\n`);
    };

    const healedCount = await healJournals({
      ...options,
      onCommand: (command) => void stderr.write(`running: ${command}\n`),
      journals,
      selection: 'all',
      mayInterrupt: await limitInterruptions(options, journals),
      now: Date.now,
      print,
      onWait,
    });
    const cleanups = await runAbandonedCleanups(options, () => true);
    for (const { state, message } of cleanups) {
      if (state !== 'done') stderr.write(`${message}\n`);
      else if (message !== null) print(message);
    }
    // If nothing has been printed so far, say why.
    if (writes.length > 0) return 0;

    if (healedCount > 0) print(`nothing left to undo; removed ${formatEntryCount(healedCount)} from the journal`);
    else if (cleanups.every(({ state }) => state === 'done')) print('nothing to heal');
    return 0;
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    stderr.write(`${error.message}\n`);
    for (const entry of await listAbandoned(journals)) stderr.write(`${formatForgetHint(entry)}\n`);
    return error.kind === 'no-engine' ? 69 : 1;
  } finally {
    await Promise.all(writes);
  }
}

/** Returns a test for the running drills and actions that `heal` may interrupt, and prints those of other stacks. */
async function limitInterruptions(
  { env, project, selectStack, stderr }: HealInvocation,
  journals: readonly Journal[],
): Promise<(entry: JournalEntry) => boolean> {
  if (project !== null) return () => true;

  const { running } = await listEntries(journals);
  const runningFaults = running.filter((entry) => isEntryOnEngine(env, entry) && !isLedgerCleanupEntry(entry));
  if (runningFaults.length === 0) return () => false;

  const selected = await selectStack().catch(fallbackOnStackError(undefined));
  const mayInterrupt = (entry: JournalEntry): boolean => entry.project === selected;
  for (const entry of runningFaults.filter((candidate) => !mayInterrupt(candidate))) {
    const fact = `"${entry.what}" is left alone, because process ${entry.owner.pid} is still running it`;
    stderr.write(`${sanitizeLine(`${fact}; to undo it, run: ${shell`paws-top heal --project ${entry.project}`}`)}\n`);
  }
  return mayInterrupt;
}

const formatForgetHint = ({ id, what }: JournalEntry): string =>
  `if the server is gone, or you have undone "${what}" yourself, run: ${shell`paws-top heal --forget ${id}`}`;

/** `paws-top heal --forget ID`: removes an entry without undoing it, and returns what to print. @throws StackError */
export async function forgetEntry(id: string, options: JournalSelection): Promise<string> {
  const choices: string[] = [];
  for (const journal of openSelectedJournals(options)) {
    // The entries of a running drill are not offered, because it needs them to undo its faults.
    const entries = await listAbandoned([journal]);
    choices.push(...entries.map((entry) => `${entry.id} (${entry.what})`));
    const forgotten = entries.find((entry) => entry.id === id);
    if (forgotten === undefined) continue;

    await journal.remove(id);
    return `removed "${forgotten.what}" from the journal of "${forgotten.project}", without undoing it\n`;
  }

  const hint = choices.length === 0 ? 'there is none' : `choose from: ${choices.join(', ')}`;
  throw new StackError('usage.invalid-value', `--forget must name an entry that an earlier run left; ${hint}`);
}

/**
 * Runs at the start of every command except `heal`. Prints what a watchdog has undone and, if `options.heal` is set,
 * undoes faults that other processes left behind. Never throws. Resolves with the abandoned entries that remain.
 */
export async function healFaultsAtStartup(
  options: HealCommandOptions & {
    readonly heal: boolean;
    /** Whether to run the cleanups too, such as ending a console that was left open. Defaults to `heal`. */
    readonly cleansUp?: boolean;
    readonly print: (line: string) => void;
  },
): Promise<readonly JournalEntry[]> {
  const { print } = options;
  const journals = openSelectedJournals(options);
  try {
    for (const message of await takeWatchdogMessages(options, journals)) print(message);
    if (options.heal) {
      const report = (message: string, { project }: JournalEntry) => print(`healed in "${project}": ${message}`);
      const selection = 'left-behind';
      await healJournals({ ...options, journals, selection, noWait: true, now: Date.now, print: report });
    }
    const cleanups = await runAbandonedCleanups(options, (entry) =>
      isDueAtStartup(entry, options.env, options.cleansUp ?? options.heal),
    );
    for (const { state, message } of cleanups) if (state === 'running') warnOnce(message);
  } catch (error) {
    for (const line of toProblem(error).message.split('\n')) print(line);
  }
  return listAbandoned(journals);
}

/**
 * Whether to run a cleanup at startup. One that has failed before is skipped, so that it does not delay every start. A
 * console with `mayFinish`, such as a migration, is never ended. Its cleanup only checks whether it still runs, and so
 * is due even without `mayChange`.
 */
function isDueAtStartup(entry: JournalEntry, env: NodeJS.ProcessEnv, mayChange: boolean): boolean {
  if (!isEntryOnEngine(env, entry)) return false;
  const [undo] = entry.undo;
  if (undo?.op === 'end-console') return mayChange || undo.mayFinish;
  return mayChange && entry.failure === undefined;
}

const listAbandoned = async (journals: readonly Journal[]): Promise<readonly JournalEntry[]> =>
  (await listEntries(journals)).abandoned;

async function listEntries(journals: readonly Journal[]): Promise<Record<'abandoned' | 'running', JournalEntry[]>> {
  const abandoned: JournalEntry[] = [];
  const running: JournalEntry[] = [];
  for (const journal of journals) {
    const { entries } = await journal.list().catch(() => ({ entries: [] })); // healing reports the error
    for (const entry of entries) {
      if (await isAbandonedEntry(entry, Date.now())) abandoned.push(entry);
      else running.push(entry);
    }
  }
  return { abandoned, running };
}

function openSelectedJournals({ env, project }: JournalSelection): readonly Journal[] {
  return openAllJournals(env).filter((journal) => project === null || journal.project === project);
}

async function takeWatchdogMessages({ env }: HealCommandOptions, journals: readonly Journal[]): Promise<string[]> {
  const healed = await Promise.all(journals.map(({ project }) => takeUndoRecords(env, project)));
  return healed
    .flat()
    .map(
      ({ at, project, text }) => `healed in "${project}" at ${formatMoment(at, Date.now())} by the watchdog: ${text}`,
    );
}

const formatEntryCount = (entries: number) => (entries === 1 ? '1 entry' : `${entries} entries`);
