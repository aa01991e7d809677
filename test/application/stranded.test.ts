import { expect, test } from 'vitest';
import { createStrandedClientFinder } from '../../source/monitor/clients/stranded-client-finder.ts';
import { parsePeerAddresses } from '../../source/platform/processes.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { describeStrandedClients } from '../../source/stack/stranded.ts';
import { details } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { accessTo } from '../systems/fake-server.ts';

/** Lines of /proc/net/tcp in the kernel's format. */
const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000:0BB8 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1
   1: 0A051CAC:C350 02021CAC:1538 01 00000000:00000000 00:00000000 00000000     0        0 2 1
   2: 0A051CAC:C351 02021CAC:1538 08 00000000:00000000 00:00000000 00000000     0        0 3 1
   3: 0A051CAC:C352 02021CAC:1F48 06 00000000:00000000 00:00000000 00000000     0        0 0 3
   4: 0000000000000000FFFF00000A051CAC:C353 0000000000000000FFFF000003021CAC:1538 01 00000000:00000000 00:00000000 00000000 0 0 4 1
`;

test('a container’s peers are read from /proc/net/tcp, ignoring listening and closed sockets', () => {
  expect(parsePeerAddresses(table)).toEqual(['172.28.2.2:5432', '172.28.2.2:5432', '172.28.2.3:5432']);
});

test('a connection that the kernel lists twice is counted once', () => {
  const repeated = table.split('\n')[2]?.replace('1:', '5:');
  expect(parsePeerAddresses(table + repeated)).toEqual(parsePeerAddresses(table));
});

const snapshot = healthySnapshot();
const backend = snapshot.containers.find(({ role }) => role === 'backend');
const [before, after] = ['patroni2', 'patroni3'].map(
  (name) =>
    snapshot.patroni?.find((member) => member.name === name)?.aliases.find((alias) => /^[\d.]+$/.test(alias)) ?? '',
);
const strandedWith = (...peers: string[]) => {
  const base = details('backend');
  const container = { ...base.container, id: backend?.id ?? '' };
  const access = (snapshot.patroni ?? []).map((member) => ({
    ...accessTo(1, 'patroni'),
    member: { ...member, system: 'patroni' as const },
  }));
  const engine = { peers: async () => peers, logs: () => Promise.reject(new Error('the log must not be read')) };
  return createStrandedClientFinder().stranded(
    [{ system: 'patroni', from: 'patroni2', to: 'patroni3', connections: [] }],
    {
      platform: engine,
      snapshot,
      access,
      details: [{ ...base, pid: 7, container }],
    },
  );
};

test('a client connected only to the former leader is reported, but not one that is also connected to the new leader', async () => {
  const stranded = await strandedWith(`${before}:5432`, `${before}:5432`);
  expect(stranded).toEqual([
    { client: 'backend', system: 'patroni', connections: 2, member: 'patroni2', leader: 'patroni3' },
  ]);
  const message = expect.stringMatching(/^backend .* 2 .*patroni2.*patroni3/);
  expect(describeStrandedClients(stranded)).toEqual([message]);
  const verdict = assessSnapshot({ ...snapshot, stranded }).verdict;
  const reason = { code: 'patroni.stranded-client', system: 'patroni', level: 'ok', text: message };
  expect(verdict).toMatchObject({ level: 'ok', reasons: [reason] });
  expect(await strandedWith(`${before}:5432`, `${after}:5432`)).toEqual([]);
  expect(await strandedWith(`${after}:5432`)).toEqual([]);
  expect(await strandedWith()).toEqual([]);
});
