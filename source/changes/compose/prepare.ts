/** Reads the engine and Compose, runs the planner, and adds the blockers and departures. It changes nothing. */

import { StackError } from '../../base/errors.ts';
import { isOlderVersion } from '../../base/fields.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { SubprocessResult } from '../../base/process/run.ts';
import { joinShellWords } from '../../base/quoting.ts';
import { retryOnce } from '../../base/wait.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import {
  type ResolvedLaunchService,
  readDifferences,
  resolveServices,
} from '../../platform/compose/project/compare.ts';
import {
  type ComposeInput,
  createInputRedactor,
  createInputRunner,
  formatComposeCommand,
  type ProjectEngine,
} from '../../platform/compose/project/config.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import { dryRunTimeoutMs, parseComposeWarnings } from '../../platform/compose/project/dry-run.ts';
import { type ProjectLaunch, readLaunch } from '../../platform/compose/project/launch.ts';
import { listConfiguredProfiles } from '../../platform/compose/project/profiles.ts';
import { findWatchLockHolder } from '../../platform/compose/watch-lock.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { openEngineInventory } from '../../platform/providers.ts';
import { type Policy, policyOf } from '../included/policy.ts';
import { readJobAnswers, withDeclaredJobs } from '../jobs/answers.ts';
import { hasProjectData } from '../jobs/project-data.ts';
import { planDepartures } from './departures.ts';
import { toServiceFacts } from './facts.ts';
import { describeIgnoredEdits } from './ignored-edits.ts';
import { planProjectChange } from './plan.ts';
import type { DryRun, DryRunAnswer } from './preview.ts';
import { readRecoveryFacts } from './recovery/facts.ts';
import { orderPlannedStart } from './recovery/members.ts';
import {
  createsFixedAddress,
  findKeptNetworks,
  findTakenAddresses,
  findTakenSubnets,
  formatReconnection,
} from './recovery/networks.ts';
import { findDataInUse } from './shared-data.ts';
import { findTakenNames } from './taken-names.ts';
import { findTakenPorts } from './taken-ports.ts';
import type { PlanStep, PrintablePlan, ProjectFacts, ProjectPlan, ProjectRequest } from './types.ts';
import { describeOmitted, findUninspectedBlockers, listChangedServices } from './uninspected.ts';

/** A plan, together with everything that is needed to apply it. Unlike the plan, it holds secrets. */
export type PreparedChange = {
  readonly plan: PrintablePlan;
  readonly request: ProjectRequest;
  readonly facts: ProjectFacts;
  readonly policy: Policy;
  readonly engine: ProjectEngine;
  readonly launch: ProjectLaunch;
  readonly services: readonly ResolvedLaunchService[];
  /** The distinct sets of files and shell values with which Compose runs. A step's `input` is an index into this. */
  readonly inputs: readonly ComposeInput[];
  /** When the files were read, in epoch ms. */
  readonly plannedAt: number;
  readonly readings: Readings;
};

/** The answers of `docker compose config`, which depend on nothing but the files. */
type Readings = Map<string, Promise<SubprocessResult>>;

/** Returns an engine that runs each Compose command only once. Dry runs are not cached, as they depend on the containers. */
const reuseReadings = (engine: ProjectEngine, readings: Readings): ProjectEngine => ({
  ...engine,
  run(argv, options) {
    if (argv.includes('--dry-run')) return engine.run(argv, options);
    const key = JSON.stringify([argv, options]);
    const reading = readings.get(key) ?? engine.run(argv, options);
    readings.set(key, reading);
    return reading;
  },
});

/**
 * Plans a request. Pass `listed` if you have just listed the engine's containers, and the `readings` of an earlier plan if
 * no file has changed since. Both only save time. @throws StackError
 */
