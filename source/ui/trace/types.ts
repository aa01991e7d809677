import type { AttachRequest } from '../../keys/types.ts';
import type { AttachPlan, LiveStatement } from '../../rehearsal/attach/types.ts';

/** The dialog that confirms a trace, a client fault or a rehearsal. `plan` and `refusal` are null during planning. */
export type AttachDialog = {
  readonly kind: 'attach';
  readonly request: AttachRequest;
  readonly plan: AttachPlan | null;
  readonly refusal: string | null;
  readonly top: number;
};

/** `selected` identifies the selected row by the number of one of its statements. Null follows the newest row. */
export type TraceListLayer = { readonly kind: 'trace'; readonly selected: number | null; readonly filter: string };

export type TraceDetailLayer = {
  readonly kind: 'trace-row';
  readonly row: TraceRow;
  /** The redacted text of the row's latest statement. */
  readonly text: string;
  /** The statement's query plan, or a message in its place; empty unless the user has asked for it. */
  readonly plan: string;
  readonly top: number;
};

export type TraceLayer =
  | AttachDialog
  | TraceListLayer
  | TraceDetailLayer
  | { readonly kind: 'trace-cut'; readonly top: number }
  | { readonly kind: 'rehearsal'; readonly top: number };

/** A row of the trace: one statement, or several executions (runs) of the same statement. */
export type TraceRow = {
  readonly runs: readonly LiveStatement[];
  readonly latest: LiveStatement;
  /** The row's place in its transaction. */
  readonly position: 'only' | 'first' | 'middle' | 'last';
  /** True if the client was idle before this row, which therefore probably begins a request. */
  readonly isAfterPause: boolean;
};

export type TraceLayout = { readonly rows: readonly TraceRow[]; readonly selectedIndex: number };
