import type { EventEmitter } from 'node:events';
import { StackError } from '../../../base/errors.ts';
import type { AuthMethod, LibpqRestrictions } from '../../../base/ssl-modes.ts';

export type AuthenticationRules = Pick<LibpqRestrictions, 'authMethods' | 'channelBinding'> & {
  readonly isEncrypted: boolean;
  /** Whether the password may be sent in cleartext even without TLS. */
  readonly allowsCleartext: boolean;
  /** The server is neither chosen by the user nor verified, so it must not learn the password, even over TLS. */
  readonly mayBeStranger: boolean;
};

/**
 * Calls `refuse` if the server asks for a login that the rules forbid, before node-postgres can answer it. A server that
 * lets the client in before SCRAM has ended has not proved that it knows the password, so that counts as no method.
 */
export function guardAuthentication(
  connection: EventEmitter,
  rules: AuthenticationRules,
  refuse: (error: StackError) => void,
): void {
  // A method is checked when the server asks for it. The one that was completed is checked when the login has ended.
  let completed: AuthMethod = 'none';
  let offersChannelBinding = false;
  function check(method: AuthMethod): void {
    const error = findViolation(method, offersChannelBinding, rules);
    if (error !== null) refuse(error);
  }

  for (const [event, method] of passwordRequests) {
    connection.prependListener(event, () => {
      completed = method;
      offersChannelBinding = false;
      check(method);
    });
  }

  connection.prependListener('authenticationSASL', ({ mechanisms }: { mechanisms: readonly string[] }) => {
    completed = 'none';
    offersChannelBinding = rules.isEncrypted && mechanisms.includes('SCRAM-SHA-256-PLUS');
    check('scram-sha-256');
  });

  // node-postgres fails the connection if the signature in this message is wrong.
  connection.prependListener('authenticationSASLFinal', () => {
    completed = 'scram-sha-256';
  });
  // Check at ReadyForQuery, because node-postgres accepts a login even if the server never sends AuthenticationOk.
  connection.prependOnceListener('readyForQuery', () => check(completed));
}

const passwordRequests = [
  ['authenticationCleartextPassword', 'password'],
  ['authenticationMD5Password', 'md5'],
] as const;

function findViolation(
  method: AuthMethod,
  offersChannelBinding: boolean,
  rules: AuthenticationRules,
): StackError | null {
  const request = method === 'none' ? 'completed no authentication' : `asked for the method "${method}"`;
  const hint = 'check that this is the right server, and its pg_hba.conf';
  if (rules.channelBinding === 'require' && !(method === 'scram-sha-256' && offersChannelBinding)) {
    const tlsNote = rules.isEncrypted ? '' : ' without TLS';
    const message = `channel_binding requires SCRAM over TLS, but the server ${request}${tlsNote}; ${hint}`;
    return new StackError('precondition.channel-binding', message);
  }
  if (rules.authMethods?.includes(method) === false)
    return new StackError('precondition.require-auth', `the server ${request}, which require_auth forbids; ${hint}`);
  if (method === 'password' && rules.mayBeStranger) {
    const problem = 'the server asked for the password in cleartext, and its address is only a guess';
    const message = `${problem}; add it to your address, or give its CA in sslrootcert`;
    return new StackError('precondition.cleartext-password', message);
  }
  if (method === 'password' && !rules.isEncrypted && !rules.allowsCleartext) {
    const message =
      "the server asked for the application's password in cleartext without TLS; use scram-sha-256 or TLS";
    return new StackError('precondition.cleartext-password', message);
  }
  return null;
}
