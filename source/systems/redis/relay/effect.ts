/** Describes one execution of a Redis command (redis.io/docs/latest/commands). */
import type { Change, ChangeAction, StatementEffect } from '../../contract/relay/effects.ts';
import { type IsWrite, isScript, nameKey, toCommandShape } from './commands.ts';
import { readWords } from './wire.ts';

const maxWords = 64;

/** The first match counts. Any other write, such as that of a module, is opaque. */
const actions: readonly (readonly [ChangeAction, RegExp])[] = [
  ['add', /^([LR]PUSHX?|LINSERT|XADD|SADD)$/],
  ['adjust', /^([HZ]?(INCR|DECR)\w*|APPEND)$/],
  ['remove', /^([HX]?DEL|UNLINK|GETDEL|B?[LRSZ]M?(POP|MOVE)\w*|[LSZ]REM\w*|XACK|XREADGROUP)$/],
  ['set', /^([HLMP]?SET\w*|HMSET|GET(SET|EX)|P?EXPIRE(AT)?|PERSIST|[LX]TRIM|(Z|PF|GEO)ADD|\w+STORE|RENAME\w*)$/],
];

function findKeyIndex(name: string, args: readonly string[]): number {
  if (name === 'XREADGROUP') return args.findIndex((word) => word.toUpperCase() === 'STREAMS') + 1;
  if (isScript(name) || /^B[LZ]MPOP$/.test(name)) return 2;
  return /^[LZ]MPOP$/.test(name) ? 1 : 0;
}

/** Separates what chooses a field or a member from what is stored in it. */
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
  const hasKey = !isScript(name) || args[1] !== '0';
  const key = hasKey ? (args[keyIndex] ?? '') : '';
  const rest = args.slice(keyIndex + 1);
  const options = name === 'SET' ? rest.slice(1).map((word) => word.toUpperCase()) : [];
  const isIncrement = name === 'ZADD' && rest.slice(0, -2).some((word) => /^incr$/i.test(word));
  const action = isIncrement ? 'adjust' : (actions.find(([, pattern]) => pattern.test(name))?.[0] ?? 'opaque');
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
  if (!/^(B?RPOPLPUSH|B?LMOVE|SMOVE)$/.test(name)) return [change];
  const [destination = ''] = rest;
  return [
    change,
    { ...change, action: 'add', target: nameKey(destination), exactKey: destination, selector: [destination] },
  ];
}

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
