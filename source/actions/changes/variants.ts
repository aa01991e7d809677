/**
 * Builds the choices of a dialog that run nothing, but reopen it with another plan, such as "build without the cache".
 * They are the screen's counterpart of the flags of `paws-top up`. Pure.
 */

import { formatList } from '../../base/format.ts';
import type { PreparedChange } from '../../changes/compose/prepare.ts';
import type { Observation } from '../../changes/observe/observation.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import type { ActionChoice } from '../../systems/contract/actions/types.ts';
import { type ChosenOptions, parseChosenOptions } from './asked.ts';

export const orphansChoiceId = 'remove-orphans';

const createChoice = (id: string, label: string, options: ChosenOptions): ActionChoice => ({
  id,
  label,
  input: JSON.stringify(options),
});

function listChanges(observed: Observation): readonly PreparedChange[] {
  if (observed.kind === 'replace') return [...observed.starts.values()].map(({ change }) => change);
  return observed.kind === 'services' ? [observed.start.change] : [];
}

/** Lists the options that would make a difference to the plan. */
export function listOptionChoices(observed: Observation, input: string): readonly ActionChoice[] {
  const changes = listChanges(observed);
  const [first] = changes;
  if (first === undefined) return [];
  // There are candidates if paws-top cannot tell which member has the newest data, so that the user must choose.
  const leaders = (first.facts.order?.candidates ?? []).map((leader) =>
    createChoice(`leader-${leader}`, `keep the data of ${leader} …`, { ...parseChosenOptions(input), leader }),
  );
  if (!first.policy.hasUserFiles) return leaders;

  const { builds, replaces, skipsCache, pull, renewsVolumes, removesOrphans, services } = first.request;
  const jobs = [...new Set(changes.flatMap(({ plan }) => plan.offeredJobs))];
  const targets = changes.flatMap((change) =>
    change.services.filter(({ declared }) => change.request.services?.includes(declared.name) ?? true),
  );
  const hasRegistryImage = targets.some(({ resolved }) => resolved.build === undefined);
  const mounts = targets.flatMap(({ containers }) => containers[0]?.mounts ?? []);
  const hasAnonymousVolume = mounts.some(({ name }) => isAnonymousVolume(name ?? ''));

  const choices = [...leaders];
  const offer = (id: string, label: string, added: ChosenOptions) =>
    choices.push(createChoice(id, label, { ...parseChosenOptions(input), ...added }));
  const orphans = [...new Set(first.facts.orphans.map(({ service }) => service))];
  if (orphans.length > 0 && services === null && !removesOrphans)
    offer(orphansChoiceId, `also remove ${formatList(orphans)} …`, { removesOrphans: true });
  if (jobs.length > 0) offer('run-jobs', `also run ${formatList(jobs)} (J) …`, { runsJobs: true });
  if (builds && !skipsCache) offer('no-cache', 'build without the cache …', { skipsCache: true });
  if (replaces !== 'none' && hasRegistryImage && !pull) offer('pull', 'pull newer images …', { pull: 'always' });
  if (replaces === 'all' && hasAnonymousVolume && !renewsVolumes)
    offer('renew-anon-volumes', 'renew the anonymous volumes …', { renewsVolumes: true });
  return choices;
}
