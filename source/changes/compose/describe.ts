/** Puts a plan into sentences, the same for the screen and the commands. Pure. */

import { dirname, relative } from 'node:path';
import { formatFullList, plural, sanitizeLine } from '../../base/format.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import { findUnsetVariable } from '../../platform/compose/project/dry-run.ts';
import type { PlanTable } from '../../systems/contract/actions/types.ts';
import { type Draft as CallDraft, findImageWork, isComposeCall } from './calls.ts';
import type { Preview } from './preview.ts';
import { exists, hasEnded, isUp } from './select.ts';
import type { PlannedChange, ProjectPlan, ServiceFacts } from './types.ts';

type Draft = CallDraft &
  Pick<ProjectPlan, 'changes' | 'possibleChanges' | 'calls' | 'reconnections'> & {
    readonly previews: readonly Preview[];
    /** The services that may get a new container. */
    readonly created: readonly ServiceFacts[];
    /** The services whose kept values and scales are explained. */
    readonly explained: readonly ServiceFacts[];
  };

/** `effects` has every sentence. `losses` and `table.sentences` repeat some, so that the screen can arrange them. */
export function describePlan(draft: Draft): Pick<ProjectPlan, 'effects' | 'losses' | 'table'> {
  const { facts, changes, possibleChanges, previews } = draft;
  const changed = facts.services.filter(({ name }) =>
    [...changes, ...possibleChanges].some(({ service }) => service === name),
  );
  // A resource is a network or a volume. A new one is mentioned only if no container changes.
  const replacedResources = previews.flatMap(({ steps }) => steps?.deletedResources ?? []);
  const newResources = changes.length > 0 ? [] : previews.flatMap(({ steps }) => steps?.createdResources ?? []);
  const losses = [...(facts.order?.losses ?? []), ...describeLosses(draft)];
  const tabulated = [
    ...describeChanges(changes),
    ...describeIndirectReplacements(draft),
    ...describePossibleChanges(possibleChanges),
  ];
  const sentences = [
    ...losses,
    ...facts.notices,
    ...describeWarnings(draft),
    ...describeImages(draft),
    ...replacedResources.map((resource) => `Replaces the ${resource}.`),
    ...newResources.map((resource) => `Creates the ${resource}.`),
    ...describeReconnections(draft),
    ...(facts.order?.effects ?? []),
    ...(facts.order?.overwritten.length
      ? ['Saves the data that it may overwrite as an automatic snapshot first.']
      : []),
    ...(facts.order?.damagedFiles.length ? ['Then deletes the damaged files, with which a server cannot start.'] : []),
    ...tabulated,
    ...describeExceptions(draft),
    ...describeJobs(draft),
    ...describeUntouched(draft),
    ...describeFiles(changed),
  ];
  const table = { rows: listRows(draft), sentences: tabulated.map(sanitizeLine) };
  return { effects: sentences.map(sanitizeLine), losses: losses.map(sanitizeLine), table };
}

/** The containers of a service share a row, unless they undergo different changes. */
function listRows(draft: Draft): PlanTable['rows'] {
  const isCertain = (change: PlannedChange): boolean => draft.changes.includes(change);
  const groups = Map.groupBy([...draft.changes, ...draft.possibleChanges], (change) =>
    [describeChange(change, change.service), isCertain(change)].join(),
  );
  return [...groups.values()].map((group) => {
    const change = group[0] as PlannedChange;
    const names = formatFullList(group.map(({ container }) => container));
    return {
      service: sanitizeLine(group.length === 1 ? change.service : `${change.service} ×${group.length}`),
      action: wordChange(change, names).action,
      reason: isCertain(change) ? sanitizeLine(explainChange(change, names, draft)) : 'only if an image changes',
    };
  });
}

