import Docker from 'dockerode';
import { project } from '../helpers/stack.ts';

const label = 'paws-top.bench';
const batchSize = 8;
/** With the image of a member, each of these containers would be taken for a member too. */
const image = 'paws-top/base:trixie';

/**
 * Starts idle containers in the stack's project, so that they are listed and sampled like any other. Returns a cleanup
 * function that must always be called.
 */
export async function addIdleContainers(count: number): Promise<() => Promise<void>> {
  const docker = new Docker();
  await removeIdleContainers(docker); // left over from a killed run
  const remove = () => removeIdleContainers(docker);
  try {
    await inBatches(
      Array.from({ length: count }, (_, index) => index + 1),
      async (number) => {
        const container = await docker.createContainer({
          name: `paws-bench-idle-${number}`,
          Image: image,
          Entrypoint: [],
          Cmd: ['sleep', 'infinity'],
          Healthcheck: { Test: ['NONE'] },
          StopSignal: 'SIGKILL',
          Labels: {
            [label]: 'idle',
            'com.docker.compose.project': project,
            'com.docker.compose.service': `idle${number}`,
            // Without these, neither paws-top nor `docker compose ps` takes it for a container of the project.
            'com.docker.compose.container-number': '1',
            'com.docker.compose.config-hash': 'idle',
            'com.docker.compose.oneoff': 'False',
          },
          HostConfig: { NetworkMode: 'none' },
        });
        await container.start();
      },
    );
  } catch (error) {
    await remove();
    throw error;
  }
  return remove;
}

async function removeIdleContainers(docker: Docker): Promise<void> {
  const found = await docker.listContainers({ all: true, filters: { label: [label] } });
  await inBatches(found, ({ Id }) => docker.getContainer(Id).remove({ force: true, v: true }));
}

async function inBatches<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < items.length; from += batchSize)
    await Promise.all(items.slice(from, from + batchSize).map(work));
}
