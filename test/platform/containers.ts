import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ContainerDetails } from '../../source/platform/container.ts';
import {
  type ContainerInspectResponse,
  originFromLabels,
  toContainerDetails,
} from '../../source/platform/docker/details.ts';

/** Loads inspect responses captured from the real stack, with secrets redacted. */
export function loadCapturedInspects(name: 'full' | 'killed'): ContainerInspectResponse[] {
  const file = join(import.meta.dirname, '..', 'fixtures', 'engine', `${name}.json`);
  return JSON.parse(readFileSync(file, 'utf8')) as ContainerInspectResponse[];
}

/** The containers of the healthy full stack. */
export const fullStack = (): ContainerDetails[] => loadCapturedInspects('full').map(toContainerDetails);

type Parts = Partial<Omit<ContainerDetails, 'container'>> & { container?: Partial<ContainerDetails['container']> };

/** Builds a running container that belongs to no project. Tests override only the fields they need. */
export function containerWith({ container, ...parts }: Parts): ContainerDetails {
  return {
    argv: [],
    env: {},
    labels: {},
    hostname: '',
    pid: 4242,
    ports: [],
    networks: [],
    ...parts,
    origin: originFromLabels(parts.labels ?? {}),
    container: {
      id: 'c0ffee',
      name: 'anything',
      service: null,
      project: null,
      image: 'example/image',
      state: 'running',
      health: 'none',
      restarts: 0,
      exitCode: null,
      startedAt: 1_000,
      memoryLimitBytes: null,
      ...container,
    },
  };
}

/** Returns the fields that a container with these labels has. */
export const labelled = (labels: Record<string, string>) => ({ labels, origin: originFromLabels(labels) });
