import { expect, test } from 'vitest';
import { reserveAddresses } from '../helpers/addresses.ts';
import { eventually } from '../helpers/stack.ts';
import { expectClientPortClosed, expectPeerPortClosed } from './etcd-strangers.ts';
import { membersOf, openPlainCompose } from './plain-compose.ts';

test('the included etcd refuses a client without the password or the certificate, on both ports', async () => {
  const members = membersOf('etcd');
  const stack = openPlainCompose(await reserveAddresses());
  await stack.up(...members);
  for (const member of members) await eventually(() => stack.sh(member, 'etcdctl put kept 42'), 120_000);

  for (const member of members) {
    await expectClientPortClosed(stack.sh, member);
    await expectPeerPortClosed(stack.sh, member);
  }
  expect(await stack.sh('etcd1', 'etcdctl get kept --print-value-only')).toBe('42');
  expect(await stack.sh('etcd1', 'etcdctl alarm list')).toBe('');
});
