import { ownStatementTag } from '../systems/kit/own-statements.ts';
import type { LogLine, LogSink, LogTimestamp } from './types.ts';

const asterisk = 0x2a;
/** Enough for log_line_prefix and a duration. */
const inspectedBytes = 400;
/** What PostgreSQL writes before a statement that succeeded (postgres.c). An error has STATEMENT instead, and is kept. */
const statementPrefix =
  /^(?:(?!: {2}).)*LOG: {2}(?:\w{5}: )?(?:duration: \S+ ms {2})?(?:statement|(?:parse|bind|execute) [^:]+): $/;

function isOwnStatementLine({ text }: LogLine): boolean {
  if (!text.includes(asterisk)) return false;
  const head = Buffer.from(text.subarray(0, inspectedBytes)).toString('latin1');
  const tagStart = head.indexOf(ownStatementTag);
  return tagStart >= 0 && statementPrefix.test(head.slice(0, tagStart));
}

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
