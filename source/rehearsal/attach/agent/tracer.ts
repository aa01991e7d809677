/**
 * Runs during a trace in the agent, the part of paws-top in the client's network namespace. It relays the client's
 * connections, makes the cut or the fault that the user has armed, and keeps the statements until paws-top fetches
 * them. An *armed* cut waits for the next run of one statement, and happens only once.
 */
import { redactSql } from '../../../base/redact/sql.ts';
import type { CutKind, RelayFault } from '../../../model/drills/rehearsal.ts';
import { maxStatementLength } from '../../../systems/contract/relay/messages.ts';
import type { HeldRelayFault } from '../../relay/relay.ts';
import { recordStatements } from '../../trace/record.ts';
import type { TracedStatement } from '../../trace/types.ts';
import { maxBatchStatements, type ProtocolFacts } from '../agent-types.ts';
import { type AttachedRelays, createAttachedRelays } from '../relays.ts';
import type { ArmedCut, LiveStatement, TraceBatch } from '../types.ts';
import type { SocketPair } from './entrance.ts';

/** Beyond these, new statements are relayed and counted, but not kept. */
export const maxWaitingStatements = 20_000;
const maxWaitingCharacters = 8_000_000;

type Details = {
  readonly pair: SocketPair;
  readonly sql: string | null;
  /** The statement's share of `maxWaitingCharacters`. */
  readonly characters: number;
  /** An earlier batch has included the statement, so a later one reports it as an update. */
  wasTaken: boolean;
};

function countCharacters({ text, changes }: TracedStatement, source: string): number {
  const values = changes.flatMap((change) => [...change.selector, ...change.values]);
  return values.reduce((sum, value) => sum + value.length, text.length + source.length);
}

export class Tracer {
  readonly #relays: AttachedRelays;
  readonly #pairsBySession = new WeakMap<object, SocketPair>();
  readonly #details = new WeakMap<TracedStatement, Details>();
  readonly #waiting = new Map<TracedStatement, Details>();
  #waitingCharacters = 0;
  #skipped = 0;
  #armed: ArmedCut | null = null;
  /** The transactions that have run the statement which the armed cut must follow (`ArmedCut.after`). */
  #eligibleTransactions = new WeakSet<object>();
  /** The statement whose answer is to be lost. For a queued command, that is the answer to EXEC. */
  #toLose: { readonly statement: TracedStatement; readonly isQueued: boolean } | null = null;
  #held: { readonly fault: RelayFault; readonly onRelays: readonly HeldRelayFault[] } | null = null;

  constructor(facts: ProtocolFacts) {
    this.#relays = createAttachedRelays(facts, []);
    recordStatements(this.#relays.all, {
      onRequest: (statement, { connection, text, isQueued, transaction }) => {
        const kind = this.#findArmedKind(statement, transaction);
        this.#remember(statement, connection, text);
        const isAwaitingAnswer = this.#toLose?.statement.fate === 'open';
        if (kind === 'answer-lost' && !isAwaitingAnswer) this.#toLose = { statement, isQueued };
        return this.#disarmIfHit(kind === 'cut-before');
      },
      onAnswer: (statement) => {
        const toLose = this.#toLose;
        const endsQueue = toLose?.isQueued === true && toLose.statement.transaction === statement.transaction;
        return this.#disarmIfHit(toLose?.statement === statement || endsQueue);
      },
      onUpdate: (statement) => this.#enqueue(statement),
    });
  }

  accept(pair: SocketPair): void {
    this.#relays.accept(pair.route.system, pair, (session) => this.#pairsBySession.set(session, pair));
  }

  closeWhenIdle(): void {
    this.#relays.closeWhenIdle();
  }

  armCut(cut: ArmedCut | null): void {
    this.#armed = cut;
    this.#eligibleTransactions = new WeakSet();
    this.#toLose = null;
  }

  setFault(fault: RelayFault | null): void {
    for (const held of this.#held?.onRelays ?? []) held.release();
    this.#held = fault && { fault, onRelays: this.#relays.all.map((relay) => relay.hold(fault)) };
  }

  takeBatch(): TraceBatch {
    const statements: LiveStatement[] = [];
    for (const [statement, details] of this.#waiting) {
      const { pair, sql, characters, wasTaken } = details;
      details.wasTaken = true;
      const sentAt = performance.timeOrigin + statement.sentAt;
      const redacted = sql && redactSql(sql, Buffer.byteLength(sql) >= maxStatementLength);
      statements.push({
        ...statement,
        ...pair.login,
        member: pair.route.member,
        sentAt,
        sql: redacted,
        isUpdate: wasTaken,
      });
      this.#waiting.delete(statement);
      this.#waitingCharacters -= characters;
      if (statements.length === maxBatchStatements) break;
    }
    const skipped = this.#skipped;
    this.#skipped = 0;
    return { statements, skipped, armed: this.#armed, fault: this.#held?.fault ?? null };
  }

  #findArmedKind({ system, text }: TracedStatement, transaction: object): CutKind | null {
    if (this.#armed?.system !== system) return null;
    const { kind, shape, after } = this.#armed;
    const isEligible = after === undefined || this.#eligibleTransactions.has(transaction);
    if (text === after) this.#eligibleTransactions.add(transaction);
    return isEligible && text === shape ? kind : null;
  }

  /** Returns `isHit`, which `onRequest` and `onAnswer` pass on to make the relay cut the connection. */
  #disarmIfHit(isHit: boolean): boolean {
    if (isHit) this.armCut(null);
    return isHit;
  }

  #remember(statement: TracedStatement, session: object, text: string): void {
    const pair = this.#pairsBySession.get(session);
    if (pair === undefined) return;
    if (this.#waiting.size >= maxWaitingStatements || this.#waitingCharacters >= maxWaitingCharacters) {
      this.#skipped++;
      return;
    }
    // The full text is kept only for SQL, which alone has a query plan to show. A Redis connection has no `database`.
    const sql = pair.login.database === null ? null : text;
    this.#details.set(statement, { pair, sql, characters: countCharacters(statement, text), wasTaken: false });
  }

  #enqueue(statement: TracedStatement): void {
    const details = this.#details.get(statement);
    if (details === undefined || this.#waiting.has(statement)) return;
    this.#waiting.set(statement, details);
    this.#waitingCharacters += details.characters;
  }
}
