/** The user's own settings for the screen: additional keys, the theme, and defaults for flags. */

import * as z from 'zod';
import { StackError } from '../base/errors.ts';
import { isUnknownRecord } from '../base/fields.ts';
import { parseUserYaml } from '../config/files/document.ts';
import { oneOrManySchema, validateYamlDocument } from '../config/files/validate.ts';
import { readText } from '../config/text-file.ts';
import { addUserKeys } from '../keys/user-keys.ts';
import { ansiColours } from '../text/theme.ts';
import type { StartFlags, UserSettings } from './flags.ts';

const colour = z.enum(ansiColours).optional();
export const userSettingsSchema = z.strictObject({
  keys: z.record(z.string(), oneOrManySchema(z.string())).nullish(),
  theme: z.strictObject({ ascii: z.boolean().optional(), good: colour, warning: colour, bad: colour }).nullish(),
  defaults: z
    .strictObject({
      view: z.enum(['tables', 'topology']).optional(),
      interval: z.number().min(100, 'must be at least 100').max(3_600_000, 'must be at most 3600000').optional(),
      'read-only': z.boolean().optional(),
      mouse: z.boolean().optional(),
      color: z.boolean().optional(),
    })
    .nullish(),
  // Settings files of version 1 may have this key. It has no effect.
  trust: z.unknown().optional(),
});

/**
 * Adds the file's keys, and returns the flags with its preferences and defaults. A flag in `givenFlags` wins.
 * @throws StackError `usage` with the line and the problem
 */
export async function applyUserSettings(
  path: string,
  flags: StartFlags,
  givenFlags: readonly string[],
): Promise<StartFlags & UserSettings> {
  // Values under `keys` stay text, so that a keyboard key such as 1 does not become a number.
  const document = parseUserYaml(await readText(path), path, (key) => key === 'keys');
  const [duplicate] = document.duplicates;
  if (duplicate !== undefined) throw new StackError('usage.invalid-value', duplicate);

  const settings = withoutEmptyKeys(document.value ?? {});
  const { keys, theme, defaults } = validateYamlDocument(userSettingsSchema, document, settings);
  const conflict = addUserKeys(keys ?? {});
  if (conflict !== null) document.fail(['keys', conflict.id], conflict.problem);

  const { view, 'read-only': readOnly, ...others } = defaults ?? {};
  const appliedDefaults = Object.entries({ ...others, readOnly }).filter(
    ([name, value]) => value !== undefined && !givenFlags.includes(name),
  );

  return {
    ...flags,
    ...Object.fromEntries(appliedDefaults),
    ...(others.interval === undefined ? {} : { hasFixedInterval: true }),
    preferences: { theme: theme ?? {}, opensOnTopology: view === 'topology' },
  };
}

/** Turns an empty `keys:` into null. It is parsed as '', because everything under `keys` is read as text. */
const withoutEmptyKeys = (value: unknown): unknown =>
  isUnknownRecord(value) && value.keys === '' ? { ...value, keys: null } : value;
