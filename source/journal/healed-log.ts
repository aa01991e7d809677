import { randomBytes } from 'node:crypto';
import { appendFile, mkdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { projectStateDir, readStoredText } from '../platform/state-dir.ts';
import { healedLogName } from './leftovers.ts';

/** Records that the watchdog undid a fault, so that paws-top can report it when it next starts. `at` is epoch ms. */
export type WatchdogUndoRecord = { readonly at: number; readonly project: string; readonly text: string };

/** The log's size limit. Later records are dropped. */
const maxLogBytes = 64 * 1024;

const logPathOf = (env: NodeJS.ProcessEnv, project: string) => join(projectStateDir(env, project), healedLogName);

export async function appendUndoRecord(env: NodeJS.ProcessEnv, healed: WatchdogUndoRecord): Promise<void> {
  const path = logPathOf(env, healed.project);
  const { size } = await stat(path).catch(() => ({ size: 0 }));
  if (size >= maxLogBytes) return;
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await appendFile(path, `${JSON.stringify(healed)}\n`, { mode: 0o600 });
}

/** Returns and deletes the logged records. Of two concurrent callers, only one gets them. */
export async function takeUndoRecords(env: NodeJS.ProcessEnv, project: string): Promise<readonly WatchdogUndoRecord[]> {
  const path = logPathOf(env, project);
  const claimedPath = `${path}.${randomBytes(4).toString('hex')}`;
  try {
    await rename(path, claimedPath);
    const text = readStoredText(claimedPath);
    await rm(claimedPath, { force: true });
    return text
      .split('\n')
      .map(parseRecord)
      .filter((record) => record !== null);
  } catch {
    return []; // there is no log, or another process took it
  }
}

function parseRecord(line: string): WatchdogUndoRecord | null {
  try {
    const { at, project, text } = JSON.parse(line) as Partial<WatchdogUndoRecord>;
    const isValid = typeof at === 'number' && typeof project === 'string' && typeof text === 'string';
    return isValid ? { at, project, text } : null;
  } catch {
    return null; // the empty last line, or a line truncated by a crash
  }
}