export async function prepareChange(
  engine: ProjectEngine,
  project: ComposeProject,
  request: ProjectRequest,
  listed?: readonly ContainerDetails[],
  readings: Readings = new Map(),
): Promise<PreparedChange> {
  const plannedAt = Date.now();
  const all = listed ?? (await retryOnce(() => engine.platform.list(project.name)));
  const reader = reuseReadings(engine, readings);
  const inferred = await readLaunch(reader, project, all, request.files);
  const launch = await withDeclaredJobs(engine.env, inferred);
  const policy = policyOf(launch.project);
  const jobs = await readJobAnswers(engine.env, launch.project);
  const profiles = request.profiles ?? launch.profiles;
  const namedProfiles = listProfilesOfServices(launch, request.services ?? []);
  const services = await resolveServices(reader, launch, [...profiles, ...namedProfiles], request.values ?? 'keep');
  const inputs = [...new Set(services.map(({ input }) => input))];
  const dryRun = createDryRun(engine, inputs);
  const manualJobs = services.filter(({ isJob, declared }) => isJob && jobs[declared.name] === 'manual');
  const [{ version }, recovery, watch, hasData] = await Promise.all([
    engine.compose(),
    readRecoveryFacts(reader, services),
    findWatchLockHolder(project.name, engine.env),
    !manualJobs.every(hasFinished) && hasProjectData(engine.platform, project.name, services),
  ]);

  const toFacts = (differences: ReadonlyMap<string, readonly Difference[]>): ProjectFacts => ({
    ...describeProject(launch, policy, profiles, version),
    hasData,
    hookRunners: all.filter(({ origin }) => origin.isHookRunner).map(({ container }) => container.name),
    warnings: [...new Set(services.flatMap(({ config }) => config.warnings ?? []))],
    services: services.map((service) => ({
      ...recovery.describe(service),
      isManual: manualJobs.includes(service),
      ...toServiceFacts(service, {
        engine,
        request,
        policy,
        watched: watch?.ownServices ?? [],
        input: inputs.indexOf(service.input),
        differences: differences.get(service.declared.name) ?? [],
      }),
    })),
  });

  // This plan is discarded. It only starts the cached dry run early, as the differences seldom change the command.
  const [differences] = await Promise.all([
    readDifferences(
      reader,
      services.filter(({ isJob }) => isJob || request.replaces !== 'none'),
      services,
    ),
    planProjectChange(toFacts(new Map()), request, dryRun),
  ]);
  // The order of a start depends on which members start, so the plan is made once without it, and then again with it.
  const unordered = await planProjectChange(toFacts(differences), request, dryRun);
  const order = await orderPlannedStart({ engine, services, containers: all, plan: unordered, policy }, request);
  const facts = { ...toFacts(differences), order };
  const change = { request, facts, policy, engine, launch, services, inputs, plannedAt, readings };
  const plan = await planProjectChange(facts, request, dryRun);
  return { ...change, plan: await checkPlan(plan, change, all, recovery.networks) };
}

const hasFinished = ({ containers }: ResolvedLaunchService): boolean =>
  containers.length > 0 &&
  containers.every(({ container }) => container.state === 'exited' && container.exitCode === 0);

/** Adds the departures, and what the engine's containers, ports and volumes mean for the plan. */
async function checkPlan(
  plan: ProjectPlan,
  { engine, launch, request, services, inputs, policy }: Omit<PreparedChange, 'plan'>,
  all: readonly ContainerDetails[],
  networks: Awaited<ReturnType<typeof readRecoveryFacts>>['networks'],
): Promise<PrintablePlan> {
  const starts = plan.changes.filter(({ outcome }) => outcome !== 'stopped');
  const starting = services.filter(({ declared }) => starts.some(({ service }) => service === declared.name));
  const removed = request.removesOrphans ? launch.orphans : [];
  const staying = all.filter((details) => !removed.includes(details));
  const ignoredEdits = await describeIgnoredEdits(engine.platform, services, plan.changes, request);
  const dataInUse = await findDataInUse(engine.platform, starting, staying, launch.orphans);
  const takenNames = await findTakenNames(plan, services, all);
  const needsNetworks = networks === null && createsFixedAddress({ ...plan, services });
  const existing = needsNetworks ? await (await openEngineInventory(engine.cli)).listNetworks() : networks;
  const start = { ...plan, services, containers: staying, networks: existing };
  // Profiles that are sizes of one cluster have no ports or names that could clash.
  const leaving = planDepartures(launch, request, policy.hasOneProfile ? undefined : start);
  const blockers = [
    ...findUninspectedBlockers(engine.platform, [...(request.services ?? []), ...listChangedServices(plan)]),
    ...findTakenSubnets(start),
    ...findKeptNetworks(start, plan.createdResources ?? []),
    ...takenNames.blockers,
    ...plan.blockers,
    ...dataInUse.blockers,
    ...findTakenAddresses(start),
    ...(await findTakenPorts(engine, plan, services, all, { removed, orphans: launch.orphans })),
    ...leaving.blockers,
  ];
  const commands = formatCalls(plan.calls, inputs);
  return {
    ...plan,
    ...leaving,
    // Like a loss, these must be read. Unlike one, they do not keep a script from starting a project that is down.
    losses: [...(plan.changes.some(({ kind }) => kind === 'replace') ? ignoredEdits : []), ...plan.losses],
    effects: [
      ...ignoredEdits,
      ...takenNames.warnings,
      ...plan.effects,
      ...leaving.effects,
      ...describeOmitted(engine.platform),
    ],
    blockers,
    commands,
    sharesNetwork: takenNames.warnings.length > 0,
    sharedData: dataInUse.doubts,
  };
}

