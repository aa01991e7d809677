import { readdirSync, readFileSync } from 'node:fs';

/** Returns the command lines of all processes, including those in local containers, or of the selected ones. */
export const commandLines = (isSelected: (pid: string) => boolean = () => true): readonly string[] =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => {
      try {
        return isSelected(pid) ? readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ') : '';
      } catch {
        return ''; // the process has exited
      }
    });
