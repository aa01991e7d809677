import { userInfo } from 'node:os';
import { logIgnoredError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import type { LibpqSettings } from '../../config/libpq-options.ts';
import { systemErrorCodeOf } from '../clients/failures.ts';

/** A missing field means `postgres`. */
export type LoginDefaults = { readonly user?: string; readonly dbname?: string };

/**
 * Lists the logins to try if the user or the database is not given. The user is the operating system's (libpq's
 * default), then `postgres`. The database is `postgres`, then the one named after the user (libpq's default).
 * `postgres` is tried first to keep test writes out of an application's database.
 */
export function listDefaultLogins({ user, dbname }: LibpqSettings): readonly LoginDefaults[] {
  const role = user ?? readSystemUser();
  if (role === 'postgres') return [{}];
  const logins: LoginDefaults[] = [{ user: role }];
  if (dbname === undefined) logins.push({ user: role, dbname: role });
  if (user === undefined) logins.push({});
  return logins;
}

function readSystemUser(): string {
  try {
    return userInfo().username;
  } catch (error) {
    logIgnoredError('read the name of this user', error);
    return 'postgres'; // a container may run with a user ID that has no name
  }
}

const invalidPassword = '28P01';
const unknownDatabase = '3D000';

/** Returns the first login that the server accepts. @throws the last StackError, preferably not "unknown database" */
export async function chooseDefaultLogin(
  logins: readonly LoginDefaults[],
  tryLogin: (login: LoginDefaults) => Promise<unknown>,
): Promise<LoginDefaults> {
  const rejectedUsers = new Set<string | undefined>();
  const errors: StackError[] = [];
  for (const login of logins) {
    // Another database would not make a wrong password right.
    if (rejectedUsers.has(login.user)) continue;
    try {
      await tryLogin(login);
      return login;
    } catch (error) {
      if (!(error instanceof StackError) || ['timeout', 'usage'].includes(error.kind)) throw error;
      if (systemErrorCodeOf(error.cause) === invalidPassword) rejectedUsers.add(login.user);
      // A missing password for the guessed database must not replace the error of the attempt before it.
      const lacksPasswordForGuess = login.dbname !== undefined && error.code === 'unauthorized.no-password';
      if (!lacksPasswordForGuess) errors.push(error);
    }
  }
  throw errors.findLast((error) => systemErrorCodeOf(error.cause) !== unknownDatabase) ?? errors.at(-1);
}
