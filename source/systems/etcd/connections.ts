import { quoteForShell } from '../../base/shell.ts';
import type { MemberAccess } from '../../model/access.ts';
import {
  buildConnectionString,
  type ConnectionStringsBuilder,
  connectionsOfSystem,
  firstCredentialsWithPassword,
  formatHostPort,
  listLocalMemberAddresses,
  listNetworkMemberAddresses,
  type MemberAddress,
  type PasswordFormatter,
} from '../clients/connection-strings.ts';
import type { ConnectionString } from '../contract/actions/console-types.ts';

export const buildEtcdConnectionStrings: ConnectionStringsBuilder = (connections) => {
  const members = connectionsOfSystem('etcd', connections);
  return {
    local: etcdctlVariables('etcd', listLocalMemberAddresses(members), members),
    inNetwork: etcdctlVariables(
      'inside the network: etcd',
      listNetworkMemberAddresses(members, connections, 2_379),
      members,
    ),
  };
};

/** Builds the etcdctl environment variables. Other clients take the same endpoints and find the leader themselves. */
function etcdctlVariables(
  title: string,
  addresses: readonly MemberAddress[],
  members: readonly MemberAccess[],
): ConnectionString[] {
  if (addresses.length === 0) return [];

  const scheme = members.some(({ tls }) => tls) ? 'https' : 'http';
  const { username, password } = firstCredentialsWithPassword(members);
  const endpoints = addresses.map((address) => `${scheme}://${formatHostPort(address)}`).join(',');

  const format = (formatPassword: PasswordFormatter): string => {
    const endpointsVariable = `ETCDCTL_ENDPOINTS=${quoteForShell(endpoints)}`;
    if (password === null) return endpointsVariable;

    const user = quoteForShell(username ?? 'root');
    return `${endpointsVariable} ETCDCTL_USER=${user}:${formatPassword(password, quoteForShell)}`;
  };

  const note = `Put these variables before the etcdctl command.${scheme === 'https' ? tlsNote : ''}`;
  return [buildConnectionString(title, ['etcdctl'], format, note)];
}

const tlsNote =
  ' Add ETCDCTL_CACERT for a private CA, and ETCDCTL_CERT and ETCDCTL_KEY if etcd requires a client certificate.';
