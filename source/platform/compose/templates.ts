/**
 * Reads Compose files as *templates*, with their `${VARIABLE}` references intact, so that a value can be traced back to its
 * variable. What the files mean is for Compose to say: see `read-model.ts`.
 */
import { arrayOrEmpty, isUnknownRecord } from '../../base/fields.ts';
import { parseYamlMapping } from '../../config/yaml.ts';

/** Matches the start of `${NAME?…}` and `${NAME:?…}`. */
const requiredVariablePattern = /\$\{(\w+):?\?/g;

export function listRequiredVariables(texts: readonly string[]): readonly string[] {
  const matches = [...texts.join('\n').matchAll(requiredVariablePattern)];
  return [...new Set(matches.map((match) => match[1] ?? ''))];
}

/** Whether only Compose can merge the file, because it uses include, extends, !reset or !override. */
export const usesAdvancedComposeSyntax = (text: string): boolean =>
  /(^|[\s{,"])(include|extends)"?\s*:|!(reset|override)\b/m.test(text);

/** Large projects merge one anchor into dozens of services. */
const maxAliasCount = 10_000;

/** Merges the files without interpolating them. Returns null if one of them is neither a mapping nor empty. */
export function mergeComposeTexts(texts: readonly string[]): unknown {
  let merged: unknown = null;
  for (const text of texts) {
    const mapping = parseYamlMapping(text, { maxAliasCount });
    // Comments and the document marker `---` are not content.
    const hasContent = /^[ \t]*[^#\s-]/m.test(text);
    if (mapping === null && hasContent) return null;
    merged = mergeConfig(merged, mapping);
  }
  return merged;
}

/** Merges like Compose (compose-spec, 13-merge.md): maps by key; lists are appended, except command and entrypoint. */
function mergeConfig(base: unknown, override: unknown, key = ''): unknown {
  if (override === null || override === undefined) return base;
  if (key === 'environment') return { ...toEnvironmentMap(base), ...toEnvironmentMap(override) };
  if (key === 'labels') return { ...toStringMap(base), ...toStringMap(override) };
  if (isUnknownRecord(base) && isUnknownRecord(override)) {
    const changed = Object.entries(override).map(([name, value]) => [name, mergeConfig(base[name], value, name)]);
    return { ...base, ...Object.fromEntries(changed) };
  }

  const shouldAppend = Array.isArray(base) && Array.isArray(override) && key !== 'command' && key !== 'entrypoint';
  return shouldAppend ? [...base, ...override] : override;
}

/** Normalizes `environment` to a map. A bare NAME takes its value from the shell (05-services.md), so it becomes `$NAME`. */
export function toEnvironmentMap(value: unknown): Record<string, string> {
  const map = toStringMap(value);
  const bareNames = isUnknownRecord(value)
    ? Object.keys(value).filter((key) => value[key] === null)
    : arrayOrEmpty(value).map(String);
  for (const name of bareNames) if (/^\w+$/.test(name)) map[name] = `$${name}`;
  return map;
}

/** Normalizes a map or a list of `KEY=value` strings to a map. */
export function toStringMap(value: unknown): Record<string, string> {
  if (isUnknownRecord(value))
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, String(item ?? '')]));
  const assignments = arrayOrEmpty(value).map((entry) => String(entry).split('='));
  return Object.fromEntries(assignments.map(([key = '', ...rest]) => [key, rest.join('=')]));
}

/** Splits at the colons outside `${…}` and `[…]`. */
export const splitAtColons = (text: string): readonly string[] => text.match(/(?:\$\{[^}]*\}|\[[^\]]*\]|[^:])+/g) ?? [];

export function splitPort(text: string): { hostIp: string; published: string; target: string } {
  const parts = splitAtColons(text);
  return { hostIp: parts.slice(0, -2).join(':'), published: parts.at(-2) ?? '', target: parts.at(-1) ?? '' };
}

/** Splits a command at the spaces outside quotes, and removes the quotes. */
export function splitWords(command: unknown): readonly string[] {
  if (typeof command !== 'string') return arrayOrEmpty(command).map(String);
  const words = command.match(/"[^"]*"|'[^']*'|\S+/g) ?? [];
  return words.map((word) => word.replace(/^(["'])(.*)\1$/s, '$2'));
}
