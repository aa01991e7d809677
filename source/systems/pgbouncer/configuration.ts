import { posix } from 'node:path';
import type { ReadContainerFile } from '../find/config.ts';
import { expandIncludes } from '../find/includes.ts';

type Texts = Readonly<Record<string, string>>;

/** The fields that the parsed configuration has besides the settings of the [pgbouncer] section. */
export type PgbouncerConfigFile = {
  /** The names in [databases], including `*` if present. */
  readonly databases: readonly string[];
  /** The passwords or hashes from auth_file, by user name. */
  readonly users: Texts;
};

/** Loads the first of these files that exists. Returns null if none does. */
export async function loadPgbouncerConfig(paths: readonly string[], read: ReadContainerFile) {
  for (const path of paths) {
    const text = await read(path);
    if (text === null) continue;
    // Paths are relative to PgBouncer's working directory (doc/config.md). Assume that is the file's directory.
    const readRelative = (name: string) => read(posix.resolve(posix.dirname(path), name));
    const { settings, databases } = parseIni(await expandIncludes(text, /^\s*%include\s+(.*\S)/, readRelative));
    const users = parseUsers((settings.auth_file && (await readRelative(settings.auth_file))) || '');
    return { ...settings, databases, users } satisfies PgbouncerConfigFile;
  }
  return null;
}

/** If a setting is repeated, the last value wins (pgbouncer.org/config.html). */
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

/** Parses auth_file: one `"user" "password"` per line, with inner quotes doubled. */
const parseUsers = (text: string): Texts =>
  Object.fromEntries(
    [...text.matchAll(/^\s*"((?:[^"]|"")*)"\s+"((?:[^"]|"")*)"/gm)].map(([, user = '', password = '']) => [
      user.replaceAll('""', '"'),
      password.replaceAll('""', '"'),
    ]),
  );