/** Returns the calls as a user would type them. */
export const formatCalls = (calls: readonly PlanStep[], inputs: readonly ComposeInput[]): readonly string[] =>
  calls.flatMap((step) => formatStep(step, inputs));

function formatStep(step: PlanStep, inputs: readonly ComposeInput[]): readonly string[] {
  if (step.step === 'settle') return [sanitizeLine(`# wait until ${step.task.what}`)];
  if (step.step === 'remove') return ['stop', 'rm'].map((verb) => joinShellWords(['docker', verb, ...step.containers]));
  if (step.step === 'reconnect') return step.reconnections.flatMap(formatReconnection).map(joinShellWords);
  const { project } = inputs[step.input] as ComposeInput;
  return [formatComposeCommand(project, step.profiles, [...step.args, ...step.services])];
}

function describeProject(
  { project, orphans, droppedProfiles }: ProjectLaunch,
  { hasOneProfile, isRepeatable }: Policy,
  profiles: readonly string[],
  composeVersion: string,
): Omit<ProjectFacts, 'services' | 'warnings'> {
  const configured = listConfiguredProfiles(project);
  // Older versions replace the dependents too (docker/compose, pkg/compose/convergence.go, `setDependentLifecycle`).
  const isOld = isOlderVersion(composeVersion, '2.29.4');
  return {
    name: project.name,
    profiles,
    profilesByHand: hasOneProfile ? [] : profiles.filter((profile) => !configured.includes(profile)),
    droppedProfiles,
    orphans: (hasOneProfile ? [] : orphans)
      .map(({ container }) => ({ container: container.name, service: container.service ?? '' }))
      .sort((a, b) => a.container.localeCompare(b.container)),
    notices: project.notices ?? [],
    replacesDependents: isOld && !hasOneProfile,
    // A cluster must not lose all members at once because a dependency has changed.
    namesReplacements: hasOneProfile,
    isRepeatable,
  };
}

/** Returns a profile that enables each of the named services. @throws StackError `usage` for a name that no file defines */
function listProfilesOfServices({ project, services }: ProjectLaunch, names: readonly string[]): readonly string[] {
  const declared = services.map((service) => service.declared);
  return names.flatMap((name) => {
    const service = declared.find((candidate) => candidate.name === name);
    if (service !== undefined) return service.profiles.slice(0, 1);
    const known = formatList(declared.map((other) => other.name));
    throw new StackError(
      'usage.unknown-service',
      `${project.path} has no service "${name}"; its services are ${known}`,
    );
  });
}

/** Returns a function that runs a call with `--dry-run`, and caches the answer. */
export function createDryRun(engine: ProjectEngine, inputs: readonly ComposeInput[]): DryRun {
  const answers = new Map<string, Promise<DryRunAnswer>>();
  const ask: DryRun = async (call) => {
    const input = inputs[call.input] as ComposeInput;
    const compose = createInputRunner(engine, input, call.profiles);
    // Even a dry run would ask the registry about a pull.
    const args = ['--dry-run', ...call.args, '--no-build', '--pull=never', ...call.services];
    const { exitCode, stdout, stderr } = await compose(args, {
      timeoutMs: dryRunTimeoutMs,
    });
    const lines = `${stdout}\n${stderr}`.trim().split('\n');
    // Warnings and the last line of a failure are shown, and may quote a value.
    const redact = createInputRedactor(input);
    const isShown = (line: string): boolean =>
      parseComposeWarnings(line).length > 0 || (exitCode !== 0 && line === lines.at(-1));
    const output = lines.map((line) => (isShown(line) ? redact(line) : line)).join('\n');
    return { hasSucceeded: exitCode === 0, output };
  };

  return (call) => {
    const key = JSON.stringify(call);
    const answer = answers.get(key) ?? ask(call);
    answers.set(key, answer);
    return answer;
  };
}
