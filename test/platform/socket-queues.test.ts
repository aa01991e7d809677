import { expect, test } from 'vitest';
import { QueueHistory } from '../../source/platform/socket-queues.ts';
import { listConfinedPorts, parseSocketRows, type SocketRow } from '../../source/platform/socket-table.ts';
import { parseTcpCounters } from '../../source/platform/sockets.ts';

const listener = (queued: number, port = 3000, address = '0.0.0.0'): SocketRow => ({
  state: 'listening',
  address,
  port,
  peerAddress: '0.0.0.0',
  peerPort: 0,
  queued,
  isAccepted: true,
});
const connection = (peerPort: number, more: Partial<SocketRow> = {}): SocketRow => ({
  ...listener(0),
  state: 'established',
  peerAddress: '172.18.0.1',
  peerPort,
  ...more,
});
const queue = (length: number, ...peerPorts: number[]): SocketRow[] => [
  listener(length),
  ...peerPorts.map((port) => connection(port, { isAccepted: false })),
];

/** The tables are five seconds apart. */
function follow(...tables: SocketRow[][]): QueueHistory {
  const history = new QueueHistory();
  for (const [index, rows] of tables.entries()) history.add(rows, 100, index * 5_000);
  return history;
}

test.for<[string, SocketRow[], number[]]>([
  ['stays', queue(2, 1, 2), [2]],
  ['grows', queue(3, 1, 2, 3), [3]],
  ['has a connection that was reset', queue(3, 2, 3), [3]],
  ['has an arrival that its length does not count yet', queue(2, 1, 2, 3), [2]],
  ['shrinks', queue(1, 2), []],
  ['is as long, with other connections', queue(2, 3, 4), []],
  ['grows faster than it is served', queue(3, 2, 3, 4), []],
  ['is empty', queue(0), []],
])('a queue that %s', ([, rows, counts]) => {
  const { stalls, isUndecided } = follow(queue(2, 1, 2), rows);
  expect([stalls.map(({ count }) => count), isUndecided]).toEqual([counts, false]);
});

test('a queue is undecided until it has stayed for five seconds', () => {
  const history = follow(queue(1, 1));
  history.add(queue(1, 1), 1, 4_999);
  expect(history).toMatchObject({ stalls: [], isUndecided: true });
  history.add(queue(1, 1), 1, 5_000);
  expect(history).toMatchObject({ stalls: [{ hasAccepted: false }], isUndecided: false });
});

test.for<[string, Partial<SocketRow>, string[]]>([
  ['an abandoned request', { state: 'closed-by-peer', queued: 79 }, ['unread']],
  ['an abandoned connection whose request was read', { state: 'closed-by-peer', queued: 1 }, []],
  ['an upload that is held back', { queued: 65_000 }, []],
  ['an outgoing connection', { state: 'closed-by-peer', queued: 79, port: 41234 }, []],
])('%s', ([, changes, kinds]) => {
  const rows = [listener(0), connection(1, changes)];
  expect(follow(rows, rows).stalls.map(({ kind }) => kind)).toEqual(kinds);
});

test.for<[string, SocketRow[], string]>([
  ['only listens', [listener(0, 9229)], 'none'],
  ['has a client', [listener(0, 9229), connection(7, { port: 9229 })], 'attached'],
  ['has connected to the editor', [connection(9003, { port: 41234 })], 'attached'],
  ['may have another port', [listener(0, 4444), connection(40000, { port: 4444 })], 'possible'],
  ['talks only to itself', [listener(0, 41234), connection(7, { port: 41234, peerAddress: '127.0.0.1' })], 'none'],
])('a debugger that %s', ([, more, expected]) => {
  const rows = [...queue(1, 1), ...more];
  expect(follow(rows, rows).stalls).toMatchObject([{ debugger: expected }]);
});

const routeTable = [
  'Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT',
  'eth0\t00000000\t010012AC\t0003\t0\t0\t0\t00000000\t0\t0\t0',
  'eth0\t000012AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0',
  'eth1\t0090A8C0\t00000000\t0001\t0\t0\t0\t00F0FFFF\t0\t0\t0',
].join('\n');

test.for<[string[], object, string[]]>([
  [['0.0.0.0'], {}, []],
  [['172.18.0.2'], {}, []],
  [['192.168.144.2'], {}, ['other-network']],
  [['192.168.144.2'], { routeTable: '' }, []],
  [['192.168.144.2', '172.18.0.2'], {}, []],
  [['127.0.0.1', '192.168.144.2'], {}, ['other-network']],
  [['::1'], {}, ['loopback']],
  [['::'], {}, []],
  [['::'], { hasOnlyRefused: true }, ['ipv6']],
  [['::', '0.0.0.0'], { hasOnlyRefused: true }, []],
  [['fd00::2'], {}, ['ipv6']],
])('a port at %j with %j is confined to %j', ([addresses, changes, scopes]) => {
  const rows = addresses.map((address) => listener(0, 3000, address));
  const confined = listConfinedPorts(rows, { routeTable, hasOnlyRefused: false, ...changes });
  expect(confined.map(({ scope }) => scope)).toEqual(scopes);
});

test('rows are parsed in both families, also if the last is cut off', () => {
  const any = '0'.repeat(32);
  const mapped = '0000000000000000FFFF0000';
  const table = [
    `   0: ${'0'.repeat(24)}01000000:0BB8 ${any}:0000 0A 00000000:0000000B 00:00000000 00000000     0        0 41523 1`,
    `   1: ${mapped}020012AC:0BB8 ${mapped}010012AC:D2A4 08 00000000:0000004F 00:00000000 00000000     0        0 0 1`,
    '   2: 0B00007F:A1B2 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 41524 1',
    '   3: 00000000:1F90 00000000:0000 0A 0000',
  ];
  expect(parseSocketRows(table.join('\n'))).toMatchObject([
    { state: 'listening', address: '::1', port: 3000, queued: 11 },
    { state: 'closed-by-peer', peerAddress: '172.18.0.1', queued: 79, isAccepted: false },
    { state: 'listening', address: '0.0.0.0', port: 8080, queued: 0 },
  ]);
});

test.each([
  [15, false],
  [16, true],
])('whether %i resets show a refusal, beside 7 failed attempts and 8 broken connections: %s', (resets, hasRefused) => {
  const counters = `Tcp: 1 200 120000 -1 5 6 7 8 9 10 11 12 13 ${resets} 15`;
  expect(parseTcpCounters(counters)).toEqual({ arrivalCount: 6, hasRefused });
});
