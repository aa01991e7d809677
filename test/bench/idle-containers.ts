import Docker from 'dockerode';

const label = 'paws-top.bench';
const batchSize = 8;

/**
 * Starts idle containers in the stack's project, so that they are listed and sampled like any other. Returns a cleanup
 * function that must always be called.
 */
export async function addIdleContainers(count: number): Promise<() => Promise<void>> {
  const docker = new Docker();
  await removeIdleContainers(docker); // left over from a killed run
  const image = await anImageOfTheStack(docker);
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
            'com.docker.compose.project': 'paws',
            'com.docker.compose.service': `idle${number}`,
          },
          HostConfig: { NetworkMode: 'none', LogConfig: { Type: 'none', Config: {} } },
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

/** Uses the stack's smallest image (Redis), so that the benchmark measures only the number of containers. */
async function anImageOfTheStack(docker: Docker): Promise<string> {
  const running = await docker.listContainers({ filters: { label: ['com.docker.compose.project=paws'] } });
  const redis = running.find(({ Labels }) => Labels['com.docker.compose.service']?.startsWith('redis'));
  if (redis === undefined) throw new Error('the stack is not running; run paws-top up full');
  return redis.ImageID;
}

async function inBatches<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < items.length; from += batchSize)
    await Promise.all(items.slice(from, from + batchSize).map(work));
}
