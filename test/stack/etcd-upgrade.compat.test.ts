/** Starts today's etcd with plain Compose on volumes whose peer URLs are http://, in the orders that can go wrong. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { reserveAddresses } from '../helpers/addresses.ts';
import { eventually } from '../helpers/stack.ts';
import { expectClientPortClosed, expectPeerPortClosed } from './etcd-strangers.ts';
import { membersOf, openPlainCompose, type PlainCompose } from './plain-compose.ts';
import { extractRelease, releases, reserveImageTag } from './release-files.ts';

const members = membersOf('etcd');
const withinMs = 120_000;
const block = await reserveAddresses();
const { imageEnv, removeImages } = await reserveImageTag();
const folder = mkdtempSync(join(tmpdir(), 'paws-release-'));
beforeAll(() => extractRelease(releases.withoutPeerTls, folder));
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await removeImages();
});

const write = (stack: PlainCompose, member: string, value: string) =>
  eventually(() => stack.sh(member, `etcdctl put kept ${value}`), withinMs);
const listIds = async (stack: PlainCompose) => (await stack.sh('etcd1', 'etcdctl member list')).match(/^\w+/gm);

async function startRelease(leader = 'etcd1'): Promise<PlainCompose> {
  const stack = openPlainCompose(block, imageEnv);
  const release = ['compose', '--file', join(folder, 'compose/compose.yaml')];
  await stack.docker(...release, 'build', 'etcd1');
  await stack.compose('build', 'etcd1');
  await stack.docker(...release, 'up', '--detach', ...members);
  for (const member of members) await write(stack, member, 'old');

  const list = await stack.sh('etcd1', 'etcdctl member list');
  expect(list).not.toContain('https:');
  const [id] = new RegExp(`^\\w+(?=, started, ${leader},)`, 'm').exec(list) ?? [];
  await stack.sh('etcd1', `etcdctl --endpoints ${members.map((member) => `${member}:2379`)} move-leader ${id}`);
  return stack;
}

async function expectUpgraded(stack: PlainCompose, value: string, running = members): Promise<void> {
  for (const member of running) {
    expect(await eventually(() => stack.sh(member, 'etcdctl get kept --print-value-only'), withinMs)).toBe(value);
    await expectClientPortClosed(stack.sh, member);
    await expectPeerPortClosed(stack.sh, member);
  }
  const [first = ''] = running;
  const countUpgraded = async () => (await stack.sh(first, 'etcdctl member list')).match(/https:/g)?.length;
  await expect.poll(countUpgraded, { timeout: withinMs }).toBe(running.length);
}

describe('volumes of 2.0.0', { timeout: 900_000 }, () => {
  test('all members at once keep their data and identities, and later start without the migration', async () => {
    const stack = await startRelease();
    const ids = await listIds(stack);
    await stack.compose('up', '--build', '--detach', ...members);
    await expectUpgraded(stack, 'old');
    expect(await listIds(stack)).toEqual(ids);

    for (const member of members)
      await eventually(() => stack.sh(member, 'test -e $ETCD_DATA_DIR/member/paws-https-peers'), withinMs);
    await stack.compose('restart', ...members);
    await expectUpgraded(stack, 'old');
    expect(await stack.sh('etcd1', 'cat /proc/[0-9]*/environ 2> /dev/null || true')).not.toContain('PROXY=https:');
  });

  test.each(members)('one member at a time, each takes writes before the next; the leader is %s', async (leader) => {
    const stack = await startRelease(leader);
    for (const member of members) {
      await stack.up(member);
      for (const writer of members) await write(stack, writer, member);
      await expectPeerPortClosed(stack.sh, member);
    }
    await expectUpgraded(stack, 'etcd3');
  });

  test.each([
    ['etcd1', 'etcd2'],
    ['etcd3', 'etcd2'],
    ['etcd1', 'etcd3'],
  ])('after a crash, %s waits with a closed port, and %s is enough for a quorum', async (first, second) => {
    const stack = await startRelease();
    await stack.compose('kill');
    await stack.up(first);
    await eventually(() => stack.exec(first, 'bash', '-c', ': <> /dev/tcp/127.0.0.1/2380'), withinMs);
    await expectPeerPortClosed(stack.sh, first);

    await stack.up(second);
    await expectUpgraded(stack, 'old', [first, second]);
    await write(stack, first, 'new');
    await stack.up(...members);
    await expectUpgraded(stack, 'new');
  });

  test('a power cut in the middle loses nothing, also if another pair starts afterwards', async () => {
    const stack = await startRelease();
    await stack.compose('stop', 'etcd2');
    await stack.up('etcd1');
    await expectUpgraded(stack, 'old', ['etcd1']);
    await write(stack, 'etcd1', 'new');
    await stack.compose('kill');

    // etcd2 has never heard of etcd1's new URL, and etcd1 knows only the old one of etcd2.
    await stack.up('etcd1', 'etcd2');
    await expectUpgraded(stack, 'new', ['etcd1', 'etcd2']);
    await stack.compose('kill');
    await stack.up(...members);
    await expectUpgraded(stack, 'new');
  });

  test('a member that lost its volume rejoins during the upgrade', async () => {
    const stack = await startRelease();
    await stack.compose('kill');
    await stack.deleteVolumes('etcd2');
    await stack.up(...members);
    await expectUpgraded(stack, 'old');
  });
});

test('the password changes one member at a time, and its previous key is then refused', {
  timeout: 900_000,
}, async () => {
  const before = openPlainCompose(block, { ...imageEnv, PAWS_ETCD_PASSWORD: 'other' });
  await before.compose('up', '--build', '--detach', ...members);
  for (const member of members) await write(before, member, 'old');

  const stack = openPlainCompose(block, imageEnv);
  for (const member of members) {
    await stack.up(member);
    await write(stack, member, member);
  }
  // The helper's foreign certificates come from the password "other". The last member had no peer left that used it.
  await expectPeerPortClosed(stack.sh, 'etcd3');
  await stack.compose('restart', 'etcd1', 'etcd2');
  await expectUpgraded(stack, 'etcd3');
});
