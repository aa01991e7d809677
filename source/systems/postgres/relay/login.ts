/** The start of a relayed connection. The client logs in by itself, and the relay only checks how. */
import type { AuthMethod } from '../../../base/ssl-modes.ts';
import { malformedMessageError } from '../../kit/relay/messages.ts';
import type { RelayLink } from '../../kit/relay/types.ts';
import { editBody, encodeMessage, headerBytes } from './wire.ts';

/** SSLRequest and GSSENCRequest. */
export const encryptionRequests = [80_877_103, 80_877_104];
const authenticationOk = 0;
const saslFinal = 12;
const methodsByCode: Readonly<Record<number, AuthMethod>> = {
  3: 'password',
  5: 'md5',
  7: 'gss',
  9: 'sspi',
  10: 'scram-sha-256',
};

export function createLoginFilter(link: RelayLink, allowedMethods: readonly AuthMethod[]) {
  let isStartup = true;
  let declinedRequests = 0;
  let completed: AuthMethod = 'none';

  function allow(method: AuthMethod): boolean {
    if (allowedMethods.includes(method)) return true;
    const message = `the relay of paws-top does not allow the authentication method "${method}" for this server`;
    link.toClient(encodeMessage('E', `SFATAL\0VFATAL\0C28000\0M${message}\0\0`));
    link.cut();
    return false;
  }

  return {
    isStartup: (): boolean => isStartup,
    /** A cancel request passes like a startup message, because the client has the server's own key. */
    handleStartup(head: Buffer): Buffer | null {
      if (encryptionRequests.includes(head.readUInt32BE(4))) {
        declinedRequests++;
        if (declinedRequests > encryptionRequests.length) throw malformedMessageError('repeated request for TLS');
        link.toClient(Buffer.from('N'));
        return null;
      }
      isStartup = false;
      const fields = head.toString('utf8', 8).split('\0');
      const index = fields.indexOf('application_name');
      if (index >= 0) link.onClientName(fields[index + 1] ?? '');
      return head;
    },
    handleAuthentication(head: Buffer): Buffer | null {
      if (head.length < headerBytes + 4) throw malformedMessageError('short authentication request');
      const code = head.readUInt32BE(headerBytes);
      if (code === authenticationOk) return allow(completed) ? head : null;
      if (code === saslFinal) completed = 'scram-sha-256';

      const method = methodsByCode[code];
      if (method === undefined) return head;
      if (!allow(method)) return null;
      // libpq gives up if channel binding is offered on a connection without TLS (fe-auth.c, pg_SASL_init).
      if (method === 'scram-sha-256') return editBody(head, (body) => body.replace('SCRAM-SHA-256-PLUS\0', ''));
      completed = method;
      return head;
    },
    /** Call it for the first ReadyForQuery, because a server could leave out AuthenticationOk. */
    confirm: (): boolean => allow(completed),
  };
}
