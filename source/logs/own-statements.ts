/** Hides paws-top's own monitoring statements in the log of a PostgreSQL server that logs every statement. */
import { ownStatementTag } from '../systems/clients/own-statements.ts';
import type { LogLine, LogSink, LogTimestamp } from './types.ts';

/** The byte `*`. A line without it cannot have `ownStatementTag`, the SQL comment that marks our own statements. */
const asterisk = 0x2a;
/** How much of a line is searched for the tag. It is enough for log_line_prefix and a duration. */
const inspectedBytes = 400;
/**
 * Matches what PostgreSQL logs before a successful statement (postgres.c), such as `… LOG:  statement: ` or `… LOG:
 * duration: 0.2 ms  execute s1: `. A failed statement is logged with `STATEMENT:`, and stays visible.
 */
const statementPrefix =
  /^(?:(?!: {2}).)*LOG: {2}(?:\w{5}: )?(?:duration: \S+ ms {2})?(?:statement|(?:parse|bind|execute) [^:]+): $/;

/** Matches a later line of a message, which begins with a tab (elog.c, append_with_tabs), or its parameter list. */
const continuation = /^\t|DETAIL: {2}[Pp]arameters: /;

function beginsOwnStatement(text: string): boolean {
  const tagStart = text.indexOf(ownStatementTag);
  return tagStart >= 0 && statementPrefix.test(text.slice(0, tagStart));
}

/** Returns a function that takes each line of one log in order, and tells whether it is part of a monitoring statement. */
export function createOwnLineTest(): (text: string) => boolean {
  let isOwn = false;
  return (text) => {
    isOwn = (isOwn && continuation.test(text)) || beginsOwnStatement(text);
    return isOwn;
  };
}

/** Decodes only the lines that can have the tag. */
const isOwnStatementLine = ({ text }: LogLine): boolean =>
  text.includes(asterisk) && beginsOwnStatement(Buffer.from(text.subarray(0, inspectedBytes)).toString('latin1'));

/** Drops the log entries of paws-top's own statements. A server logs them if our role cannot turn logging off. */
export function withoutOwnStatements(sink: LogSink): LogSink {
  /** The timestamp of each source's last hidden entry, by which that entry's further lines are recognized. */
  const hiddenBySource = new Map<number, LogTimestamp>();
  return (line) => {
    const { source, at, entry } = line;
    // An entry is a message with its further lines, such as DETAIL. `entry` is the timestamp of its first line.
    const startsEntry = entry === at;
    if (startsEntry && isOwnStatementLine(line)) {
      hiddenBySource.set(source, entry);
      return;
    }
    const hidden = startsEntry ? undefined : hiddenBySource.get(source);
    const continuesHidden = hidden?.ms === entry.ms && hidden.ns === entry.ns;
    if (!continuesHidden) sink(line);
  };
}
