/** A project with PostgreSQL, a Redis that saves only snapshots, and uploaded files. */
import { execa } from 'execa';
import { onTestFinished } from 'vitest';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { createProject, type OwnProject, server } from '../compose/own-project.ts';
import { database, sql } from '../compose/shop.ts';

export const storeOf = ({ name }: { readonly name: string }): string => `paws-top-snapshots-${name}`;

export async function startProject(
  services: object,
  volumes: readonly string[] = [],
  files: object = {},
): Promise<OwnProject> {
  const project = createProject({
    'compose.yaml': { services, volumes: Object.fromEntries(volumes.map((name) => [name, null])) },
    ...files,
  });
  onTestFinished(project.remove, 120_000);
  await project.compose('up --detach --wait');
  return project;
}

/** Like today's official image, it has no volume. */
export const cache = async (options = '') => ({
  image: await resolveImage('redis:8.12'),
  command: `--protected-mode no ${options}`,
  healthcheck: { test: 'redis-cli ping | grep -q PONG', interval: '1s', retries: 120 },
});

export const redis = (project: OwnProject, line: string): Promise<string> =>
  project.exec('cache', 'redis-cli', ...line.split(' '));

export const folderOf = async (volume: string): Promise<string> =>
  (await execa('docker', ['volume', 'inspect', '--format', '{{.Mountpoint}}', volume])).stdout;

/** Starts a container outside the project. */
export async function runStranger(name: string, mount: string, ...argv: string[]): Promise<void> {
  onTestFinished(async () => void (await execa('docker', ['rm', '--force', name], { reject: false })));
  await execa('docker', ['run', '--detach', '--init', '--name', name, '--volume', mount, server.image, ...argv]);
}

/** Returns the arguments of the command that the output names for going back. */
export const findUndo = (output: string): string => `${/paws-top (snapshot restore \S+)/.exec(output)?.[1]} --yes`;

export async function startShop(changes: object = {}): Promise<OwnProject> {
  const web = {
    ...server,
    volumes: ['uploads:/uploads', './source:/app'],
    depends_on: { db: { condition: 'service_healthy' } },
  };
  const project = await startProject({ db: await database(), cache: await cache(), web, ...changes }, [
    'data',
    'uploads',
  ]);
  await sql(project, 'create table state (value text)');
  await writeState(project, 'one');
  return project;
}

export async function writeState(project: OwnProject, value: string): Promise<void> {
  await sql(project, `delete from state; insert into state values ('${value}')`);
  await project.exec('cache', 'redis-cli', 'set', 'state', value);
  await project.exec(
    'web',
    'sh',
    '-c',
    `rm -rf /uploads/*; mkdir /uploads/${value}; echo ${value} >/uploads/${value}/file`,
  );
}

/** Returns what PostgreSQL, Redis and the uploads hold. */
export const readState = (project: OwnProject): Promise<readonly string[]> =>
  Promise.all([
    sql(project, 'table state'),
    project.exec('cache', 'redis-cli', 'get', 'state'),
    project.exec('web', 'sh', '-c', 'cat /uploads/*/file'),
  ]);

export const allOf = (value: string): readonly string[] => [value, value, value];

type Listed = { name: string; branch: string | null; size: number; isAutomatic: boolean; sources: object[] };
export const listSnapshots = async (project: OwnProject): Promise<readonly Listed[]> =>
  JSON.parse((await project.paws('snapshot list --json')).stdout).snapshots;

/** Returns the output. A failure quotes it. */
export async function succeed(project: Pick<OwnProject, 'paws'>, line: string): Promise<string> {
  const { code, stdout, stderr } = await project.paws(line);
  if (code !== 0) throw new Error(`paws-top ${line} exited with ${code}:\n${stderr}`);
  return `${stderr}${stdout}`.replace(/\n {2,}/g, ' ');
}
