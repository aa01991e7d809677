import { findUserSettingsFile } from '../config/startup.ts';
import { keyBindings } from '../keys/bindings.ts';
import { formatKeysAsMarkdown, formatKeysAsText } from '../keys/key-reference.ts';
import type { CommandDependencies } from './command-dependencies.ts';
import type { KeysFlags } from './declaration.ts';

/** Implements `paws-top keys`, which includes the user's own keys. */
export async function keysCommand({ flags, env, stdout }: CommandDependencies<KeysFlags>): Promise<number> {
  const path = findUserSettingsFile(env);
  if (path !== null) {
    const { applyUserSettings } = await import('./user-settings.ts');
    await applyUserSettings(path, flags, []);
  }

  const bindings = keyBindings.map(({ id, chords, help }) => ({ id, keys: chords, help }));
  if (flags.json) await stdout.write(`${JSON.stringify({ schema: 1, bindings }, null, 2)}\n`);
  else await stdout.write(flags.markdown ? formatKeysAsMarkdown() : formatKeysAsText());
  return 0;
}
