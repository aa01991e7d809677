import { expect, test } from 'vitest';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { parseMemberRowKey } from '../../source/systems/contract/pane.ts';
import { initialUiState } from '../../source/ui/layers.ts';
import { buildPaneContent } from '../../source/ui/overview/page.ts';
import { paneById } from '../../source/ui/overview/panes.ts';
import { healthySnapshot, now, redisAddress } from '../helpers/snapshots.ts';
import { viewOf } from './screens/screen.ts';

const keysOf = (pane: string, snapshot: Snapshot) =>
  buildPaneContent(
    paneById(pane),
    { state: initialUiState, now } as Parameters<typeof buildPaneContent>[1],
    viewOf(snapshot),
  ).sections.flatMap(({ keys }) => keys);

const healthy = healthySnapshot();
const alone = { ...healthy, redis: (healthy.redis ?? []).slice(0, 2) };
/** A second master monitored by the same Sentinels. */
const two: Snapshot = {
  ...healthy,
  redis: (healthy.redis ?? []).map((node) => {
    const { value } = node.reading;
    if (value === null) return node;
    const lone = { role: 'master' as const, masterAddress: null, link: null, replicationIds: [], replicas: [] };
    const replicas = value.replicas.filter(({ address }) => address !== redisAddress('redis3'));
    const change = node.name === 'redis3' ? lone : { replicas };
    return { ...node, reading: { ...node.reading, value: { ...value, ...change } } };
  }),
  sentinel: (healthy.sentinel ?? []).map((node) => {
    const { value } = node.reading;
    if (value === null) return node;
    const masters = value.masters.flatMap((master) => [
      { ...master, replicas: master.replicas.filter(({ address }) => address !== redisAddress('redis3')) },
      { ...master, name: 'other', address: redisAddress('redis3'), replicas: [] },
    ]);
    return { ...node, reading: { ...node.reading, value: { ...value, masters } } };
  }),
};

test('row keys stay stable and unique when a second cluster appears', () => {
  const before = keysOf('redis', alone);
  const keys = keysOf('redis', two);
  expect(keys).toEqual(expect.arrayContaining(before));
  expect(keys).toHaveLength(3 + 2 * 3);
  expect(new Set(keys).size).toBe(keys.length);
  expect(new Set(keys.map((key) => parseMemberRowKey(key).name)).size).toBe(6);
});

test('a member name may contain @ and a location', () => {
  const at = { ...healthy, patroni: (healthy.patroni ?? []).map((node) => ({ ...node, name: `${node.name}@dc1` })) };
  expect(keysOf('patroni', at).map((key) => parseMemberRowKey(key).name)).toContain('patroni1@dc1');
});
