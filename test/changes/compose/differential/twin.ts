/** One copy of a generated project, as the engine reports it. */
import { readFileSync, rmSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ContainerInspectInfo } from 'dockerode';
import { docker } from '../../../helpers/stack.ts';
import { createProject } from '../own-project.ts';
import { type Design, renderFiles } from './design.ts';

let writeCount = 0;

export type Twin = ReturnType<typeof createTwin>;
export type Observation = Awaited<ReturnType<Twin['observe']>>;

export const labelOf = ({ Config }: ContainerInspectInfo, name: string): string =>
  Config.Labels[`com.docker.compose.${name}`] ?? '';

export const containersOf = (all: readonly ContainerInspectInfo[], service: string): ContainerInspectInfo[] =>
  all.filter((container) => labelOf(container, 'service') === service);

export async function inspectProject(name: string): Promise<ContainerInspectInfo[]> {
  const label = [`com.docker.compose.project=${name}`, 'com.docker.compose.config-hash'];
  const listed = await docker.listContainers({ all: true, filters: { label } });
  return Promise.all(listed.map(({ Id }) => docker.getContainer(Id).inspect()));
}

const isAnonymous = (volume: string): boolean => /^[0-9a-f]{64}$/.test(volume);
const tarHeaderBytes = 512;

export function createTwin(design: Design, registry: string, port: number) {
  const project = createProject({ 'journal/runs': '' });
  const filters = { label: [`com.docker.compose.project=${project.name}`] };
  const contents = new Map<string, string>();
  const mountedVolumes = new Set<string>();
  const builtImages = new Set<string>();
  let written: Record<string, string> = {};
  let linked: string | undefined;

  async function readContent({ Id, Image }: ContainerInspectInfo): Promise<void> {
    if (contents.has(Image)) return;
    const archive = await text(await docker.getContainer(Id).getArchive({ path: '/version' }));
    contents.set(Image, archive.slice(tarHeaderBytes).replaceAll('\0', '').trim());
  }

  async function readImages(): Promise<Map<string, string>> {
    const images = new Map<string, string>();
    for (const { name } of design.services.filter(({ source }) => source !== undefined)) {
      const image = await docker
        .getImage(`${project.name}-${name}`)
        .inspect()
        .catch(() => null);
      if (image === null) continue;
      images.set(name, image.Id);
      builtImages.add(image.Id);
    }
    return images;
  }

  async function listVolumes() {
    const { Volumes } = await docker.listVolumes();
    return Volumes.filter(({ Name }) => Name.startsWith(project.name) || mountedVolumes.has(Name));
  }

  return {
    ...project,
    /** Leaves unchanged files alone, because their times are evidence for paws-top. */
    save(): void {
      const files = renderFiles(design, project.name, registry, port);
      for (const [file, content] of Object.entries(files)) {
        if (written[file] === content) continue;
        project.write(file, content);
        // BuildKit would reuse the other twin's file if it had the same path, size and modification time.
        writeCount += 1;
        utimesSync(join(project.folder, file), writeCount, Date.now() / 1_000 - writeCount);
      }
      written = files;
      if (design.link === undefined || design.link.target === linked) return;
      linked = design.link.target;
      rmSync(join(project.folder, '.env'), { force: true });
      symlinkSync(linked, join(project.folder, '.env'));
    },
    /** Waits for the jobs first. */
    async observe() {
      const started = await inspectProject(project.name);
      const jobs = design.services.filter(({ isJob }) => isJob).flatMap(({ name }) => containersOf(started, name));
      const running = jobs.filter(({ State }) => State.Running);
      await Promise.all(running.map(({ Id }) => docker.getContainer(Id).wait()));
      const containers = running.length > 0 ? await inspectProject(project.name) : started;
      for (const container of containers) await readContent(container);
      for (const { Name } of containers.flatMap(({ Mounts }) => Mounts)) if (Name) mountedVolumes.add(Name);
      return {
        project,
        containers,
        contents,
        images: await readImages(),
        volumes: (await listVolumes()).map(({ Name }) => Name),
        networks: (await docker.listNetworks({ filters })).map(({ Name }) => Name),
        runs: readFileSync(join(project.folder, 'journal/runs'), 'utf8').split('\n').slice(0, -1),
      };
    },
    async remove(): Promise<void> {
      await project.remove();
      for (const { Name } of await listVolumes()) await docker.getVolume(Name).remove();
      // The tagged ones have gone with the project.
      await Promise.allSettled([...builtImages].map((id) => docker.getImage(id).remove()));
    },
  };
}

function describeFate({ Id, State }: ContainerInspectInfo, before: Observation): string {
  const previous = before.containers.find((container) => container.Id === Id);
  if (previous === undefined) return 'new';
  return previous.State.StartedAt === State.StartedAt ? 'kept' : 'started again';
}

function describeNetworks({ HostConfig, NetworkSettings }: ContainerInspectInfo, { containers }: Observation): string {
  if (!HostConfig.NetworkMode?.startsWith('container:')) return Object.keys(NetworkSettings.Networks).sort().join();
  const owner = containers.find(({ Id }) => HostConfig.NetworkMode === `container:${Id}`);
  return `that of ${owner ? labelOf(owner, 'service') : 'a removed container'}`;
}

/**
 * Returns the result of a step as lines that are equal for equal twins. Replicas have no numbers, because Compose 2.26
 * removes any of the outdated ones. For the `exempt` services, the lines do not say whether they were replaced.
 */
export function describeStep(before: Observation, after: Observation, exempt: readonly string[]): string[] {
  const lines = after.networks.map((name) => `network ${name}`);
  for (const container of after.containers) {
    const { State, Config, Mounts, Image } = container;
    const service = labelOf(container, 'service');
    const facts = [
      `is ${State.Status} (${State.ExitCode})`,
      `image ${Config.Image} with ${after.contents.get(Image)}`,
      `network ${describeNetworks(container, after)}`,
      `label ${Config.Labels.edit}`,
      ...Config.Env.map((entry) => `variable ${entry}`),
      ...Mounts.map(
        ({ Name, Source, Destination }) =>
          `mount ${isAnonymous(Name ?? '') ? 'anonymous' : (Name ?? Source)} at ${Destination}`,
      ),
    ];
    const newVolumes = Mounts.filter(({ Name }) => Name && !before.volumes.includes(Name));
    if (!exempt.includes(service))
      facts.push(
        `container ${describeFate(container, before)}`,
        ...newVolumes.map(({ Destination }) => `new volume at ${Destination}`),
      );
    lines.push(...facts.map((fact) => `${service}: ${fact}`));
  }
  for (const [service, id] of after.images)
    lines.push(`${service}: built image ${before.images.get(service) === id ? 'kept' : 'new'}`);
  for (const name of after.volumes.filter((name) => !isAnonymous(name))) lines.push(`volume ${name}`);
  for (const name of before.volumes.filter((name) => !after.volumes.includes(name)))
    lines.push(`deleted volume ${isAnonymous(name) ? 'without a name' : name}`);
  for (const run of after.runs.slice(before.runs.length))
    if (!exempt.includes(run.split(' ')[0] ?? '')) lines.push(`ran ${run}`);

  const { folder, name } = after.project;
  return lines.map((line) => line.replaceAll(folder, '.').replaceAll(name, 'PROJECT')).sort();
}
