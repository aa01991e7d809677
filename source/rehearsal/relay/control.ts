/**
 * Carries out the instructions that `paws-top relay` reads from its input, with which a test injects faults and cuts.
 */
import { StackError } from '../../base/errors.ts';
import { type CutKind, relayFaults } from '../../model/drills/rehearsal.ts';
import type { RelayedStatement } from '../../systems/contract/relay/types.ts';
import type { HeldRelayFault, Relay } from './relay.ts';

/**
 * The answer to each instruction. `cuts` counts the cuts so far, `isArmed` says that one is waiting for its statement,
 * and `lastCut` is the statement that was cut last, without its values.
 */
type RelayStatus = Readonly<{ fault: string | null; isArmed: boolean; cuts: number; lastCut: string | null }>;

const usage = `use hold ${relayFaults.join('|')}, release, lose-answer TEXT, cut-before TEXT or status`;
const normalize = (text: string): string => text.toLowerCase().replace(/\s+/g, ' ');

/** Matches only whole words, so that COMMIT finds neither READ COMMITTED nor the column commit_id. */
function containsWords(statement: string, text: string): boolean {
  const isInWord = (at: number): boolean => at > 0 && /^\w\w$/.test(statement.slice(at - 1, at + 1));
  for (let at = statement.indexOf(text); at >= 0; at = statement.indexOf(text, at + 1)) {
    if (!isInWord(at) && !isInWord(at + text.length)) return true;
  }
  return false;
}

/** Returns a function that carries out one line. It throws StackError. */
export function createRelayControl(relays: readonly Relay[]): (line: string) => RelayStatus {
  let held: { readonly fault: string; readonly onRelays: readonly HeldRelayFault[] } | null = null;
  /** `transaction` is that of a queued command that has matched, because its real answer comes at the transaction's end. */
  let armed: { readonly kind: CutKind; readonly text: string; transaction?: object } | null = null;
  let cuts = 0;
  let lastCut: string | null = null;

  /** Returns whether the armed cut applies to this statement at this moment, and disarms it if so. */
  function fireArmedCut({ target }: Relay, kind: CutKind, statement: RelayedStatement): boolean {
    if (armed === null) return false;
    const isMatch = containsWords(normalize(statement.text), armed.text) || statement.transaction === armed.transaction;
    if (isMatch && statement.isQueued) armed.transaction = statement.transaction;
    if (!isMatch || armed.kind !== kind) return false;
    armed = null;
    cuts++;
    lastCut = target.describe(statement.text, Buffer.alloc(0)).text;
    return true;
  }

  function hold(name: string): void {
    const fault = relayFaults.find((known) => known === name);
    if (fault === undefined) throw new StackError('usage.invalid-value', `unknown fault: ${usage}`);
    if (held !== null) throw new StackError('precondition.busy', `the ${held.fault} is still held; release it first`);
    held = { fault, onRelays: relays.map((relay) => relay.hold(fault)) };
  }

  function release(): void {
    for (const fault of held?.onRelays ?? []) fault.release();
    held = null;
  }

  for (const relay of relays) {
    relay.observe({
      shouldCutBefore: (statement) => fireArmedCut(relay, 'cut-before', statement),
      shouldLoseAnswer: (statement) => fireArmedCut(relay, 'answer-lost', statement),
    });
  }

  return (line) => {
    const [instruction, ...words] = normalize(line).trim().split(' ');
    const text = words.join(' ');
    if (instruction === 'hold') hold(text);
    else if (instruction === 'release') release();
    else if (instruction === 'lose-answer') armed = { kind: 'answer-lost', text };
    else if (instruction === 'cut-before') armed = { kind: 'cut-before', text };
    else if (instruction !== 'status') throw new StackError('usage.invalid-value', `unknown instruction: ${usage}`);
    return { fault: held?.fault ?? null, isArmed: armed !== null, cuts, lastCut };
  };
}
