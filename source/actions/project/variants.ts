/**
 * Builds the choices of a dialog that run nothing, but reopen it with another plan, such as "build without the cache".
 * They are the screen's counterpart of the flags and the questions of `paws-top up`. Pure.
 */

import { formatList } from '../../base/format.ts';
import { traitsOf } from '../../platform/compose/project/traits.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import { createActionPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionChoice, ActionPreview } from '../../systems/contract/actions/types.ts';
import { previewJobQuestion } from '../jobs/describe.ts';
import { describeUnclearValue } from './describe.ts';
import type { PreparedChange } from './prepare.ts';
import type { ProjectRequest } from './types.ts';

type ChosenOptions = Pick<
  ProjectRequest,
  'runsJobs' | 'skipsCache' | 'pull' | 'renewsVolumes' | 'origins' | 'leader' | 'jobs'
>;

/** A dialog's input holds the options and answers that the user has chosen so far, as JSON. */
export const parseChosenOptions = (input: string): ChosenOptions => JSON.parse(input || '{}');

const createChoice = (id: string, label: string, options: ChosenOptions): ActionChoice => ({
  id,
  label,
  input: JSON.stringify(options),
});

/** Lists the options that would make a difference to these plans. */
export function listOptionChoices(changes: readonly PreparedChange[], input: string): readonly ActionChoice[] {
  const [first] = changes;
  if (first === undefined) return [];
  // There are candidates if paws-top cannot tell which member has the newest data, so that the user must choose.
  const leaders = (first.facts.order?.candidates ?? []).map((leader) =>
    createChoice(`leader-${leader}`, `keep the data of ${leader} …`, { ...parseChosenOptions(input), leader }),
  );
  if (!traitsOf(first.launch.project).hasUserFiles) return leaders;

  const { builds, replaces, skipsCache, pull, renewsVolumes } = first.request;
  const jobs = [...new Set(changes.flatMap(({ plan }) => plan.offeredJobs))];
  const targets = changes.flatMap(({ services, request }) =>
    services.filter(({ declared }) => request.services?.includes(declared.name) ?? true),
  );
  const hasRegistryImage = targets.some(({ resolved }) => resolved.build === undefined);
  const mounts = targets.flatMap(({ containers }) => containers[0]?.mounts ?? []);
  const hasAnonymousVolume = mounts.some(({ name }) => isAnonymousVolume(name ?? ''));

  const choices = [...leaders];
  const offer = (id: string, label: string, added: ChosenOptions) =>
    choices.push(createChoice(id, label, { ...parseChosenOptions(input), ...added }));
  if (jobs.length > 0) offer('run-jobs', `also run ${formatList(jobs)} (J) …`, { runsJobs: true });
  if (builds && !skipsCache) offer('no-cache', 'build without the cache …', { skipsCache: true });
  if (replaces !== 'none' && hasRegistryImage && !pull) offer('pull', 'pull newer images …', { pull: 'always' });
  if (replaces === 'all' && hasAnonymousVolume && !renewsVolumes)
    offer('renew-anon-volumes', 'renew the anonymous volumes …', { renewsVolumes: true });
  return choices;
}

/** Returns the next open question, about a variable's value or else about running a job; null if there is none. */
export function findQuestion(changes: readonly PreparedChange[], input: string): ActionPreview | null {
  const change = changes.find(({ plan }) => plan.unclearVariables.length > 0);
  const variable = change?.plan.unclearVariables[0];
  const chosen = parseChosenOptions(input);
  const [job] = changes.flatMap(({ plan }) => plan.unansweredJobs);
  if (change === undefined || variable === undefined) return job === undefined ? null : previewJobQuestion(job, chosen);

  const answer = (origin: 'shell' | 'file', label: string): ActionChoice =>
    createChoice(`from-${origin}`, label, { ...chosen, origins: { ...chosen.origins, [variable]: origin } });
  return createActionPreview({
    effects: [describeUnclearValue(change.facts, variable)],
    isQuestion: true,
    commands: [],
    choices: [
      answer('shell', `keep the container's value of ${variable} …`),
      answer('file', `use the files' value of ${variable} …`),
    ],
  });
}
