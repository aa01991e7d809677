import type { Ending, Route, User } from './user.ts';
import { type Aspect, waitUntil } from './witness.ts';

type Step = (user: User) => Promise<unknown>;

export type Row = {
  /** Its first word is the command, or the id of the action or key, that the row covers. */
  readonly name: string;
  /** Everything else must be as it was before. */
  readonly mayDiffer?: readonly Aspect[];
  /** A log entry that the witness must see. */
  readonly mustShow?: RegExp;
  /** By default, each ending meets one combination of image and route. */
  readonly coverage?: 'once' | 'each image';
  /** For a command that refuses the other route. */
  readonly onlyRoute?: Route;
  readonly inGate?: Ending;
  /** Ctrl+C goes to the console, which the user then leaves. */
  readonly isConsole?: true;
  /** Runs before the witness takes its notes. */
  readonly prepare?: Step;
  /** Resolves in the middle of the work. */
  readonly start: Step;
  /** Brings about the normal end, if that does not come by itself. */
  readonly finish?: Step;
  readonly exitCodes?: readonly number[];
  readonly afterExit?: (user: User, ending: Ending) => Promise<unknown>;
};

export const serverRestart: readonly Aspect[] = ['containers', 'client', 'messages', 'disconnects', 'statements'];
/** A restore replaces the database, and therefore ends its sessions. */
export const databaseSwap: readonly Aspect[] = ['client', 'messages', 'disconnects', 'statements'];

export const holdWrites: Step = ({ witness }) => witness.query('create role hold');
export const releaseWrites: Step = ({ witness }) => witness.query('drop role if exists hold');

export async function waitForSession(user: User, condition: string): Promise<void> {
  await waitUntil(async () => {
    if (user.hasExited) throw new Error(`exited before a session had ${condition}\n${user.terminal.screen()}`);
    await user.witness.query('select pg_stat_clear_snapshot()');
    return (await user.witness.query(`select pid from pg_stat_activity where ${condition}`)).length > 0;
  });
}

export const waitForHeldWrite: Step = (user) => waitForSession(user, "wait_event = 'PgSleep'");
