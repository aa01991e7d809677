/** The kinds of step that a migration is made of. They work on plain JSON, because stored data does not fit today's types. */
import type { UnknownRecord } from '../base/fields.ts';
import { isUnknownRecord } from '../base/fields.ts';

/**
 * Returns the value in a newer form. It never changes its argument, because consecutive snapshots share objects. If the
 * value already has that form, or is not what the step expects, it returns the same value.
 */
export type Step = (stored: unknown) => unknown;

export const inOrder =
  (...steps: readonly Step[]): Step =>
  (stored) =>
    steps.reduce((value, step) => step(value), stored);

/** Applies steps to whatever is at a path such as `containers.*.usage`. `*` is every item or field, and `a|b` is both. */
export function at(path: string, ...steps: readonly Step[]): Step {
  return path.split('.').reduceRight((inner, part) => inChildren(part, inner), inOrder(...steps));
}

function inChildren(part: string, step: Step): Step {
  const names = part === '*' ? null : part.split('|');
  return (stored) => {
    if (typeof stored !== 'object' || stored === null) return stored;

    const parent = stored as UnknownRecord;
    let result = parent;
    for (const name of names ?? Object.keys(parent)) {
      const child = step(parent[name]);
      if (Object.is(child, parent[name])) continue;
      if (result === parent) result = (Array.isArray(parent) ? [...parent] : { ...parent }) as UnknownRecord;
      Object.assign(result, { [name]: child });
    }
    return result;
  };
}

/** Gives an object a field that it lacks, unless `derive` returns undefined. */
export function addField(name: string, derive: (stored: UnknownRecord) => unknown): Step {
  return (stored) => {
    if (!isUnknownRecord(stored) || stored[name] !== undefined) return stored;
    const value = derive(stored);
    return value === undefined ? stored : { ...stored, [name]: value };
  };
}

export function renameField(from: string, to: string, convert = (value: unknown): unknown => value): Step {
  return (stored) => {
    if (!isUnknownRecord(stored) || stored[from] === undefined) return stored;
    const { [from]: value, ...others } = stored;
    return { ...others, [to]: convert(value) };
  };
}
