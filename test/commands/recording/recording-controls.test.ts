import { chmodSync, existsSync, mkdirSync, readdirSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createRecordingControls, stopRecordingOnExit } from '../../../source/commands/recording/recording-controls.ts';
import { createStore } from '../../../source/monitor/store.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { viewOf } from '../../ui/screens/screen.ts';

function recordingOf(project = 'paws') {
  const home = createTestFolder();
  const store = createStore();
  store.publish(viewOf());
  const env = { XDG_STATE_HOME: home };
  const recording = createRecordingControls({ env, store, project: () => project, version: '1.0.0', now: () => now });
  onTestFinished(() => recording.stop());
  const notifications: (string | null)[] = [];
  recording.subscribe((problem) => notifications.push(problem));
  return { recording, store, notifications, folder: join(home, 'paws-top', project, 'recordings') };
}

test('each recording gets its own file, named by its start time and readable only by its owner', async () => {
  const { recording, store, notifications, folder } = recordingOf();
  const path = await recording.start();
  expect(path).toMatch(/recordings\/2026-01-15T\d\d-\d\d-11\.paws$/);
  expect(await recording.start()).toBe(path);
  store.publish(viewOf(healthySnapshot({ at: now + 1_000 })));
  const state = recording.state();
  expect(state).toMatchObject({ path, since: now });
  expect(state?.bytes).toBeGreaterThan(100);
  await recording.stop();
  expect(recording.state()).toBeNull();
  expect(readdirSync(folder)).toHaveLength(1);
  expect(statSync(path).size).toBeGreaterThanOrEqual(state?.bytes ?? 0);
  expect(statSync(path).mode & 0o077).toBe(0);
  expect(notifications).toEqual([null, null]);
});

test('recordings started within the same second get separate files', async () => {
  const { recording, folder } = recordingOf();
  for (const end of ['-11.paws', '-11-2.paws', '-11-3.paws']) {
    expect(await recording.start()).toMatch(new RegExp(`${end}$`));
    await recording.stop();
  }
  expect(readdirSync(folder)).toHaveLength(3);
});

test('deleting the file stops the recording with a message, and the next recording starts afresh', async () => {
  const { recording, notifications } = recordingOf();
  const path = await recording.start();
  unlinkSync(path);
  await expect.poll(() => notifications.at(-1), { timeout: 4_000 }).toContain(path);
  expect(recording.state()).toBeNull();
  await recording.start();
  expect(existsSync(path)).toBe(true);
});

test('on exit the recording’s path is printed, and nothing if there was no recording', async () => {
  const { recording } = recordingOf();
  const messages: string[] = [];
  await stopRecordingOnExit(recording, (line) => messages.push(line));
  expect(messages).toEqual([]);
  const path = await recording.start();
  await stopRecordingOnExit(recording, (line) => messages.push(line));
  expect(messages).toEqual([`recorded to ${path}`]);
  expect(recording.state()).toBeNull();
});

test('two simultaneous starts begin only one recording', async () => {
  const { recording, folder } = recordingOf();
  const both = await Promise.allSettled([recording.start(), recording.start()]);
  expect(both.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  expect(readdirSync(folder)).toHaveLength(1);
});

test('an unwritable folder is reported as an error', async () => {
  const { recording, folder } = recordingOf();
  mkdirSync(join(folder, '..'), { recursive: true });
  // Put a file in place of the folder, because permissions would not stop root.
  writeFileSync(folder, '');
  chmodSync(folder, 0o600);
  await expect(recording.start()).rejects.toMatchObject({
    code: 'precondition.cannot-write',
    message: expect.stringContaining(folder),
  });
});
