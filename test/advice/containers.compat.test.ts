import { expect } from 'vitest';
import { createProject, image, runNode } from '../evidence/failures/project.ts';
import { testRiskyFix, waitForRepair } from './follow.ts';

testRiskyFix(
  'containers.renewVolumes',
  'a new package appears, and a named volume keeps its data',
  async (waitForFix) => {
    const name = 'paws-test-stale-volume';
    const project = createProject(name);
    const services = {
      web: { build: '.', user: '0', command: 'sleep 600', volumes: ['/app/node_modules', 'data:/data'] },
    };
    const install = (pack: string) =>
      project.sh(`echo 'COPY index.js /app/node_modules/${pack}/' >> Dockerfile; docker compose up --detach --build`);
    project.define(services);
    await project.sh(`touch index.js; echo 'FROM ${image}' > Dockerfile`);
    await install('first');
    await project.sh('docker compose exec -T web sh -c "echo kept > /data/file"');
    const oldVolume = (await project.sh(`docker inspect --format '{{.Mounts}}' ${name}-web-1`)).match(/\w{64}/)?.[0];
    project.define(services, { web: { command: runNode("require('second')") } });
    await install('second');

    const { text } = await waitForFix('status', '--project', name);
    await project.follow(text);
    await waitForRepair('--project', name);
    expect(await project.sh('docker compose exec -T web cat /data/file')).toBe('kept');
    await project.sh(`docker volume rm --force ${oldVolume}`);
  },
);
