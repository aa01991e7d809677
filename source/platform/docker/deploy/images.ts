/** Checks and builds the included stack's images. Each has a label with the hash of the files that it was built from. */
import { join } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { lastOutputLines, type RunSubprocess } from '../../../base/process/run.ts';
import type { ComposeProject, RunCompose } from '../../compose/compose.ts';
import { inspectExisting } from '../../compose/compose.ts';
import { type ComposeService, listImageNames } from '../../compose/compose-file.ts';
import { buildContextHashLabel } from '../../compose/shipped.ts';
import { projectStateDir, writePrivateFile } from '../../state-dir.ts';
import { baseImageCacheKey } from './base-image.ts';
import { classicBuilderEnv } from './builder.ts';
import { hashBuildContext } from './images-context.ts';

export type ImageFreshness = {
  readonly name: string;
  readonly service: string;
  /** The hash of the current source files. A build stores it in a label; an image with another hash is stale. */
  readonly hash: string;
  readonly state: 'current' | 'stale' | 'missing';
};

/** Checks whether each image that the services need is current, stale or missing, compared with its source files. */
export async function checkImageFreshness(options: {
  readonly project: ComposeProject;
  readonly services: readonly ComposeService[];
  readonly cli: RunSubprocess;
}): Promise<readonly ImageFreshness[]> {
  const base = baseImageCacheKey(options.project.variables.PAWS_BASE_IMAGE);
  const needed = new Set(options.services.map((service) => service.image));
  const built = options.project.file.services.filter(
    (service) => service.buildTarget !== null && service.image !== null && needed.has(service.image),
  );
  if (built.length === 0) return [];

  const labelsByImage = await inspectImageLabels(options.cli, built.flatMap(listImageNames));
  return Promise.all(
    built.map(async (service): Promise<ImageFreshness> => {
      const name = service.image ?? '';
      const hash = await hashBuildContext(options.project.folder, service.buildTarget ?? '', base);
      if (!labelsByImage.has(withTag(name))) return { name, service: service.name, hash, state: 'missing' };

      const isCurrent = (tag: string) => labelsByImage.get(withTag(tag))?.[buildContextHashLabel] === hash;
      const state = listImageNames(service).every(isCurrent) ? 'current' : 'stale';
      return { name, service: service.name, hash, state };
    }),
  );
}

/** Builds and labels images, logging to `build.log` in the state directory. @throws StackError `rejected` */
export async function buildImages(options: {
  readonly project: ComposeProject;
  readonly images: readonly ImageFreshness[];
  readonly compose: RunCompose;
  readonly baseImage: string;
  /** True if the builder builds shared stages only once when images are built in parallel. */
  readonly inParallel: boolean;
  readonly env: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal | undefined;
  readonly onStep: (text: string) => void;
}): Promise<void> {
  const { project, images } = options;
  // The labels are passed as a second compose file on stdin, so the shipped file stays usable by hand. Resetting
  // depends_on lets Compose build in parallel. That needs BuildKit; the classic builder would repeat shared stages.
  const dependsOnReset = options.inParallel ? 'depends_on: !reset [], ' : '';
  const changes = images.map(
    ({ service, hash }) =>
      `  ${service}: { ${dependsOnReset}build: { labels: { ${buildContextHashLabel}: "${hash}" } } }`,
  );
  const parseProgress = createBuildProgressParser(images);
  const log: string[] = [];
  const result = await options.compose(['--file', '-', 'build', ...images.map(({ service }) => service)], {
    input: ['services:', ...changes, ''].join('\n'),
    env: { PAWS_BASE_IMAGE: options.baseImage, ...(options.inParallel ? {} : classicBuilderEnv) },
    signal: options.signal,
    onLine: (line) => {
      log.push(line);
      const step = parseProgress(line);
      if (step !== null) options.onStep(step);
    },
  });
  const path = join(projectStateDir(options.env, project.name), 'build.log');
  await writePrivateFile(path, `${log.join('\n')}\n`);
  if (result.exitCode === 0) return;

  const message = `building the images failed (full log: ${path}):\n${lastOutputLines(result, 20)}`;
  throw new StackError('rejected.build-failed', message);
}

/** Prunes paws-top images that a newer build replaced. A failure only wastes disk space and is not reported. */
export async function pruneReplacedImages(cli: RunSubprocess, signal?: AbortSignal): Promise<void> {
  await cli(['image', 'prune', '--force', '--filter', `label=${buildContextHashLabel}`], { signal, timeoutMs: 30_000 });
}

/** Returns the labels of each listed image that exists, keyed by name and tag. */
export async function inspectImageLabels(
  cli: RunSubprocess,
  names: readonly string[],
): Promise<Map<string, Record<string, string>>> {
  const stdout = await inspectExisting(cli, ['image', 'inspect', ...names]);
  type Inspected = { RepoTags?: string[]; Config?: { Labels?: Record<string, string> | null } };
  const images: Inspected[] = JSON.parse(stdout || '[]');
  // Podman prefixes loaded images with `localhost/` and images built through Compose with `docker.io/`.
  const shorten = (tag: string) => tag.replace(/^(localhost|docker\.io)\//, '');

  const labelsByImage = new Map<string, Record<string, string>>();
  for (const image of images) {
    for (const tag of image.RepoTags ?? []) labelsByImage.set(shorten(tag), image.Config?.Labels ?? {});
  }
  return labelsByImage;
}

const withTag = (name: string): string => (/:[^/]+$/.test(name) ? name : `${name}:latest`);

type Building = { readonly service: string; readonly name: string };

/**
 * Returns a parser that turns parallel build output into a progress text (`1 of 4 built; fetching postgresql-15`), or
 * null if a line changes nothing. The classic builder does not name the image, so only its current step is reported.
 */
export function createBuildProgressParser(images: readonly Building[]): (line: string) => string | null {
  const built = new Set<string>();
  let lastText = '';
  return (line) => {
    if (line.startsWith('Step ')) return parseBuildStep(line);

    // BuildKit prints: #12 naming to docker.io/IMAGE:TAG done
    const isDone = /^#\d+ naming to \S+ .*done/.test(line);
    const finished = isDone ? images.find(({ name }) => line.includes(`/${name}`)) : undefined;
    if (finished !== undefined) built.add(finished.service);

    // apt-get prints: Get:3 ADDRESS trixie/main amd64 etcd-server amd64 3.5.16-4 [11.3 MB]
    const [, fetchedPackage] = /^#\d+ [\d.]+ Get:\d+ \S+ \S+ \S+ (\S+) \S+ \S+ \[/.exec(line) ?? [];
    const hasProgressed = fetchedPackage !== undefined || finished !== undefined;
    if (!hasProgressed && lastText !== '') return null;

    const count = `${built.size} of ${images.length} built`;
    const text = fetchedPackage === undefined ? count : `${count}; fetching ${fetchedPackage}`;
    if (text === lastText) return null;

    lastText = text;
    return text;
  };
}

/** Extracts the step from `Step 2/9 : RUN …` (classic builder) or `#5 [etcd 2/9] RUN …` (BuildKit); else null. */
export function parseBuildStep(line: string): string | null {
  const classic = /^Step (\d+\/\d+) : (.*)/.exec(line);
  if (classic !== null) return `${classic[1]} ${classic[2]}`;
  const buildKit = /^#\d+ \[([^\]]+)\] (.*)/.exec(line);
  return buildKit === null ? null : `${buildKit[1]} ${buildKit[2]}`;
}
