/** A user's Compose project in a temporary folder, and what the engine itself says happened to it. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import Docker from 'dockerode';
import { execa } from 'execa';
import { stringify } from 'yaml';
import { pollUntilTrue } from '../../../source/base/wait.ts';
import { storeVolumeOf } from '../../../source/changes/snapshots/store.ts';
import { runCli } from '../../helpers/cli.ts';

const docker = new Docker();

/** Like a well-behaved server, it exits with 0 when it is stopped. */
export const server = {
  image: 'paws-top/base:trixie',
  command: ['sh', '-c', 'trap "exit 0" TERM; sleep 10000 & wait'],
};
export const job = { image: 'paws-top/base:trixie', command: ['echo', 'done'] };
export const after = (name: string) => ({ depends_on: { [name]: { condition: 'service_completed_successfully' } } });
/** A reference to a variable, such as `FLAG:-off`. */
export const variable = (expression: string): string => `\${${expression}}`;

/** Asks Compose, because conda-forge's build does not tell its version. */
export async function isSupported(definition: object): Promise<boolean> {
  const options = { input: JSON.stringify(definition), reject: false };
  return !(await execa('docker', ['compose', '--project-name', 'probe', '--file', '-', 'config'], options)).failed;
}

export type OwnProject = ReturnType<typeof createProject>;
type Variables = Readonly<Record<string, string>>;

/** An object among the files is written as YAML. A second worktree passes the first one's name. */
export function createProject(
  files: Readonly<Record<string, string | object>>,
  name = `own-${randomBytes(3).toString('hex')}`,
) {
  const root = mkdtempSync(join(tmpdir(), 'paws-top-own-'));
  const folder = join(root, name);
  const label = [`com.docker.compose.project=${name}`];
  const containerOf = (service: string) => docker.getContainer(`${name}-${service}-1`);

  function write(file: string, content: string | object): void {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(
      join(folder, file),
      typeof content === 'string' ? content : stringify(content, { aliasDuplicateObjects: false }),
    );
  }
  for (const [file, content] of Object.entries(files)) write(file, content);

  return {
    name,
    folder,
    write,
    edit: (file: string, from: string, to: string) =>
      write(file, readFileSync(join(folder, file), 'utf8').replaceAll(from, to)),
    compose: (line: string, env: Variables = {}) =>
      execa('docker', ['compose', ...line.split(' ')], { cwd: folder, env, stdin: 'ignore' }),
    // Longer than the wait for the verdict, so that a failure comes with its message.
    paws: (line: string, env: Variables = {}) =>
      runCli(line.split(' '), { cwd: folder, env: { PAWS_PROJECT: undefined, ...env }, timeoutMs: 240_000 }),
    exec: async (service: string, ...argv: string[]) =>
      (await execa('docker', ['exec', `${name}-${service}-1`, ...argv])).stdout,
    variablesOf: async (service: string) => (await containerOf(service).inspect()).Config.Env,
    waitForExit: (service: string) => containerOf(service).wait(),
    /** Returns the running containers, such as `web-1`. */
    async running(): Promise<readonly string[]> {
      const containers = await docker.listContainers({ filters: { label } });
      return containers.map(({ Names }) => Names[0]?.slice(name.length + 2) ?? '').sort();
    },
    watch: <T>(work: () => Promise<T>) => watchEvents(name, work),
    async remove(): Promise<void> {
      const filters = { label };
      const containers = await docker.listContainers({ all: true, filters });
      await Promise.all(
        containers.map(({ Id }) => execa('docker', ['rm', '--force', '--volumes', Id], { reject: false })),
      );
      for (const { Id } of await docker.listNetworks({ filters })) await docker.getNetwork(Id).remove();
      for (const { Name } of (await docker.listVolumes({ filters })).Volumes ?? [])
        await docker.getVolume(Name).remove();
      await removeSnapshots(name);
      const images = await docker.listImages({ filters: { reference: [`${name}-*`] } });
      const tags = images.flatMap(({ RepoTags }) => RepoTags ?? []).filter((tag) => tag.startsWith(name));
      for (const tag of tags) await docker.getImage(tag).remove({ force: true });
      rmSync(root, { recursive: true });
    },
  };
}

/** They outlive their project, and a start may have saved one. */
export async function removeSnapshots(project: string): Promise<void> {
  const name = storeVolumeOf(project);
  await execa('docker', ['rm', '--force', name, `${name}-keeper`], { reject: false });
  await execa('docker', ['volume', 'rm', '--force', name]);
}

/** Returns the result of `work`, and each container's events in alphabetical order, such as `create destroy kill start`. */
async function watchEvents<T>(
  project: string,
  work: () => Promise<T>,
): Promise<{ result: T; events: Record<string, string> }> {
  const labels = { 'com.docker.compose.project': project };
  const filters = {
    label: [`com.docker.compose.project=${project}`],
    event: ['create', 'destroy', 'kill', 'start', 'unpause'],
  };
  const since = Date.now() / 1_000;
  const stream = (await docker.getEvents({ since, filters: { ...filters, type: ['container'] } })) as Readable;
  const actions = new Map<string, Set<string>>();
  let hasEnded = false;

  const lines = createInterface({ input: stream }).on('line', (line) => {
    const { Action, Actor } = JSON.parse(line);
    hasEnded ||= Actor.Attributes.marker === String(since);
    if (Actor.Attributes['com.docker.compose.config-hash'] === undefined) return;
    // A replacement is created under a temporary name.
    const name = Actor.Attributes.name.replace(/^[0-9a-f]{12}_/, '').replace(`${project}-`, '');
    actions.set(name, new Set([...(actions.get(name) ?? []), Action]));
  });
  try {
    const result = await work();
    // Events arrive in order, so those of the work precede this one.
    const marker = await docker.createContainer({
      Image: job.image,
      Cmd: job.command,
      Labels: { ...labels, marker: String(since) },
    });
    await marker.remove();
    await pollUntilTrue(async () => hasEnded, { intervalMs: 10, timeoutMs: 10_000, what: 'the last event arrives' });
    return {
      result,
      events: Object.fromEntries([...actions].map(([name, types]) => [name, [...types].sort().join(' ')])),
    };
  } finally {
    lines.close();
    stream.on('error', () => {}).destroy();
  }
}

export const created = 'create start';
export const replaced = 'create destroy kill start';
export const removed = 'destroy kill';
