import { ownStatementTag } from '../systems/clients/own-statements.ts';
import type { LogLine, LogSink, LogTimestamp } from './types.ts';

const asterisk = 0x2a;
/** Enough for log_line_prefix and a duration. */
const inspectedBytes = 400;
/** What PostgreSQL writes before a statement that succeeded (postgres.c). An error has STATEMENT instead, and is kept. */
const statementPrefix =
  /^(?:(?!: {2}).)*LOG: {2}(?:\w{5}: )?(?:duration: \S+ ms {2})?(?:statement|(?:parse|bind|execute) [^:]+): $/;

/** PostgreSQL puts a tab after each newline of a message (elog.c, append_with_tabs). */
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

/** Leaves out the entries in which a server logs paws-top's monitoring, as it does for a role that cannot turn that off. */
export function withoutOwnStatements(sink: LogSink): LogSink {
  const hiddenBySource = new Map<number, LogTimestamp>();
  return (line) => {
    const { source, at, entry } = line;
    if (entry === at && isOwnStatementLine(line)) {
      hiddenBySource.set(source, entry);
      return;
    }
    const hidden = entry === at ? undefined : hiddenBySource.get(source);
    if (hidden?.ms !== entry.ms || hidden.ns !== entry.ns) sink(line);
  };
}
