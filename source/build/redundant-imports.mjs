/**
 * Removes needless imports from the bundle's files, to speed up the start. esbuild makes each entry point import every
 * chunk that it reaches, and Node.js resolves each of these imports anew, which takes a tenth of the time to the first
 * frame. An import without names is redundant if another import leads to its chunk. The order of evaluation can change,
 * but esbuild does not keep that between chunks either (esbuild#399).
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

/** Matches `import "./chunk.js";`. esbuild's `lineLimit` may split the path with a backslash and a newline. */
const bareImport = /\bimport\s*"((?:[\w./-]|\\\n)+)";/g;

export function removeRedundantImports({ outputs }) {
  const listImports = (file) =>
    outputs[file].imports
      .filter(({ kind, external }) => kind === 'import-statement' && !external)
      .map(({ path }) => path);

  for (const file of Object.keys(outputs)) {
    // These chunks are imported by the file's own imports. Chunks have no cycles, so each of them stays reachable.
    const indirect = new Set(listImports(file).flatMap(listImports));
    const names = new Set([...indirect].map((path) => `./${basename(path)}`));
    const isRedundant = (path) => names.has(path.replace('\\\n', ''));
    const code = readFileSync(file, 'utf8');
    const shorter = code.replace(bareImport, (statement, path) => (isRedundant(path) ? '' : statement));
    if (shorter !== code) writeFileSync(file, shorter);
  }
}
