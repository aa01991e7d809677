/** Reads what a plan needs from the engine and from Compose, and changes nothing. */

import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import type { SubprocessResult } from '../../base/process/run.ts';
import { retryOnce } from '../../base/wait.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { findPortConflicts, publishesOnThisMachine } from '../../platform/compose/preflight.ts';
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
import { traitsOf } from '../../platform/compose/project/traits.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { toServiceFacts } from './facts.ts';
import { planProjectChange } from './plan.ts';
import type { DryRun, DryRunAnswer } from './preview.ts';
import { findDataInUse } from './shared-data.ts';
import type { Blocker, PrintablePlan, ProjectFacts, ProjectPlan, ProjectRequest } from './types.ts';

/** A plan with what it takes to apply it. Unlike the plan, it holds secrets. */
export type PreparedChange = {
  readonly plan: PrintablePlan;
  readonly request: ProjectRequest;
  readonly facts: ProjectFacts;
  readonly engine: ProjectEngine;
  readonly launch: ProjectLaunch;
  readonly services: readonly ResolvedLaunchService[];
  readonly inputs: readonly ComposeInput[];
  /** When the files were read, in epoch ms. */
  readonly plannedAt: number;
  readonly readings: Readings;
};

/** The answers of `docker compose config`, which depend on nothing but the files. */
type Readings = Map<string, Promise<SubprocessResult>>;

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
 * `listed` saves a request if the caller has just listed the engine's containers, and `readings` saves Compose's work if
 * no file has changed since an earlier plan. @throws StackError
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
  const launch = await readLaunch(reader, project, all, request.files, request.origins);
  const profiles = request.profiles ?? launch.profiles;
  const namedProfiles = listProfilesOfServices(launch, request.services ?? []);
  const services = await resolveServices(reader, launch, [...profiles, ...namedProfiles], request.values ?? 'keep');
  const inputs = [...new Set(services.map(({ input }) => input))];
  const dryRun = createDryRun(engine, inputs);
  const unclear = services.flatMap(({ unclearVariables, input }) =>
    unclearVariables.filter((name) => name in input.values),
  );
  const { version } = await engine.compose();

  const toFacts = (differences: ReadonlyMap<string, readonly Difference[]>): ProjectFacts => ({
    ...describeProject(launch, profiles, version),
    warnings: [...new Set(services.flatMap(({ config }) => config.warnings ?? []))],
    services: services.map((service) =>
      toServiceFacts(service, {
        engine,
        request,
        unclear,
        input: inputs.indexOf(service.input),
        differences: differences.get(service.declared.name) ?? [],
      }),
    ),
  });

  // The differences seldom change the command, so its dry run need not wait for them.
  const [differences] = await Promise.all([
    readDifferences(
      reader,
      services.filter(({ isJob }) => isJob || request.replaces !== 'none'),
      services,
    ),
    planProjectChange(toFacts(new Map()), request, dryRun),
  ]);
  const facts = toFacts(differences);
  const plan = await planProjectChange(facts, request, dryRun);
  const starts = plan.changes.filter(({ outcome }) => outcome !== 'stopped');
  const starting = services.filter(({ declared }) => starts.some(({ service }) => service === declared.name));
  const sharing = await findDataInUse(engine.platform, starting, all, launch.orphans);
  const blockers = [...plan.blockers, ...sharing.blockers, ...(await findTakenPorts(engine, plan, services, all))];
  const commands = plan.calls.map((call) =>
    formatComposeCommand((inputs[call.input] as ComposeInput).project, call.profiles, [...call.args, ...call.services]),
  );
  return {
    plan: { ...plan, effects: [...sharing.doubts, ...plan.effects], blockers, commands },
    request,
    facts,
    engine,
    launch,
    services,
    inputs,
    plannedAt,
    readings,
  };
}

function describeProject(
  { project, orphans, droppedProfiles }: ProjectLaunch,
  profiles: readonly string[],
  composeVersion: string,
): Omit<ProjectFacts, 'services' | 'warnings'> {
  // A cluster must not lose all its members at once because one of their dependencies has changed.
  const { hasOneProfile } = traitsOf(project);
  const configured = listConfiguredProfiles(project);
  // docker/compose, pkg/compose/convergence.go had `setDependentLifecycle` until then.
  const isOld = composeVersion.localeCompare('2.29.4', 'en', { numeric: true }) < 0;
  return {
    name: project.name,
    profiles,
    profilesByHand: hasOneProfile ? [] : profiles.filter((profile) => !configured.includes(profile)),
    droppedProfiles,
    orphans: orphans.map(({ container }) => container.name).sort(),
    notices: project.notices ?? [],
    replacesDependents: isOld && !hasOneProfile,
    namesReplacements: hasOneProfile,
  };
}

/** @throws StackError `usage` for a name that no file defines */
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

/** The engine notices a taken port only at the start, when the old container is gone. */
async function findTakenPorts(
  { platform }: ProjectEngine,
  { changes }: ProjectPlan,
  all: readonly ResolvedLaunchService[],
  containers: readonly ContainerDetails[],
): Promise<readonly Blocker[]> {
  const created = changes.filter(
    ({ kind, outcome }) => (kind === 'create' || kind === 'replace') && outcome !== 'stopped',
  );
  // A project with adjustable addresses gets other ports when it starts.
  const starting = all.filter(
    ({ declared, project }) =>
      project.addresses === undefined && created.some(({ service }) => service === declared.name),
  );

  // One at a time, because two tests of one port would take it from each other.
  const conflicts: Blocker[] = [];
  for (const { project, declared, resolved } of starting) {
    const fixed = (resolved.ports ?? []).filter(
      ({ published, protocol = 'tcp' }) => Number(published) > 0 && protocol === 'tcp',
    );
    const ports = fixed.map(({ host_ip: hostIp = '', published, target }) => ({
      hostIp,
      hostPort: Number(published),
      port: target,
      variable: declared.ports.find(({ port }) => port === target)?.variable ?? null,
    }));
    const found = await findPortConflicts({
      project,
      services: [{ ...declared, ports }],
      containers,
      hasLocalPorts: publishesOnThisMachine(platform),
    });
    conflicts.push(...found);
  }
  return conflicts;
}