/** Returns the reason that the table gives for a change. */
function explainChange({ kind, service, differences }: PlannedChange, names: string, draft: Draft): string {
  if (kind === 'replace' && differences.length > 0) return describeDifferences(differences);
  return {
    replace: isForced(service, draft) ? 'as requested' : 'a dependency or a network changes',
    remove: draft.facts.services.some(({ name }) => name === service)
      ? `no longer needs ${names}`
      : 'no longer in the files',
    create: `${names} not yet created`,
    start: 'not running',
    resume: 'paused',
    reconnect: 'lacks its network, address or name',
    restart: 'follows a dependency',
  }[kind];
}

const formatNames = (services: readonly ServiceFacts[]): string => formatFullList(services.map(({ name }) => name));
const formatUnique = (names: readonly string[]): string => formatFullList([...new Set(names)].sort());

/**
 * Returns Compose's warnings. Compose warns of every unset variable in the files. One that
 * belongs to a service is mentioned only if that service is about to be created or built.
 */
function describeWarnings(draft: Draft): readonly string[] {
  const { facts, previews, created } = draft;
  const { built, fetched } = findImageWork(draft);
  const unsetInServices = facts.services.flatMap(({ blankVariables }) => [
    ...blankVariables.container,
    ...blankVariables.build,
  ]);
  const warnings = new Set([...facts.warnings, ...previews.flatMap(({ steps }) => steps?.warnings ?? [])]);
  // Compose repeats in every run that it ignores `version` (compose-go, loader/loader.go).
  const general = [...warnings].filter(
    (text) => !unsetInServices.includes(findUnsetVariable(text) ?? '') && !text.includes('`version` is obsolete'),
  );
  const blank = [
    ...created.flatMap(({ blankVariables }) => blankVariables.container),
    ...[...built, ...fetched].flatMap(({ blankVariables }) => blankVariables.build),
  ];

  const sentences = general.map((text) => `Compose warns: ${text}`);
  if (blank.length > 0)
    sentences.push(
      `Compose warns: nothing sets ${formatUnique(blank)}, so the value is blank. If a script usually sets it, add it to .env.`,
    );

  return sentences;
}

function describeReconnections({ reconnections }: Draft): readonly string[] {
  const removed = reconnections.filter(({ cause }) => cause === 'removed');
  const sentences = [...Map.groupBy(removed, ({ attachment }) => attachment.network)].map(([network, group]) => {
    const verb = group.some(({ isMissing }) => isMissing) ? 'Creates it again, and connects' : 'Connects';
    return `The network ${network} was removed. ${verb} ${plural(group.length, 'container')} to the new one.`;
  });
  for (const { container, attachment } of reconnections.filter(({ cause }) => cause !== 'removed')) {
    const address = attachment.ipv4 === null ? '' : ` with the address ${attachment.ipv4}`;
    sentences.push(`Connects ${container} to the network ${attachment.network}${address}, as its files declare.`);
  }
  return sentences;
}

function describeImages(draft: Draft): readonly string[] {
  const { facts, calls } = draft;
  const { built, fetched } = findImageWork(draft);
  const formatImages = (services: readonly ServiceFacts[]): string =>
    formatUnique(services.map(({ image }) => image.name));
  const pulled = fetched.filter(
    ({ image }) => image.isBuilt || image.pullPolicy !== 'never' || draft.request.pull !== undefined,
  );
  const byVerb = Map.groupBy(pulled, ({ image }) => {
    if (image.exists) return 'Lets Compose update';
    return image.isBuilt ? 'Pulls or builds' : 'Pulls';
  });
  const providers = facts.services.filter(
    ({ name, isProvider }) => isProvider && calls.filter(isComposeCall).some(({ services }) => services.includes(name)),
  );

  const sentences = [...byVerb].map(([verb, services]) => `${verb} ${formatImages(services)}.`);
  if (built.length > 0) sentences.push(`Builds ${formatImages(built)}. If that fails, no container changes.`);
  if (providers.length > 0)
    sentences.push(`Runs the provider of ${formatNames(providers)}, which is a program on this machine.`);
  return sentences;
}

