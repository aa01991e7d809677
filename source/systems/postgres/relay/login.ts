/**
 * Relays the client's own login: declines TLS, enforces the allowed methods, and bridges SCRAM's channel binding (see
 * scram.ts). Each handler gets a message's `head` (see wire.ts), and returns what to forward, or null to forward
 * nothing.
 */
import type { AuthMethod } from '../../../base/ssl-modes.ts';
import { malformedMessageError } from '../../contract/relay/messages.ts';
import type { RelayLink } from '../../contract/relay/types.ts';
import { bindingMechanism, type ScramAccount, type ScramBridge, startScramBridge } from './scram.ts';
import { editBody, encodeMessage, findStringEnd, headerBytes, readStartupParameter } from './wire.ts';

/** SSLRequest and GSSENCRequest. */
export const encryptionRequests = [80_877_103, 80_877_104];
/** The codes of the server's authentication messages. */
const authenticationOk = 0;
const saslStart = 10;
const saslContinue = 11;
const saslFinal = 12;
/** The length of an authentication request's code, and of a SASL response's length. */
const intBytes = 4;
const methodsByCode: Readonly<Record<number, AuthMethod>> = {
  3: 'password',
  5: 'md5',
  7: 'gss',
  9: 'sspi',
  10: 'scram-sha-256',
};

const unknownAccount: ScramAccount = { user: null, password: null, requiresBinding: false };

function refuseLogin(link: RelayLink, problem: string): null {
  link.toClient(encodeMessage('E', `SFATAL\0VFATAL\0C28000\0Mthe relay of paws-top ${problem}\0\0`));
  link.cut();
  return null;
}

/** Passes a SCRAM exchange on unchanged, unless channel binding makes a bridge necessary. */
function createScramFilter(link: RelayLink, account: ScramAccount) {
  // What the server has offered, until the client's first message answers it.
  let offer: 'plain' | 'binding' | null = null;
  let bridge: ScramBridge | null = null;
  let serverFirst = '';

  function handleClientFirst(head: Buffer, user: string, offersBinding: boolean): Buffer | null {
    const clientFirst = head.toString('latin1', findStringEnd(head, headerBytes) + 1 + intBytes);
    // The flag `y` means "I support channel binding, but you seem not to". A server that has offered binding takes that
    // for an attack. node-postgres sends the flag even without TLS (lib/crypto/sasl.js).
    const needsBridge = account.requiresBinding || (offersBinding && clientFirst.startsWith('y'));
    if (!needsBridge) return head;
    if (user !== account.user || account.password === null) {
      const problem = 'can use channel binding only for the role in its address; use that role, or turn it off';
      return refuseLogin(link, problem);
    }

    const certificate = offersBinding ? link.readServerCertificate?.() : undefined;
    if (certificate === undefined)
      return refuseLogin(link, 'requires channel binding, which the server does not offer');
    bridge = startScramBridge(account.password, clientFirst, certificate);
    const length = Buffer.alloc(intBytes);
    length.writeUInt32BE(bridge.clientFirst.length);
    return editBody(head, () => `${bindingMechanism}\0${length.toString('latin1')}${bridge?.clientFirst}`);
  }

  return {
    fromClient(head: Buffer, user: string): Buffer | null {
      const answeredOffer = offer;
      offer = null;
      if (answeredOffer !== null) return handleClientFirst(head, user, answeredOffer === 'binding');
      return editBody(head, (body) => bridge?.translateClientFinal(serverFirst, body) ?? body);
    },
    fromServer(code: number, head: Buffer): Buffer | null {
      const data = head.toString('latin1', headerBytes + intBytes);
      if (code === saslStart) {
        offer = data.includes(`${bindingMechanism}\0`) ? 'binding' : 'plain';
        // libpq gives up if channel binding is offered on a connection without TLS (fe-auth.c, pg_SASL_init).
        return editBody(head, (body) => body.replace(`${bindingMechanism}\0`, ''));
      }
      if (code === saslContinue) serverFirst = data;
      if (code !== saslFinal) return head;
      if (bridge === null && !account.requiresBinding) return head;

      const final = bridge?.translateServerFinal(data) ?? null;
      if (final === null) return refuseLogin(link, 'got no proof that the server knows the password');
      return editBody(head, (body) => body.slice(0, intBytes) + final);
    },
  };
}

export function createLoginFilter(link: RelayLink, allowedMethods: readonly AuthMethod[], account = unknownAccount) {
  const scram = createScramFilter(link, account);
  let user = '';
  let isStartup = true;
  let declinedRequests = 0;
  let completedMethod: AuthMethod = 'none';

  /** Closes the connection and returns false if the method is not allowed. */
  function enforceMethod(method: AuthMethod): boolean {
    const lacksRequiredBinding = account.requiresBinding && method !== 'scram-sha-256'; // only SCRAM can bind
    if (allowedMethods.includes(method) && !lacksRequiredBinding) return true;
    refuseLogin(link, `does not allow the authentication method "${method}" for this server`);
    return false;
  }

  return {
    isStartup: (): boolean => isStartup,
    /** A cancel request passes like a startup message, because the client has the server's own key. */
    handleStartup(head: Buffer): Buffer | null {
      if (encryptionRequests.includes(head.readUInt32BE(4))) {
        // A client may ask once for each kind of encryption. The answer `N` declines.
        declinedRequests++;
        if (declinedRequests > encryptionRequests.length) throw malformedMessageError('repeated request for TLS');
        link.toClient(Buffer.from('N'));
        return null;
      }
      isStartup = false;
      user = readStartupParameter(head, 'user') ?? '';
      const clientName = readStartupParameter(head, 'application_name');
      if (clientName !== null) link.onClientName(clientName);
      return head;
    },
    handlePassword: (head: Buffer): Buffer | null => scram.fromClient(head, user),
    handleAuthentication(head: Buffer): Buffer | null {
      if (head.length < headerBytes + intBytes) throw malformedMessageError('short authentication request');
      const code = head.readUInt32BE(headerBytes);
      if (code === authenticationOk) return enforceMethod(completedMethod) ? head : null;
      const method = methodsByCode[code];
      if (method !== undefined && !enforceMethod(method)) return null;

      // SCRAM counts as completed only with the server's final message, and any other method with its request.
      if (code === saslFinal) completedMethod = 'scram-sha-256';
      else if (method !== undefined && code !== saslStart) completedMethod = method;
      return scram.fromServer(code, head);
    },
    /** Call it for the first ReadyForQuery, because a server could leave out AuthenticationOk. */
    confirm: (): boolean => enforceMethod(completedMethod),
  };
}
