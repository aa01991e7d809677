import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { etcdPrefixRange, fromBase64, openEtcdGateway, toBase64 } from '../../clients/etcd-api/gateway.ts';
import { errorMessageOf, toSocketError } from '../../clients/failures.ts';
import {
  finalReadTimeoutMs,
  type LedgerConnection,
  type LedgerStore,
  ledgerRequestTimeoutMs,
  requireLedgerMemberAccess,
  type WriteOutcome,
} from '../../contract/drills/ledger-store.ts';

/** Keeps each response of the final read well below 1 MiB. */
const pageSize = 2000;

/** A ledger store with one key per id, written through etcd's JSON gateway. Any member accepts writes for the cluster. */
export function openEtcdLedgerStore(access: readonly MemberAccess[], run: string): LedgerStore {
  const prefix = `paws-top/ledger/${run}/`;
  const range = etcdPrefixRange(prefix);

  const send = async (target: MemberAccess, path: string, body: UnknownRecord, timeoutMs = ledgerRequestTimeoutMs) => {
    const gateway = openEtcdGateway(target);
    try {
      return await gateway.call(path, body, timeoutMs);
    } catch (error) {
      throw toSocketError(gateway.subject, error);
    } finally {
      gateway.close();
    }
  };
  const sendToAnyMember = async (path: string, body: UnknownRecord): Promise<UnknownRecord> => {
    let lastError: unknown = null;
    for (const connection of access) {
      try {
        return await send(connection, path, body);
      } catch (error) {
        lastError = error;
      }
    }
    throw lastError ?? new StackError('rejected.no-member', 'there is no etcd member to write to');
  };

  return {
    system: 'etcd',
    isMultiWriter: true,
    connect: (member) => openLedgerConnection(requireLedgerMemberAccess(access, member), prefix),
    /** There is nothing to create, but this fails early if the gateway is missing or rejects our credentials. */
    async prepare() {
      await sendToAnyMember('/v3/kv/range', { ...range, count_only: true });
    },
    /** The read is linearizable (etcd's default for ranges), and all pages come from the same revision. */
    async read(member) {
      const connection = requireLedgerMemberAccess(access, member);
      const request = { ...range, keys_only: true, limit: pageSize };
      const ids = new Set<string>();
      let page = parsePage(await send(connection, '/v3/kv/range', request, finalReadTimeoutMs));
      const { revision } = page;

      for (;;) {
        for (const key of page.keys) ids.add(key.slice(prefix.length));
        const lastKey = page.keys.at(-1);
        if (!page.more || lastKey === undefined) return ids;

        // Appending a zero byte gives the smallest key after the last one.
        const nextRequest = { ...request, key: toBase64(`${lastKey}\0`), revision };
        page = parsePage(await send(connection, '/v3/kv/range', nextRequest, finalReadTimeoutMs));
      }
    },
    durability: async () => 'Raft majority, fsync',
    async clean() {
      await sendToAnyMember('/v3/kv/deleterange', range);
    },
  };
}

function parsePage({ header, kvs, more }: UnknownRecord) {
  return {
    revision: stringOrEmpty(recordOrEmpty(header).revision),
    keys: arrayOrEmpty(kvs).map((kv) => fromBase64(recordOrEmpty(kv).key)),
    more: more === true,
  };
}

function openLedgerConnection(connection: MemberAccess, prefix: string): LedgerConnection {
  const gateway = openEtcdGateway(connection);
  let hasFailed = false;
  return {
    /** Opens the connection with a status request. Always returns true, because every member accepts writes. */
    async check() {
      await gateway.call('/v3/maintenance/status', {}, ledgerRequestTimeoutMs);
      return true;
    },
    async write(id) {
      try {
        await gateway.call('/v3/kv/put', { key: toBase64(prefix + id), value: toBase64('1') }, ledgerRequestTimeoutMs);
        return { outcome: 'acked' };
      } catch (error) {
        hasFailed = true;
        return classifyWriteError(error, gateway.subject);
      }
    },
    isDead: () => hasFailed,
    close: gateway.close,
  };
}

/**
 * A write has definitely failed only if the error occurs before it is proposed: a refused connection, bad credentials or
 * `too many requests`. After any other error, etcd may still apply it. That is true even of `database space exceeded`
 * (etcd server/etcdserver/apply.go, quotaApplierV3).
 */
function classifyWriteError(error: unknown, subject: string): WriteOutcome {
  const { kind, message } = toSocketError(subject, error);
  const why = kind === 'internal' ? errorMessageOf(error) : message;
  const isDefiniteFailure =
    kind === 'refused' || kind === 'unauthorized' || /etcdserver: too many requests/.test(message);
  return isDefiniteFailure ? { outcome: 'failed', why, readOnly: false } : { outcome: 'indeterminate', why };
}
