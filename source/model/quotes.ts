/** Quotes other programs in a finding. Each quote is kept as data too, so that no code takes the shown line apart. */
import { type Finding, type Quote, type WithWholeError, wholeError } from '../base/finding.ts';

export type { Quote } from '../base/finding.ts';

/** `logged` is for a line that has not recurred, and `answers` for an error that no log has. */
export const formatQuote = ({ author, text }: Quote, verb: 'logs' | 'logged' | 'answers' = 'logs'): string =>
  `${author} ${verb}: ${text}`;

export type Citation = Required<Pick<Finding, 'evidence' | 'quotes'>>;

/** Returns the fields of a finding whose evidence is these log lines. */
export const cite = (...quotes: readonly Quote[]): Citation => ({
  evidence: quotes.map((quote) => formatQuote(quote)),
  quotes,
});

/** Returns what a line of a finding's evidence or context quotes; undefined if the line is in our own words. */
export const findQuoteIn = (line: string | undefined, { quotes }: Pick<Finding, 'quotes'>): Quote | undefined =>
  quotes?.find(({ author, text }) => line?.endsWith(text) && line.includes(author));

/** Returns the property that keeps an error's whole text, unless that says no more than the stored `text`. */
export const keepWhole = (text: string, whole: string | undefined): WithWholeError =>
  whole === undefined || whole === text ? {} : { [wholeError]: whole };

/** Returns a line of a finding's evidence or context for the user's own terminal. It may have line breaks. */
export function showWhole(line: string, finding: Pick<Finding, 'quotes'>): string {
  const quote = findQuoteIn(line, finding);
  const whole = quote?.[wholeError];
  return quote === undefined || whole === undefined ? line : line.slice(0, line.length - quote.text.length) + whole;
}
