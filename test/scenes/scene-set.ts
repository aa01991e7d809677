import Docker from 'dockerode';
import { writeScene } from './pages.ts';

/** Scenes that share servers. */
export type SceneSet = {
  readonly scenes: readonly string[];
  /** Starts the servers, records at least these scenes, and removes the servers. */
  readonly record: (names: readonly string[]) => Promise<void>;
};

/** Returns the Markdown of a scene. It leaves the servers healthy, so that it does not matter which scene follows. */
type Scene<Context> = (context: Context) => Promise<string>;

/** Registers a step of the clean-up. The steps run in reverse order, also after a failure. */
export type Defer = (step: () => unknown) => void;

export async function withCleanUp<Result>(work: (defer: Defer) => Promise<Result>): Promise<Result> {
  const steps: (() => unknown)[] = [];
  try {
    return await work((step) => steps.unshift(step));
  } finally {
    for (const step of steps) await reportFailure('clean-up', step);
  }
}

/** Servers take long to start, so the run goes on after a failure, and fails at its end. */
export async function reportFailure(name: string, work: () => unknown): Promise<void> {
  try {
    await work();
  } catch (error) {
    process.stderr.write(`${name} failed: ${error instanceof Error ? error.stack : error}\n`);
    process.exitCode = 1;
  }
}

export function defineSet<Context>(
  start: (defer: Defer) => Promise<Context>,
  scenes: Readonly<Record<string, Scene<Context>>>,
): SceneSet {
  return {
    scenes: Object.keys(scenes),
    record: (names) =>
      withCleanUp(async (defer) => {
        const context = await start(defer);
        for (const [name, scene] of Object.entries(scenes)) {
          if (names.includes(name)) await reportFailure(name, async () => writeScene(name, await scene(context)));
        }
      }),
  };
}

/** Scenes break their stack and remove its data, so it must not be the developer's. */
export async function assertUnusedProject(project: string): Promise<void> {
  const docker = new Docker();
  const label = `com.docker.compose.project=${project}`;
  // A container that was run by hand inherits the project's label from its image, but has no number.
  const filters = { label: [label, 'com.docker.compose.container-number'] };
  const containers = await docker.listContainers({ all: true, filters });
  const { Volumes } = await docker.listVolumes({ filters: { label: [label] } });
  if (containers.length > 0 || Volumes?.length > 0)
    throw new Error(`the scenes need the Compose project ${project}, which exists; remove it and its volumes first`);
}
