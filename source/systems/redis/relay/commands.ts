/** What the relay knows about Redis commands. Names are in upper case. */
import { createHash } from 'node:crypto';
import { arrayOrEmpty } from '../../../base/fields.ts';

export type IsWrite = (name: string, subcommand: string) => boolean;

/** These are not the application's work, and some contain a password. */
export const isConnectionCommand = (name: string): boolean =>
  /^(AUTH|HELLO|CLIENT|SELECT|PING|INFO|ROLE|QUIT|RESET|COMMAND|MONITOR)$/.test(name);
export const isScript = (name: string): boolean => /^(EVAL|EVALSHA|FCALL)$/.test(name);
export const isBlocking = (text: string): boolean => /^(B[LRZ]\w+|WAIT\w*|XREAD.* BLOCK) /i.test(text);

/** Recognises the usual write commands, for a user who may not ask the server with COMMAND. */
const commonWrites =
  /^([HLMP]?SET|H?INCR|DECR|[HX]?DEL|UNLINK|APPEND|GET(SET|DEL|EX)|P?EXPIRE(AT)?$|PERSIST|RENAME|HMSET|[LR]PUSH|B?[LRSZ]M?(POP|MOVE)|[LSZ]REM|[LX]TRIM|LINSERT|(S|Z|X|PF|GEO)ADD|ZINCRBY|X(ACK|READGROUP|GROUP|(AUTO)?CLAIM)|\w+STORE$|FLUSH)/;

/**
 * Builds the test for write commands from the reply to COMMAND. Each entry has the name first, the flags third, and
 * since Redis 7 the subcommands tenth.
 */
export function parseWriteCommands(reply: unknown): IsWrite {
  if (!Array.isArray(reply)) return (name) => commonWrites.test(name);
  const commands = reply.map(arrayOrEmpty);
  const subcommands = commands.flatMap((command) => arrayOrEmpty(command[9]).map(arrayOrEmpty));
  const writes = [...commands, ...subcommands].filter(([, , flags]) => arrayOrEmpty(flags).includes('write'));
  const names = new Set(writes.map(([name]) => String(name).toUpperCase()));
  return (name, subcommand) => names.has(name) || names.has(`${name}|${subcommand.toUpperCase()}`);
}

const maxWordLength = 200;

/**
 * Returns a command's text. A library sends a script's text once on each connection (EVAL), and then its hash
 * (EVALSHA), so both get the same text. `args` has one character for each byte, and the result is decoded as UTF-8.
 */
export function formatCommand(name: string, args: readonly string[]): string {
  if (name === 'EVAL') {
    const [script = '', ...rest] = args;
    return formatCommand('EVALSHA', [createHash('sha1').update(script, 'latin1').digest('hex'), ...rest]);
  }
  const text = [name, ...args.map((word) => word.slice(0, maxWordLength))].join(' ');
  return Buffer.from(text, 'latin1').toString();
}

/**
 * Keeps only the parts of a key that are plain words, since the others may be ids or tokens: `user:42` gives `user:?`.
 * A trial's id has a hash of the command's shape, so a change to this rule would change those ids.
 */
function hideIds(key: string): string {
  const parts = key.split(':').map((part) => (/^[a-z_.{}-]{0,24}$/.test(part) ? part : '?'));
  return parts.join(':');
}

const uuid = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi;
/** Whether a part of a key is a short lower-case or camelCase word, or the `?` that has replaced an id. */
const isWord = (text: string): boolean => text.length <= 24 && /^(\?|[a-z]*|[a-z]{3,}([A-Z][a-z]{3,})+)$/.test(text);

/** Names a key in reports. Unlike `hideIds`, it keeps long prefixes, as in `celery-task-meta-?` and `productCache::?`. */
export function nameKey(key: string): string {
  const parts = key.slice(0, maxWordLength).replace(uuid, '?').split(':');
  return parts.map((part) => (part.split(/[-_.{}]/).every(isWord) ? part : '?')).join(':');
}

/**
 * Reduces a command to what is the same in each execution: its name, its script if any, and its first key without ids,
 * as in `SET user:?`. A script's hash is cut to seven characters.
 */
export function toCommandShape(command: string): string {
  const [name = '', first = '', keyCount = '0', firstKey = ''] = command.split(' ');
  if (isScript(name)) {
    const script = name === 'FCALL' ? hideIds(first) : first.slice(0, 7);
    const key = keyCount === '0' ? '' : hideIds(firstKey);
    return `${name} ${script} ${key}`.trim();
  }
  return `${name} ${hideIds(first)}`.trim();
}
