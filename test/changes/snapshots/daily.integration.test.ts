import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { openTerminal } from '../../helpers/pty.ts';
import { allOf, listSnapshots, readState, startShop, storeOf, succeed, writeState } from './shop.ts';

const timeout = 240_000;

test('a restore brings back PostgreSQL, Redis and the uploads, and can be undone', { timeout }, async () => {
  const project = await startShop();
  await execa('git', ['init', '--quiet', '--initial-branch', 'feature/cart'], { cwd: project.folder });
  const saved = await succeed(project, 'snapshot save');
  expect(saved).toMatch(/Leaves out\s+\S+\/source\s+\(on the host/);
  const [first] = await listSnapshots(project);
  expect(first).toMatchObject({ name: expect.stringMatching(/^feature-cart-\d{8}-\d{6}$/), branch: 'feature/cart' });
  expect(first?.sources).toContainEqual({ volume: `${project.name}_uploads` });

  await writeState(project, 'two');
  expect(await project.paws(`snapshot restore ${first?.name}`)).toMatchObject({ code: 64 });
  expect(await readState(project)).toEqual(allOf('two'));
  const restored = await succeed(project, `snapshot restore ${first?.name} --yes`);
  expect(await readState(project)).toEqual(allOf('one'));
  expect(await project.paws('status')).toMatchObject({ code: 0 });

  await succeed(project, `${/to undo this: paws-top (.*)/.exec(restored)?.[1]} --yes`);
  expect(await readState(project)).toEqual(allOf('two'));

  // The three snapshots share PostgreSQL's unchanged files.
  const { stdout: folder } = await execa('docker', [
    'volume',
    'inspect',
    '--format',
    '{{.Mountpoint}}',
    storeOf(project),
  ]);
  const used = Number.parseInt((await execa('du', ['-sb', folder])).stdout, 10);
  const walBytes = 16 * 2 ** 20;
  expect(used).toBeLessThan((first?.size ?? 0) * 1.1 + 2 * walBytes);
});

test('the screen saves and restores, and offers a snapshot before a loss', { timeout }, async () => {
  const project = await startShop();
  await execa('git', ['init', '--quiet', '--initial-branch', 'feature/cart'], { cwd: project.folder });
  const terminal = openTerminal({ cwd: project.folder, columns: 100, rows: 30, env: { PAWS_PROJECT: undefined } });
  onTestFinished(() => terminal.close());
  const step = async (keys: readonly string[], next: RegExp): Promise<void> => {
    for (const key of keys) terminal.press(key);
    await terminal.waitFor(next, 60_000);
  };
  await step([], /\bOK\b.*\(feature\/cart\)[\s\S]*V snapshot +E console/);
  await step(['V'], /There is no snapshot yet/);
  await step(['Enter'], /Name of the snapshot/);
  await step(['^U', 'seeded', 'Enter'], /› save seeded/);
  await step(['Enter'], /saved the snapshot seeded/);
  terminal.press('Esc');
  await terminal.waitFor((screen) => !screen.includes('Done after'));

  await writeState(project, 'two');
  await step(['V'], /› seeded +<?\d+[sm] +[\d.]+M/);
  await step(['Enter'], /› restore seeded/);
  await step(['Enter'], /Done after.*restored seeded/);
  expect(await readState(project)).toEqual(allOf('one'));
  terminal.press('Esc');
  await terminal.waitFor((screen) => !screen.includes('Done after'));

  // The restore has saved a newer, automatic snapshot.
  await step(['V'], /› seeded /);
  terminal.press('Esc');
  await terminal.waitFor((screen) => !screen.includes('› seeded'));
  await execa('git', ['switch', '--quiet', '--create', 'other'], { cwd: project.folder });
  await step([], /\(other\)/);
  await step(['V'], /› save a new snapshot/);
  terminal.press('Esc');
  await terminal.waitFor((screen) => !screen.includes('› save a new'));

  await step(['P'], /Take down/);
  await step(['Take down', 'Enter'], /save a snapshot, then/);
  while (!/› save a snapshot, then/.test(terminal.screen())) {
    const before = /› .*/.exec(terminal.screen())?.[0];
    terminal.press('↓');
    await terminal.waitFor((screen) => /› .*/.exec(screen)?.[0] !== before);
  }
  await step([project.name, 'Enter'], /Done after.*saved the snapshot/);
  expect(await project.running()).toEqual([]);
  expect((await listSnapshots(project)).map(({ isAutomatic }) => isAutomatic)).toEqual([false, true, false]);
});
