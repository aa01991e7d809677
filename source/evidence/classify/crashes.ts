/** Finds PostgreSQL's crash recoveries in its log. The messages are from postmaster.c and xlogrecovery.c. */
import { toPlainPostgresLine } from '../../base/log-formats/postgres-json.ts';
import type { TimedLine } from '../../platform/log-lines.ts';

/** The times are by the log's clock. */
export type Crash = {
  readonly at: number;
  readonly recoveredAt: number;
  /** The message that shows the crash. It holds no statement. */
  readonly message: string;
  /** `process`: one of its processes died. `orphan`: one that it had only inherited. `server`: it was killed as a whole. */
  readonly kind: 'process' | 'orphan' | 'server';
  readonly isStandby: boolean;
};

const mayMatter =
  /\(PID \d|reinitializing|not properly shut down|ready to accept|shut(?:ting)? down|Failed process was/;
/** Only the first level counts, because a statement may quote any text. */
const messagePattern = /^(?!\s)(.*?)\b([A-Z]{3,9}): {2}(?:\w{5}: )?(.*)/;
const deathPattern = /^[\w "-]{1,80} \(PID \d+\) (?:was terminated by signal|exited with exit code) \d+(?:: [\w ]+)?/;
/** PostgreSQL's own processes handle SIGHUP, SIGINT, SIGPIPE and SIGTERM. Newer versions name an orphan outright. */
const orphanPattern = /^untracked child|^server process .* (?:signal (?:1|2|13|15)|exit code \d+)\b/;
const maxCrashes = 20;

export class CrashReader {
  /** The completed recoveries, oldest first. */
  readonly crashes: Crash[] = [];
  /** The last death of a process. It counts as a crash only once the server begins a recovery. */
  #death: Pick<Crash, 'at' | 'message' | 'kind'> | null = null;
  /** The crash from which the server is recovering now. */
  #recovering: Pick<Crash, 'at' | 'message' | 'kind'> | null = null;

  /** How far the last run's orderly shutdown has come. An immediate one never logs "shutting down". */
  #shutdown: 'none' | 'begun' | 'done' = 'none';

  /** Returns whether the line completes a recovery. */
  read({ at, text }: TimedLine): boolean {
    if (!mayMatter.test(text)) return false;

    const [, prefix = '', level, message = ''] = messagePattern.exec(toPlainPostgresLine(text)) ?? [];
    // The DETAIL quotes the statement of the process that died. An orphan runs none, so this was no orphan.
    if (level === 'DETAIL' && this.#death !== null) this.#death = { ...this.#death, kind: 'process' };
    if (level !== 'LOG') return false;

    if (message.startsWith('database system is ready')) return this.#complete(at, message);
    if (message === 'shutting down') this.#shutdown = 'begun';
    else if (message === 'database system is shut down' && this.#shutdown === 'begun') this.#shutdown = 'done';
    else if (message.startsWith('all server processes terminated'))
      this.#recovering ??= this.#death ?? { at, message, kind: 'process' };
    // A recovery after an orderly shutdown is that of other files, such as a restored snapshot's.
    else if (message.startsWith('database system was not properly') && this.#shutdown !== 'done')
      this.#recovering ??= { at, message, kind: 'server' };
    else this.#noteDeath(at, prefix, message);
    return false;
  }

  #noteDeath(at: number, prefix: string, text: string): void {
    const message = deathPattern.exec(text)?.[0];
    // The codes 0 and 1 start no recovery.
    if (message === undefined || /exit code [01]$/.test(message)) return;

    // Only PID 1 inherits orphans. The line's prefix has the server's PID in brackets, if it has it at all.
    const mayBeFirstProcess = !/\[(?!1\])\d+\]/.test(prefix);
    this.#death = { at, message, kind: mayBeFirstProcess && orphanPattern.test(message) ? 'orphan' : 'process' };
  }

  #complete(recoveredAt: number, message: string): boolean {
    const crash = this.#recovering;
    this.#death = null;
    this.#recovering = null;
    this.#shutdown = 'none';
    if (crash === null) return false;

    this.crashes.push({ ...crash, recoveredAt, isStandby: /read.only/.test(message) });
    if (this.crashes.length > maxCrashes) this.crashes.shift();
    return true;
  }
}
