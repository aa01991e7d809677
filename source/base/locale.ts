type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Whether the terminal supports UTF-8. Under POSIX, the first of LC_ALL, LC_CTYPE and LANG that is set determines the
 * character set. Some macOS terminals set none of them but still use UTF-8.
 */
export function isUtf8Locale(env: Variables, platform: string): boolean {
  const locale = [env.LC_ALL, env.LC_CTYPE, env.LANG].find((value) => value !== undefined && value !== '');
  return locale === undefined ? platform === 'darwin' : /utf-?8/i.test(locale);
}
