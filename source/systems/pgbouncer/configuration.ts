import { posix } from 'node:path';
import type { ReadFile } from '../find/config.ts';
import { expandIncludes } from '../find/includes.ts';

type Texts = Readonly<Record<string, string>>;

/** Beside the settings of [pgbouncer]. */
export type PgbouncerFile = {
  /** The names in [databases], with `*` if it has one. */
  readonly databases: readonly string[];
  /** The passwords or hashes of auth_file. */
  readonly users: Texts;
};

/** The settings of the first of these files that exists; null if none does. */
export async function loadConfiguration(paths: readonly string[], read: ReadFile) {
  for (const path of paths) {
    const text = await read(path);
    if (text === null) continue;
    // Relative paths start at PgBouncer's working directory (doc/config.md), for which the file's folder is the best guess.
    const readRelative = (name: string) => read(posix.resolve(posix.dirname(path), name));
    const { settings, databases } = parseIni(await expandIncludes(text, /^\s*%include\s+(.*\S)/, readRelative));
    const users = parseUsers((settings.auth_file && (await readRelative(settings.auth_file))) || '');
    return { ...settings, databases, users } satisfies PgbouncerFile;
  }
  return null;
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
