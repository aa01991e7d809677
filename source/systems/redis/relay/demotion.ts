/**
 * Makes a relayed connection answer as a replica does. Redis has no read-only mode for a single connection.
 * test/rehearsal/relay/true-demotion.integration.test.ts compares the answers with those of a real replica.
 */
import { maxPendingChanges } from '../../contract/relay/messages.ts';
import { type IsWrite, isScript } from './commands.ts';
import { createEndFinder, formatBlob } from './wire.ts';

export const readOnlyText = "READONLY You can't write against a read only replica.";
/** A demoted server sends this to each blocked client, and closes it (src/blocked.c, disconnectAllBlockedClients). */
export const unblockedAnswer =
  '-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n';
const replicaRole = `*5\r\n${formatBlob('slave')}${formatBlob('127.0.0.1')}:0\r\n${formatBlob('connected')}:0\r\n`;

/** Gets the beginning of the server's answer, and returns what the client gets in its place. */
export type ChangeAnswer = (answer: string) => string;

export type DemotedCommand = {
  /** What the server gets in place of the command's beginning or, if it is refused, of the whole command. */
  readonly head: Buffer;
  readonly isRefused: boolean;
  readonly changeAnswer: ChangeAnswer;
};

/** The server gets a harmless substitute, which keeps the answers in order. The client gets `error` as its answer. */
function refuse(error: string, substitute = 'PING'): DemotedCommand {
  return { head: Buffer.from(`*1\r\n${formatBlob(substitute)}`), isRefused: true, changeAnswer: () => `-${error}\r\n` };
}

/** The commands since MULTI. `changes` says how to rewrite their answers, by their position in the answer to EXEC. */
type Queue = { length: number; hasWrite: boolean; hasRefusal: boolean; readonly changes: Map<number, ChangeAnswer> };

/** Follows one connection's commands. While `isActive` is set, it changes them as a demotion to a replica would. */
export class RedisDemotion {
  isActive = false;
  readonly #isWrite: IsWrite;
  #queue: Queue | null = null;

  constructor(isWrite: IsWrite) {
    this.#isWrite = isWrite;
  }

  /**
   * Call it for every command, because a transaction may span either end of a demotion. `head` is the beginning of the
   * command, and `words` has its name and first arguments. Null means no change.
   */
  changeCommand(head: Buffer, name: string, words: readonly string[]): DemotedCommand | null {
    const queue = this.#queue;
    if (name === 'MULTI') this.#queue ??= { length: 0, hasWrite: false, hasRefusal: false, changes: new Map() };
    if (name === 'EXEC' || name === 'DISCARD' || name === 'RESET') this.#queue = null;
    if (name === 'EXEC' && queue !== null) return this.#changeExec(head, queue);
    if (!this.isActive && queue === null) return null;

    const isWrite = this.#isWrite(name, words[1] ?? '') || declaresWrites(name, words[1] ?? '');
    const demoted = this.isActive ? demoteCommand(head, words[0] ?? '', isWrite) : null;
    // The server does not queue these two.
    if (queue === null || name === 'MULTI' || name === 'WATCH') return demoted;

    queue.hasWrite ||= isWrite;
    queue.hasRefusal ||= demoted?.isRefused === true;
    if (demoted !== null && queue.length < maxPendingChanges) queue.changes.set(queue.length, demoted.changeAnswer);
    queue.length++;
    return demoted;
  }

  /** Aborts a transaction with a refused command, or with a write that was queued before the demotion. */
  #changeExec(head: Buffer, { hasWrite, hasRefusal, changes }: Queue): DemotedCommand | null {
    if (hasRefusal) return refuse('EXECABORT Transaction discarded because of previous errors.', 'DISCARD');
    if (hasWrite && this.isActive)
      return refuse(`EXECABORT Transaction discarded because of: ${readOnlyText}`, 'DISCARD');
    if (changes.size === 0) return null;
    return { head, isRefused: false, changeAnswer: (answer) => changeElements(answer, changes) };
  }
}

/** A script that begins with `#!` counts as a write, unless that line has the flag `no-writes`. */
const declaresWrites = (name: string, script: string): boolean => name === 'EVAL' && /^#!(?!.*no-writes)/.test(script);

function demoteCommand(head: Buffer, typedName: string, isWrite: boolean): DemotedCommand | null {
  const name = typedName.toUpperCase();
  if (isWrite) return refuse(readOnlyText);
  if (name === 'WAIT') return refuse('ERR WAIT cannot be used with replica instances.');
  if (isScript(name)) {
    // With the read-only variant, such as EVAL_RO, the server decides whether the script writes.
    const original = head.toString('latin1');
    const isInlineCommand = !original.startsWith('*');
    if (isInlineCommand) return refuse(readOnlyText);
    const renamed = original.replace(formatBlob(typedName), () => formatBlob(`${name}_RO`));
    return { head: Buffer.from(renamed, 'latin1'), isRefused: false, changeAnswer: changeScriptError };
  }
  const changeAnswer = roleChanges.get(name);
  return changeAnswer === undefined ? null : { head, isRefused: false, changeAnswer };
}

/** Turns the error of a script's read-only variant into the one that a replica gives. */
function changeScriptError(answer: string): string {
  if (!answer.startsWith('-')) return answer;
  // The server has refused the variant itself: the script declares writes, or the server is older than Redis 7.
  if (/(eval|evalsha|fcall|\*)_ro\b/i.test(answer)) return `-${readOnlyText}\r\n`;
  return answer.replace(/(ERR )?Write commands are not allowed from read-only scripts\.?/, readOnlyText);
}

const roleChanges = new Map<string, ChangeAnswer>([
  ['ROLE', (answer) => (answer.startsWith('*') ? replicaRole : answer)],
  ['HELLO', (answer) => answer.replace(formatBlob('master'), () => formatBlob('replica'))],
  ['INFO', changeInfo],
]);

/** "slave" is one byte shorter than "master", so the length at the start of the answer shrinks by 1. */
function changeInfo(answer: string): string {
  if (!answer.includes('\nrole:master')) return answer;
  return answer.replace('\nrole:master', '\nrole:slave').replace(/\d+/, (length) => String(Number(length) - 1));
}

/** Rewrites single elements in the answer to EXEC. */
function changeElements(answer: string, changes: Queue['changes']): string {
  if (!answer.startsWith('*')) return answer;
  const bytes = Buffer.from(answer, 'latin1');
  const findEnd = createEndFinder('answers');
  let start = answer.indexOf('\n') + 1;
  let changed = answer.slice(0, start);
  for (let index = 0; ; index++) {
    const end = findEnd(bytes, start);
    if (end < 0) return changed + answer.slice(start);
    const element = answer.slice(start, end);
    changed += changes.get(index)?.(element) ?? element;
    start = end;
  }
}
