/** Writes scenes into the README and the manual, between `<!-- scene NAME -->` and `<!-- /scene -->`. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

export const root = join(import.meta.dirname, '..', '..');
export const manualFolder = join(root, 'source', 'manual');

export function listPages(): readonly string[] {
  const names = readdirSync(manualFolder).filter((name) => name.endsWith('.md'));
  return [join(root, 'README.md'), ...names.map((name) => join(manualFolder, name))];
}

export function writeScene(name: string, markdown: string): void {
  const block = new RegExp(`(<!-- scene ${name} -->\n).*?(<!-- /scene -->)`, 's');
  const pages = listPages().filter((page) => block.test(readFileSync(page, 'utf8')));
  if (pages.length === 0) throw new Error(`no page has <!-- scene ${name} -->, followed by <!-- /scene -->`);

  for (const page of pages) {
    const pictures = relative(dirname(page), join(manualFolder, 'pictures'));
    const linked = markdown.replaceAll('](pictures/', `](${pictures}/`);
    const text = readFileSync(page, 'utf8').replace(block, (_, start, end) => `${start}${linked}\n${end}`);
    writeFileSync(page, text);
  }
}
