/** What a drill report says about the user's application: its test writes, and the workload command. */

import type { CommandResult } from './client.ts';
import type { ClientRuntime } from './client-libraries.ts';
import type { WriteCounts } from './ledger.ts';

/** The result of reading the test writes back through `app.read`. */
export type AppReadBack = {
  /** Acknowledged writes that are missing. Null if no loss was seen, but some writes could not be read back. */
  readonly lost: number | null;
  /** Writes that are stored more than once. Null if none was seen, but the read cannot count copies or did not finish. */
  readonly duplicated: number | null;
  /** Writes that are stored although they were not acknowledged. Null unless all could be read back. */
  readonly recovered: number | null;
  /** The number of writes about which the final read says nothing. */
  readonly unread: number;
  readonly whyUnread: string | null;
  /** The reads that followed an acknowledgement and were answered. */
  readonly reads: number;
  /** How many of the `reads` did not find their write, although that write was not lost. */
  readonly staleReads: number;
  /** The first 100 of each kind. */
  readonly lostIds: readonly string[];
  readonly duplicatedIds: readonly string[];
  readonly staleIds: readonly string[];
};

/** The test writes that were made through `app.write`. They stay in the application's database. */
export type AppWrites = WriteCounts & {
  /** What the ids of this run begin with. */
  readonly idPrefix: string;
  /** Null without `app.read`. */
  readonly readBack: AppReadBack | null;
};

/** What else was seen of an application, beside its times. */
export type AppObservations = {
  /** For how long it was seen to fail; absent if it recovered. */
  readonly failingForMs?: number;
  /** Its checks went on succeeding through a database outage of this length. */
  readonly unnoticedOutageMs?: number;
  /**
   * Why successful checks do not prove that the application survived.
   * - `unaffected`: the checks succeeded without the database.
   * - `not-read-back`: it acknowledged writes without its database, and they were not read back.
   * - `redirected`: the checks succeeded without the database, but a redirect led them to another page.
   * - `undone-early`: a fault of fixed length ended before the application worked again.
   * - `attached`: a relay between the application and its server changed the fault's effect.
   */
  readonly unproven?: 'unaffected' | 'not-read-back' | 'redirected' | 'undone-early' | 'attached';
  /** It failed for as long as the fault held, although its databases had recovered, and worked again afterwards. */
  readonly neededUndo?: true;
  /** It opens a connection for each request, so a fault finds no open connection to break. */
  readonly connectsPerRequest?: true;
  readonly runtime?: ClientRuntime;
};

/** The result of `--workload`. */
export type WorkloadResult = Pick<CommandResult, 'exitCode' | 'signal'> & {
  /** With secrets redacted. */
  readonly command: string;
  /** The workload was seen to connect to the stack. */
  readonly connected: boolean;
  /**
   * `before-fault` and `after-fault`: it ended by itself. The others: paws-top stopped it, because `--stop-workload`
   * said so (`stopped`), or because it gave up waiting or was interrupted (`unfinished`).
   */
  readonly ending: 'before-fault' | 'after-fault' | 'stopped' | 'unfinished';
  /** The last lines of its stdout and stderr, with secrets redacted. */
  readonly output: readonly string[];
  /** Why it fails the drill or makes it inconclusive; absent if it does neither. */
  readonly code?: string;
};
