/** Reads the security options of a group: variables with one prefix, such as DB_HOST, DB_USER and DB_SSLMODE. */
import { parseSwitch } from '../../base/switch.ts';
import { isSecurityOption, type LibpqSettings, securityVariables, translateDriverOptions } from '../libpq-options.ts';

/** `keyword` is libpq's, `ssl` for a switch, or else the end of the variable's name in lower case. */
export type GroupOption = { readonly variable: string; readonly keyword: string; readonly value: string };

/** libpq's keywords without their underscores, so that both DB_SSL_MODE and DB_SSLMODE find `sslmode`. */
const keywordsByLetters = new Map(Object.keys(securityVariables).map((name) => [name.replaceAll('_', ''), name]));
const tlsSwitch = /^(use|enable|require)?(ssl|tls)(enabled?|required?)?$/;
/** Matches options of the connection, but not the application's own, such as DB_AUTH_SCHEMA and DB_ENCRYPTION_KEY. */
const aboutTransport = /ssl|sl_?mode|tls|gss|cert|binding|^(verify|(in)?secure|encrypt(ed|ion)?)$/;
/** Matches a switch such as SKIP_VERIFY, which protects the connection when it is off. */
const negatedName = /skip|insecure|disable|trust|(^|_)no/;

/** Returns null unless the variable, which begins with its group's `prefix`, is a security option. */
export function toGroupOption(variable: string, prefix: string, value: string): GroupOption | null {
  const suffix = variable.slice(prefix.length).toLowerCase();
  const letters = suffix.replaceAll('_', '');
  const keyword = tlsSwitch.test(letters) ? 'ssl' : keywordsByLetters.get(letters);
  if (keyword !== undefined) return { variable, keyword, value };
  return aboutTransport.test(suffix) && isSecurityOption(suffix) ? { variable, keyword: suffix, value } : null;
}

/** Converts to libpq's keywords. An unknown option that may restrict the connection is kept, so the login is refused. */
export function translateGroupOptions(options: readonly GroupOption[]): LibpqSettings {
  const switches = options.filter(({ keyword }) => keyword === 'ssl' || keyword === 'sslmode');
  const isOff = ({ value }: GroupOption): boolean => value === 'disable' || parseSwitch(value) === false;
  const isTlsOn = !switches.every(isOff);

  /** Whether the option may demand more of the connection, such as TLS or a check of the certificate. */
  function mayRestrict(option: GroupOption): boolean {
    const { keyword, value } = option;
    if (keyword === 'ssl') return !isOff(option);
    // Templates name a certificate even while TLS is off (github.com/langfuse/langfuse, docker-compose.yml).
    const isTlsSwitchedOff = switches.length > 0 && !isTlsOn;
    if (Object.hasOwn(securityVariables, keyword)) return !(isTlsSwitchedOff && /^ssl(cert|key)$/.test(keyword));
    if (isTlsSwitchedOff) return false;
    if (!negatedName.test(keyword)) return parseSwitch(value) !== false;
    // A setting such as SKIP_VERIFY=false restricts nothing unless TLS is on.
    return parseSwitch(value) !== true && (isTlsOn || !/verif|cert/.test(keyword));
  }

  return translateDriverOptions(options.filter(mayRestrict).map(({ keyword, value }) => [keyword, value]));
}
