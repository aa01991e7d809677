import { existsSync } from 'node:fs';
import { open, readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { StackError } from '../base/errors.ts';
import { sslEnvVariableNames } from '../base/ssl-modes.ts';
import { projectFileNames } from '../config/startup.ts';
import { isSameEngine, projectStateDir, readStoredText, writePrivateFile } from '../platform/state-dir.ts';
import type { JournalEntry } from '../systems/contract/drills/types.ts';
import { parseJournalEntry } from './journal-entry.ts';
import { readDirOrEmpty } from './leftovers.ts';

/** The faults that are or may be active. Each has one file, written before the injection and removed after the undo. */
export type Journal = {
  readonly project: string;
  /** The entry is synced to disk when this resolves. */
  write(entry: JournalEntry): Promise<void>;
  /** Lists entries, oldest first. Unreadable files are reported and kept. @throws StackError if the directory is unreadable */
  list(): Promise<JournalListing>;
  /** Records why an entry could not be undone, unless it has been removed meanwhile. */
  recordFailure(entry: JournalEntry, failure: string): Promise<void>;
  /** Succeeds if the entry is already gone. The removal is synced to disk when this resolves. */
  remove(id: string): Promise<void>;
};

export type JournalListing = {
  readonly entries: readonly JournalEntry[];
  /** One message per unreadable file, including its path. */
  readonly unreadable: readonly string[];
};

type JournalSection = 'faults' | 'cleanups' | 'starts' | 'announcements';
type JournalLocation = { readonly env: NodeJS.ProcessEnv; readonly project: string; readonly section?: JournalSection };

const suffix = '.json';

/** Opens a project's journal. Nothing is created on disk before the first entry. */
export function openJournal({ env, project, section = 'faults' }: JournalLocation): Journal {
  const folder = join(projectStateDir(env, project), section);
  const pathOf = (id: string): string => {
    if (!/^[\w.-]+$/.test(id)) throw new StackError('internal', `invalid journal entry id "${id}"`);
    return join(folder, `${id}${suffix}`);
  };

  // Each entry records this process's TLS settings and project folder, so that a later `heal` connects the same way.
  const ssl = {
    mode: env[sslEnvVariableNames.mode] || undefined,
    rootCert: env[sslEnvVariableNames.rootCert] || undefined,
  };
  const defaults = ssl.mode === undefined && ssl.rootCert === undefined ? {} : { ssl };
  const findProjectFolder = () => (projectFileNames.some((name) => existsSync(name)) ? { folder: process.cwd() } : {});
  const save = async (entry: JournalEntry): Promise<void> =>
    writePrivateFile(pathOf(entry.id), `${JSON.stringify(entry, null, 2)}\n`);

  return {
    project,
    write: async (entry) => save({ ...defaults, ...findProjectFolder(), ...entry }),
    recordFailure: async (entry, failure) => {
      if (entry.failure === failure || !existsSync(pathOf(entry.id))) return;
      // Keep the stored `ssl` and `folder` fields, which describe the process that wrote the entry.
      const stored = parseJournalEntry(readStoredText(pathOf(entry.id)));
      await save({ ...(typeof stored === 'string' ? {} : stored), ...entry, failure });
    },
    list: async () => {
      const entries: JournalEntry[] = [];
      const unreadable: string[] = [];
      for (const name of await listEntryFiles(folder)) {
        const path = join(folder, name);
        const text = await Promise.try(readStoredText, path).catch((error: NodeJS.ErrnoException) => error);
        if (text instanceof Error && text.code === 'ENOENT') continue; // just undone by another process

        const parsed = text instanceof Error ? `cannot read the file (${text.message})` : parseJournalEntry(text);
        if (typeof parsed === 'string') unreadable.push(`${path}: ${parsed}`);
        else if (parsed.id !== basename(name, suffix) || parsed.project !== project) {
          unreadable.push(`${path}: the path does not match the entry ("${parsed.id}" of project "${parsed.project}")`);
        } else entries.push(parsed);
      }

      entries.sort((a, b) => a.createdAt - b.createdAt || (a.id < b.id ? -1 : 1));
      return { entries, unreadable };
    },
    remove: async (id) => {
      await rm(pathOf(id), { force: true });
      const directory = await open(folder, 'r').catch(() => null); // without a directory, nothing was ever written
      await directory?.sync().finally(() => directory.close());
    },
  };
}

/**
 * Whether an entry belongs to the stack on this engine (default: the engine this process was started for). Stacks with
 * the same name share a journal, so that `heal` finds every fault without being given its engine.
 */
export const isEntryOnEngine = (env: NodeJS.ProcessEnv, { engine }: JournalEntry, address?: string): boolean =>
  engine === undefined || isSameEngine(env, engine, address);

/** Opens the journal of every project that has ever had an entry. */
export function openAllJournals(env: NodeJS.ProcessEnv, section: JournalSection = 'faults'): readonly Journal[] {
  // All projects' folders have the same parent, so any name finds it.
  const base = dirname(projectStateDir(env, 'any'));
  return readDirOrEmpty(base)
    .toSorted()
    .filter((project) => existsSync(join(base, project, section)))
    .map((project) => openJournal({ env, project, section }));
}

async function listEntryFiles(folder: string): Promise<readonly string[]> {
  try {
    // Partly written files have a different suffix.
    const names = await readdir(folder);
    return names.filter((name) => name.endsWith(suffix)).sort();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw new StackError('precondition.journal-unreadable', `cannot read the fault journal in ${folder}`, { cause });
  }
}
