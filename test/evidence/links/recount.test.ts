import { expect, onTestFinished, test, vi } from 'vitest';
import * as counting from '../../../source/evidence/links/connections.ts';
import { createRecount } from '../../../source/evidence/links/recount.ts';
import type { LinkStack, Server } from '../../../source/evidence/links/stack.ts';
import type { Link } from '../../../source/model/link.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { primary, snapshotOf } from '../../systems/postgres/servers.ts';

const reportWith = (connections: number) => assessSnapshot(snapshotOf(primary('db', { connections })));
const server = { system: 'postgres', name: 'db' } as Server;
const idleLink = { kind: 'application', client: 'web', system: 'postgres', member: 'db', state: 'idle', problem: null };

// At each poll, the server has `totals` connections, and the client has `sockets`.
test.each([
  { what: 'nothing changes', totals: [3, 3, 3], sockets: [0, 0, 0], state: 'idle', counts: 0 },
  { what: 'the client connects', totals: [4, 4, 4], sockets: [1, 1, 1], state: 'connected', counts: 1 },
  { what: 'it leaves at once', totals: [4, 3, 3], sockets: [1, 0, 0], state: 'idle', counts: 2 },
  { what: 'it replaces a brief connection', totals: [4, 4, 4], sockets: [0, 1, 1], state: 'connected', counts: 2 },
  { what: 'it replaces two', totals: [5, 4, 4], sockets: [0, 1, 1], state: 'connected', counts: 2 },
  { what: 'another client stays', totals: [4, 4, 4, 4], sockets: [0, 0, 0, 0], state: 'idle', counts: 2 },
])('if $what, the link is $state after $counts counts', async ({ totals, sockets, state, counts }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const count = vi.fn();
  const spy = vi.spyOn(counting, 'createConnectionCounter').mockReturnValue(count);
  onTestFinished(() => spy.mockRestore());
  const clients = [{ container: { name: 'web', service: 'web' } }];
  const stack = { report: reportWith(3), servers: [server], clients, platform: { local: true } };
  const recount = createRecount(stack as unknown as LinkStack);

  let links: readonly Link[] = [idleLink as Link];
  for (const [index, total] of totals.entries()) {
    count.mockResolvedValue(new Map([[server, sockets[index]]]));
    links = (await recount(reportWith(total), links)) ?? links;
    vi.advanceTimersByTime(1_000);
  }
  expect(links).toMatchObject([{ state }]);
  expect(count).toHaveBeenCalledTimes(counts);
});
