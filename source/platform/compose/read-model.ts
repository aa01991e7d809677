/**
 * Lets Compose say what a project's files mean. That takes as long as the rest of `status`, so the answer is cached until the
 * contents of a file change, or a variable that they mention.
 */
import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { cacheDir } from '../../base/cache-dir.ts';
import { ignoreError, logIgnoredError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { isUnknownRecord, recordOrEmpty } from '../../base/fields.ts';
import { sanitizeLine } from '../../base/format.ts';
import { lastOutputLines, type SubprocessResult } from '../../base/process/run.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { findYamlErrorLine, parseYamlMapping } from '../../config/yaml.ts';
import { readTextOrNull } from '../address.ts';
import { readStoredText, writePrivateFile } from '../state-dir.ts';
import type { ComposeFile } from './compose-file.ts';
import { type ComposeFilePaths, listComposePaths } from './compose-files.ts';
import type { ComposeVariables } from './compose-variables.ts';
import { toComposeFile } from './parse-compose-file.ts';
import { withWarnings } from './project/dry-run.ts';
import { haveFilesChanged, readFileTimes } from './project/file-times.ts';
import { mergeComposeTexts, toEnvironmentMap } from './templates.ts';

export type ModelQuery = {
  readonly location: ComposeFilePaths & { readonly name: string | null };
  /** The contents of the main file and its overrides. */
  readonly texts: readonly string[];
  readonly variables: ComposeVariables;
  readonly env: NodeJS.ProcessEnv;
  /** The files are paws-top's own, and the caller needs to know which variable sets a port or a password. */
  readonly tracesVariables: boolean;
  /** Runs `docker compose config` with these further flags. */
  config(flags: readonly string[]): Promise<SubprocessResult>;
};

type Answer = { readonly model: Readonly<Record<string, unknown>>; readonly isInterpolated: boolean };

/** @throws StackError `usage` or `precondition` if Compose rejects the files */
export async function readComposeModel(query: ModelQuery): Promise<ComposeFile> {
  const { location, variables, texts, env } = query;
  const times = await readFileTimes(location);
  const key = deriveKey(
    [...times].map(([path, time]) => [path, time === 0 ? null : readTextOrNull(path)]),
    variables,
  );
  const path = join(cacheDir(env), 'compose', hash(location).toString('hex', 0, 16));

  let answer = key && readCached(path, key);
  if (answer === null) {
    answer = query.tracesVariables && texts.length === 1 ? parseOwnFile(query) : await ask(query);
    if (key !== null && !haveFilesChanged(times))
      await writeCached(path, key, answer).catch(ignoreError("cache Compose's model"));
  }
  return toComposeFile(answer.model, answer.isInterpolated ? {} : variables, texts);
}

/** The included stack is needed before Compose is installed. */
function parseOwnFile({ location, texts: [text = ''] }: ModelQuery): Answer {
  const model = parseYamlMapping(text, { maxAliasCount: 10_000 });
  if (isUnknownRecord(model?.services)) return { model, isInterpolated: false };
  throw new StackError('usage.invalid-compose-file', `${location.path} is not a valid compose file`);
}

/**
 * Interpolation fails without a variable that only the starting shell had, or without the `env_file` of an inactive
 * profile. Compose can still merge the files then, and a plan reports what is missing.
 */
async function ask(query: ModelQuery): Promise<Answer> {
  const interpolated = query.tracesVariables ? null : await query.config([]);
  if (interpolated?.exitCode === 0) return { model: JSON.parse(interpolated.stdout), isInterpolated: true };
  const merged = await query.config(['--no-interpolate']);
  if (merged.exitCode === 0) return { model: JSON.parse(merged.stdout), isInterpolated: false };
  throw describeRejection(query, merged, interpolated?.stderr);
}

function describeRejection(
  { location, texts, variables }: ModelQuery,
  result: SubprocessResult,
  warnings = '',
): StackError {
  const lines = texts.map(findYamlErrorLine);
  const index = lines.findIndex((line) => line !== null);
  // Compose's words on a syntax error may quote a secret that no parser can find.
  if (index !== -1) {
    const message = `${listComposePaths(location)[index]}, line ${lines[index]}: invalid YAML; \`docker compose config\` gives the details`;
    return new StackError('usage.invalid-compose-file', message);
  }

  const { services, include } = recordOrEmpty(mergeComposeTexts(texts));
  if (!services && !include)
    return new StackError('usage.invalid-compose-file', `${location.path} is not a valid compose file`);
  const environments = Object.values(recordOrEmpty(services)).map((body) =>
    toEnvironmentMap(recordOrEmpty(body).environment),
  );
  const reason = createLogRedactor(Object.assign({}, ...environments, variables))(
    sanitizeLine(withWarnings(lastOutputLines(result, 1), warnings)),
  );
  return new StackError('precondition.invalid-compose-file', `Compose cannot read ${location.path}: ${reason}`);
}

const hash = (value: unknown): Buffer => createHash('sha256').update(JSON.stringify(value)).digest();

/** Returns null if the model may depend on files that cannot be listed without Compose. */
function deriveKey(
  files: readonly (readonly [path: string, text: string | null])[],
  variables: ComposeVariables,
): Buffer | null {
  const contents = files.map(([, text]) => text).join('\n');
  if (/\b(include|label_file)["']?\s*:/.test(contents) || files.some(([path]) => /[$~]/.test(path))) return null;
  const words = new Set(contents.match(/\w+/g)).add('HOME');
  const used = Object.entries(variables).filter(([name]) => words.has(name) || name.startsWith('COMPOSE_'));
  return hash([files, used.sort()]);
}

/** The model has the project's passwords, so it is encrypted. Only who has the same files and variables has the key. */
function writeCached(path: string, key: Buffer, answer: Answer): Promise<void> {
  const nonce = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', key, nonce);
  const body = Buffer.concat([cipher.update(JSON.stringify(answer)), cipher.final()]);
  return writePrivateFile(path, Buffer.concat([nonce, cipher.getAuthTag(), body]).toString('base64'));
}

function readCached(path: string, key: Buffer): Answer | null {
  try {
    const stored = Buffer.from(readStoredText(path), 'base64');
    const decipher = createDecipheriv('aes-256-gcm', key, stored.subarray(0, 12), { authTagLength: 16 });
    decipher.setAuthTag(stored.subarray(12, 28));
    return JSON.parse(Buffer.concat([decipher.update(stored.subarray(28)), decipher.final()]).toString());
  } catch (error) {
    logIgnoredError("use the cache of Compose's model", error);
    return null;
  }
}
