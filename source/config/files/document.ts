import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';
import { type ErrorCode, StackError } from '../../base/errors.ts';
import { isUnknownRecord } from '../../base/fields.ts';
import { clip, sanitizeLine } from '../../base/format.ts';

/** The keys and list indexes that lead to a value. */
export type YamlPath = readonly PropertyKey[];
export type Mapping = Readonly<Record<string, unknown>>;

/** A user's YAML file as plain values, with the line number of each value. */
export type YamlDocument = {
  /** null for an empty file. */
  readonly value: unknown;
  /** One message per duplicate key. `value` contains the last occurrence. */
  readonly duplicates: readonly string[];
  /** The line of the value at `path`, or of its nearest existing parent. */
  lineOf(path: YamlPath): number;
  /** Prefixes a problem with the file name and line number. */
  describe(path: YamlPath, problem: string): string;
  /** @throws StackError with `code`, by default `usage.invalid-value` */
  fail(path: YamlPath, problem: string, code?: ErrorCode): never;
};

type FailAt = (offset: number, problem: string, code?: ErrorCode) => never;

/** The library has no such limit, and needs over 1 GB of memory for a file of 1 MiB in which every byte is a token. */
const maxTokens = 50_000;
const maxAliasCount = 10_000;
const maxExpandedCharacters = 4 * 2 ** 20;
const maxReportedDuplicates = 10;

export const quoteForMessage = (value: unknown): string => `"${clip(sanitizeLine(String(value).slice(0, 200)), 60)}"`;

/**
 * Parses a user's YAML file. Errors never quote values, which may be secrets. `isVerbatim` selects the top-level keys
 * whose scalars stay as they were typed, such as the password 0123.
 * @throws StackError `usage`
 */
export function parseUserYaml(text: string, file: string, isVerbatim?: (key: string) => boolean): YamlDocument {
  const lineCounter = new LineCounter();
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line || 1;
  const describeAt = (offset: number, problem: string): string => `${file}, line ${lineAt(offset)}: ${problem}`;
  const failAt: FailAt = (offset, problem, code = 'usage.invalid-yaml') => {
    throw new StackError(code, describeAt(offset, problem));
  };

  const document = parseWithinLimits(text, lineCounter, failAt);
  // The library only warns about `password: !secret`, and reads it as an empty value with a tag.
  const error = document.errors[0] ?? document.warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED');
  if (error !== undefined) {
    const [offset] = error.pos;
    failAt(offset, `invalid YAML at column ${lineCounter.linePos(offset).col}: ${describeSyntaxError(error)}`);
  }

  const duplicates = checkNodes(document, failAt).slice(0, maxReportedDuplicates);
  let value = toValue(document, failAt);
  if (isVerbatim !== undefined && isUnknownRecord(value)) {
    visit(document, { Scalar: (_, scalar) => void Object.assign(scalar, { value: scalar.source }) });
    const verbatim = Object.entries(toValue(document, failAt) as Mapping).filter(([key]) => isVerbatim(key));
    value = { ...value, ...Object.fromEntries(verbatim) };
  }

  return {
    value,
    duplicates: duplicates.map((key) => describeAt(offsetOf(key), `duplicate key ${quoteForMessage(key)}`)),
    lineOf: (path) => lineAt(locate(document, path)),
    describe: (path, problem) => describeAt(locate(document, path), problem),
    fail: (path, problem, code = 'usage.invalid-value') => failAt(locate(document, path), problem, code),
  };
}

function parseWithinLimits(text: string, lineCounter: LineCounter, failAt: FailAt): Document {
  if (!new Lexer().lex(text).drop(maxTokens).next().done)
    failAt(0, `the file is too large: the limit is ${maxTokens} YAML tokens`, 'usage.file-too-large');

  try {
    return parseDocument(text, {
      lineCounter,
      merge: true,
      prettyErrors: false,
      resolveKnownTags: false,
      stringKeys: true,
      uniqueKeys: false,
    });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return failAt(text.length, 'the values are nested too deeply');
  }
}

