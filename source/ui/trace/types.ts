import type { AttachRequest } from '../../keys/types.ts';
import type { AttachPlan, LiveStatement } from '../../rehearsal/attach/types.ts';

/** Confirms attaching, a fault or a rehearsal. `plan` and `refusal` are both null while it is being planned. */
export type AttachDialog = {
  readonly kind: 'attach';
  readonly request: AttachRequest;
  readonly plan: AttachPlan | null;
  readonly refusal: string | null;
  readonly top: number;
};

/** `selected` is the number of a statement in the selected row, or null to follow the newest. */
export type TraceListLayer = { readonly kind: 'trace'; readonly selected: number | null; readonly filter: string };

export type TraceDetailLayer = {
  readonly kind: 'trace-row';
  readonly row: TraceRow;
  /** The redacted text of its latest run. */
  readonly text: string;
  readonly plan: string;
  readonly top: number;
};

export type TraceLayer =
  | AttachDialog
  | TraceListLayer
  | TraceDetailLayer
  | { readonly kind: 'trace-cut'; readonly top: number }
  | { readonly kind: 'rehearsal'; readonly top: number };

/** One statement, or its repeats. */
export type TraceRow = {
  readonly runs: readonly LiveStatement[];
  readonly latest: LiveStatement;
  /** Its place in its transaction. */
  readonly position: 'only' | 'first' | 'middle' | 'last';
  /** The client was quiet before it, so it probably begins a request. */
  readonly isAfterPause: boolean;
};

export type TraceLayout = { readonly rows: readonly TraceRow[]; readonly selectedIndex: number };
