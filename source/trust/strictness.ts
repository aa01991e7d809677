/** Reads the setting that makes scripts refuse what a person would be asked about. */
import { fallbackOnStackError } from '../base/errors.ts';
import { recordOrEmpty } from '../base/fields.ts';
import { warnOnce } from '../base/warnings.ts';
import { findUserSettingsFile } from '../config/startup.ts';

export const trustVariable = 'PAWS_TOP_TRUST';
export const trustModes = ['warn', 'strict'] as const;

/** A value that cannot be understood counts as strict, because its author did not want the default. */
function isStrictValue(value: unknown, source: string): boolean {
  if (!trustModes.some((mode) => mode === value)) warnOnce(`${source} must be "warn" or "strict"; using "strict"`);
  return value !== 'warn';
}

/** The variable overrides the user's settings. A mistake in another setting does not affect scripts. */
export async function isTrustStrict(env: NodeJS.ProcessEnv): Promise<boolean> {
  if (env[trustVariable]) return isStrictValue(env[trustVariable], trustVariable);
  const path = findUserSettingsFile(env);
  if (path === null) return false;

  const { readText } = await import('../config/text-file.ts');
  const { parseUserYaml } = await import('../config/files/document.ts');
  try {
    const text = await readText(path);
    // A file that has "trust" at most in comments is not parsed, so that a syntax error in it does not mean "strict".
    if (!/^[^#\r\n]*\btrust\b/m.test(text)) return false;
    return isStrictValue(recordOrEmpty(parseUserYaml(text, path).value).trust, `"trust" in ${path}`);
  } catch (error) {
    fallbackOnStackError(null)(error);
    warnOnce(`cannot read "trust" in ${path}; using "strict" until the file is corrected`);
    return true;
  }
}
