import { expect, onTestFinished, test, vi } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import { createSessionMonitor } from '../../source/sessions/sessions.ts';
import type { SessionMonitor, SessionsState } from '../../source/systems/contract/sessions.ts';
import { startRedis } from '../systems/fake-redis.ts';
import { accessTo, startServer } from '../systems/fake-server.ts';

const engine = { peers: async () => [] };
const client = 'id=7 addr=127.0.0.1:5512 name=web age=90 idle=4 flags=N db=2 cmd=get user=app\n';

/** Starts a fake Redis that lists one client but reports `clients` connected clients. */
const redisWith = (clients: number) =>
  startRedis(([name, what]) => {
    if (name === 'info') return `# Clients\r\nconnected_clients:${clients}\r\n`;
    return name === 'client' && what === 'list' ? client : 'OK';
  });

const named = (name: string, { port }: { readonly port: number }): MemberAccess => {
  const access = accessTo(port, 'redis');
  return { ...access, member: { ...access.member, name } };
};

/** Resolves with the next published state that satisfies the predicate. */
const until = ({ latest }: SessionMonitor, predicate: (state: SessionsState) => boolean): Promise<SessionsState> =>
  new Promise((resolve) => {
    const unsubscribe = latest.subscribe(() => {
      const state = latest.get();
      if (state === null || !predicate(state)) return;
      unsubscribe();
      resolve(state);
    });
  });

test('a hung member and one with too many clients are reported, and the sessions of the others are still listed', async () => {
  const hung = await startServer(() => undefined);
  const crowded = await redisWith(5_000);
  const healthy = await redisWith(1);
  const access = [named('hung', hung), named('crowded', crowded), named('healthy', healthy)];
  const sessions = createSessionMonitor({
    discover: async () => ({ access, containers: [], platform: engine }),
    report: () => null,
  });
  onTestFinished(sessions.watch());
  const { rows, readFailures } = await until(sessions, () => true);
  expect(rows).toMatchObject([{ member: 'healthy', id: '7', client: 'healthy', query: 'get', isLeader: false }]);
  expect(readFailures).toEqual([
    expect.stringMatching(/^hung .*(did not answer|no answer)/),
    expect.stringMatching(/^crowded .* 5000 clients.* 1000$/),
  ]);
});

test('when the last watcher leaves, no connection stays open', async () => {
  const redis = await redisWith(1);
  const discover = async () => ({ access: [named('redis1', redis)], containers: [], platform: engine });
  const sessions = createSessionMonitor({ discover, report: () => null });
  const stopWatching = sessions.watch();
  await until(sessions, ({ rows }) => rows.length === 1);
  expect(redis.open()).toBe(1);
  stopWatching();
  await vi.waitFor(() => expect(redis.open()).toBe(0));
});

test('when the engine is unreachable, the error is reported instead of sessions', async () => {
  const discover = () => Promise.reject(new StackError('unreachable', 'the container engine does not answer'));
  const sessions = createSessionMonitor({ discover, report: () => null });
  onTestFinished(sessions.watch());
  expect(await until(sessions, () => true)).toEqual({
    rows: [],
    readFailures: ['the container engine does not answer'],
  });
});
