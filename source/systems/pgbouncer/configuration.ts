import { posix } from 'node:path';
import type { ReadFile } from '../find/config.ts';

type Texts = Readonly<Record<string, string>>;

/** Beside the settings of [pgbouncer]. */
export type PgbouncerFile = {
  /** The names in [databases], with `*` if it has one. */
  readonly databases: readonly string[];
  /** The passwords or hashes of auth_file. */
  readonly users: Texts;
};

/** PgBouncer's own limit (libusual, cfparser.c). */
const maxIncludeDepth = 10;

/** The settings of the first of these files that exists; null if none does. */
export async function loadConfiguration(paths: readonly string[], read: ReadFile) {
  for (const path of paths) {
    const text = await read(path);
    if (text === null) continue;
    // Relative paths start at PgBouncer's working directory (doc/config.md), for which the file's folder is the best guess.
    const readRelative = (name: string) => read(posix.resolve(posix.dirname(path), name));
    const { settings, databases } = parseIni(await expandIncludes(text, readRelative, 0));
    const users = parseUsers((settings.auth_file && (await readRelative(settings.auth_file))) || '');
    return { ...settings, databases, users } satisfies PgbouncerFile;
  }
  return null;
}

async function expandIncludes(text: string, read: ReadFile, depth: number): Promise<string> {
  const lines: string[] = [];
  for (const line of text.replace(/^\uFEFF/, '').split(/\r?\n/)) {
    const name = /^\s*%include\s+(.*\S)/.exec(line)?.[1];
    if (name === undefined) lines.push(line);
    else if (depth < maxIncludeDepth) lines.push(await expandIncludes((await read(name)) ?? '', read, depth + 1));
  }
  return lines.join('\n');
}

/** The last value of a setting counts (pgbouncer.org/config.html). */
function parseIni(text: string): { readonly settings: Texts; readonly databases: readonly string[] } {
  const settings: Record<string, string> = {};
  const databases: string[] = [];
  let section = '';
  for (const line of text.split('\n')) {
    section = /^\s*\[([^\]]+)\]/.exec(line)?.[1] ?? section;
    const [, bare, quoted, value = ''] = /^\s*(?:([\w.*-]+)|"((?:[^"]|"")*)")\s*=\s*(.*?)\s*$/.exec(line) ?? [];
    const name = bare ?? quoted?.replaceAll('""', '"');
    if (name === undefined) continue;
    if (section === 'pgbouncer') settings[name.toLowerCase()] = value;
    if (section === 'databases') databases.push(name);
  }
  return { settings, databases };
}

/** `"user" "password"`, a line each; a quote inside is doubled. */
const parseUsers = (text: string): Texts =>
  Object.fromEntries(
    [...text.matchAll(/^\s*"((?:[^"]|"")*)"\s+"((?:[^"]|"")*)"/gm)].map(([, user = '', password = '']) => [
      user.replaceAll('""', '"'),
      password.replaceAll('""', '"'),
    ]),
  );
