import { expect, test } from 'vitest';
import type { FoundCause } from '../../source/model/evidence.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import * as h from '../helpers/snapshots.ts';

const cause: FoundCause = {
  system: 'redis',
  code: 'redis.network-lost',
  members: ['redis2'],
  text: 'redis2 has no network',
  fix: 'Connect it.',
  explains: ['redis.link-down'],
};
const linkDown = (name: string) => h.withMemberStatus('redis', name, () => ({ link: 'down' as const }));

function judge(found: FoundCause, ...changes: h.Modifier[]) {
  const evidence = {
    at: h.now,
    entryPoints: [],
    limits: [],
    recurringLogLines: [],
    unchecked: [],
    reasons: [],
    causes: [found],
  };
  return assessSnapshot(h.withChanges(h.healthySnapshot({ evidence }), ...changes)).verdict;
}

test('a cause comes first, takes the level of its effect, and explains only its own members', () => {
  const { reasons } = judge(cause, linkDown('redis2'), linkDown('redis3'));
  expect(reasons.map((reason) => [reason.code, reason.level, reason.cause?.code])).toEqual([
    [cause.code, 'degraded', undefined],
    ['redis.link-down', 'degraded', cause.code],
    ['redis.link-down', 'degraded', undefined],
  ]);
});

test('a cause disappears with its effect, before the next inspection', () => {
  expect(judge(cause)).toEqual({ level: 'ok', reasons: [] });
});

test("another cluster's cause explains nothing", () => {
  expect(judge({ ...cause, cluster: 'jobs' }, linkDown('redis2')).reasons).toMatchObject([{ code: 'redis.link-down' }]);
});

test('a cause with the code of its effect only adds its fix', () => {
  const { reasons } = judge({ ...cause, code: 'redis.link-down' }, linkDown('redis2'));
  expect(reasons).toMatchObject([{ member: 'redis2', fix: cause.fix }]);
});

test('a stopped master that has given up its address is known by the name that its replicas use', () => {
  const followName = (name: string) =>
    h.withMemberStatus('redis', name, () => ({ masterAddress: 'redis1:6379', link: 'down' as const }));
  const dropAddress: h.Modifier = (snapshot) => ({
    ...snapshot,
    redis: (snapshot.redis ?? []).map((node) => (node.name === 'redis1' ? { ...node, aliases: ['redis1'] } : node)),
  });
  const { reasons } = judge(cause, h.stopped('redis1'), dropAddress, followName('redis2'), followName('redis3'));
  expect(reasons[0]).toMatchObject({ code: 'redis.leader-down', member: 'redis1' });
});
