import type { SchemaOptions } from 'yaml';
import { Composer, type CST, type Document, type DocumentOptions, Lexer, type ParseOptions, Parser } from 'yaml';
import type { ErrorCode } from '../../base/errors.ts';

/** A file with deeper nesting is refused while it is being parsed. */
export const maxYamlDepth = 64;

/** Reports a problem at an offset of the text. */
export type ThrowAtOffset = (offset: number, problem: string, code?: ErrorCode) => never;

/**
 * Parses one YAML document, and gives up before its syntax tree can exhaust the memory or the call stack: the tree takes
 * several hundred bytes per token, and the library recurses once per level.
 */
export function parseYamlWithLimits(
  text: string,
  options: ParseOptions & DocumentOptions & SchemaOptions,
  maxTokens: number,
  fail: ThrowAtOffset,
): Document.Parsed {
  const parser = new Parser();
  const tokens: CST.Token[] = [];
  const failLimit = (problem: string) => fail(parser.offset, problem, 'usage.file-too-large');
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    if (++count > maxTokens) failLimit(`the file is too large: the limit is ${maxTokens} YAML tokens`);
    if (parser.stack.length > maxYamlDepth) failLimit(`too much nesting: the limit is ${maxYamlDepth} levels`);
    tokens.push(...parser.next(lexeme));
  }

  tokens.push(...parser.end());
  // Each syntax error becomes an Error object. Without stack traces, a file full of them stays cheap.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;

  try {
    const [document, second] = new Composer(options).compose(tokens, true, text.length);
    if (document === undefined) throw new Error('the composer returned no document although one was forced');
    if (second !== undefined) fail(second.range[0], 'a second YAML document starts here; only one is allowed');
    return document;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
