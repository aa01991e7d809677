/** Quotes other programs in a finding. Each quote is kept as data too, so that no code takes the shown line apart. */
import type { Finding, Quote } from '../base/finding.ts';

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
