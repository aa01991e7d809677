import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import type { EngineSearchContext } from './address.ts';

/** Returns this process's environment, home folder and user ID for the engine search. */
export function engineSearchContext(env: EngineSearchContext['env']): EngineSearchContext {
  return { env, home: env.HOME || homedir(), uid: process.getuid?.() ?? null, read: readTextOrNull };
}

/** Reads a text file; null if it is missing or unreadable. */
export function readTextOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
