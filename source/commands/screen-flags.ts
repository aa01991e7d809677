import { findUserSettingsFile } from '../config/startup.ts';
import type { StartFlags, UserSettings } from './flags.ts';

/** Applies the user's settings file, if there is one. Only the screen does, so that scripts behave alike for everyone. */
export async function withSettings(
  flags: StartFlags,
  givenFlags: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<StartFlags & UserSettings> {
  const path = findUserSettingsFile(env);
  const screenFlags = { ...flags, hasFixedInterval: givenFlags.includes('interval') };
  if (path === null) return screenFlags;

  const { applyUserSettings } = await import('./user-settings.ts');
  return applyUserSettings(path, screenFlags, givenFlags);
}