/** The screen cuts a sentence off at 2,000 characters, so a long list of containers gets several. */
export function splitForSentences<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  return [...Map.groupBy(items, (_, index) => Math.floor(index / namesPerSentence)).values()];
}

const namesPerSentence = 15;

/** Containers that undergo the same change share a sentence. */
function describeChanges(changes: readonly PlannedChange[]): readonly string[] {
  const groups = Map.groupBy(changes, (change) => describeChange(change, ''));
  return [...groups.values()]
    .flatMap(splitForSentences)
    .map((group) => describeChange(group[0] as PlannedChange, formatFullList(group.map(({ container }) => container))));
}

/** Whether the user has asked to replace the service even if it is unchanged. */
const isForced = (service: string, { request, selection }: Draft): boolean =>
  (request.replaces === 'all' || request.renewsVolumes === true) &&
  selection.targets.some(({ name }) => name === service);

function describeIndirectReplacements(draft: Draft): readonly string[] {
  const unedited = draft.changes.filter(({ kind, differences }) => kind === 'replace' && differences.length === 0);
  const names = unedited.map(({ service }) => service).filter((name) => !isForced(name, draft));
  return names.length === 0 ? [] : [`Compose replaces ${formatUnique(names)} because of a dependency or a network.`];
}

function describePossibleChanges(changes: readonly PlannedChange[]): readonly string[] {
  const sentences = describeChanges(changes.map((change) => ({ ...change, differences: [] })));
  return sentences.map((text) => `If an image changes, ${text.charAt(0).toLowerCase()}${text.slice(1)}`);
}

type Wording = { readonly action: string; readonly sentence: string };

/** Words a change for a row of the table, and as a sentence. */
function wordChange({ kind, outcome }: PlannedChange, names: string): Wording {
  const create = {
    runs: { action: 'create, start', sentence: `Creates and starts ${names}.` },
    completes: { action: 'create, run', sentence: `Creates and runs the job ${names}.` },
    stopped: { action: 'create', sentence: `Creates ${names}.` },
  };
  const replace = {
    runs: { action: 'replace', sentence: `Replaces ${names}.` },
    completes: { action: 'replace, run', sentence: `Replaces the job ${names}, and runs it again.` },
    stopped: { action: 'replace, no start', sentence: `Replaces ${names}, without starting it.` },
  };
  const runAgain = { action: 'run again', sentence: `Runs the job ${names} again.` };
  return {
    create: create[outcome],
    replace: replace[outcome],
    start: outcome === 'completes' ? runAgain : { action: 'start', sentence: `Starts ${names}.` },
    restart: { action: 'restart', sentence: `Restarts ${names}.` },
    resume: { action: 'unpause', sentence: `Unpauses ${names}.` },
    reconnect: { action: 'reconnect', sentence: `Reconnects ${names}.` },
    remove: { action: 'remove', sentence: `Stops and removes ${names}.` },
  }[kind];
}

function describeChange(change: PlannedChange, names: string): string {
  const { sentence } = wordChange(change, names);
  const hasReasons = change.kind === 'replace' && change.differences.length > 0;
  return hasReasons ? `${sentence} What differs: ${describeDifferences(change.differences)}.` : sentence;
}

function describeDifferences(differences: readonly Difference[]): string {
  const names = differences.filter((difference) => difference.kind === 'variable').map(({ name }) => name);
  const others = differences.filter((difference) => difference.kind !== 'variable').map(describeDifference);
  const variables =
    names.length === 0 ? [] : [`${names.length === 1 ? 'variable' : 'variables'} ${formatFullList(names)}`];
  return [...variables, ...others].join('; ');
}

