/** Finds the finished jobs (one-time services, such as migrations) whose image was built or pulled after they ran. */
import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { createEngineCliRunners } from '../../../platform/engine-cli.ts';
import type { Platform } from '../../../platform/platform.ts';

export type JobImageSubject = {
  readonly platform: Platform;
  readonly jobs: readonly ContainerDetails[];
  /** All containers of the project. A change among them triggers a new reading, because it often follows a build. */
  readonly containers: readonly ContainerDetails[];
};

export type OutdatedJobs = {
  readonly ids: readonly string[];
  /** What could not be read, and why. */
  readonly unchecked?: string;
};

/** How long a reading is reused. The images must be polled, because a build causes no container event. */
const maxAgeMs = 15_000;

/** Caches which finished jobs have an outdated image, and tells the monitor when that changes. */
export class JobImageWatch {
  /** The newest reading, which may be in progress. `#latest` is the last result that has arrived. */
  #reading: Promise<OutdatedJobs> = Promise.resolve({ ids: [] });
  #latest: OutdatedJobs = { ids: [] };
  /** The IDs of the jobs and containers for which `#reading` was started. */
  #key = '';
  #readAt = 0;
  #hasThrown = false;
  /** Caches whether a job's image was replaced, by container and image ID. Each answer costs two processes. */
  readonly #isReplaced = new Map<string, boolean>();

  read(subject: JobImageSubject): Promise<OutdatedJobs> {
    const key = JSON.stringify(
      [subject.jobs, subject.containers].map((list) => list.map(({ container }) => container.id)),
    );
    if (key === this.#key && Date.now() - this.#readAt < maxAgeMs) return this.#reading;

    this.#key = key;
    this.#hasThrown = false;
    this.#readAt = Date.now();
    const reading = this.#find(subject).then((result) => {
      // A slow reading may end after the next one.
      if (this.#reading === reading) this.#latest = result;
      return result;
    });
    this.#reading = reading;
    return reading;
  }

  /** Whether a later reading differs from `shown`. Starts the next reading when it is due, and does not wait for it. */
  hasChanged(subject: JobImageSubject, shown: OutdatedJobs): boolean {
    // Report a failure as a change. The discovery that this triggers gets the same rejection, and reports it.
    this.read(subject).catch(() => {
      this.#hasThrown = true;
    });
    return this.#hasThrown || JSON.stringify(this.#latest) !== JSON.stringify(shown);
  }

  async #find({ platform, jobs }: JobImageSubject): Promise<OutdatedJobs> {
    try {
      const results = await Promise.all(jobs.map((job) => this.#hasOldImage(platform, job)));
      return { ids: jobs.filter((_, index) => results[index]).map(({ container }) => container.id) };
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      const unchecked = sanitizeLine(`whether the jobs have run with their current images: ${error.message}`);
      return { ids: this.#latest.ids, unchecked };
    }
  }

  async #hasOldImage(platform: Platform, job: ContainerDetails): Promise<boolean> {
    const { container, imageId = '' } = job;
    const image = await platform.inspectImage?.(container.image);
    if (image == null || image.id.endsWith(imageId)) return false;

    const key = `${container.id} ${image.id}`;
    if (!this.#isReplaced.has(key)) {
      const { filterReplaced } = await import('../../../platform/compose/replaced-images.ts');
      const { cli } = createEngineCliRunners(platform, { env: process.env });
      const replaced = await filterReplaced(cli, [job], new Map([[container.image, image.id]]));
      this.#isReplaced.set(key, replaced.length > 0);
    }
    return this.#isReplaced.get(key) === true;
  }
}
