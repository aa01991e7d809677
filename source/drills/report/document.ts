/**
 * The document of a report: what it says, and in which order. Its texts are plain and untrusted, and each printer
 * escapes them for its own format.
 */
import type { WriteHistogram } from '../../model/drills/ledger.ts';
import type { DowntimePrediction, DrillReport, DrillVerdict, RecoveryPhases } from '../../model/drills/report.ts';
import type { Spans } from '../../text/spans.ts';

/** The formats differ in their room, so the screen gets the least detail, and HTML the most. */
export type ReportFormat = 'screen' | 'terminal' | 'markdown' | 'html';

/** `warning` marks what is unexpected, but does not change the verdict. */
export type Mark = DrillVerdict | 'warning';

/** A labelled line. With an empty label, it continues the fact before it. One without a mark only informs. */
export type Fact = { readonly label: string; readonly text: string; readonly mark?: Mark | undefined };

export const toFact = ([label, text]: readonly [string, string]): Fact => ({ label, text });

/** Labels only the first of the texts. */
export const labelOnce = (label: string, texts: readonly string[]): Fact[] =>
  texts.map((text, index) => ({ label: index === 0 ? label : '', text }));

export const formatFact = ({ label, text }: Fact): string => (label === '' ? text : `${label}: ${text}`);

export type Headline = {
  readonly kind: 'headline';
  readonly verdict: DrillVerdict;
  /** What was run, such as a drill's id. Empty if the details take its place. */
  readonly name: string;
  /** Replaces `name` in a file, whose reader has not seen the command. */
  readonly title?: string | undefined;
  readonly details: readonly string[];
};

/** A `figure` is aligned to the right. Only the last column can be a `note`, which is shortened to fit. */
export type TableColumn = { readonly title: string; readonly kind: 'text' | 'figure' | 'note' };

export const columnsOf = (kind: TableColumn['kind'], ...titles: readonly string[]): TableColumn[] =>
  titles.map((title) => ({ title, kind }));

export type TableCell = { readonly text: string; readonly mark?: Mark | undefined };

export const cellsOf = (...texts: readonly string[]): TableCell[] => texts.map((text) => ({ text }));

/** Each run's value of one time, and its predicted range, on a scale from 0 to `scaleMs`. */
export type StripPlot = {
  readonly valuesMs: readonly number[];
  readonly scaleMs: number;
  readonly predicted: Pick<DowntimePrediction, 'minMs' | 'maxMs'> | undefined;
};

export type TableRow = {
  readonly cells: readonly TableCell[];
  readonly mark?: Mark;
  /** The number of the run that the row is about, from 1. HTML links to it. */
  readonly run?: number;
  /** Only HTML draws it. */
  readonly plot?: StripPlot | undefined;
};

export type Table = {
  readonly kind: 'table';
  readonly columns: readonly TableColumn[];
  readonly rows: readonly TableRow[];
  /** The terminal drops no column to make the table narrower than this. */
  readonly minWidth?: number;
};

/** One row of a chart: the outcomes of a client's requests over time. Times are relative to the fault. */
export type Lane = {
  readonly name: string;
  readonly lane: WriteHistogram;
  readonly phases?: RecoveryPhases | undefined;
  readonly predicted?: DowntimePrediction;
  readonly outage?: { readonly startMs: number; readonly durationMs: number } | undefined;
  /** When the lane's connection was closed. */
  readonly closedMs?: number | undefined;
};

export type Chart = {
  readonly kind: 'chart';
  readonly lanes: readonly Lane[];
  readonly isInjected: boolean;
  readonly healedMs: number | null;
};

export type Timeline = { readonly kind: 'timeline'; readonly events: DrillReport['timeline'] };

export type Block =
  | Headline
  | { readonly kind: 'heading'; readonly title: string; readonly details: readonly string[] }
  | { readonly kind: 'paragraph'; readonly text: string; readonly mark?: Mark }
  | { readonly kind: 'facts'; readonly facts: readonly Fact[] }
  | { readonly kind: 'list'; readonly items: readonly string[] }
  | Table
  /** A shell command to copy, which no printer may break or shorten. */
  | { readonly kind: 'command'; readonly label: string; readonly text: string }
  /** Another program's output. */
  | { readonly kind: 'output'; readonly lines: readonly string[] }
  | { readonly kind: 'diagram'; readonly lines: readonly Spans[] }
  | Chart
  | Timeline;

export type Section = readonly Block[];
export type ReportDocument = readonly Section[];

function isEmpty(block: Block): boolean {
  switch (block.kind) {
    case 'headline':
    case 'heading':
      return false;
    case 'paragraph':
    case 'command':
      return block.text === '';
    case 'facts':
      return block.facts.length === 0;
    case 'list':
      return block.items.length === 0;
    case 'table':
      return block.rows.length === 0;
    case 'output':
    case 'diagram':
      return block.lines.length === 0;
    case 'chart':
      return block.lanes.every(({ lane }) => lane.acked.length === 0);
    case 'timeline':
      return block.events.length === 0;
  }
}

/** Leaves out the blocks and sections that have nothing to say. */
export const createDocument = (sections: readonly Section[]): ReportDocument =>
  sections.map((blocks) => blocks.filter((block) => !isEmpty(block))).filter((blocks) => blocks.length > 0);
