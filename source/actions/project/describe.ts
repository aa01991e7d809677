/** Puts a plan into sentences, the same for the screen and the commands. Pure. */
import { dirname, relative } from 'node:path';
import { formatFullList, plural, sanitizeLine } from '../../base/format.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import type { Selection } from './select.ts';
import type { ComposeCall, PlannedChange, ProjectFacts, ProjectPlan, ProjectRequest, ServiceFacts } from './types.ts';

type Draft = {
  readonly facts: ProjectFacts;
  readonly request: ProjectRequest;
  readonly selection: Selection;
  readonly changes: readonly PlannedChange[];
  readonly calls: readonly ComposeCall[];
};

export function describePlan(draft: Draft): Pick<ProjectPlan, 'effects' | 'hasWarnings'> {
  const { facts, changes } = draft;
  const findServices = (some: readonly PlannedChange[]) =>
    facts.services.filter(({ name }) => some.some(({ service }) => service === name));
  const created = findServices(changes.filter(({ kind }) => kind === 'create' || kind === 'replace'));
  const losses = describeLosses(draft, created);
  const sentences = [
    ...describeImages(draft),
    ...describeChanges(draft),
    ...losses,
    ...describeWhatStays(draft, created),
    ...describeFiles(findServices(changes)),
  ];
  return { effects: sentences.map(sanitizeLine), hasWarnings: losses.length > 0 };
}

const formatNames = (services: readonly ServiceFacts[]): string => formatFullList(services.map(({ name }) => name));
const formatUnique = (names: readonly string[]): string => formatFullList([...new Set(names)].sort());

/** The files are left out, because the plan's last sentence names them. */
export function formatCalls({ project, calls }: ProjectPlan): readonly string[] {
  return calls.map(({ profiles, args, services }) => {
    const profileArgs = profiles.flatMap((profile) => ['--profile', profile]);
    return sanitizeLine(['docker compose -p', project, ...profileArgs, ...args, ...services].join(' '));
  });
}

