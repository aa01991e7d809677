import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { RiskyFix } from '../../source/systems/advice/risky-fixes/risky-fix.ts';

const folder = join(import.meta.dirname, '../../source/systems/advice/risky-fixes');

/** Every risky fix by its id, such as `postgres.endSessions`. The folder is read, so that no table can be forgotten. */
export const riskyFixes = new Map<string, RiskyFix<never>>();

for (const file of readdirSync(folder).filter((name) => name !== 'risky-fix.ts')) {
  const system = basename(file, '.ts');
  const exported = await import(join(folder, file));
  const table: Record<string, RiskyFix<never>> = exported[`${system}RiskyFixes`];
  for (const [name, fix] of Object.entries(table)) riskyFixes.set(`${system}.${name}`, fix);
}
