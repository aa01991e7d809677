/**
 * A stack may be started with a smaller profile (set of Compose services) than it last ran with. If only members
 * outside that profile may lead, Patroni never elects a leader. This file reads from etcd which members may lead, and
 * names those that must be started in addition.
 */

import { ignoreError } from '../../../../base/debug.ts';
import { StackError } from '../../../../base/errors.ts';
import { arrayOrEmpty, numberOrZero, recordOrEmpty, stringOrNull } from '../../../../base/fields.ts';
import { formatList } from '../../../../base/format.ts';
import { pollUntil } from '../../../../base/wait.ts';
import type { MemberAccess } from '../../../../model/access.ts';
import { patroniRiskyFixes } from '../../../advice/risky-fixes/patroni.ts';
import {
  type EtcdGateway,
  etcdPrefixRange,
  fromBase64,
  openEtcdGateway,
  toBase64,
} from '../../../clients/etcd-api/gateway.ts';
import {
  type ColdStartContext,
  type ColdStartRequirements,
  type DeclaredMember,
  noRequiredMembers,
  type RequiredMembers,
  serviceNamesOfMembers,
} from '../../../contract/actions/cold-start.ts';
import { parseEtcdJsonValue } from './patroni-keys.ts';

export const patroniRestartRequirements: ColdStartRequirements = {
  async fromRunningMembers(context) {
    const members = serviceNamesOfMembers(context.declaredMembers.filter(({ role }) => role === 'patroni'));
    const patroniServices = context.services.filter(({ name }) => members.includes(name));
    const scope =
      patroniServices.find(({ environment }) => environment.PATRONI_SCOPE)?.environment.PATRONI_SCOPE ?? null;
    const stored = await readStoredState(context.access, scope, context);
    return stored === null ? null : requiredPatroniMembers(stored, context.declaredMembers);
  },
};

export type PatroniStoredState = {
  /** The members that `/sync` allows to lead: the leader first, then the standbys that have every acknowledged write. */
  readonly sync: readonly string[];
  /** Whether quorum commit was used, in which case no single standby is known to have all writes. */
  readonly quorum: boolean;
  /** The last leader according to the leader key or the history; null if unknown. */
  readonly leader: string | null;
};

/**
 * Determines which other members must start so that Patroni can elect a leader. Patroni promotes only members in
 * `/sync` (patroni/ha.py, is_healthiest_node). With asynchronous replication, only the last leader has all writes.
 */
export function requiredPatroniMembers(
  stored: PatroniStoredState,
  declared: readonly DeclaredMember[],
): RequiredMembers {
  const members = declared.filter(({ role }) => role === 'patroni');
  const leaders = stored.leader === null ? [] : [stored.leader];
  const promotableNames = stored.sync.length > 0 ? stored.sync : leaders;
  const promotable = promotableNames
    .map((name) => members.find(({ addresses }) => addresses.includes(name.toLowerCase())))
    .filter((member) => member != null);
  const withData = promotable.filter(({ hasData }) => hasData);
  const outsidersWithData = members.filter(({ isInProfile, hasData }) => !isInProfile && hasData);
  if (promotable.length === 0) {
    // Either an asynchronous cluster never changed its leader, or the names do not appear in the compose file. Any
    // member with data may then have been the leader.
    if (outsidersWithData.length === 0) return noRequiredMembers;
    return { services: serviceNamesOfMembers(outsidersWithData), why: 'the last Patroni leader is unknown' };
  }
  if (withData.length === 0) {
    // Starting more members would not help, so the user is advised to force a failover to a member of the profile.
    const candidate = members.find(({ isInProfile }) => isInProfile)?.service;
    const { fix } = patroniRiskyFixes.failOver.advise({ candidate, areOthersDown: withData.length === 0 });
    return {
      services: [],
      why: `Patroni can promote only ${formatList(promotableNames)}, whose data is gone. ${fix}`,
    };
  }
  if (stored.quorum) {
    // No single standby is known to have all writes, so every member of `/sync` that has data is needed.
    const needed = withData.filter(({ isInProfile }) => !isInProfile);
    return needed.length === 0
      ? noRequiredMembers
      : {
          services: serviceNamesOfMembers(needed),
          why: `Patroni requires ${formatList(promotableNames)} for its commit quorum`,
        };
  }
  if (withData.some(({ isInProfile }) => isInProfile)) return noRequiredMembers;

  // Start only one member. A second one would become the sync standby, in place of a member of the requested profile.
  const services = serviceNamesOfMembers(withData.slice(0, 1));
  return { services, why: `Patroni can promote only ${formatList(promotableNames)}` };
}

