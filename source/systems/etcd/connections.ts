import type { Access } from '../../engine/types.ts';
import {
  buildConnectionString,
  type ConnectionStringsBuilder,
  connectionsOfSystem,
  credentialsOf,
  hostPort,
  localAddressesOf,
  type MemberAddress,
  networkAddressesOf,
} from '../kit/connection-parts.ts';
import type { ConnectionString } from '../kit/console-types.ts';

export const etcdConnections: ConnectionStringsBuilder = (connections) => {
  const members = connectionsOfSystem('etcd', connections);
  return {
    here: variables('etcd', localAddressesOf(members), members),
    inside: variables('in its network: etcd', networkAddressesOf(members, connections, 2_379), members),
  };
};

/** Builds the etcdctl environment variables. Other clients take the same endpoints and find the leader themselves. */
function variables(
  title: string,
  addresses: readonly MemberAddress[],
  members: readonly Access[],
): readonly ConnectionString[] {
  if (addresses.length === 0) return [];
  const scheme = members.some(({ tls }) => tls) ? 'https' : 'http';
  const { username, password: secret } = credentialsOf(members);
  const endpoints = addresses.map((address) => `${scheme}://${hostPort(address)}`).join(',');
  return [
    buildConnectionString(
      title,
      ['etcdctl'],
      (password) => {
        const user =
          secret === null ? '' : ` ETCDCTL_USER=${shellQuote(username ?? 'root')}:${password(secret, shellQuote)}`;
        return `ETCDCTL_ENDPOINTS=${shellQuote(endpoints)}${user}`;
      },
      `Put it before the command in a shell.${scheme === 'https' ? tlsNote : ''}`,
    ),
  ];
}

const tlsNote =
  ' Add ETCDCTL_CACERT for a private CA, and ETCDCTL_CERT and ETCDCTL_KEY if etcd requires a client certificate.';

/** Quotes text for a POSIX shell if necessary. */
const shellQuote = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
