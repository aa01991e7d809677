import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import process from 'node:process';
import type { Flags } from '../flags.ts';

/** `status` and the screen report an invalid `--config` file as their verdict, and `heal` must work in spite of one. */
const toleratesInvalidConfig: readonly (string | null)[] = [null, 'status', 'heal'];
/** These say which settings they take from `./.env`, because those decide which project is changed, and how. */
const changesStack: readonly (string | null)[] = ['up', 'down', 'profile'];

/**
 * Runs before every command: refuses an invalid `--config` file at once, or adds the shipped stack's settings from `./.env`
 * to `env`, where the shell does not set them.
 * @throws StackError `usage`
 */
export async function loadUserFiles(flags: Flags, command: string | null, env: NodeJS.ProcessEnv): Promise<void> {
  if (flags.deadMan !== undefined) return;
  if (flags.config !== undefined) {
    if (toleratesInvalidConfig.includes(command) && !flags.wait) return;
    await (await import('../../engine/listed.ts')).openListed(resolve(flags.config), env);
    return;
  }
  if (flags.composeFile !== undefined || (command !== 'up' && !existsSync('.env'))) return;
  const [{ readShippedSettings }, { composeDir }] = await Promise.all([
    import('../../engine/compose/shipped-settings.ts'),
    import('../../engine/compose/compose-dir.ts'),
  ]);
  // Compose reads the package's own file; it is read here only for its warnings.
  if (command === 'up') await readShippedSettings(composeDir(), env);
  if (process.cwd() === composeDir()) return;
  const settings = await readShippedSettings(process.cwd(), env);
  const names = Object.keys(settings).filter((name) => env[name] === undefined);
  for (const name of names) env[name] = settings[name];
  if (names.length > 0 && changesStack.includes(command)) {
    process.stderr.write(`using ${names.join(', ')} from ${resolve('.env')}\n`);
  }
}
