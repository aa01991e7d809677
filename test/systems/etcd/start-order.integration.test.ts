/** etcd's start order, on the data directories that a real etcd leaves behind. */
import { existsSync, mkdirSync, mkdtempSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import type { StoredMember } from '../../../source/systems/contract/actions/start-order.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { eventually } from '../../helpers/stack.ts';
import { describeStoppedMember, summarizeOrder, unordered } from '../../helpers/stored-member.ts';
import { createSuiteFolder } from '../../helpers/temporary-folder.ts';

const folder = createSuiteFolder();

beforeAll(async () => {
  await ensureDebianPackages('etcd-server');
  const findUrl = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`;
  const client = await findUrl();
  const peer = await findUrl();
  const runEtcd = (name: string, ...args: string[]) =>
    execa(
      'etcd',
      [
        ...[`--name=${name}`, `--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
        ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`, ...args],
      ],
      { cwd: folder, reject: false },
    );

  const server = runEtcd('kept', `--initial-cluster=kept=${peer}`);
  await eventually(() => existsSync(join(folder, 'kept.etcd/member/wal')) || null, 30_000);
  server.kill();
  await server;

  // It finds no cluster to join, and exits.
  await runEtcd(
    'wiped',
    `--initial-cluster=wiped=${peer},other=${await findUrl()}`,
    '--initial-cluster-state=existing',
  );
  expect(existsSync(join(folder, 'wiped.etcd/member/snap/db'))).toBe(true);
});

type Layout = { readonly argv: readonly string[]; readonly directory: string; readonly mountPaths?: readonly string[] };
const env = { ETCD_NAME: 'node', ETCD_INITIAL_CLUSTER: 'etcd1=a,etcd2=b,etcd3=c' };

/** Each of `contents` is `kept`, `wiped`, or `none` for a member whose container and volume are gone. */
function listMembers({ argv, directory, mountPaths = [] }: Layout, ...contents: string[]): StoredMember[] {
  return contents.map((content, index) => {
    const root = mkdtempSync(join(folder, 'root-'));
    if (content !== 'none') {
      mkdirSync(join(root, directory), { recursive: true });
      symlinkSync(join(folder, `${content}.etcd/member`), join(root, directory, 'member'));
    }
    const more = { mountPaths, ...(content === 'none' && { run: null }) };
    return describeStoppedMember(`etcd${index + 1}`, root, { argv, env, workingDirectory: '/home' }, more);
  });
}

const patroniMembers = [1, 2].map((number) =>
  describeStoppedMember(`patroni${number}`, folder, { argv: ['/start.sh'] }),
);

test.each<[string, Layout]>([
  ['with --data-dir', { argv: ['etcd', '--data-dir', '/store'], directory: '/store' }],
  ['without --data-dir', { argv: ['etcd'], directory: '/home/node.etcd' }],
  [
    "as in Patroni's Compose file",
    { argv: ['/bin/sh', '/entrypoint.sh', 'etcd', '--name', 'a'], directory: '/home/a.etcd' },
  ],
  ["in Bitnami's image", { argv: ['/opt/bitnami/scripts/etcd/run.sh'], directory: '/bitnami/etcd/data' }],
  ['with a script', { argv: ['/start.sh'], directory: '/store/data', mountPaths: ['/store'] }],
])('an etcd %s has data only if it has its log', async (_, layout) => {
  const order = (...contents: string[]) => summarizeOrder(listMembers(layout, ...contents));
  expect(await order('kept', 'kept', 'kept')).toEqual(unordered);
  expect(await order('none', 'none', 'none')).toEqual(unordered);
  expect(await order('wiped', 'kept', 'kept')).toEqual({ ...unordered, stages: ['etcd2 etcd3', 'etcd1'] });
  expect(await order('wiped', 'none', 'kept')).toMatchObject({
    refusal: expect.stringContaining("only etcd3 has etcd's data"),
    overwritten: ['etcd3'],
  });

  // Only without its keys does Patroni ask about members whose data cannot be found.
  const askPatroni = async (...contents: string[]) =>
    (await summarizeOrder([...listMembers(layout, ...contents), ...patroniMembers])).candidates;
  expect(await askPatroni('kept', 'kept', 'kept')).toEqual([]);
  expect(await askPatroni('none', 'wiped', 'none')).toEqual(['patroni1', 'patroni2']);
});

test('members whose data cannot be found do not start as a majority', async () => {
  const hidden = { argv: ['/start.sh'], directory: '/store/some/where', mountPaths: ['/store'] };
  const { refusal } = await summarizeOrder(listMembers(hidden, 'none', 'none', 'kept'));
  expect(refusal).toMatch(/cannot find the data of etcd3.*set ETCD_DATA_DIR/);
});
