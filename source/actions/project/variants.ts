/** The choices of a dialog that lead to another plan. They are what the flags and the questions of `up` are. Pure. */

import { formatList } from '../../base/format.ts';
import { traitsOf } from '../../platform/compose/project/traits.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import { createActionPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionChoice, ActionPreview } from '../../systems/contract/actions/types.ts';
import { previewJobQuestion } from '../jobs/describe.ts';
import { describeUnclearValue } from './describe.ts';
import type { PreparedChange } from './prepare.ts';
import type { ProjectRequest } from './types.ts';

type Variant = Pick<
  ProjectRequest,
  'runsJobs' | 'skipsCache' | 'pull' | 'renewsVolumes' | 'origins' | 'leader' | 'jobs'
>;

/** A dialog's input holds what has been chosen so far. */
export const parseVariant = (input: string): Variant => JSON.parse(input || '{}');

const createChoice = (id: string, label: string, variant: Variant): ActionChoice => ({
  id,
  label,
  input: JSON.stringify(variant),
});

export function listVariants(changes: readonly PreparedChange[], input: string): readonly ActionChoice[] {
  const [first] = changes;
  if (first === undefined) return [];
  const leaders = (first.facts.order?.candidates ?? []).map((leader) =>
    createChoice(`leader-${leader}`, `keep the data of ${leader} …`, { ...parseVariant(input), leader }),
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
  const offer = (id: string, label: string, added: Variant) =>
    choices.push(createChoice(id, label, { ...parseVariant(input), ...added }));
  if (jobs.length > 0) offer('run-jobs', `also run ${formatList(jobs)} (J) …`, { runsJobs: true });
  if (builds && !skipsCache) offer('no-cache', 'build without the cache …', { skipsCache: true });
  if (replaces !== 'none' && hasRegistryImage && !pull) offer('pull', 'pull newer images …', { pull: 'always' });
  if (replaces === 'all' && hasAnonymousVolume && !renewsVolumes)
    offer('renew-anon-volumes', 'renew the anonymous volumes …', { renewsVolumes: true });
  return choices;
}

/** Returns the question that must be answered before there is a plan; null if there is none. */
export function findQuestion(changes: readonly PreparedChange[], input: string): ActionPreview | null {
  const change = changes.find(({ plan }) => plan.unclearVariables.length > 0);
  const name = change?.plan.unclearVariables[0];
  const chosen = parseVariant(input);
  const [job] = changes.flatMap(({ plan }) => plan.unansweredJobs);
  if (change === undefined || name === undefined) return job === undefined ? null : previewJobQuestion(job, chosen);

  const answer = (origin: 'shell' | 'file', label: string): ActionChoice =>
    createChoice(`from-${origin}`, label, { ...chosen, origins: { ...chosen.origins, [name]: origin } });
  return createActionPreview({
    effects: [describeUnclearValue(change.facts, name)],
    isQuestion: true,
    commands: [],
    choices: [
      answer('shell', `keep the container's value of ${name} …`),
      answer('file', `use the files' value of ${name} …`),
    ],
  });
}
