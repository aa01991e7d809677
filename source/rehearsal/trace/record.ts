/** Turns what passes through the relays into traced statements. It keeps none; the listener decides what to keep. */
import type { Change, CommandResult } from '../../systems/contract/relay/effects.ts';
import type { RelayedStatement } from '../../systems/contract/relay/types.ts';
import type { Relay } from '../relay/relay.ts';
import type { TracedChange, TracedStatement } from './types.ts';
import { listTimes, normalizeValues } from './values.ts';

/** `relayed.text` and `bytes` may contain secrets, and `bytes` are valid only during the call. */
export type TraceListener = {
  /** Returns whether to cut the connection before the statement reaches the server. */
  onRequest(statement: TracedStatement, relayed: RelayedStatement, bytes: Buffer): boolean;
  /** Called after `onRequest`. The statement is held back until the promise resolves. */
  findDelay?(statement: TracedStatement): Promise<void> | null;
  /** Called for each part of an answer. Returns whether to lose the answer. A queued command is answered by EXEC. */
  onAnswer(statement: TracedStatement, bytes: Buffer, hasData: boolean): boolean;
  onCopyData?(statement: TracedStatement, bytes: Buffer): void;
  /** Its rows, error or fate have changed. */
  onUpdate?(statement: TracedStatement): void;
};

type Entry = { readonly traced: TracedStatement; readonly commands: readonly (readonly TracedChange[])[] };

function createNumbering(): (item: object) => number {
  const numbers = new WeakMap<object, number>();
  let last = 0;
  return (item) => {
    const number = numbers.get(item) ?? ++last;
    numbers.set(item, number);
    return number;
  };
}

function toTracedChange(change: Change): TracedChange {
  const selector = normalizeValues(change.selector);
  const times = change.action === 'set' ? listTimes(change.values) : [];
  return { ...change, selector, times, values: normalizeValues(change.values), rows: null, fate: 'open' };
}

function applyResults({ traced, commands }: Entry, results: readonly CommandResult[]): void {
  const last = results.at(-1);
  if (last === undefined) return;
  traced.durationMs ??= performance.now() - traced.sentAt;
  traced.rows = last.rows ?? traced.rows;
  traced.error ??= last.error;
  traced.fate = last.fate;

  // A command without a result is still to come, or shares the fate of the one at which the statement ended.
  const unanswered = { rows: null, fate: last.fate === 'committed' ? 'open' : last.fate } as const;
  for (const [index, changes] of commands.entries()) {
    const { rows, fate } = results[index] ?? unanswered;
    for (const change of changes) Object.assign(change, { rows, fate });
  }
}

/** Returns the function that ends the recording. A relay has one recording at a time. */
export function recordStatements(relays: readonly Relay[], listener: TraceListener): () => void {
  const entries = new WeakMap<RelayedStatement, Entry>();
  const numberConnection = createNumbering();
  const numberTransaction = createNumbering();
  let count = 0;

  function begin(relay: Relay, relayed: RelayedStatement, bytes: Buffer): TracedStatement {
    const effect = relay.target.describe(relayed.text, bytes);
    const commands = effect.commands.map((changes) => changes.map(toTracedChange));
    const traced: TracedStatement = {
      number: ++count,
      connection: numberConnection(relayed.connection),
      transaction: numberTransaction(relayed.transaction),
      server: relays.indexOf(relay),
      system: relay.system,
      sentAt: performance.now(),
      role: effect.role,
      text: effect.text,
      summary: effect.summary,
      changes: commands.flat(),
      durationMs: null,
      rows: null,
      error: null,
      fate: 'open',
      cut: null,
    };
    entries.set(relayed, { traced, commands });
    return traced;
  }

  for (const relay of relays) {
    relay.observe({
      shouldCutBefore(relayed, bytes) {
        const traced = begin(relay, relayed, bytes);
        if (listener.onRequest(traced, relayed, bytes)) traced.cut = 'cut-before';
        return traced.cut !== null;
      },
      findDelay(relayed) {
        const traced = entries.get(relayed)?.traced;
        return (traced && listener.findDelay?.(traced)) ?? null;
      },
      shouldLoseAnswer(relayed, bytes, hasData) {
        const traced = entries.get(relayed)?.traced;
        if (traced === undefined || !listener.onAnswer(traced, bytes, hasData)) return false;
        traced.cut = 'answer-lost';
        return true;
      },
      onCopyData(relayed, bytes) {
        const traced = entries.get(relayed)?.traced;
        if (traced !== undefined) listener.onCopyData?.(traced, bytes);
      },
      onProgress(relayed) {
        const entry = entries.get(relayed);
        if (entry === undefined) return;
        applyResults(entry, relayed.results);
        listener.onUpdate?.(entry.traced);
      },
    });
  }
  return () => {
    for (const relay of relays) relay.observe(null);
  };
}
