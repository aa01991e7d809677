import { expect, test } from 'vitest';
import { healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const readOtherFolder = () => '/home/ada/a/shop';
const healthy = healthySnapshot();
const degraded = { ...withChanges(healthy, stopped('redis2')), stack: 'a-project-with-a-rather-long-name' };

test.each([
  [200, healthy, 'belongs to another folder, /home/ada/a/shop'],
  [120, healthy, 'belongs to another folder'],
  [120, degraded, 'another folder'],
  [80, degraded, 'another folder'],
  [60, healthy, "another folder's"],
  [60, degraded, "another folder's"],
])('in %i columns, the header says that the project belongs to another folder', async (columns, snapshot, text) => {
  const screen = await openScreen({ size: [columns, 15], view: viewOf(snapshot), readOtherFolder });
  const [header] = (await screen.until((shown) => /OK|DEGRADED/.test(shown))).split('\n');
  expect(header).toContain(text);
});
