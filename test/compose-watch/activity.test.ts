/** Replays real output of `docker compose watch`. In the fixtures, a line `@@ NAME` precedes each step of the recording. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ActivityLog } from '../../source/compose-watch/activity.ts';
import { parseWatchLine } from '../../source/compose-watch/output.ts';
import { createFailureReason } from '../../source/compose-watch/text.ts';

describe.each(['2.26', '5'])('Compose %s', (version) => {
  const recording = readFileSync(join(import.meta.dirname, `../fixtures/compose-watch/${version}.txt`), 'utf8');

  function replay(...steps: readonly string[]) {
    const activities: string[] = [];
    const log = new ActivityLog(({ service, activity }) => activities.push(`${service} ${activity}`), Date.now);
    for (const step of steps) {
      const output = recording.split(`@@ ${step}\n`)[1]?.split('@@ ')[0] ?? '';
      for (const line of output.split(/[\r\n]+/)) log.follow(parseWatchLine(line));
    }
    return { activities, shown: log.list()[0]?.activity, failures: log.listFailures() };
  }

  test('says when it is ready', () => {
    expect(parseWatchLine(recording.split('\n')[0] ?? '')).toEqual({ kind: 'enabled' });
  });

  test.each([
    ['sync', ['api synced']],
    ['restart', ['api synced', 'api synced', 'api synced']],
    ['rebuild', ['api building', 'api replacing']],
    ['broken', ['api building', 'api build-failed']],
    ['failsync', ['api synced', 'api sync-failed']],
  ])('the step "%s"', (step, activities) => {
    expect(replay(step).activities).toEqual(activities);
  });

  test("a failed build is a note with the build's output", () => {
    const [reason] = replay('broken').failures.map(createFailureReason);
    expect(reason).toMatchObject({ code: 'containers.watch-failed', level: 'ok', member: 'api', needsAttention: true });
    expect(reason?.evidence?.[0]).toContain('code: 3');
    expect(reason?.evidence?.join('\n')).toContain('missing module left-pad');
  });

  test('only a build ends the failure of a build, and a sync that of a sync', () => {
    expect(replay('broken', 'sync').shown).toBe('build-failed');
    expect(replay('broken', 'failsync', 'sync').shown).toBe('build-failed');
    expect(replay('broken', 'rebuild')).toMatchObject({ shown: 'replacing', failures: [] });
    expect(replay('failsync', 'sync')).toMatchObject({ shown: 'synced', failures: [] });
  });
});

test.each([
  [
    'Rebuilding service(s) ["api" "web.v2"] after changes were detected...',
    { kind: 'building', services: ['api', 'web.v2'] },
  ],
  ['Syncing service "api" after changes were detected: /shop/a', { kind: 'syncing', services: ['api'] }],
  ['Failed to recreate services after update. Error: no space', { kind: 'start-failed', text: 'no space' }],
  ['Application failed to start after update. Error: port taken', { kind: 'start-failed', text: 'port taken' }],
  ['output without a newlineBuild failed. Error: code 3', { kind: 'build-failed', text: 'code 3' }],
])("a line of Compose's source that the recordings lack: %s", (line, expected) => {
  expect(parseWatchLine(line)).toEqual(expected);
});

const syncAndRestart = 'Syncing and restarting service "api" after 1 changes were detected';
test.each([
  [[syncAndRestart], { activity: 'synced', restart: { endedAt: null } }],
  [[syncAndRestart, 'service "api" restarted'], { activity: 'synced', restart: { endedAt: 7 } }],
  [
    ['Syncing service "api" after 1 changes were detected', 'service(s) ["api"] restarted'],
    { restart: { endedAt: 7 } },
  ],
  [
    [syncAndRestart, 'level=warning msg="Error handling changed files for service api: no tar"'],
    { activity: 'sync-failed' },
  ],
])('the restart of Compose 2.30 to 2.40: %j', (lines, expected) => {
  const log = new ActivityLog(
    () => {},
    () => 7,
  );
  for (const line of lines) log.follow(parseWatchLine(line));
  expect(log.list()).toMatchObject([expected]);
});
