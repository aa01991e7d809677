import { expect, test } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import { quoteForShell } from '../../source/base/quoting.ts';
import { shippedComposeDir } from '../../source/platform/compose/shipped.ts';
import {
  diagnoses,
  drillBlockersIn,
  eventsFromSnapshots,
  loadRecording,
  menusOn,
  plansOn,
  previewsOn,
  profilePlansOn,
  type Snapshot,
} from './inside.ts';

const demo = loadRecording('../demo/demo.paws').snapshots;
const problemRecording = loadRecording('troubles.paws');
/** The stack of `replay demo` before any fault, after all members have responded twice. */
const healthy = demo.find(({ at }, _, [first]) => at - (first?.at ?? at) > 5_000) as Snapshot;

test('the plans of all drills match the golden files', async () => {
  await expect(await plansOn(healthy, { json: false })).toMatchFileSnapshot('plans.txt');
  const ids = ['patroni-leader-kill', 'redis-switchover', 'cascade'];
  await expect(await plansOn(healthy, { json: true, ids })).toMatchFileSnapshot('plans-json.txt');
});

test('the reasons that block drills match the golden file', async () => {
  await expect(drillBlockersIn(problemRecording.snapshots)).toMatchFileSnapshot('obstacles.txt');
});

test('the plans for profile changes match the golden file', async () => {
  const plans = [healthy, ...problemRecording.snapshots.filter(({ profile }) => profile === 'minimal')].map(
    profilePlansOn,
  );
  await expect(plans.join('\n')).toMatchFileSnapshot('profiles.txt');
});

test('the menus for members, profiles and drills match the golden file', { timeout: 60_000 }, async () => {
  const keys = ['1x', '2x', '3x', '3Gx', '4x', '4Gx', 'P', '!'];
  await expect(await menusOn(healthy, keys)).toMatchFileSnapshot('menus.txt');
});

test('the action previews match the golden file', async () => {
  const previews = await previewsOn([healthy, ...problemRecording.snapshots]);
  await expect(
    previews.replaceAll(quoteForShell(`${shippedComposeDir()}/compose.yaml`), '/paws-top/compose/compose.yaml'),
  ).toMatchFileSnapshot('previews.txt');
});

test("the doctor's findings match the golden file", async () => {
  await expect(diagnoses()).toMatchFileSnapshot('doctor.txt');
});

test('the events derived from snapshots, excluding those pushed by members, match the golden file', async () => {
  const lines = eventsFromSnapshots(demo).map(({ at, source, subject, level, code, text, fact }) => {
    const known = fact === null ? '' : ` (${fact.topic}: ${fact.value})`;
    return `${new Date(at).toISOString()} ${level} ${source} ${code} ${subject ?? '–'}: ${text}${known}\n`;
  });
  await expect(lines.join('')).toMatchFileSnapshot('derived-events.txt');
});

test('replaying the snapshots produces the same events as when they were recorded', () => {
  expect(problemRecording.events.length).toBeGreaterThan(100);
  const withoutWording = ({ text: _, code: __, ...event }: StackEvent) => event;
  expect(eventsFromSnapshots(problemRecording.snapshots).map(withoutWording)).toEqual(
    problemRecording.events.map(withoutWording),
  );
});

test("events that were recorded without a code get today's code, or else SOURCE.recorded", () => {
  const derived = eventsFromSnapshots(problemRecording.snapshots);
  const fallbacks = problemRecording.events.filter(({ code }, index) => code !== derived[index]?.code);
  for (const { code, source } of fallbacks) expect(code).toBe(`${source === 'docker' ? 'container' : source}.recorded`);
  expect(fallbacks.length).toBeLessThan(derived.length / 4);
  // The metrics label an incident by the code of its cause.
  expect(fallbacks.filter(({ mark, level }) => mark === 'cause' && level !== 'info')).toEqual([]);
});
