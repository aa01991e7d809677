/** What a plan says and asks about jobs, the same on the screen and in the commands. Pure. */
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { type JobAnswer, jobAnswers } from '../../base/jobs.ts';
import { createActionPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionPreview } from '../../systems/contract/actions/types.ts';
import type { Draft } from '../project/calls.ts';
import type { ProjectRequest, ServiceFacts } from '../project/types.ts';

export const jobAnswerLabels: Readonly<Record<JobAnswer, string>> = {
  always: 'every time, as Compose does',
  manual: 'only when I choose it',
};

export const describeJobQuestion = (job: string): readonly string[] => [
  sanitizeLine(`The job ${job} has finished, and Compose would run it again.`),
  'A migration usually should run every time. A job that resets data should not.',
  'Your answer is remembered. To change it, set "jobs" in .paws-top.yaml.',
];

/** Asks when a job should run. Each choice reopens the dialog with its answer added to `chosen`, the earlier answers. */
export function previewJobQuestion(job: string, chosen: Partial<ProjectRequest>): ActionPreview {
  const choices = jobAnswers.map((answer) => ({
    id: `job-${answer}`,
    label: `${jobAnswerLabels[answer]} …`,
    input: JSON.stringify({ ...chosen, jobs: { ...chosen.jobs, [job]: answer } }),
  }));
  return createActionPreview({ effects: describeJobQuestion(job), isQuestion: true, commands: [], choices });
}

const formatNames = (services: readonly ServiceFacts[]): string => formatFullList(services.map(({ name }) => name));

/**
 * Returns the plan's sentences about the jobs that it does not run or build. A job that the user has marked `manual` is
 * mentioned only if it has changed, may change in the build, or has failed.
 */
export function describeJobs({ request, selection }: Draft): readonly string[] {
  // `keptJobs` are the finished jobs that the plan leaves out. Of those, Compose alone would run the `skippedJobs`, and
  // a service waits for the `offeredJobs`. A job's `jobAnswer` is the user's setting, `always` or `manual`, if any.
  const { keptJobs, skippedJobs, offeredJobs, targets } = selection;
  const sentences: string[] = [];
  function add(jobs: readonly ServiceFacts[], describe: (names: string) => string): void {
    if (jobs.length > 0) sentences.push(describe(formatNames(jobs)));
  }

  const advice = 'To run it, use "Run again" or up --service.';
  const changed = skippedJobs.filter(({ differences }) => differences.length > 0);
  add(changed, (names) => `Does not run ${names}, although its image or configuration has changed. ${advice}`);

  const unchanged = skippedJobs.filter((job) => !changed.includes(job));
  const awaited = unchanged.filter((job) => job.jobAnswer === undefined && offeredJobs.includes(job));
  add(
    awaited,
    (names) =>
      `Does not run ${names} without a new image or configuration. For mounted migrations, use up --run-jobs, or set "jobs" in .paws-top.yaml.`,
  );

  const others = unchanged.filter((job) => !awaited.includes(job));
  const built = others.filter(({ image }) => request.builds && image.isBuilt);
  add(built, (names) => `Does not run ${names}, even if the build changes its image. ${advice}`);
  add(
    others.filter((job) => job.jobAnswer === undefined && !built.includes(job)),
    (names) => `Does not repeat ${names}. To repeat a job, use up --service, or set "jobs" in .paws-top.yaml.`,
  );

  add(
    keptJobs.filter(({ containers }) => containers.some(({ exitCode }) => exitCode !== 0)),
    (names) => `The last run of ${names} failed, and this plan does not change that.`,
  );
  const repeated = request.repeatsJobs && !request.builds ? targets.filter(({ isJob }) => isJob) : [];
  add(
    repeated.filter(({ image }) => image.isBuilt && image.exists),
    (names) => `Does not build ${names} again. To run the current code, use "Rebuild" or --build.`,
  );
  return sentences;
}
