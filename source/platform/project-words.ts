import type { ContainerDetails } from './container.ts';

/** Lists the words that anyone sees of these containers, in lower case: their names, images and folders, whole and in parts. */
export function listProjectWords(containers: readonly ContainerDetails[]): ReadonlySet<string> {
  const names = containers.flatMap(({ container: { project, service, name, image }, workingDirectory }) => [
    project,
    service,
    name,
    image,
    workingDirectory,
  ]);
  const segments = names.flatMap((name) => name?.toLowerCase().split(/[/:@]/) ?? []);
  return new Set(segments.flatMap((segment) => [segment, ...segment.split(/[._-]/)]));
}
