/**
 * Remembers what a monitor knows about its Compose project between discoveries. Its main job is to find, in the
 * background, the containers that differ from the files. That runs Compose, so it is repeated only after a file or a
 * container has changed. It also records how the project was started, so that paws-top can start it the same way.
 */

import { existsSync } from 'node:fs';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import {
  applyExplicitFiles,
  areSameFiles,
  listComposePaths,
  omitDeletedFiles,
  readComposeFileLabels,
} from '../../../platform/compose/compose-files.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import type { FileTimes } from '../../../platform/compose/project/file-times.ts';
import type { Selection } from '../../../platform/compose/project/select.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import { startsStatefulServer } from '../recognise.ts';
import { JobImageWatch } from './outdated-jobs.ts';

type Subject = {
  readonly platform: Platform;
  readonly project: ComposeProject;
  readonly containers: readonly ContainerDetails[];
  readonly times: FileTimes;
};

/** How the containers differ from the files. It holds container IDs, so it does not apply to a recreated container. */
type Comparison = {
  readonly changedIds: ReadonlySet<string>;
  readonly orphanIds: ReadonlySet<string>;
  /** The containers whose files name another image. */
  readonly retaggedIds: ReadonlySet<string>;
  readonly problem: string | null;
};

const unchanged: Comparison = { changedIds: new Set(), orphanIds: new Set(), retaggedIds: new Set(), problem: null };

export class ProjectWatch {
  /** The last selection that had files. It is kept because Compose forgets a project's files at `down`. */
  lastSelection: Selection | null = null;
  /** The command that starts the project. Finding it reads every project's state, so it is kept until `key` changes. */
  upCommand: { readonly key: string; readonly text: string } | null = null;
  readonly jobImages = new JobImageWatch();
  /** The result of the last comparison that has ended. */
  comparison = unchanged;
  /** Resolves when the comparison in progress has ended; null if there is none. */
  comparing: Promise<void> | null = null;

  /** Whether to store how the project was started. Only a continuous monitor does. */
  readonly #remembersStart: boolean;
  /** Reused between comparisons, so that the Compose program is searched for only once. */
  #engine: ProjectEngine | null = null;
  /** Identifies the file times and the containers of the last comparison. */
  #comparedKey = '';
  /** The containers that Compose found to match the files, and the times that the files had then. */
  #matched: { readonly times: string; readonly ids: ReadonlySet<string> } | null = null;
  /** An unexpected error of the last comparison. It ran in the background, so the next call of `compare` throws it. */
  #failure: { readonly error: unknown } | null = null;

  constructor({ remembersStart }: { readonly remembersStart: boolean }) {
    this.#remembersStart = remembersStart;
  }

  /** Starts comparing the containers with the files, unless neither has changed. @throws what the last comparison threw */
  compare(subject: Subject): void {
    // A clean exit changes the key, so that the start is recorded again at once. The engine soon forgets the events
    // that show whether the container ended by itself, as a job does, or was stopped.
    const containers = subject.containers.map(
      ({ container }) => `${container.id} ${container.exitCode === 0 && container.finishedAt}`,
    );
    const key = JSON.stringify([[...subject.times], containers.sort()]);
    if (key === this.#comparedKey && this.#failure !== null) throw this.#failure.error;
    if (key === this.#comparedKey || this.comparing !== null) return;

    this.#comparedKey = key;
    this.#failure = null;
    if (subject.containers.length > 0 && (this.#remembersStart || mayDiffer(subject)))
      this.comparing = this.#run(subject);
    else this.comparison = unchanged;
  }

  /** Whether Compose has confirmed that the container matches the files with these times. */
  hasConfirmed({ container }: ContainerDetails, times: FileTimes): boolean {
    const matched = this.#matched;
    return matched !== null && matched.times === JSON.stringify([...times]) && matched.ids.has(container.id);
  }

  async #run(subject: Subject): Promise<void> {
    try {
      this.comparison = await this.#readComparison(subject);
    } catch (error) {
      if (!(error instanceof StackError)) this.#failure = { error };
      else if (error.code.endsWith('.invalid-compose-file')) this.comparison = { ...unchanged, problem: error.message };
    } finally {
      this.comparing = null;
    }
  }

  async #readComparison(subject: Subject): Promise<Comparison> {
    const { platform, project, containers } = subject;
    const { openProjectEngine } = await import('../../../platform/compose/project/config.ts');
    const { readLaunch } = await import('../../../platform/compose/project/launch.ts');
    if (this.#engine?.platform !== platform)
      this.#engine = openProjectEngine(platform, {
        env: process.env,
        mayFetch: false,
        startsServer: startsStatefulServer,
      });
    const engine = this.#engine;
    const launch = await readLaunch(engine, project, containers);
    // Do not record a start if no container was created from the files that the user has named.
    if (this.#remembersStart && !containers.every((details) => isFromOtherFiles(details, project))) {
      const { rememberWatchedLaunch } = await import('../../../platform/compose/project/remember.ts');
      await rememberWatchedLaunch(process.env, launch).catch(fallbackOnStackError(undefined));
    }
    if (!mayDiffer(subject)) return unchanged;

    const { findChangedServices } = await import('../../../platform/compose/project/compare.ts');
    const { changed: services, retagged } = await findChangedServices(engine, launch);
    const changed = containers.filter(({ container }) => services.includes(container.service ?? ''));
    const matching = containers.filter(
      (details) => details.origin.revision !== undefined && !changed.includes(details),
    );
    const ids = new Set(matching.map(({ container }) => container.id));
    this.#matched = { times: JSON.stringify([...subject.times]), ids };
    const withOtherImage = containers.filter(({ container }) => retagged.includes(container.service ?? ''));
    const orphanIds = new Set(launch.orphans.map(({ container }) => container.id));
    return {
      changedIds: new Set([...changed.map(({ container }) => container.id), ...orphanIds]),
      orphanIds,
      retaggedIds: new Set(withOtherImage.map(({ container }) => container.id)),
      problem: null,
    };
  }
}

/** Whether the user has set other files than those that the container was created from. */
function isFromOtherFiles(details: ContainerDetails, { explicit = {} }: ComposeProject): boolean {
  const files = readComposeFileLabels(details);
  return files !== null && !areSameFiles(omitDeletedFiles(files), applyExplicitFiles(files, explicit));
}

/** Whether the container was created from the project's files, and none of them was changed or deleted since. */
export function areFilesUntouched(details: ContainerDetails, project: ComposeProject, times: FileTimes): boolean {
  const files = readComposeFileLabels(details);
  if (files === null || Math.max(...times.values()) > (details.createdAt ?? 0)) return false;
  return listComposePaths(files).every(existsSync) && !isFromOtherFiles(details, project);
}

/** Whether a comparison could find a difference. podman-compose leaves no hash (`revision`) to compare. */
function mayDiffer({ project, containers, times }: Subject): boolean {
  return containers.some((details) => {
    if (readComposeFileLabels(details) === null || details.origin.revision === undefined) return false;
    return !areFilesUntouched(details, project, times);
  });
}
