import { readFileSync } from 'node:fs';
import process from 'node:process';
import { StackError } from '../errors.ts';
import { isProcessRunning } from './is-running.ts';

/** Identifies a process. The start time distinguishes it from a later process with the same pid. */
export type ProcessIdentity = { readonly pid: number; readonly startedAt: string };

export async function currentProcessIdentity(): Promise<ProcessIdentity> {
  const owner = await readProcessIdentity(process.pid);
  if (owner === null) throw new StackError('internal', 'cannot determine the start time of this process');
  return owner;
}

/** Returns the identity of the process with this pid, or null if none is running. */
export async function readProcessIdentity(pid: number): Promise<ProcessIdentity | null> {
  const startedAt = await readStartTime(pid);
  return startedAt === null ? null : { pid, startedAt };
}

/** Whether this exact process is running and is not a zombie. If its start time is unreadable, only the pid is checked. */
export async function isProcessAlive({ pid, startedAt }: ProcessIdentity): Promise<boolean> {
  try {
    const current = await readStartTime(pid);
    return current !== null && isSameStartTime(current, startedAt);
  } catch (error) {
    if (error instanceof StackError) return isProcessRunning(pid);
    throw error;
  }
}

export const isSameProcess = (a: ProcessIdentity, b: ProcessIdentity): boolean =>
  a.pid === b.pid && isSameStartTime(a.startedAt, b.startedAt);

/** Time zones differ by whole quarters of an hour, and by at most 26 hours. */
const zoneStepMs = 15 * 60_000;
const maxZoneDifferenceMs = 26 * 3_600_000;

/**
 * `ps` prints a start time in its caller's time zone, which a stored identity does not name. Two such times therefore
 * match if a zone can explain their difference. Asking for UTC instead would make other versions' processes look dead.
 */
function isSameStartTime(a: string, b: string): boolean {
  if (a === b) return true;
  const areClockTimes = [a, b].every((text) => /\d\d:\d\d:\d\d \d{4}$/.test(text));
  if (!areClockTimes) return false;

  const differenceMs = Math.abs(Date.parse(`${a} UTC`) - Date.parse(`${b} UTC`));
  return differenceMs <= maxZoneDifferenceMs && differenceMs % zoneStepMs === 0;
}

/** Returns a process's start time as an opaque string for comparison, or null if it is not running. */
async function readStartTime(pid: number): Promise<string | null> {
  if (process.platform === 'linux') return readStartTimeFromProc(pid);

  const { createSubprocessRunner } = await import('./run.ts');
  const run = createSubprocessRunner({ ...process.env, LC_ALL: 'C' });
  const result = await run(['ps', '-o', 'stat=,lstart=', '-p', String(pid)]);
  // Such as "Ss   Thu Dec 31 06:08:13 2026".
  const [, state = '', started = ''] = /^\s*(\S+)\s+(.*?)\s*$/.exec(result.stdout) ?? [];
  // For a process that does not exist, ps exits 1 without a message.
  if (started === '' && (result.exitCode !== 1 || result.stderr.trim() !== '')) {
    const message = `cannot check whether process ${pid} is running: ps failed: ${result.stderr.trim()}`;
    throw new StackError('precondition.process-check-failed', message);
  }
  return started === '' || state.startsWith('Z') ? null : started;
}

/** Returns the boot id and the start time in ticks since boot. In proc_pid_stat(5), field 3 is the state and 22 is that time. */
function readStartTimeFromProc(pid: number): string | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The command name (field 2) may contain spaces and parentheses.
    const [state = '', ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const startTicks = rest[18]; // `rest` begins at field 4
    const isZombieOrDead = state === 'Z' || state === 'X';
    return isZombieOrDead ? null : `${readBootId()}-${startTicks}`;
  } catch (cause) {
    // ESRCH means it exited during the read. Other errors, such as EMFILE, prove nothing about the process.
    const { code, path = '' } = cause as NodeJS.ErrnoException;
    if (code === 'ESRCH' || (code === 'ENOENT' && path.startsWith(`/proc/${pid}/`))) return null;
    const message = `cannot check whether process ${pid} is running`;
    throw new StackError('precondition.process-check-failed', message, { cause });
  }
}

let cachedBootId: string | null = null;

function readBootId(): string {
  cachedBootId ??= readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').slice(0, 8);
  return cachedBootId;
}