const callTimeoutMs = 1_000;

/**
 * Reads Patroni's stored state as soon as etcd has a quorum. Returns null if there is none or on timeout. If `scope` is
 * null (the compose file does not set it), etcd must hold exactly one cluster.
 */
async function readStoredState(
  access: readonly MemberAccess[],
  scope: string | null,
  { timeoutMs, signal }: Pick<ColdStartContext, 'timeoutMs' | 'signal'>,
): Promise<PatroniStoredState | null> {
  const connections = access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
  if (connections.length === 0) return null;

  const gateways = connections.map(openEtcdGateway);

  // Wrap the state in an object, because a bare null would make `pollUntil` try again.
  const tryRead = async (): Promise<{ readonly stored: PatroniStoredState | null } | null> => {
    signal?.throwIfAborted();
    const answers = gateways.map(async (gateway) => ({ stored: await readStoredStateFrom(gateway, scope) }));
    // An etcd member refuses the request if it has no quorum or is still starting.
    return Promise.any(answers).catch(ignoreError("read Patroni's state from etcd", null));
  };

  try {
    const { stored } = await pollUntil(tryRead, { intervalMs: 200, timeoutMs, what: 'etcd answers' });
    return stored;
  } catch (error) {
    if (error instanceof StackError) return null;
    throw error;
  } finally {
    for (const gateway of gateways) gateway.close();
  }
}

/** The keys and their formats are defined in patroni/dcs/__init__.py. */
async function readStoredStateFrom(gateway: EtcdGateway, scope: string | null): Promise<PatroniStoredState | null> {
  const range = async (request: object) => {
    const { kvs } = await gateway.call('/v3/kv/range', request, callTimeoutMs);
    return arrayOrEmpty(kvs).map(recordOrEmpty);
  };

  const keys = await range({ ...etcdPrefixRange('/'), keys_only: true, limit: '20000' });
  // Each Patroni cluster has exactly one `initialize` key, next to its other keys.
  const clusters = keys.map(({ key }) => fromBase64(key)).filter((key) => key.endsWith('/initialize'));
  const matching = clusters.filter((key) => scope === null || key.endsWith(`/${scope}/initialize`));
  const [cluster] = matching;
  if (cluster === undefined || matching.length > 1) return null;

  const textAt = async (name: string) => {
    const [pair] = await range({ key: toBase64(cluster.replace(/initialize$/, name)) });
    return fromBase64(pair?.value);
  };

  const [sync, leader, history] = await Promise.all([textAt('sync'), textAt('leader'), textAt('history')]);
  return parsePatroniStoredState({ sync, leader, history });
}

/** Parses the values of the keys. A missing key is passed as ''. */
export function parsePatroniStoredState(
  keys: Readonly<Record<'sync' | 'leader' | 'history', string>>,
): PatroniStoredState {
  const sync = recordOrEmpty(parseEtcdJsonValue(keys.sync));
  const leader = stringOrNull(sync.leader);
  const standbys = stringOrNull(sync.sync_standby) ?? '';
  const history = arrayOrEmpty(parseEtcdJsonValue(keys.history));
  const [_timeline, _lsn, _reason, _time, lastPromoted] = arrayOrEmpty(history.at(-1));

  return {
    sync: leader === null ? [] : [leader, ...standbys.split(',').filter(Boolean)],
    quorum: numberOrZero(sync.quorum) > 0,
    leader: keys.leader || stringOrNull(lastPromoted),
  };
}