function describeDifference(difference: Exclude<Difference, { kind: 'variable' }>): string {
  switch (difference.kind) {
    case 'image':
    case 'ports':
      return `${difference.kind} ${difference.from} → ${difference.to}`;
    case 'mount':
      return `at ${difference.path}, ${difference.from ?? 'no mount'} → ${difference.to ?? 'no mount'}`;
    case 'newer-image':
      return 'the image has been built or pulled again';
    case 'command':
      return 'the command';
    case 'settings':
      return 'a setting other than the image, variables and mounts';
    default:
      return difference satisfies never;
  }
}

/** Lists what the new containers will lack, compared with the old ones: values, settings, files and volumes. */
function describeLosses({ request, selection, created }: Draft): readonly string[] {
  const sentences: string[] = [];
  const lostVariables = created.flatMap((service) => service.lostVariables);
  if (lostVariables.length > 0)
    sentences.push(
      `If an earlier shell set ${formatUnique(lostVariables)}, that value is lost. To keep it, add it to .env.`,
    );

  const withoutFiles = created.filter(({ droppedFiles }) => droppedFiles.length > 0);
  const droppedFiles = formatUnique(withoutFiles.flatMap((service) => service.droppedFiles));
  if (withoutFiles.length > 0) sentences.push(`${droppedFiles} will no longer apply to ${formatNames(withoutFiles)}.`);

  const synced = created.filter((service) => service.syncsFiles && selection.replaced.has(service) && !request.builds);
  if (synced.length > 0)
    sentences.push(
      `If docker compose watch has copied files into ${formatNames(synced)}, they are lost. Rebuild instead to keep your edits.`,
    );

  const repeated = created.filter((service) => service.isManual && !service.isNew && !exists(service));
  if (repeated.length > 0 && !request.repeatsJobs)
    sentences.push(`Runs the manual job ${formatNames(repeated)} again, because its container was removed.`);

  if (request.renewsVolumes && created.some(exists))
    sentences.push('Each replaced container gets new anonymous volumes.');

  for (const { name, abandonedVolumes } of created.filter((service) => service.abandonedVolumes.length > 0))
    sentences.push(
      `${name} starts without the data in ${formatFullList(abandonedVolumes)}, which the file no longer mounts.`,
    );
  return sentences;
}

/** Says where the plan differs from `docker compose up`: the values, scales, profiles and dependencies that it keeps. */
function describeExceptions({ facts, request, selection, created, explained }: Draft): readonly string[] {
  const sentences: string[] = [];
  const keptVariables = explained.flatMap((service) => service.keptVariables);
  if (keptVariables.length > 0)
    sentences.push(
      `Keeps the value of ${formatUnique(keptVariables)} that an earlier shell set. "Reset variables" or up --reset-variables changes that.`,
    );

  for (const service of explained.filter((candidate) => selection.scaleOf(candidate) !== candidate.declaredScale))
    sentences.push(
      `Keeps ${service.name} at ${plural(selection.scaleOf(service), 'container')}, although the file says ${service.declaredScale}.`,
    );

  // A profile that was switched on by hand is mentioned only if it gets a new container. For existing containers, Compose
  // would do the same, and leave them alone.
  const byHand = facts.profilesByHand.filter((name) => created.some(({ profiles }) => profiles.includes(name)));
  if (request.services === null && byHand.length > 0)
    sentences.push(`Keeps the profile ${formatFullList(byHand)} on. To switch it off, use profile --remove.`);

  const { scope, targets } = selection;
  const isOutdated = ({ differences, image }: ServiceFacts): boolean =>
    differences.length > 0 || (request.builds === true && image.isBuilt);
  const dependencies = selection
    .dependenciesOf(targets)
    .filter((service) => !scope.includes(service) && !selection.replaced.has(service));
  const spared = dependencies.filter(isOutdated);
  if (spared.length > 0) sentences.push(`Does not update the running dependency ${formatNames(spared)}.`);
  return sentences;
}

