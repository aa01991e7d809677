import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openMonitor } from '../../source/commands/open-monitor.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { defaultScreenFlags } from '../helpers/flags.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { tempStateEnv } from '../journal/journal-entries.ts';
import { labelled } from '../platform/containers.ts';

const patiently = { timeout: 10_000 };
const engine = fakeEngine([]);
vi.mock('../../source/platform/connect.ts', () => ({ connectPlatform: () => engine.connect() }));

// On a busy machine, reading the files takes longer than a quick discovery waits.
vi.mock('../../source/platform/compose/compose.ts', async (importOriginal) => {
  const original = await importOriginal<typeof import('../../source/platform/compose/compose.ts')>();
  const loadComposeProject: typeof original.loadComposeProject = async (options) => {
    await sleep(500);
    return original.loadComposeProject(options);
  };
  return { ...original, loadComposeProject };
});

test('the start of a project that the screen has not seen before is no incident', async () => {
  const folder = createTestFolder();
  const path = join(folder, 'compose.yaml');
  const commands = { cache: 'redis-server', copy: 'redis-server --replicaof cache 6379' };
  const services = Object.entries(commands).map(([name, command]) => `${name}: { image: redis, command: ${command} }`);
  writeFileSync(path, `services: { ${services.join(', ')} }`);

  const flags = { ...defaultScreenFlags, readOnly: true };
  const monitor = openMonitor({ flags, env: tempStateEnv(), isContinuous: true, followsProject: true });
  onTestFinished(() => monitor.stop());
  await monitor.refresh();

  const labels = labelled({
    'com.docker.compose.container-number': '1',
    'com.docker.compose.project': 'paws',
    'com.docker.compose.project.config_files': path,
  });
  const readReport = () => monitor.store.get()?.report;
  for (const [service, command] of Object.entries(commands)) {
    const created = details(service, 'created');
    const container = { ...created.container, image: 'redis', startedAt: null };
    engine.put({ ...created, ...labels, argv: command.split(' '), container });
    engine.emit({ containerId: service, type: 'created', project: 'paws', at: Date.now() });
    await expect.poll(() => readReport()?.containers.some(({ id }) => id === service), patiently).toBe(true);
  }

  await expect.poll(() => readReport()?.project?.state, patiently).toBe('starting');
  expect(monitor.store.get()?.incidents).toEqual([]);
});
