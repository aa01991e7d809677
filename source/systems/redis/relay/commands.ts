/** What the relay knows about Redis commands. Names are in upper case. */
import { createHash } from 'node:crypto';
import { arrayOrEmpty } from '../../../base/fields.ts';

export type IsWrite = (name: string, subcommand: string) => boolean;

/** These are not the application's work, and some contain a password. */
export const isConnectionCommand = (name: string): boolean =>
  /^(AUTH|HELLO|CLIENT|SELECT|PING|INFO|ROLE|QUIT|RESET|COMMAND|MONITOR)$/.test(name);
export const isScript = (name: string): boolean => /^(EVAL|EVALSHA|FCALL)$/.test(name);
export const isBlocking = (text: string): boolean => /^(B[LRZ]\w+|WAIT\w*|XREAD.* BLOCK) /i.test(text);

/** For a user who may not run COMMAND. */
const commonWrites =
  /^([HLMP]?SET|H?INCR|DECR|[HX]?DEL|UNLINK|APPEND|GET(SET|DEL|EX)|P?EXPIRE(AT)?$|PERSIST|RENAME|HMSET|[LR]PUSH|B?[LRSZ]M?(POP|MOVE)|[LSZ]REM|[LX]TRIM|LINSERT|(S|Z|X|PF|GEO)ADD|ZINCRBY|X(ACK|READGROUP|GROUP|(AUTO)?CLAIM)|\w+STORE$|FLUSH)/;

/** Each entry of COMMAND's reply has the name first, the flags third, and since Redis 7 the subcommands tenth. */
export function parseWriteCommands(reply: unknown): IsWrite {
  if (!Array.isArray(reply)) return (name) => commonWrites.test(name);
  const commands = reply.map(arrayOrEmpty);
  const subcommands = commands.flatMap((command) => arrayOrEmpty(command[9]).map(arrayOrEmpty));
  const writes = [...commands, ...subcommands].filter(([, , flags]) => arrayOrEmpty(flags).includes('write'));
  const names = new Set(writes.map(([name]) => String(name).toUpperCase()));
  return (name, subcommand) => names.has(name) || names.has(`${name}|${subcommand.toUpperCase()}`);
}

const maxWordLength = 200;

/** A library sends a script's text once on each connection, and then its hash. Both become the same statement. */
export function formatCommand(name: string, args: readonly string[]): string {
  if (name === 'EVAL') {
    const [script = '', ...rest] = args;
    return formatCommand('EVALSHA', [createHash('sha1').update(script, 'latin1').digest('hex'), ...rest]);
  }
  const text = [name, ...args.map((word) => word.slice(0, maxWordLength))].join(' ');
  return Buffer.from(text, 'latin1').toString();
}

/** Keeps only the parts of a key that are plain words, since the others may be ids or tokens. The ids of trials depend on it. */
function hideIds(key: string): string {
  const parts = key.split(':').map((part) => (/^[a-z_.{}-]{0,24}$/.test(part) ? part : '?'));
  return parts.join(':');
}

const uuid = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/gi;
const isWord = (text: string): boolean => text.length <= 24 && /^(\?|[a-z]*|[a-z]{3,}([A-Z][a-z]{3,})+)$/.test(text);

/** Names a key in reports. Unlike `hideIds`, it keeps long prefixes, as in `celery-task-meta-?` and `productCache::?`. */
export function nameKey(key: string): string {
  const parts = key.slice(0, maxWordLength).replace(uuid, '?').split(':');
  return parts.map((part) => (part.split(/[-_.{}]/).every(isWord) ? part : '?')).join(':');
}

export function toCommandShape(command: string): string {
  const [name = '', first = '', keyCount = '0', firstKey = ''] = command.split(' ');
  if (isScript(name)) {
    const script = name === 'FCALL' ? hideIds(first) : first.slice(0, 7);
    const key = keyCount === '0' ? '' : hideIds(firstKey);
    return `${name} ${script} ${key}`.trim();
  }
  return `${name} ${hideIds(first)}`.trim();
}
