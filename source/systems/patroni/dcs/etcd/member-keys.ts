import { ignoreError } from '../../../../base/debug.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty } from '../../../../base/fields.ts';
import type { MemberAccess } from '../../../../model/access.ts';
import { etcdPrefixRange, fromBase64, openEtcdGateway } from '../../../clients/etcd-api/gateway.ts';
import { parseEtcdJsonValue } from './patroni-keys.ts';

const timeoutMs = 500;

/** A member's key in etcd (patroni/ha.py, touch_member). URLs: `http://db1:8008/patroni`, `postgres://db1:5432/postgres`. */
export type PatroniMemberKey = {
  readonly scope: string;
  /** The Citus group; null without Citus. */
  readonly group: string | null;
  readonly name: string;
  readonly api: URL;
  readonly postgres: URL | null;
};

/** Reads the members of all Patroni clusters in a namespace. Returns an empty array if no etcd answers. */
export async function readMemberKeys(
  access: readonly MemberAccess[],
  namespace = 'service',
): Promise<readonly PatroniMemberKey[]> {
  // Patroni collapses repeated slashes (patroni/dcs/__init__.py, _base_path).
  const prefix = `/${namespace}/`.replace(/\/+/g, '/');
  // A serializable read is served locally and needs no quorum.
  const range = { ...etcdPrefixRange(prefix), serializable: true };
  const connections = access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
  const requests = connections.map(async (connection) => {
    const gateway = openEtcdGateway(connection);
    try {
      const { kvs } = await gateway.call('/v3/kv/range', range, timeoutMs);
      return arrayOrEmpty(kvs).map(recordOrEmpty);
    } finally {
      gateway.close();
    }
  });
  const keys = await Promise.any(requests).catch(ignoreError("read Patroni's members from etcd", []));

  const members: PatroniMemberKey[] = [];
  for (const { key, value } of keys) {
    const relativeKey = fromBase64(key).slice(prefix.length);
    const [, scope, group = null, name] = memberKey.exec(relativeKey) ?? [];
    if (scope === undefined || name === undefined) continue;

    const urls = parseMemberUrls(fromBase64(value));
    if (urls !== null) members.push({ scope, group, name, ...urls });
  }
  return members;
}

/** Below the namespace, `SCOPE/members/NAME`; with Citus `SCOPE/GROUP/members/NAME` (patroni/dcs/__init__.py). */
const memberKey = /^([^/]+)(?:\/(\d+))?\/members\/([^/]+)$/;

function parseMemberUrls(text: string): Pick<PatroniMemberKey, 'api' | 'postgres'> | null {
  const { api_url, conn_url } = recordOrEmpty(parseEtcdJsonValue(text));
  const api = URL.parse(stringOrEmpty(api_url));
  return api === null ? null : { api, postgres: URL.parse(stringOrEmpty(conn_url)) };
}
