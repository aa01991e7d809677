import type { Access } from '../../engine/types.ts';
import {
  connection,
  credentialsOf,
  hostPort,
  insideOf,
  type Place,
  reachable,
  type Strings,
  waysTo,
} from '../kit/connection-parts.ts';
import type { Connection } from '../kit/console-types.ts';

export const etcdConnections: Strings = (ways) => {
  const members = waysTo('etcd', ways);
  return {
    here: variables('etcd', reachable(members), members),
    inside: variables('in its network: etcd', insideOf(members, ways, 2_379), members),
  };
};

/** Builds the etcdctl environment variables. Other clients take the same endpoints and find the leader themselves. */
function variables(title: string, places: readonly Place[], members: readonly Access[]): readonly Connection[] {
  if (places.length === 0) return [];
  const scheme = members.some(({ tls }) => tls) ? 'https' : 'http';
  const { username, password: secret } = credentialsOf(members);
  const endpoints = places.map((place) => `${scheme}://${hostPort(place)}`).join(',');
  return [
    connection(
      title,
      ['etcdctl'],
      (password) => {
        const user =
          secret === null ? '' : ` ETCDCTL_USER=${shellWord(username ?? 'root')}:${password(secret, shellWord)}`;
        return `ETCDCTL_ENDPOINTS=${shellWord(endpoints)}${user}`;
      },
      `Put it before the command in a shell.${scheme === 'https' ? tlsNote : ''}`,
    ),
  ];
}

const tlsNote =
  ' Add ETCDCTL_CACERT for a private CA, and ETCDCTL_CERT and ETCDCTL_KEY if etcd requires a client certificate.';

/** Quotes text for a POSIX shell if necessary. */
const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
