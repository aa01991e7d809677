import { expect, test } from 'vitest';
import { programNamesBySession } from '../../source/monitor/clients/names.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { healthySnapshot, postgres } from '../helpers/snapshots.ts';
import { session } from './session.ts';

const socket = (name: string, ageS: number, port: number) => ({
  port,
  peer: '127.0.0.1:5432',
  uid: 0,
  established: name !== 'dead',
  inode: String(port),
  program: { name, startedS: 1_000 - ageS },
});

test('a process is matched to a session by port, else by age, and an ambiguous match lists all candidates', () => {
  const sockets = [
    socket('dead', 900, 9),
    socket('direct', 900, 1),
    socket('old', 600, 2),
    socket('a', 300, 3),
    socket('b', 290, 4),
  ];
  const sessions = [
    session('1', { port: 1 }),
    ...[500, 100, 90].map((ageS) => session(`${ageS}`, { ageMs: ageS * 1_000 })),
  ];
  expect(Object.fromEntries(programNamesBySession(sessions, sockets, 1_000))).toEqual({
    1: 'direct',
    500: 'old',
    100: 'a or b',
    90: 'a or b',
  });
});

test('reasons name a client by the container at its address, or else by its application name', () => {
  const shop = { application: 'JDBC', address: '172.20.0.9' };
  const held = {
    old: { ...shop, pid: 7, kind: 'client' as const, state: 'active', ms: 960_000 },
    crowded: {
      of: 47,
      by: [
        { ...shop, connections: 30 },
        { application: 'cron\u001b[31m', connections: 12 },
      ],
    },
  };
  const snapshot = postgres('patroni2', { held, connections: 45 })(healthySnapshot());
  expect(assessSnapshot({ ...snapshot, clients: { [shop.address]: 'shop' } }).verdict.reasons).toMatchObject([
    {
      code: 'patroni.connections-high',
      member: 'patroni2',
      text: expect.stringMatching(/45 of 47.*shop has 30.* cron has 12/),
    },
    { code: 'patroni.old-transaction', member: 'patroni2', text: expect.stringMatching(/shop \(pid 7\).*16m 00s/) },
  ]);
});
