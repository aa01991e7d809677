import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import type { Surroundings } from './address.ts';

/** Returns this process's environment, home folder and user ID for the engine search. */
export function surroundings(env: Surroundings['env']): Surroundings {
  return { env, home: env.HOME || homedir(), uid: process.getuid?.() ?? null, read: readText };
}

/** Reads a text file; null if it is missing or unreadable. */
export function readText(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
