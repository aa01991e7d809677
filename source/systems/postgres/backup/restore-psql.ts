import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { StackError } from '../../../base/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { execInPostgresContainer, lastErrorLine, type PostgresExecTarget } from './exec.ts';

export const restorePsqlArgv = [
  'psql',
  '--no-psqlrc',
  '--quiet',
  '--no-password',
  '--set=ON_ERROR_STOP=1',
  '--set=VERBOSITY=terse',
  '--no-align',
  '--tuples-only',
  '--file=-',
] as const;

const pgOptions = [
  // Keep statements with password hashes out of the server log, even if they fail or are slow.
  'log_min_error_statement=panic',
  'log_statement=none',
  'log_min_duration_statement=-1',
  'log_duration=off',
  'client_min_messages=warning',
  // A database's own settings, which the dump restores before its tables, must not stop the restore.
  'default_transaction_read_only=off',
  'role=none',
  'statement_timeout=0',
  'idle_in_transaction_session_timeout=0',
]
  .map((setting) => `-c ${setting}`)
  .join(' ');

/** psql also exits with 0 when its input is truncated, so this line confirms that the whole script ran. */
const endMark = 'paws-top: end of script';

/**
 * Points PGDATABASE at `postgres`, or at `template1` if the server has no `postgres`, as pg_dumpall does. The check is
 * skipped if PGDATABASE is already `postgres`.
 */
export const chooseDatabaseScript = `[ "$PGDATABASE" = postgres ] || PGDATABASE=$(PGOPTIONS='-c search_path=' psql -XAtqw \
  -c "select min(datname::text) from pg_database where datname in ('postgres', 'template1')" 2> /dev/null) || PGDATABASE=postgres`;

/** Where psql runs. `leader` is usually the primary, but may be any member if the script only reads. */
export type PsqlTarget = { readonly platform: Platform; readonly leader: PostgresExecTarget };

type PsqlOptions = {
  readonly database?: string;
  readonly applicationName?: string;
  /** Turns synchronous_commit off. A later synchronous commit makes these commits durable too. */
  readonly isAsynchronous?: boolean;
  /** How long psql may go without reading input or exiting. The default allows for the checkpoint of a DROP DATABASE. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
};

/**
 * Runs a script in the member's container, stopping at the first error, and returns its output. After an abort or
 * timeout, psql runs on until its current statement ends. @throws StackError; `rejected` if psql reported an error
 */
export async function runPsql(
  { platform, leader }: PsqlTarget,
  script: string | Buffer | AsyncIterable<Buffer>,
  { database, applicationName = 'paws-top', timeoutMs = 120_000, isAsynchronous, signal }: PsqlOptions = {},
): Promise<string> {
  const isInMemory = typeof script === 'string' || Buffer.isBuffer(script);
  const options = isAsynchronous ? `${pgOptions} -c synchronous_commit=off` : pgOptions;
  const env = { PGOPTIONS: options, PGAPPNAME: applicationName, ...(database && { PGDATABASE: database }) };
  const shellScript = `${database ? '' : chooseDatabaseScript}\nexec "$@"`;
  const psql = await execInPostgresContainer({ platform }, leader, shellScript, restorePsqlArgv, env);
  const { output, failure, isStuck } = await feedScript(psql.stdio, isInMemory ? [script] : script, timeoutMs, signal);

  const code = psql.exitCode();
  if (code === 0 && output.endsWith(`${endMark}\n`)) return output.slice(0, -endMark.length - 1).trim();

  const subject = `psql on ${leader.member}`;
  if (signal?.aborted && signal.reason instanceof StackError) throw signal.reason;
  if (signal?.aborted) throw new StackError('precondition.interrupted', 'interrupted');
  if (isStuck) throw new StackError('timeout.psql', `${subject} made no progress for ${timeoutMs / 1_000} s`);
  if (code !== null && code > 128) throw new StackError('closed.psql-killed', `${subject} was killed (exit ${code})`);
  if (code === null || code === 0) throw new StackError('closed.psql', `${subject} ended early`, { cause: failure });

  // psql starts an error with `psql:<stdin>:12: `. The line number is useful only if the script is the user's file.
  const prefix = isInMemory ? '' : 'line $1: ';
  const reason = lastErrorLine(psql.stderrTail()).replace(/^psql:\S*?:(\d+): /, prefix);
  throw new StackError('rejected.sql-error', `${subject}: ${reason}`);
}

/** Writes the script and the end mark to psql, and collects its output until it ends, is stuck or is interrupted. */
async function feedScript(
  stdio: Duplex,
  pieces: Iterable<string | Buffer> | AsyncIterable<Buffer>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<{ output: string; failure: unknown; isStuck: boolean }> {
  // `stuck` fires when psql has taken no input for `timeoutMs`, and `ended` when its output ends.
  const stuck = new AbortController();
  const ended = new AbortController();
  const timer = setTimeout(() => stuck.abort(), timeoutMs);

  let output = '';
  let failure: unknown;
  stdio.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  stdio.on('error', (error) => {
    failure ??= error;
  });
  for (const event of ['end', 'close']) stdio.once(event, () => ended.abort());

  const stop = AbortSignal.any([stuck.signal, ended.signal, ...(signal === undefined ? [] : [signal])]);
  try {
    for await (const piece of pieces) {
      if (stop.aborted) break;
      if (!stdio.write(piece)) await once(stdio, 'drain', { signal: stop }).catch(() => {}); // the caller reports it
      timer.refresh();
    }
    if (!stop.aborted) stdio.end(`\n\\echo ${endMark}\n`);
    // This is also the normal end: `stop` fires when psql has run the script and exits.
    if (!stop.aborted) await once(stop, 'abort');
  } finally {
    clearTimeout(timer);
    stdio.destroy();
  }
  return { output, failure, isStuck: stuck.signal.aborted };
}

/** Runs a query that returns one JSON value. @throws StackError */
export async function queryJsonWithPsql<T>(server: PsqlTarget, query: string, signal?: AbortSignal): Promise<T> {
  return JSON.parse(await runPsql(server, `${query};`, { timeoutMs: 15_000, signal })) as T;
}
