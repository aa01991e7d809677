/** Lists earlier starts of Compose projects, from existing containers and from paws-top's state directory. */
import { existsSync } from 'node:fs';
import type { ContainerSummary } from '../../container.ts';
import { projectStateDir } from '../../state-dir.ts';
import { type ComposeFilePaths, pickComposeContainer } from '../compose-files.ts';
import { listEntries } from './folders.ts';
import { findContainerFiles, readLastStart } from './last-start.ts';

/** A project as it was started from one folder. `name` is the project's name. */
export type Start = {
  readonly name: string;
  /** `folder` and `files` may be unknown if a tool other than Compose created the containers. */
  readonly folder: string | undefined;
  readonly files: ComposeFilePaths | null;
  /** `remembered`: it was read from the state directory, and not from containers. */
  readonly state: 'running' | 'stopped' | 'remembered';
  /** When its newest container was created, in epoch ms. */
  readonly at: number;
};

const findNewestTime = (items: readonly { readonly createdAt?: number | null | undefined }[]): number =>
  Math.max(0, ...items.map(({ createdAt }) => createdAt ?? 0));

/** Returns one start for each project and folder. The one with the most containers comes first. */
export function listContainerStarts(all: readonly ContainerSummary[], env: NodeJS.ProcessEnv): readonly Start[] {
  const services = all.filter(({ container, origin }) => container.project !== null && !origin.isOneOff);
  const groups = Map.groupBy(services, ({ container, origin }) => `${container.project} ${origin.folder}`);
  const sorted = [...groups].sort(([keyA, a], [keyB, b]) => b.length - a.length || (keyA < keyB ? -1 : 1));
  return sorted.map(([, containers]) => toStart(containers, env));
}

function toStart(containers: readonly ContainerSummary[], env: NodeJS.ProcessEnv): Start {
  const first = containers[0] as ContainerSummary;
  const name = first.container.project ?? '';
  const lastStart = readLastStart(env, name);
  const readFiles = (details: ContainerSummary) => findContainerFiles(details, lastStart);
  const files = readFiles(pickComposeContainer(containers, readFiles) ?? first);
  const state = containers.some(({ container }) => container.state === 'running' || container.state === 'paused')
    ? 'running'
    : 'stopped';
  return { name, folder: first.origin.folder, files, state, at: findNewestTime(containers) };
}

export function readRememberedStart(env: NodeJS.ProcessEnv, name: string): Start | undefined {
  const lastStart = readLastStart(env, name);
  if (lastStart === null) return undefined;

  const { files, services } = lastStart;
  return {
    name,
    folder: files.folder,
    files: existsSync(files.path) ? files : null,
    state: 'remembered',
    at: findNewestTime(services),
  };
}

/** The newest comes first. */
export function listRememberedStarts(env: NodeJS.ProcessEnv): readonly Start[] {
  const starts = listEntries(projectStateDir(env, '')).map((name) => readRememberedStart(env, name));
  return starts.filter((start) => start !== undefined).sort((a, b) => b.at - a.at);
}
