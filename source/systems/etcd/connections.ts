import { quoteForShell } from '../../base/quoting.ts';
import type { MemberAccess } from '../../model/access.ts';
import {
  buildConnectionString,
  type ClientEnvironment,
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

export const buildEtcdConnectionStrings: ConnectionStringsBuilder = (connections, report) => {
  const members = connectionsOfSystem('etcd', connections);
  const addresses = listLocalMemberAddresses(members);
  // Most applications do not use etcd, so several of its clusters must not keep them from their databases' variables.
  const isOneCluster = !report?.clusters?.some(({ system }) => system === 'etcd');
  return {
    ...(addresses.length > 0 && isOneCluster && { environment: buildEnvironment(addresses, members) }),
    local: etcdctlVariables('etcd', addresses, members),
    inNetwork: etcdctlVariables(
      'inside the network: etcd',
      listNetworkMemberAddresses(members, connections, 2_379),
      members,
    ),
  };
};

const usesTls = (members: readonly MemberAccess[]): boolean => members.some(({ tls }) => tls);

const formatEndpoints = (addresses: readonly MemberAddress[], members: readonly MemberAccess[]): string =>
  addresses.map((address) => `${usesTls(members) ? 'https' : 'http'}://${formatHostPort(address)}`).join(',');

function buildEnvironment(addresses: readonly MemberAddress[], members: readonly MemberAccess[]): ClientEnvironment {
  const { username, password } = firstCredentialsWithPassword(members);
  const login = password === null ? {} : { ETCDCTL_USER: username ?? 'root', ETCDCTL_PASSWORD: password };
  return { variables: { ETCDCTL_ENDPOINTS: formatEndpoints(addresses, members), ...login }, notes: [] };
}

/** Builds the etcdctl environment variables. Other clients take the same endpoints and find the leader themselves. */
function etcdctlVariables(
  title: string,
  addresses: readonly MemberAddress[],
  members: readonly MemberAccess[],
): ConnectionString[] {
  if (addresses.length === 0) return [];

  const { username, password } = firstCredentialsWithPassword(members);
  const endpoints = formatEndpoints(addresses, members);

  const format = (formatPassword: PasswordFormatter): string => {
    const endpointsVariable = `ETCDCTL_ENDPOINTS=${quoteForShell(endpoints)}`;
    if (password === null) return endpointsVariable;

    // If ETCDCTL_PASSWORD is set, as after `paws-top env`, etcdctl takes all of `user:password` for the user's name.
    const user = quoteForShell(username ?? 'root');
    return `${endpointsVariable} ETCDCTL_USER=${user} ETCDCTL_PASSWORD=${formatPassword(password, quoteForShell)}`;
  };

  const note = `Put these variables before the etcdctl command.${usesTls(members) ? tlsNote : ''}`;
  return [buildConnectionString(title, ['etcdctl'], format, note)];
}

const tlsNote =
  ' Add ETCDCTL_CACERT for a private CA, and ETCDCTL_CERT and ETCDCTL_KEY if etcd requires a client certificate.';
