/** The first statement of a session, which detects a pooler and keeps the later statements out of the server's log. */

const quietSettings = {
  log_statement: 'none',
  log_duration: 'off',
  log_min_duration_statement: '-1',
  log_min_duration_sample: '-1',
  log_transaction_sample_rate: '0',
} as const;

/** `was_on`: the setting had another value before. */
export type ChangedSetting = { readonly name: string; readonly value: string; readonly was_on: boolean };

type Session = { readonly announcedPid: number; readonly majorVersion: number; readonly isQuiet: boolean };

/**
 * Returns a query for `ChangedSetting` rows. It detects a pooler by the process ID announced at login (BackendKeyData),
 * which a pooler invents and which then differs from pg_backend_pid(). On a direct connection, the query turns logging
 * off. A pooler's sessions are shared, so there it only resets the application name, which PgBouncer 1.18 would pass on
 * to clients that have none (src/varcache.c, apply_var).
 */
export function formatSessionSetup({ announcedPid, majorVersion, isQuiet }: Session): string {
  const settings = isQuiet ? Object.entries(quietSettings).map(([name, value]) => `, ('${name}', '${value}')`) : [];
  const mayChange =
    majorVersion >= 15 ? "has_parameter_privilege(name, 'set')" : "current_setting('is_superuser')::bool";
  // The null value marks application_name, the only row that a pooler gets. A direct session gets the other rows, if the
  // setting exists in this version. The statement is on one line, because the server logs it.
  return [
    'select name, current_setting(name) <> value as was_on, set_config(name, value, false) as value',
    `from (values ('application_name', null)${settings.join('')}) as setting (name, value)`,
    `where case when pg_backend_pid() <> ${announcedPid} then value is null`,
    `else value || current_setting(name, true) is not null and ${mayChange} end`,
  ].join(' ');
}

/** Returns the startup parameter `options` with which not even the first statement is logged; empty if none is needed. */
export const formatQuietOptions = (changed: readonly ChangedSetting[]): string =>
  changed
    .filter(({ was_on }) => was_on)
    .map(({ name, value }) => `-c ${name}=${value}`)
    .join(' ');