function describeImages({ facts, calls }: Draft): readonly string[] {
  const listImages = (some: readonly ComposeCall[]): readonly string[] =>
    facts.services
      .filter(({ name }) => some.some(({ services }) => services.includes(name)))
      .map(({ image }) => image.name);
  const pulled = listImages(calls.filter(({ step }) => step === 'pull'));
  const built = listImages(calls.filter(({ step, unlessPulled }) => step === 'build' && unlessPulled === undefined));
  const fallbacks = listImages(calls.filter(({ unlessPulled }) => unlessPulled !== undefined));
  const providers = facts.services.filter(
    ({ name, isProvider }) => isProvider && calls.some(({ services }) => services.includes(name)),
  );

  const sentences: string[] = [];
  if (pulled.length > 0) sentences.push(`Pulls ${formatFullList(pulled)}.`);
  if (fallbacks.length > 0) sentences.push(`Builds ${formatFullList(fallbacks)} if the pull fails.`);
  if (built.length > 0) sentences.push(`Builds ${formatFullList(built)}. If that fails, no container changes.`);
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
function describeChanges({ changes }: Draft): readonly string[] {
  const groups = Map.groupBy(changes, (change) => describeChange(change, ''));
  return [...groups.values()]
    .flatMap(splitForSentences)
    .map((group) => describeChange(group[0] as PlannedChange, formatFullList(group.map(({ container }) => container))));
}

function describeChange({ kind, outcome, differences }: PlannedChange, names: string): string {
  const reasons = differences.length === 0 ? '' : ` What differs: ${describeDifferences(differences)}.`;
  switch (kind) {
    case 'create':
      return {
        runs: `Creates and starts ${names}.`,
        completes: `Creates and runs the job ${names}.`,
        stopped: `Creates ${names}.`,
      }[outcome];
    case 'replace':
      return (
        {
          runs: `Replaces ${names}.`,
          completes: `Replaces the job ${names}, and runs it again.`,
          stopped: `Replaces ${names}, without starting it.`,
        }[outcome] + reasons
      );
    case 'start':
      return outcome === 'completes' ? `Runs the job ${names} again.` : `Starts ${names}.`;
    case 'restart':
      return `Restarts ${names}, as depends_on asks.`;
    case 'resume':
      return `Unpauses ${names}.`;
    case 'remove':
      return `Stops and removes ${names}.`;
    default:
      return kind satisfies never;
  }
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

function describeLosses({ selection }: Draft, created: readonly ServiceFacts[]): readonly string[] {
  const sentences: string[] = [];
  const lostVariables = created.flatMap((service) => service.lostVariables);
  if (lostVariables.length > 0)
    sentences.push(
      `If an earlier shell set ${formatUnique(lostVariables)}, that value is lost. To keep it, set it in the shell that starts paws-top.`,
    );

  const unexplained = created.filter(({ hasUnexplainedSetting }) => hasUnexplainedSetting);
  if (unexplained.length > 0)
    sentences.push(
      `A setting of ${formatNames(unexplained)} may change: it came from the shell or from another version of Compose.`,
    );

  const withoutFiles = created.filter(({ droppedFiles }) => droppedFiles.length > 0);
  const droppedFiles = formatUnique(withoutFiles.flatMap((service) => service.droppedFiles));
  if (withoutFiles.length > 0) sentences.push(`${droppedFiles} will no longer apply to ${formatNames(withoutFiles)}.`);

  const synced = created.filter(
    (service) => service.syncsFiles && selection.replaced.has(service) && !selection.rebuilt.has(service),
  );
  if (synced.length > 0)
    sentences.push(
      `If docker compose watch has copied files into ${formatNames(synced)}, they are lost. Rebuild instead to keep your edits.`,
    );

  for (const { name, abandonedVolumes } of created.filter((service) => service.abandonedVolumes.length > 0))
    sentences.push(
      `${name} starts without the data in ${formatFullList(abandonedVolumes)}, which the file no longer mounts.`,
    );
  return sentences;
}

function describeWhatStays({ facts, request, selection }: Draft, created: readonly ServiceFacts[]): readonly string[] {
  const sentences: string[] = [];
  // Someone who applies the file needs to know why a part of it has no effect.
  const concerned = request.replaces === 'changed' ? [...new Set([...selection.targets, ...created])] : created;
  const keptVariables = concerned.flatMap((service) => service.keptVariables);
  if (keptVariables.length > 0)
    sentences.push(
      `Keeps the containers' value of ${formatUnique(keptVariables)}, which is not the files' value. "Reset variables" or up --reset-variables changes that.`,
    );

  for (const service of concerned.filter((candidate) => selection.scaleOf(candidate) !== candidate.declaredScale))
    sentences.push(
      `Keeps ${service.name} at ${plural(selection.scaleOf(service), 'container')}, although the file says ${service.declaredScale}.`,
    );

  const jobs = [...selection.keptJobs];
  if (jobs.length > 0)
    sentences.push(`Does not repeat ${formatNames(jobs)}. "Run again" or up --service repeats a job that has ended.`);

  const failed = jobs.filter(({ containers }) => containers.some(({ exitCode }) => exitCode !== 0));
  if (failed.length > 0)
    sentences.push(`The last run of ${formatNames(failed)} failed, and this plan does not change that.`);

  const repeated = request.repeatsJobs && !request.builds ? selection.targets.filter(({ isJob }) => isJob) : [];
  const stale = repeated.filter(({ image }) => image.isBuilt && image.exists);
  if (stale.length > 0)
    sentences.push(`Does not build ${formatNames(stale)} again. To run the current code, use "Rebuild" or --build.`);

  const newImages = [...selection.rebuilt].map(({ image }) => image.name);
  const sharing = facts.services.filter(
    (service) =>
      newImages.includes(service.image.name) && service.containers.length > 0 && !selection.replaced.has(service),
  );
  if (sharing.length > 0) sentences.push(`Leaves ${formatNames(sharing)} on the old image.`);

  if (request.services === null && facts.orphans.length > 0)
    sentences.push(`Leaves ${formatFullList(facts.orphans)} alone, which the files no longer define.`);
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
  remove: 'removed',
};

/** Says what an applied plan has done, such as `db and web started; migrate completed`. */
export function summariseChanges(changes: readonly PlannedChange[]): string {
  const groups = Map.groupBy(changes, ({ kind, outcome }) =>
    outcome === 'completes' ? 'completed' : participles[kind],
  );
  const nameOf = ({ kind, container, service }: PlannedChange): string => (kind === 'remove' ? container : service);
  return (
    [...groups].map(([participle, group]) => `${formatUnique(group.map(nameOf))} ${participle}`).join('; ') ||
    'nothing was changed'
  );
}
