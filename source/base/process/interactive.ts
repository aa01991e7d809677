import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';

/** Whether this is a background job, which is stopped if it reads its terminal. In doubt, it is assumed to be one. */
export function isInBackground(): boolean {
  if (process.platform === 'win32') return false; // no job control
  const [group, foreground] = process.platform === 'linux' ? readGroupsFromProc() : readGroupsFromPs();
  if (foreground === undefined) return true;

  const hasControllingTerminal = Number(foreground) > 0;
  return hasControllingTerminal && foreground !== group;
}

/** In proc_pid_stat(5), field 5 is the process group, and 8 that of the terminal's foreground. Field 2 may have spaces. */
function readGroupsFromProc(): readonly (string | undefined)[] {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [, , group, , , foreground] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return [group, foreground];
}

/** BSD's ps lists `tpgid` in its table of keywords, as procps does. */
function readGroupsFromPs(): readonly string[] {
  const args = ['-o', 'pgid=', '-o', 'tpgid=', '-p', String(process.pid)];
  const { status, stdout } = spawnSync('ps', args, { encoding: 'utf8', timeout: 5_000 });
  return status === 0 ? stdout.trim().split(/\s+/) : [];
}
