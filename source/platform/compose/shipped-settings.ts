import { statSync } from 'node:fs';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { closestMatch } from '../../base/nearest.ts';
import { warnOnce } from '../../base/warnings.ts';
import { readText } from '../../config/text-file.ts';
import type { ComposeVariables } from './compose-variables.ts';
import { type EnvEntry, readEnvEntries } from './env-file.ts';
import { shippedComposeDir } from './shipped.ts';

const prefix = 'PAWS_';
/** Variables for alert receivers. They are never read from `./.env`, because one of them holds a shell command. */
const environmentOnly = /^PAWS_(NOTIFY_COMMAND|[A-Z]+_(URL|HEADER))$/;

/**
 * Reads the included stack's settings from the `.env` in `folder`. That file usually belongs to an application, so only
 * `PAWS_` variables are used. Mistakes in those cause warnings; nothing in the file causes an error.
 */
export async function readShippedSettings(folder: string, env: ComposeVariables): Promise<Record<string, string>> {
  const path = join(folder, '.env');
  const entries = await readPrefixedEntries(path, env);
  if (entries.length === 0) return {};

  const variables = await listShippedVariables();
  // An application's file may set only the variables that have a default. That excludes passwords, because an outdated
  // copy would make `up` recreate the members with it.
  const allowed = folder === shippedComposeDir() ? variables.all : variables.optional;
  const settings: Record<string, string> = {};
  for (const entry of entries) {
    const { name, line } = entry;
    if ('value' in entry && allowed.includes(name)) {
      if (entry.value !== '') settings[name] = entry.value;
      continue;
    }

    const reason = 'problem' in entry ? entry.problem : explainUnknownSetting(name, allowed, variables.all);
    warnOnce(`${path}, line ${line}: ${name} is ignored: ${reason}`);
  }
  return settings;
}

function explainUnknownSetting(name: string, allowed: readonly string[], all: readonly string[]): string {
  if (environmentOnly.test(name) || all.includes(name)) return 'it can only be set in the environment';
  const withoutPrefix = (variable: string) => variable.slice(prefix.length);
  const best = closestMatch(withoutPrefix(name), allowed.map(withoutPrefix));
  const suggestion = best === null ? '' : `; did you mean ${prefix}${best}?`;
  return `there is no such setting${suggestion}`;
}

async function readPrefixedEntries(path: string, env: ComposeVariables): Promise<readonly EnvEntry[]> {
  try {
    // `.env` is also a common name for a Python virtual environment, and password managers serve it as a pipe.
    return statSync(path).isFile() ? await readEnvEntries(path, env, prefix) : [];
  } catch (error) {
    if (error instanceof StackError) warnOnce(`${error.message}; the settings in this file are ignored`);
    // A system error, usually a missing file, needs no warning.
    else if (!(error instanceof Error && 'errno' in error)) throw error;
    return [];
  }
}

/** Lists all variables of the shipped files, and those with a default. paws-top sets the rest (passwords and images). */
async function listShippedVariables(): Promise<Record<'all' | 'optional', readonly string[]>> {
  const files = ['compose.yaml', 'observe.yaml', 'swarm.yaml'];
  const texts = await Promise.all(files.map((name) => readText(join(shippedComposeDir(), name))));

  const anyVariable = /(?<=\$\{?)PAWS_\w+/g; // $PAWS_X or ${PAWS_X…}
  const variableWithDefault = /(?<=\$\{)PAWS_\w+(?<!_PASSWORD)(?=:?-)/g; // ${PAWS_X:-default}
  const findNames = (pattern: RegExp): string[] => [...new Set(texts.join('\n').match(pattern))];
  return { all: findNames(anyVariable), optional: findNames(variableWithDefault) };
}
