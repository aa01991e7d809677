/**
 * Finds and applies the differences between two JSON trees. A node is addressed by its pre-order index instead of its
 * path: in `{ a: [5, 6], b: 7 }`, the root is 0, `a` is 1, its items are 2 and 3, and `b` is 4. An unchanged subtree is
 * skipped by adding its node count. An object whose keys change, or an array whose length does, is replaced whole.
 */

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** One changed node. `index` is its pre-order index in the old tree. */
export type JsonChange = { readonly index: number; readonly before: Json; readonly after: Json };

/** An object or an array. */
type Children = Readonly<Record<string | number, unknown>>;

const isTree = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Maps values that JSON cannot represent (undefined, NaN, Infinity) to null, as JSON.stringify does. */
const asJson = (value: unknown): Json =>
  value === undefined || (typeof value === 'number' && !Number.isFinite(value)) ? null : (value as Json);

/** Returns an object's keys, except those whose value is undefined, which JSON omits. */
function listJsonKeys(tree: object): readonly string[] {
  const keys = Object.keys(tree);
  const values = tree as Readonly<Record<string, unknown>>;
  return keys.some((key) => values[key] === undefined) ? keys.filter((key) => values[key] !== undefined) : keys;
}

const sizes = new WeakMap<object, number>();

/** Counts the nodes of a value, including itself. Trees are immutable, so the count is cached. */
function countNodes(value: unknown): number {
  if (!isTree(value)) return 1;

  const cached = sizes.get(value);
  if (cached !== undefined) return cached;

  let size = 1;
  if (Array.isArray(value)) for (const item of value) size += countNodes(item);
  else for (const key of listJsonKeys(value)) size += countNodes((value as Readonly<Record<string, unknown>>)[key]);
  sizes.set(value, size);
  return size;
}

/**
 * Whether two objects have the same keys in the same order, or two arrays have the same length. `keys` are those of
 * `before`, or null if it is an array.
 */
function haveSameShape(before: object, after: object, keys: readonly string[] | null): boolean {
  if (keys === null || Array.isArray(after))
    return Array.isArray(before) && Array.isArray(after) && before.length === after.length;
  const others = listJsonKeys(after);
  return others.length === keys.length && others.every((key, index) => key === keys[index]);
}

/** Returns the smallest subtrees that differ, by ascending index. Objects shared by both trees are skipped. */
export function diffJson(before: unknown, after: unknown): readonly JsonChange[] {
  const changes: JsonChange[] = [];
  let index = 0;

  function walk(previous: unknown, current: unknown): void {
    if (previous === current) {
      index += countNodes(previous);
      return;
    }

    if (isTree(previous) && isTree(current)) {
      const keys = Array.isArray(previous) ? null : listJsonKeys(previous);
      if (haveSameShape(previous, current, keys)) {
        index += 1;
        walkChildren(previous as Children, current as Children, keys);
        return;
      }
    }

    const oldValue = asJson(previous);
    const newValue = asJson(current);
    // 0 and -0 are equal here, as are two values that both become null in JSON.
    if (oldValue !== newValue) changes.push({ index, before: oldValue, after: newValue });
    index += countNodes(previous);
  }

  /** `keys` is null for arrays. */
  function walkChildren(previous: Children, current: Children, keys: readonly string[] | null): void {
    if (keys === null) {
      for (let at = 0; at < (previous.length as number); at++) walk(previous[at], current[at]);
    } else {
      for (const key of keys) walk(previous[key], current[key]);
    }
  }

  walk(before, after);
  return changes;
}

/**
 * The node count of a tree, and the shapes of its children (`parts`). A shape is reused as long as only leaf values
 * change.
 */
type TreeShape = { readonly size: number; readonly parts: readonly TreeShape[] };
const leaf: TreeShape = { size: 1, parts: [] };

const measureShape = (value: Json): TreeShape =>
  isTree(value) ? shapeWith(Object.values(value).map(measureShape)) : leaf;

const shapeWith = (parts: readonly TreeShape[]): TreeShape => ({
  size: parts.reduce((sum, { size }) => sum + size, 1),
  parts,
});

/** An immutable JSON tree with its node counts. An updated tree shares its unchanged subtrees with the previous one. */
export type SizedJsonTree = { readonly tree: Json; readonly shape: TreeShape };
export const toSizedJsonTree = (tree: Json): SizedJsonTree => ({ tree, shape: measureShape(tree) });

/** Returns the tree with new values at the ascending `indexes`. `change` is called with each old value in turn. */
export function applyJsonChanges(
  { tree, shape }: SizedJsonTree,
  indexes: readonly number[],
  change: (before: Json, changeNumber: number) => Json,
): SizedJsonTree {
  let nodeIndex = 0;
  let changeNumber = 0;
  const containsNextChange = ({ size }: TreeShape): boolean =>
    (indexes[changeNumber] ?? Number.POSITIVE_INFINITY) < nodeIndex + size;

  /** Called only for nodes that change or contain a change. */
  const walk = (node: Json, nodeShape: TreeShape): SizedJsonTree => {
    if (indexes[changeNumber] === nodeIndex || !isTree(node)) {
      nodeIndex += nodeShape.size;
      return toSizedJsonTree(change(node, changeNumber++));
    }

    nodeIndex += 1;
    // Spreading copies every key as an own property, even `__proto__`, so assigning to it is safe.
    const copy = (Array.isArray(node) ? [...node] : { ...node }) as Record<string, Json>;
    const keys = Object.keys(copy);
    let { parts } = nodeShape;

    for (let index = 0; index < keys.length; index++) {
      const part = nodeShape.parts[index] as TreeShape;
      if (!containsNextChange(part)) {
        nodeIndex += part.size;
        continue;
      }

      const key = keys[index] as string;
      const updated = walk(copy[key] as Json, part);
      copy[key] = updated.tree;
      if (updated.shape !== part) parts = parts.with(index, updated.shape);
    }
    return { tree: copy, shape: parts === nodeShape.parts ? nodeShape : shapeWith(parts) };
  };
  return containsNextChange(shape) ? walk(tree, shape) : { tree, shape };
}
