import type { ListedMember } from '../../engine/project-file.ts';
import type { FindCluster } from '../find/discovery-types.ts';
import { toSocketError } from '../kit/failures.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty } from '../kit/fields.ts';
import { firstAnswer } from '../kit/first-answer.ts';
import { openEtcdGateway } from './probes/gateway.ts';

const timeoutMs = 1_000;

/** Lists the members by their advertised client URLs. A member that has never started has none. */
export const findEtcdCluster: FindCluster = async ({ address, accessOf }) => {
  const settings = {
    ...(address.user && { user: address.user }),
    ...(address.password && { password: address.password }),
  };
  const requests = address.servers.map(async (server) => {
    const first = { ...server, name: server.host, tls: address.scheme === 'etcds' };
    const gateway = openEtcdGateway(await accessOf('etcd', first, settings));
    try {
      return arrayOrEmpty((await gateway.call('/v3/cluster/member/list', {}, timeoutMs)).members).map(recordOrEmpty);
    } catch (error) {
      throw toSocketError(gateway.subject, error);
    } finally {
      gateway.close();
    }
  });
  const members = (await firstAnswer(requests)).flatMap(({ name, clientURLs }): ListedMember[] => {
    const urls = arrayOrEmpty(clientURLs).flatMap((text) => URL.parse(stringOrEmpty(text)) ?? []);
    // Many members also advertise a loopback address, which leads to them only on their own machine.
    const url = urls.find(({ hostname }) => !/^(localhost|127\.0\.0\.1|\[::1\])$/.test(hostname)) ?? urls[0];
    if (url === undefined) return [];
    const host = url.hostname.replace(/^\[|\]$/g, '');
    return [{ name: stringOrEmpty(name), host, port: Number(url.port) || null, tls: url.protocol === 'https:' }];
  });
  return { name: 'etcd', systems: { etcd: { members, settings } } };
};
