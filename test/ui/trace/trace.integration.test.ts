import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openRecording } from '../../../source/monitor/recording/recording.ts';
import { projectStateDir } from '../../../source/platform/state-dir.ts';
import { openTerminal, plainEnvironment } from '../../helpers/pty.ts';
import { shopForFile } from '../../rehearsal/attach/shop-for-file.ts';

const project = 'screen-trace';
const shop = await shopForFile(project);

test('the screen finds an order that is stored twice, records no statement, and detaches when it quits', async () => {
  const folder = await shop.folder();
  const terminal = openTerminal({ args: ['--project', project, '--debug', 'debug.log'], cwd: folder });
  onTestFinished(() => terminal.quit());
  async function press(keys: string, shown: RegExp): Promise<void> {
    terminal.press(keys);
    await terminal.waitFor(shown, 120_000);
  }

  await terminal.waitFor(/web +running/, 60_000);
  await press('R', /REC/);
  await press(':trace web\r', /› attach to web/);
  await press('Enter', /ATTACHED to web/);
  await shop.request('web', 'order/first-value');
  await terminal.waitFor(/db +INSERT INTO orders[\s\S]*cache +SET last/i);
  await press('/insert\rx\r', /Repeat the action/);
  await shop.request('web', 'order/second-value');
  await terminal.waitFor(/APPLIED TWICE +orders +clean 1 row +cut 2/);
  expect(await shop.request('web', 'count/second-value')).toBe('2');
  await press('qe', /Insert on orders/);
  await press('qqb', /traced, only web[\s\S]*INSERT INTO orders/);
  expect(terminal.sent()).not.toMatch(/(first|second)-value/);

  terminal.press('q');
  expect(await terminal.exit).toMatchObject({ code: 0 });
  expect(await shop.listHelpers()).toBe('');
  await shop.expectToWork('web');

  const recordings = join(projectStateDir(plainEnvironment(), project), 'recordings');
  onTestFinished(() => rmSync(recordings, { recursive: true }));
  const recording = openRecording(join(recordings, readdirSync(recordings).at(-1) ?? ''));
  onTestFinished(() => recording.close());
  const stored =
    JSON.stringify([recording.past.snapshotAt(Date.now()), recording.events]) +
    readFileSync(join(folder, 'debug.log'), 'utf8');
  expect(stored).toContain(project);
  expect(stored).not.toMatch(/INSERT INTO orders|(first|second)-value/);
});