function describeJobs({ request, selection }: Draft): readonly string[] {
  const { keptJobs, skippedJobs, targets, scope, open } = selection;
  const failed = keptJobs.filter(({ containers }) => containers.some(({ exitCode }) => Boolean(exitCode)));
  const ended = skippedJobs.filter(hasEnded);
  const unstarted = skippedJobs.filter((job) => !hasEnded(job));
  const outdated = scope.filter((job) => job.isManual && isUp(job) && job.differences.length > 0 && !open.has(job));
  const repeated = request.repeatsJobs && !request.builds ? targets.filter(({ isJob }) => isJob) : [];
  const unbuilt = repeated.filter(({ image }) => image.isBuilt && image.exists);
  const sentences: string[] = [];
  if (ended.length > 0)
    sentences.push(`Does not run the manual job ${formatNames(ended)}. To run it, use "Run again" or up --service.`);
  if (unstarted.length > 0)
    sentences.push(
      `Does not run the manual job ${formatNames(unstarted)}, because the project has data. To run it, use "Start service" or up --service.`,
    );
  if (outdated.length > 0) sentences.push(`Does not update the manual job ${formatNames(outdated)}, which is running.`);
  if (failed.length > 0)
    sentences.push(`The last run of ${formatNames(failed)} failed, and this plan does not change that.`);
  if (unbuilt.length > 0)
    sentences.push(`Does not build ${formatNames(unbuilt)} again. To run the current code, use "Rebuild" or --build.`);
  return sentences;
}

/** Names the containers that the plan leaves alone, although the user may expect it to change them. */
function describeUntouched(draft: Draft): readonly string[] {
  const { facts, request, created } = draft;
  const sentences: string[] = [];
  const newImages = findImageWork(draft).built.map(({ image }) => image.name);
  const sharing = facts.services.filter(
    (service) =>
      newImages.includes(service.image.name) && exists(service) && !created.includes(service) && !service.isJob,
  );
  if (sharing.length > 0) sentences.push(`Leaves ${formatNames(sharing)} on the old image.`);

  if (
    facts.orphans.length > 0 &&
    !request.removesOrphans &&
    (request.services === null || request.replaces === 'changed')
  )
    sentences.push(
      `Warning: leaves ${formatFullList(facts.orphans.map(({ container }) => container))} alone, which the files no longer define. To remove such orphans, use up --remove-orphans.`,
    );

  // A dropped profile is mentioned only if the whole project starts and gains a service, which may be its successor.
  const gainsService = created.some((service) => !exists(service));
  if (request.services !== null || !gainsService) return sentences;
  if (facts.droppedProfiles.length > 0)
    sentences.push(
      `Leaves the containers of the profile ${formatFullList(facts.droppedProfiles)} alone, which COMPOSE_PROFILES does not name. To remove them, use profile --remove.`,
    );
  return sentences;
}

function describeFiles(services: readonly ServiceFacts[]): readonly string[] {
  const groups = Map.groupBy(services, ({ files: [main = '', ...overrides] }) =>
    formatFullList([main, ...overrides.map((path) => relative(dirname(main), path))]),
  );
  return [...groups].map(([files, users]) =>
    groups.size === 1 ? `Uses ${files}.` : `Uses ${files} for ${formatNames(users)}.`,
  );
}

const participles: Readonly<Record<PlannedChange['kind'], string>> = {
  create: 'started',
  start: 'started',
  replace: 'replaced',
  restart: 'restarted',
  resume: 'unpaused',
  reconnect: 'reconnected',
  remove: 'removed',
};

/** Says what an applied plan has done, such as `db and web started; migrate completed`. */
export function summariseChanges(changes: readonly PlannedChange[]): string {
  const groups = Map.groupBy(changes, ({ kind, outcome, mayKeepRunning }) => {
    if (outcome !== 'completes') return participles[kind];
    return mayKeepRunning ? 'started' : 'completed';
  });
  const nameOf = ({ kind, container, service }: PlannedChange): string => (kind === 'remove' ? container : service);
  return (
    [...groups].map(([participle, group]) => `${formatUnique(group.map(nameOf))} ${participle}`).join('; ') ||
    'no container was changed'
  );
}
