import { readdirSync, readFileSync } from 'node:fs';

/** Returns the command lines of all processes, including those in local containers. */
export const commandLines = (): readonly string[] =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      } catch {
        return ''; // the process has exited
      }
    });
