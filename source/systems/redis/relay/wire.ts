/** Splits and parses RESP2 and RESP3 messages (Redis documentation, "Redis serialization protocol specification"). */
import { type FindMessageEnd, malformedMessageError } from '../../contract/relay/messages.ts';

const newline = 10;
const maxRequestLineBytes = 65_536;
/** Enough for a type and a length. */
const keptLineLength = 24;

// The first character of a value gives its type. A blob has a length and then that many bytes, a line type ends with
// its line, and a collection has a count of entries. An entry of a map (%) or of attributes (|) has two values.
const blobTypes = '$!=';
const lineTypes = '+-:_#,(';
const valuesPerEntry: Readonly<Record<string, number>> = { '*': 1, '~': 1, '>': 1, '%': 2, '|': 2 };

/**
 * Creates a function that is fed a stream's chunks, and finds where each message ends. Nesting needs no stack, because
 * only the number of values that are still to come matters.
 */
export function createEndFinder(side: 'requests' | 'answers'): FindMessageEnd {
  let valuesLeft = 0;
  let blobBytesLeft = 0;
  // `line` keeps only the beginning of the current line, and `lineBytes` counts all of it.
  let line = '';
  let lineBytes = 0;

  function endLine(): void {
    const type = line.charAt(0);
    const isInlineCommand = side === 'requests' && valuesLeft === 0 && type !== '*';
    valuesLeft = Math.max(0, valuesLeft - 1);
    if (isInlineCommand || lineTypes.includes(type)) return;

    if (!/^[$!=*~>%|](-1|\d{1,10})\r\n$/.test(line)) throw malformedMessageError('invalid type or length');
    const length = Number(line.slice(1));
    // A length of -1 is a null. A blob is followed by the two bytes of a line break.
    if (length < 0) return;
    if (blobTypes.includes(type)) blobBytesLeft = length + 2;
    else valuesLeft += length * (valuesPerEntry[type] ?? 0);
    // Attributes precede the value that they describe.
    if (type === '|') valuesLeft += 1;
  }

  function readLine(chunk: Buffer, start: number): number {
    const index = chunk.indexOf(newline, start);
    const end = index < 0 ? chunk.length : index + 1;
    line += chunk.toString('latin1', start, Math.min(end, start + keptLineLength - line.length));
    lineBytes += end - start;
    if (side === 'requests' && lineBytes > maxRequestLineBytes) throw malformedMessageError('endless line');
    if (index < 0) return end;

    endLine();
    line = '';
    lineBytes = 0;
    return end;
  }

  return (chunk, start) => {
    for (let at = start; at < chunk.length;) {
      const skipped = Math.min(blobBytesLeft, chunk.length - at);
      blobBytesLeft -= skipped;
      at = skipped > 0 ? at + skipped : readLine(chunk, at);
      if (valuesLeft === 0 && blobBytesLeft === 0 && lineBytes === 0) return at;
    }
    return -1;
  };
}

/** Returns the complete elements in the beginning of a list. */
export function splitElements(list: Buffer): Buffer[] {
  const findEnd = createEndFinder('answers');
  const elements: Buffer[] = [];
  let start = list.indexOf(newline) + 1;
  for (let end = findEnd(list, start); end >= 0; end = findEnd(list, start)) {
    elements.push(list.subarray(start, end));
    start = end;
  }
  return elements;
}

/** Returns the name and the first arguments of a command, with one character for each byte. */
export function readWords(head: Buffer, maxWords = 8): string[] {
  // An inline command is a plain line of words. Any other is a list of blobs: `*COUNT`, then `$LENGTH` and a word for
  // each.
  if (head.toString('latin1', 0, 1) !== '*') return head.toString('latin1').trim().split(/\s+/, maxWords);

  const words: string[] = [];
  let at = head.indexOf(newline) + 1;
  while (words.length < maxWords) {
    const start = head.indexOf(newline, at) + 1;
    const length = Number(head.toString('latin1', at + 1, start));
    if (start === 0 || !(length >= 0)) break;
    words.push(head.toString('latin1', start, start + length));
    at = start + length + 2;
  }
  return words;
}

export const formatBlob = (text: string): string => `$${text.length}\r\n${text}\r\n`;
