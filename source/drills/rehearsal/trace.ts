/**
 * Decides, while statements pass, which of them one write has caused. The same rules apply while learning and while
 * cutting, so a *trigger*, such as "the second COMMIT that this write causes", means the same moment in both.
 */
import type { CutKind } from '../../systems/kit/drills/rehearsal-types.ts';
import type { RelayedStatement, StatementObserver, StatementShape } from '../../systems/kit/relay/types.ts';
import type { Relay } from '../relay/relay.ts';

/** The keys of the statements that were seen in some period, and of those among them that found or changed data. */
export type Traffic = { readonly keys: ReadonlySet<string>; readonly keysWithData: ReadonlySet<string> };

export type TracedStatement = {
  readonly relay: Relay;
  readonly shape: StatementShape;
  readonly key: string;
  readonly triggers: Partial<Record<CutKind, string>>;
  mentionsId: boolean;
  hasData: boolean;
  /** False for a blocking command that is still waiting for the next job. */
  isComplete: boolean;
  isAfterResponse: boolean;
};

const maxTracedStatements = 2_000;

/** Gives each statement a record, and passes that to the handlers. Returns the function that ends the observation. */
function observeRelays(
  relays: readonly Relay[],
  onRequest: (traced: TracedStatement, ...event: Parameters<StatementObserver['shouldCutBefore']>) => boolean,
  onAnswer: (traced: TracedStatement, ...event: Parameters<StatementObserver['shouldLoseAnswer']>) => boolean,
): () => void {
  const records = new WeakMap<RelayedStatement, TracedStatement>();
  function findRecord(relay: Relay, statement: RelayedStatement, bytes: Buffer = Buffer.alloc(0)): TracedStatement {
    const known = records.get(statement);
    if (known !== undefined) return known;
    const { text, role } = relay.target.describe(statement.text, bytes);
    const shape: StatementShape = { text, effect: role === 'begin' || role === 'write' ? role : 'other' };
    const key = `${relays.indexOf(relay)} ${shape.text}`;
    const unknown = { mentionsId: false, hasData: false, isAfterResponse: false };
    const record = { relay, shape, key, triggers: {}, isComplete: statement.isQueued, ...unknown };
    records.set(statement, record);
    return record;
  }

  for (const relay of relays) {
    relay.observe({
      shouldCutBefore: (statement, bytes) => onRequest(findRecord(relay, statement, bytes), statement, bytes),
      shouldLoseAnswer: (statement, ...answer) => onAnswer(findRecord(relay, statement), statement, ...answer),
    });
  }
  return () => {
    for (const relay of relays) relay.observe(null);
  };
}

export async function recordTraffic(relays: readonly Relay[], during: () => Promise<unknown>): Promise<Traffic> {
  const keys = new Set<string>();
  const keysWithData = new Set<string>();
  function note({ key }: TracedStatement, _statement: RelayedStatement, _bytes: Buffer, hasData = false): false {
    if (keys.size >= maxTracedStatements) return false;
    keys.add(key);
    if (hasData) keysWithData.add(key);
    return false;
  }

  const stop = observeRelays(relays, note, note);
  await during().finally(stop);
  return { keys, keysWithData };
}

/** Drivers send a UUID as text, without its hyphens, or as 16 bytes. */
function createIdSearch(id: string): (bytes: Buffer) => boolean {
  const hex = id.replaceAll('-', '');
  const forms = [Buffer.from(id), Buffer.from(hex), Buffer.from(hex, 'hex')];
  return (bytes) => forms.some((form) => bytes.includes(form));
}

type TraceOptions = {
  /** What the application sends when it is left alone. */
  readonly background: Traffic;
  readonly relays: readonly Relay[];
  readonly id: string;
  readonly idPrefix: string;
  /** The trigger at which to cut the connection. */
  readonly cutAt?: string;
};

/** It cannot tell a read of the id from the write, so the caller must keep the two apart in time. */
export class WriteTrace {
  readonly statements = new Set<TracedStatement>();
  readonly stop: () => void;
  /** The caller sets it when the application has answered the write. */
  hasResponse = false;
  hasCut = false;
  hasSentIdAfterCut = false;
  lastActivityAt = performance.now();
  readonly #options: TraceOptions;
  readonly #hasId: (bytes: Buffer) => boolean;
  readonly #hasAnyId: (bytes: Buffer) => boolean;
  readonly #transactions = new WeakSet<object>();
  readonly #foreign = new WeakSet<TracedStatement>();
  readonly #counts = new Map<string, number>();

  constructor(options: TraceOptions) {
    this.#options = options;
    this.#hasId = createIdSearch(options.id);
    this.#hasAnyId = createIdSearch(options.idPrefix);
    this.stop = observeRelays(options.relays, this.#onRequest.bind(this), this.#onAnswer.bind(this));
  }

  #onRequest(traced: TracedStatement, { text, transaction }: RelayedStatement, bytes: Buffer): boolean {
    const { background } = this.#options;
    // The bytes of a prepared statement are only its parameters.
    traced.mentionsId = this.#hasId(bytes) || this.#hasId(Buffer.from(text));
    this.hasSentIdAfterCut ||= this.hasCut && traced.mentionsId;
    const isInOwnTransaction = this.#transactions.has(transaction);
    const isForEarlierWrite = !traced.mentionsId && this.#hasAnyId(bytes);
    if (!isInOwnTransaction && isForEarlierWrite) {
      this.#foreign.add(traced);
      return false;
    }

    const isCaused = isInOwnTransaction || traced.mentionsId || !background.keys.has(traced.key);
    // Nothing but its time tells a request's BEGIN from a poller's, so it says nothing about what follows.
    const isBegin = traced.shape.effect === 'begin';
    if (isCaused && !isBegin) this.#transactions.add(transaction);
    if (!isCaused && !(isBegin && !this.hasResponse)) return false;
    return this.#reach(traced, 'cut-before', 'request');
  }

  #onAnswer(traced: TracedStatement, { transaction }: RelayedStatement, bytes: Buffer, hasData: boolean): boolean {
    if (this.#foreign.has(traced)) return false;
    const isCaused = traced.triggers['cut-before'] !== undefined;
    const isFirstPart = !traced.isComplete;
    traced.isComplete = true;
    if (isCaused && isFirstPart && this.#reach(traced, 'answer-lost', 'answer')) return true;
    if (!hasData || traced.hasData || traced.mentionsId) return false;

    // A poll or a blocking command belongs to the write if it returns the job. Only that answer is worth losing.
    traced.mentionsId = this.#hasId(bytes);
    const isUsual = this.#options.background.keysWithData.has(traced.key);
    if (!traced.mentionsId && (isUsual || this.#hasAnyId(bytes))) return false;
    traced.hasData = true;
    this.#transactions.add(transaction);
    return this.#reach(traced, 'answer-lost', 'data');
  }

  /** Returns whether to cut here. */
  #reach(traced: TracedStatement, kind: CutKind, moment: 'request' | 'answer' | 'data'): boolean {
    if (this.statements.size >= maxTracedStatements) return false;
    // A statement with the id is counted apart, so that one without it cannot take its turn.
    const event = `${moment} ${traced.mentionsId} ${traced.key}`;
    const count = (this.#counts.get(event) ?? 0) + 1;
    this.#counts.set(event, count);
    traced.triggers[kind] = `${count} ${event}`;
    traced.isAfterResponse = this.hasResponse;
    this.statements.add(traced);
    this.lastActivityAt = performance.now();

    const isDue = traced.triggers[kind] === this.#options.cutAt;
    this.hasCut ||= isDue;
    return isDue;
  }
}
