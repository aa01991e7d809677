/** Finds an etcd cluster from an `etcd://` address that the user gave at the start. */
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../base/fields.ts';
import { firstAnswer } from '../../base/first-answer.ts';
import { hostOfAddress, isLoopback, resolveAdvertisedHost } from '../../base/members.ts';
import type { ListedMember } from '../../config/project-file.ts';
import { openEtcdGateway } from '../clients/etcd-api/gateway.ts';
import { toSocketError } from '../clients/failures.ts';
import type { FindCluster } from '../find/discovery-types.ts';

const timeoutMs = 1_000;

/** Lists the members by their advertised client URLs. A member that has never started has none. */
export const findEtcdCluster: FindCluster = async ({ address, accessOf }) => {
  const settings = {
    ...(address.user && { user: address.user }),
    ...(address.password && { password: address.password }),
    ...(address.verification && { verification: address.verification }),
    ...(address.keyFiles && { keyFiles: address.keyFiles }),
  };
  const requests = address.servers.map(async (server) => {
    const givenMember = { ...server, name: server.host, tls: address.scheme === 'etcds' };
    const gateway = openEtcdGateway(await accessOf('etcd', givenMember, settings));
    try {
      const { members } = await gateway.call('/v3/cluster/member/list', {}, timeoutMs);
      return arrayOrEmpty(members).flatMap((member) => parseMember(recordOrEmpty(member), givenMember));
    } catch (error) {
      throw toSocketError(gateway.subject, error);
    } finally {
      gateway.close();
    }
  });
  return { name: 'etcd', systems: { etcd: { members: await firstAnswer(requests), settings } } };
};

/** Returns a list with the member's best address, or an empty one. `advertiser` is the server that sent the member list. */
function parseMember({ name, clientURLs }: UnknownRecord, advertiser: ListedMember): readonly ListedMember[] {
  const addresses = arrayOrEmpty(clientURLs)
    .map((text) => URL.parse(stringOrEmpty(text)))
    .filter((url) => url != null)
    .map((url) => ({ host: hostOfAddress(url.host), port: Number(url.port) || null, tls: url.protocol === 'https:' }))
    .toSorted((a, b) => (advertiser.tls ? Number(b.tls) - Number(a.tls) : 0));
  // Many members also advertise a loopback address, which leads to them only on their own machine.
  const best = addresses.find(({ host }) => !isLoopback(host)) ?? addresses[0];
  return best ? [{ ...best, name: stringOrEmpty(name), host: resolveAdvertisedHost(best.host, advertiser.host) }] : [];
}
