import { expect, onTestFinished, test } from 'vitest';
import { openLedger } from '../../../../source/ledger/ledgers.ts';
import type { MemberAccess } from '../../../../source/model/access.ts';
import type { Ledger } from '../../../../source/model/drills/ledger.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { accessTo } from '../../fake-server.ts';

type Reply = { readonly status?: number; readonly body: unknown } | 'hangs' | 'resets';

/** A fake of the etcd JSON gateway calls that a ledger uses. Keys are sorted, and `put` can override a put's reply. */
async function startEtcd(put: (id: string) => Reply | null = () => null, gateway = true) {
  const stored = new Set<string>();
  const text = (base64: unknown) => Buffer.from(String(base64), 'base64').toString();
  const reply = (path: string, body: Record<string, unknown>): Reply => {
    if (!gateway) return { status: 404, body: {} };
    if (path.endsWith('/authenticate')) return { status: 400, body: { error: 'etcdserver: authentication failed' } };
    if (path.endsWith('/status')) return { body: { leader: '1' } };
    if (path.endsWith('/deleterange')) return { body: { deleted: String(stored.clear() ?? 0) } };
    if (path.endsWith('/put')) {
      const planned = put(text(body.key).split('/').at(-1) ?? '');
      if (planned === null) stored.add(text(body.key));
      return planned ?? { body: { header: { revision: '7' } } };
    }
    const [start, end] = [text(body.key), text(body.range_end)];
    const keys = [...stored].sort().filter((key) => key >= start && key < end);
    const page = keys.slice(0, Number(body.limit ?? keys.length));
    const kvs = page.map((key) => ({ key: Buffer.from(key).toString('base64') }));
    return { body: { header: { revision: '7' }, kvs, ...(page.length < keys.length ? { more: true } : {}) } };
  };
  const { port } = await startHttp((path, body, _response, request) => {
    const planned = reply(path, body as Record<string, unknown>);
    if (planned === 'resets') request.socket.destroy();
    return typeof planned === 'string' ? null : planned;
  });
  return { stored, port };
}

async function ledgerOf(port: number, maxAttempts: number, more: Partial<MemberAccess> = {}): Promise<Ledger> {
  const access = [accessTo(port, 'etcd', more)];
  const ledger = await openLedger('etcd', {
    access,
    run: 'r1',
    perSecond: 50,
    timeoutMs: 300,
    maxAttempts: maxAttempts,
  });
  onTestFinished(() => ledger.close());
  return ledger;
}

test('each acknowledged write is a key that can be read back and deleted', async () => {
  const { port, stored } = await startEtcd();
  const ledger = await ledgerOf(port, 3);
  await ledger.open();
  ledger.start();
  await expect.poll(() => ledger.counts().acked).toBe(3);
  expect([...stored]).toEqual(['paws-top/ledger/r1/r1-1', 'paws-top/ledger/r1/r1-2', 'paws-top/ledger/r1/r1-3']);
  expect(await ledger.read('etcd1')).toEqual(new Set(['r1-1', 'r1-2', 'r1-3']));
  await ledger.clean();
  expect(stored.size).toBe(0);
});

test('a long run is read in pages and excludes the keys of other runs', async () => {
  const { port, stored } = await startEtcd();
  for (let nth = 1; nth <= 4321; nth += 1) stored.add(`paws-top/ledger/r1/r1-${nth}`);
  stored.add('paws-top/ledger/r0/r0-1').add('paws-top/ledger/r10/r10-1');
  const read = await (await ledgerOf(port, 1)).read('etcd1');
  expect(read.size).toBe(4321);
  expect(read.has('r1-4321')).toBe(true);
});

test.each([
  [429, 'etcdserver: too many requests', 'failed'],
  [429, 'etcdserver: mvcc: database space exceeded', 'indeterminate'],
  [503, 'etcdserver: no leader', 'indeterminate'],
  [503, 'etcdserver: leader changed', 'indeterminate'],
  [503, 'etcdserver: request timed out', 'indeterminate'],
  [504, '', 'indeterminate'],
] as const)('HTTP %i %s: %s', async (status, error, outcome) => {
  const { port } = await startEtcd(() => ({ status, body: error === '' ? {} : { error, code: 14 } }));
  const ledger = await ledgerOf(port, 1);
  ledger.start();
  await expect.poll(() => ledger.attempts()[0]).toMatchObject({ outcome, why: expect.stringContaining(error) });
});

test.each(['hangs', 'resets'] as const)('a put is indeterminate if the member %s', async (how) => {
  const { port } = await startEtcd(() => how);
  const ledger = await ledgerOf(port, 1);
  ledger.start();
  await expect.poll(() => ledger.attempts()[0]?.outcome).toBe('indeterminate');
});

test('opening fails with a clear error if there is no JSON gateway', async () => {
  const { port } = await startEtcd(undefined, false);
  await expect((await ledgerOf(port, 1)).open()).rejects.toMatchObject({ code: 'rejected.no-gateway' });
});

test('the ledger authenticates before its first request', async () => {
  const { port } = await startEtcd();
  const ledger = await ledgerOf(port, 2, { credentials: { username: 'root', password: 'a secret' } });
  await expect(ledger.open()).rejects.toMatchObject({ kind: 'unauthorized' });
  expect(ledger.attempts()).toEqual([]);
});
