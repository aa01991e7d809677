/**
 * Describes what one execution of a Redis command does to the data, so that a rehearsal can judge what a second
 * execution would do (redis.io/docs/latest/commands).
 */
import type { Change, ChangeAction, StatementEffect } from '../../contract/relay/effects.ts';
import { type IsWrite, isScript, nameKey, toCommandShape } from './commands.ts';
import { readWords } from './wire.ts';

const maxWords = 64;

/**
 * The kind of change that each command makes. The first match counts. Any other write, such as that of a module, is
 * `opaque`, which means that its effect is unknown.
 */
const actions: readonly (readonly [ChangeAction, RegExp])[] = [
  ['add', /^([LR]PUSHX?|LINSERT|XADD|SADD)$/],
  ['adjust', /^([HZ]?(INCR|DECR)\w*|APPEND)$/],
  ['remove', /^([HX]?DEL|UNLINK|GETDEL|B?[LRSZ]M?(POP|MOVE)\w*|[LSZ]REM\w*|XACK|XREADGROUP)$/],
  ['set', /^([HLMP]?SET\w*|HMSET|GET(SET|EX)|P?EXPIRE(AT)?|PERSIST|[LX]TRIM|(Z|PF|GEO)ADD|\w+STORE|RENAME\w*)$/],
];

/**
 * Returns the position of the first key in `args`. It is 0, except in `XREADGROUP … STREAMS key`, `EVAL script count
 * key`, `BLMPOP timeout count key` and `LMPOP count key`.
 */
function findKeyIndex(name: string, args: readonly string[]): number {
  if (name === 'XREADGROUP') return args.findIndex((word) => word.toUpperCase() === 'STREAMS') + 1;
  if (isScript(name) || /^B[LZ]MPOP$/.test(name)) return 2;
  return /^[LZ]MPOP$/.test(name) ? 1 : 0;
}

/**
 * Splits the arguments after the key into the `selector`, which chooses a hash's field or a sorted set's member, and
 * the `values` that are stored. For INCR and DECR, the value is the signed step.
 */
function splitArguments(name: string, args: readonly string[]): Pick<Change, 'selector' | 'values'> {
  const [first = '1', second = ''] = args;
  if (name.startsWith('INCR')) return { selector: [], values: [first] };
  if (name.startsWith('DECR')) return { selector: [], values: [String(-Number(first))] };
  if (name === 'ZINCRBY') return { selector: [second], values: [first] };
  if (name === 'ZADD') return { selector: args.slice(-1), values: args.slice(0, -1) };
  return name.startsWith('H') ? { selector: [first], values: args.slice(1) } : { selector: [], values: args };
}

function readChanges(name: string, args: readonly string[]): readonly Change[] {
  const keyIndex = findKeyIndex(name, args);
  // A script's second argument is its number of keys.
  const hasKey = !isScript(name) || args[1] !== '0';
  const key = hasKey ? (args[keyIndex] ?? '') : '';
  const rest = args.slice(keyIndex + 1);
  const options = name === 'SET' ? rest.slice(1).map((word) => word.toUpperCase()) : [];
  const isIncrement = name === 'ZADD' && rest.slice(0, -2).some((word) => /^incr$/i.test(word));
  const action = isIncrement ? 'adjust' : (actions.find(([, pattern]) => pattern.test(name))?.[0] ?? 'opaque');
  // The answer to these commands shows whether they have written. With the option GET, SET answers with the old value
  // instead.
  const isConditional = name.endsWith('NX') || (name === 'SET' && !options.includes('GET'));
  const { selector, values } = splitArguments(name, rest);

  const change: Change = {
    action,
    verb: name,
    target: nameKey(key),
    exactKey: key,
    columns: [],
    selector: [key, ...selector],
    values,
    isCounted: action === 'add' || action === 'remove' || isConditional,
    expires: /EXPIRE|ETEX$/.test(name) || options.some((word) => /^[EP]X(AT)?$/.test(word)),
  };
  const movesElement = /^(B?RPOPLPUSH|B?LMOVE|SMOVE)$/.test(name);
  if (!movesElement) return [change];

  const [destination = ''] = rest;
  return [
    change,
    { ...change, action: 'add', target: nameKey(destination), exactKey: destination, selector: [destination] },
  ];
}

/** Describes a command. `command` is its text from `formatCommand`, and `bytes` begins its RESP message. */
export function describeCommand(command: string, bytes: Buffer, isWrite: IsWrite): StatementEffect {
  const text = toCommandShape(command);
  const [name = '', script = ''] = text.split(' ');
  const args = readWords(bytes, maxWords).slice(1);
  const described = { text, summary: text, commands: [] };
  if (name === 'MULTI') return { ...described, role: 'begin' };
  if (name === 'EXEC' || name === 'DISCARD') return { ...described, role: 'end' };
  if (!isScript(name) && !isWrite(name, args[0] ?? '')) return { ...described, role: 'read' };

  const verb = isScript(name) ? `${name} ${script}` : name;
  const changes = readChanges(name, args).map((change) => ({ ...change, verb }));
  return { ...described, role: 'write', commands: [changes] };
}
