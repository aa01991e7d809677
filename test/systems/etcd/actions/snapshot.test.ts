import { createHash, randomBytes } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { EtcdGateway } from '../../../../source/systems/clients/etcd-api/gateway.ts';
import { saveEtcdSnapshot } from '../../../../source/systems/etcd/actions/snapshot.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';

const database = randomBytes(100_000);
const snapshot = Buffer.concat([database, createHash('sha256').update(database).digest()]);
const never = new AbortController().signal;

/** A fake gateway that sends these bytes in chunks of `size`. */
const sending = (bytes: Buffer, size: number): EtcdGateway => ({
  subject: 'etcd1',
  call: async () => expect.fail('unused'),
  watch: async () => expect.fail('unused'),
  close: () => {},
  async snapshot(onBytes) {
    for (let at = 0; at < bytes.length; at += size) await onBytes(bytes.subarray(at, at + size));
  },
});

async function saved(bytes: Buffer, size: number): Promise<{ written: Buffer; size: number }> {
  const file = new PassThrough();
  const written = buffer(file);
  const reportedSize = await saveEtcdSnapshot(sending(bytes, size), file, never);
  file.end();
  return { written: await written, size: reportedSize };
}

test.each([1_000, 32, 31, 7, 99_999, 100_032])(
  'a snapshot sent in chunks of %i bytes passes the digest check',
  async (size) => {
    expect(await saved(snapshot, size)).toEqual({ written: snapshot, size: snapshot.length });
  },
);

test('a truncated or corrupted snapshot is rejected', async () => {
  const changed = Buffer.from(snapshot);
  changed[500] = (changed[500] ?? 0) ^ 1;
  for (const bytes of [snapshot.subarray(0, -1), snapshot.subarray(0, 32), Buffer.alloc(0), database, changed]) {
    await expect(saved(bytes, 1_000)).rejects.toMatchObject({ code: 'garbage.checksum-mismatch' });
  }
});

test('a lost connection and an interruption each fail with their own code', async () => {
  const lost = { ...sending(snapshot, 10), snapshot: () => Promise.reject(new Error('ECONNRESET')) };
  await expect(saveEtcdSnapshot(lost, new PassThrough(), never)).rejects.toMatchObject(
    errorWithCode('closed.snapshot-incomplete', 'etcd1'),
  );
  const gone = AbortSignal.abort();
  await expect(saveEtcdSnapshot(lost, new PassThrough(), gone)).rejects.toMatchObject({
    code: 'precondition.interrupted',
  });
});