const syntaxProblems: Partial<Record<YAMLError['code'], string>> = {
  TAB_AS_INDENT: 'indent with spaces, not tabs',
  BAD_DQ_ESCAPE: 'unknown escape sequence; put a value with a backslash in single quotes',
  BAD_SCALAR_START: 'a value that starts with this character must be quoted',
  TAG_RESOLVE_FAILED: 'unknown tag; quote a value that starts with "!"',
  BLOCK_AS_IMPLICIT_KEY: 'the indentation is wrong, or a value that contains ": " is not quoted',
  MULTILINE_IMPLICIT_KEY: 'expected "key: value"; check the indentation and the space after the colon',
  NON_STRING_KEY: 'a key must be text; quote a value that starts with "{" or "["',
  MULTIPLE_DOCS: 'a second YAML document starts here; only one is allowed',
  RESOURCE_EXHAUSTION: 'the values are nested too deeply',
};

/** The library's messages may quote the file, except for these two codes. */
function describeSyntaxError({ code, message }: YAMLError): string {
  if (code === 'BAD_INDENT' || code === 'MISSING_CHAR') return message;
  return syntaxProblems[code] ?? 'unexpected text; a value with special characters must be quoted';
}

/** Refuses what the library would misread, or report without a line. Returns the nodes of the repeated keys. */
function checkNodes(document: Document, failAt: FailAt): readonly unknown[] {
  const anchors = new Set<string | undefined>();
  const duplicates: unknown[] = [];
  visit(document, {
    Scalar(_, scalar) {
      if (scalar.anchor !== undefined && scalar.type === 'PLAIN' && scalar.source === '')
        failAt(offsetOf(scalar), 'an anchor has no value; quote a value that starts with "&"');
      anchors.add(scalar.anchor);
    },
    Seq: (_, { anchor }) => void anchors.add(anchor),
    Alias(_, alias) {
      if (!anchors.has(alias.source)) failAt(offsetOf(alias), 'unknown YAML alias; quote a value that starts with "*"');
    },
    Map(_, { anchor, flow, items }) {
      anchors.add(anchor);
      const names = new Set<string>();
      for (const [index, { key, value }] of items.entries()) {
        const name = String(key);
        // In { password: a,b } the "key" b is the rest of the password.
        if (flow && value === null && String(items[index - 1]?.key) === 'password')
          failAt(offsetOf(key), 'a password that contains a comma must be quoted');
        // Where any key is allowed, as in `services`, the no-break spaces would silently become part of the name.
        if (name.startsWith('\u00A0')) failAt(offsetOf(key), 'indent with spaces, not no-break spaces');
        if (name === '<<' && isScalar(value)) failAt(offsetOf(key), '"<<" must refer to a mapping, as in "<<: *name"');
        if (name !== '<<' && names.has(name)) duplicates.push(key);
        names.add(name);
      }
    },
  });
  return duplicates;
}

function toValue(document: Document, failAt: FailAt): unknown {
  try {
    const value: unknown = document.toJS({ maxAliasCount });
    // `maxAliasCount` lets an alias inside its own anchor pass, and does not count empty lists or the length of a text.
    let characters = 0;
    JSON.stringify(value, (key, item: unknown) => {
      characters += 1 + key.length + (typeof item === 'string' ? item.length : 0);
      if (characters > maxExpandedCharacters) throw new RangeError('too large');
      return item;
    });
    return value;
  } catch {
    const problem = 'the aliases are circular, expand to too much, or give "<<" no mapping; write the values out';
    return failAt(offsetOf(document.contents), problem);
  }
}

const offsetOf = (node: unknown): number => (isNode(node) ? (node.range?.[0] ?? 0) : 0);

/** Returns the offset in the text of the key or item at `path`, or of its nearest existing parent. */
function locate(document: Document, path: YamlPath): number {
  let node: unknown = document.contents;
  let offset = offsetOf(node);
  for (const step of path) {
    const parent = isAlias(node) ? node.resolve(document) : node;
    const pair = isMap(parent) ? parent.items.findLast(({ key }) => String(key) === step) : undefined;
    node = isSeq(parent) ? parent.items[Number(step)] : pair?.value;
    if (node === undefined) break;
    offset = offsetOf(pair?.key ?? node);
  }
  return offset;
}
