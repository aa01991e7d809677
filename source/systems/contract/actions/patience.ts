/** Lets a wait outlast its usual time while a start is getting on, as during init scripts or a crash recovery. */

export type Patience = {
  /** The user's limit on the whole wait. */
  readonly limitMs: number;
  /** Whether the log of something that is not ready yet shows progress. */
  showsProgress(): Promise<boolean>;
};

/** Shorter than the time for which a log line counts as progress. */
const extensionMs = 30_000;

/** Returns how long a wait lasts at first. */
export const limitWait = (usualMs: number, patience: Patience | undefined): number =>
  Math.min(usualMs, patience?.limitMs ?? usualMs);

/** Returns how much longer a wait lasts that has timed out after `waitedMs`; 0 if it ends. */
export async function extendWait(waitedMs: number, patience: Patience | undefined): Promise<number> {
  if (patience === undefined || waitedMs >= patience.limitMs || !(await patience.showsProgress())) return 0;
  return Math.min(extensionMs, patience.limitMs - waitedMs);
}
