/** Programs that act on our terminal. They run synchronously, so that they also work while this process exits. */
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

/** Returns our process group and the terminal's foreground group. The ps of both BSD and procps knows `tpgid`. */
function readGroupsFromPs(): readonly string[] {
  const args = ['-o', 'pgid=', '-o', 'tpgid=', '-p', String(process.pid)];
  const { status, stdout } = spawnSync('ps', args, { encoding: 'utf8', timeout: 5_000 });
  return status === 0 ? stdout.trim().split(/\s+/) : [];
}

/** Saves and restores the terminal's line discipline settings. Tests substitute their own implementation. */
export type TtySettingsAccessor = { save(): string | null; restore(saved: string): void };

/** Saves and restores the settings with stty, because Node has no API for reading them. */
export const stty: TtySettingsAccessor = {
  save() {
    const { status, stdout } = spawnSync('stty', ['-g'], { stdio: ['inherit', 'pipe', 'ignore'], timeout: 1_000 });
    return status === 0 ? stdout.toString().trim() : null;
  },
  restore(saved) {
    spawnSync('stty', [saved], { stdio: ['inherit', 'ignore', 'ignore'], timeout: 1_000 });
  },
};

/** Continues as another program. Call it only while this process exits. */
export function replaceProcess(program: string, args: readonly string[], env: NodeJS.ProcessEnv): void {
  // It never returns. Only Windows lacks it.
  process.execve?.(program, [program, ...args], env);
}
