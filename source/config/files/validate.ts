/** Validates a YAML document against a Zod schema, and words Zod's issues as errors with a line number. */
import * as z from 'zod';
import type { ErrorCode } from '../../base/errors.ts';
import { isUnknownRecord } from '../../base/fields.ts';
import { didYouMeanSuffix } from '../../base/nearest.ts';
import { quoteForMessage, type YamlDocument, type YamlPath } from './document.ts';

/**
 * Validates the document's value, or `value` if given, against a schema.
 * @throws StackError `usage` with the file, the line and the first problem
 */
export function validateYamlDocument<T>(
  schema: z.ZodType<T>,
  document: YamlDocument,
  value: unknown = document.value,
): T {
  const result = schema.safeParse(value, parseOptions);
  if (result.success) return result.data;
  const [first] = listProblems(result.error, document);
  return document.fail(first?.path ?? [], first?.text ?? 'invalid content', first?.code);
}

/** Like `validateYamlDocument`, for problems that are only warnings: returns their messages. */
export function findSchemaProblems(schema: z.ZodType, document: YamlDocument, value: unknown): readonly string[] {
  const { error } = schema.safeParse(value, parseOptions);
  return error === undefined
    ? []
    : listProblems(error, document).map(({ path, text }) => document.describe(path, text));
}

/**
 * Builds a union that reports only the errors of the member that `pick` chooses; a plain union reports those of all
 * its members. `pick` may return a schema outside `options` only to reject the value.
 */
export function unionChosenBy<const Options extends readonly z.ZodType[]>(
  options: Options,
  pick: (value: unknown) => z.ZodType,
) {
  // Issues of the picked schema end the parsing. Only a value without any reaches the union, which builds the result.
  return z.preprocess((value, context) => {
    const issues = pick(value).safeParse(value, parseOptions).error?.issues ?? [];
    context.issues.push(...(issues as z.core.$ZodRawIssue[]));
    return value;
  }, z.union(options));
}

/** One value or a list of them. */
export function oneOrManySchema<T>(schema: z.ZodType<T>): z.ZodType<T[]> {
  const one = schema.transform((value) => [value]);
  const many = z.array(schema);
  return unionChosenBy([one, many], (value) => (Array.isArray(value) ? many : one));
}

/** Picks `mapping` for a mapping and `other` for anything else. */
export const mappingOrOtherSchema = <A extends z.ZodType, B extends z.ZodType>(mapping: A, other: B) =>
  unionChosenBy([mapping, other], (value) => (isUnknownRecord(value) ? mapping : other));

const typeNames: Readonly<Record<string, string>> = {
  object: 'a mapping of keys to values',
  record: 'a mapping of keys to values',
  array: 'a list',
  string: 'a single text value',
  number: 'a number',
  boolean: 'true or false',
};

/**
 * Words Zod's errors. Most are the end of a sentence, such as "must be a list", before which `describeIssue` puts the
 * key's name. A value may be a secret, so it is quoted only where one of a fixed set of words is expected.
 */
const parseOptions: z.core.ParseContext<z.core.$ZodIssue> = {
  reportInput: true,
  error(issue) {
    const keys = issue.inst instanceof z.ZodObject ? Object.keys(issue.inst.shape) : [];
    switch (issue.code) {
      case 'unrecognized_keys': {
        // Without a space after the colon, the value becomes part of the key.
        const [, key = '', rest] = /^(.[^:=\s]*)(.*)/s.exec(issue.keys[0] ?? '') ?? [];
        return rest && keys.includes(key)
          ? `expected a colon and a space after ${quoteForMessage(key)}`
          : `unknown key ${quoteForMessage(key)}${didYouMeanSuffix(key, keys)}`;
      }
      case 'invalid_value': {
        if (typeof issue.input === 'object') return `must be one of ${issue.values.join(', ')}`;
        const suggestion = didYouMeanSuffix(String(issue.input), issue.values.map(String));
        return `cannot be ${quoteForMessage(issue.input)}${suggestion}`;
      }
      case 'invalid_type':
        if (keys.length > 0) return `must be a mapping with the keys ${keys.join(', ')}`;
        return `must be ${typeNames[issue.expected]}`;
      default:
        return 'has an invalid value';
    }
  },
};

/** Problems with a lower `rank` are reported first. */
type SchemaProblem = { path: YamlPath; text: string; rank: number; code?: ErrorCode };

const maxProblems = 10;

/** Unknown keys come first, because a misspelt key also causes a missing one. */
function listProblems({ issues }: z.ZodError, document: YamlDocument): readonly SchemaProblem[] {
  const unknownKeys = issues.filter(({ code }) => code === 'unrecognized_keys');
  const others = issues.filter(({ code }) => code !== 'unrecognized_keys');
  const problems = [...unknownKeys, ...others].slice(0, maxProblems).map(describeIssue);
  return problems.toSorted((a, b) => a.rank - b.rank || document.lineOf(a.path) - document.lineOf(b.path));
}

function describeIssue(issue: z.core.$ZodIssue): SchemaProblem {
  const { path, message } = issue;
  if (issue.code === 'unrecognized_keys')
    return { path: [...path, issue.keys[0] ?? ''], text: message, rank: 0, code: 'usage.unknown-key' };
  if (issue.code === 'custom') return { path, text: message, rank: 1 };
  if (issue.input !== undefined) return { path, text: `${formatYamlPath(path)} ${message}`, rank: 1 };
  return { path, text: `${formatYamlPath(path)} is missing`, rank: 1, code: 'usage.missing-key' };
}

/** Names a value by the keys after the last list index in its path, such as `redis.postgres.port`. */
export function formatYamlPath(path: YamlPath): string {
  if (typeof path.at(-1) === 'number') return `an entry of ${formatYamlPath(path.slice(0, -1))}`;
  const keys = path.slice(path.findLastIndex((part) => typeof part === 'number') + 1);
  return keys.length === 0 ? 'the file' : quoteForMessage(keys.join('.'));
}
