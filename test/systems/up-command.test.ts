import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { Platform } from '../../source/platform/platform.ts';
import { discoverProject } from '../../source/systems/find/project/project.ts';
import { ProjectWatch } from '../../source/systems/find/project/watch.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { containerWith } from '../platform/containers.ts';

test('the up command is kept between discoveries, until another project appears', async () => {
  const folder = createTestFolder();
  const file = join(folder, 'compose.yaml');
  writeFileSync(file, 'services: { web: { image: web } }');
  const labels = { 'com.docker.compose.project.config_files': file, 'com.docker.compose.project.working_dir': folder };
  const containers = [containerWith({ labels, container: { project: 'shop', service: 'web' } })];
  const watch = new ProjectWatch({ remembersStart: false });
  vi.spyOn(watch, 'compare').mockReturnValue();
  const query = {
    platform: {} as Platform,
    name: 'shop',
    containers,
    projectFile: null,
    watch,
    skipSlowCompose: false,
  };

  await discoverProject({ ...query, all: containers });
  // A command that was found again would replace this one.
  watch.upCommand = { key: String(watch.upCommand?.key), text: 'kept' };
  await discoverProject({ ...query, all: containers });
  expect(watch.upCommand.text).toBe('kept');
  await discoverProject({ ...query, all: [...containers, containerWith({ container: { project: 'rival' } })] });
  expect(watch.upCommand.text).toContain('paws-top up');
});
