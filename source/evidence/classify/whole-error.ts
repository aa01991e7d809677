import { clip, sanitizeLine } from '../../base/format.ts';
import { mentionsSecret } from '../../base/redact/secret-words.ts';

/** Lines are cut at 2,000 characters when they are read. A secret that was cut there is not recognised, and must not show. */
const maxLineColumns = 1_500;
/** PostgreSQL lists every column, without names, whatever the statement touched (execMain.c, ExecBuildSlotValueDescription). */
const wholeRow = /(?<=row contains \().*/;
/** The values in `Key (token)=(…)`, and in Redis's echo of an unknown command. */
const rowValues = /(?<=\)=\(|with args beginning with: ).*/;
/** A quoted value at the end of a message, or the SQL at which the parser has stopped. */
const quotedValue = /(?<=\w: |at or near )".*/;

/**
 * Prepares the lines of an error for the user's own terminal. Only secrets are masked. Nothing shows which of its
 * values is one, so all are masked if the error or its `statement` mentions a secret. A whole row always is.
 */
export function formatWholeError(lines: readonly string[], redact: (text: string) => string, statement = ''): string {
  const isSecret = mentionsSecret(statement) || lines.some(mentionsSecret);
  return lines
    .map((line) => redact(sanitizeLine(line)).replace(/ {2,}/g, ' ').replace(wholeRow, '…'))
    .map((line) => clip(isSecret ? line.replace(rowValues, '…').replace(quotedValue, '"…"') : line, maxLineColumns))
    .join('\n');
}
