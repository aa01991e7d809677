/** Reads what a plan needs from the engine and from Compose, and changes nothing. */

import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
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
  type ProjectEngine,
} from '../../platform/compose/project/config.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import { dryRunTimeoutMs } from '../../platform/compose/project/dry-run.ts';
import { type ProjectLaunch, readLaunch } from '../../platform/compose/project/launch.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { toServiceFacts } from './facts.ts';
import { type DryRun, type DryRunAnswer, planProjectChange } from './plan.ts';
import { findDataInUse } from './shared-data.ts';
import type { Blocker, ProjectFacts, ProjectPlan, ProjectRequest } from './types.ts';

/** A plan with what it takes to apply it. Unlike the plan, it holds secrets. */
export type PreparedChange = {
  readonly plan: ProjectPlan;
  readonly request: ProjectRequest;
  readonly facts: ProjectFacts;
  readonly engine: ProjectEngine;
  readonly launch: ProjectLaunch;
  readonly services: readonly ResolvedLaunchService[];
  readonly inputs: readonly ComposeInput[];
  /** When the files were read, in epoch ms. */
  readonly plannedAt: number;
};

/** `listed` saves a request if the caller has just listed the engine's containers. @throws StackError */
export async function prepareChange(
  engine: ProjectEngine,
  project: ComposeProject,
  request: ProjectRequest,
  listed?: readonly ContainerDetails[],
): Promise<PreparedChange> {
  const plannedAt = Date.now();
  const all = listed ?? (await retryOnce(engine.platform.list));
  const launch = await readLaunch(engine, project, all, request.files);
  const profiles = request.profiles ?? launch.profiles;
  const namedProfiles = listProfilesOfServices(launch, request.services ?? []);
  const services = await resolveServices(engine, launch, [...profiles, ...namedProfiles], request.values ?? 'keep');
  const inputs = [...new Set(services.map(({ input }) => input))];
  const dryRun = createDryRun(engine, inputs);

  const toFacts = (differences: ReadonlyMap<string, readonly Difference[]>): ProjectFacts => ({
    name: project.name,
    profiles,
    services: services.map((service) =>
      toServiceFacts(service, {
        engine,
        request,
        input: inputs.indexOf(service.input),
        differences: differences.get(service.declared.name) ?? [],
      }),
    ),
    orphans: launch.orphans.map(({ container }) => container.name).sort(),
  });

  // If the differences do not decide what is replaced, the dry runs need not wait for them.
  const [differences] = await Promise.all([
    readDifferences(engine, request.replaces === 'none' ? [] : services),
    request.replaces === 'all' ? planProjectChange(toFacts(new Map()), request, dryRun) : null,
  ]);
  const facts = toFacts(differences);
  const plan = await planProjectChange(facts, request, dryRun);
  const starts = plan.changes.filter(({ outcome }) => outcome !== 'stopped');
  const starting = services.filter(({ declared }) => starts.some(({ service }) => service === declared.name));
  const blockers = [
    ...plan.blockers,
    ...findDataInUse(starting, all, launch.orphans),
    ...(await findTakenPorts(engine, plan, services, all)),
  ];
  return { plan: { ...plan, blockers }, request, facts, engine, launch, services, inputs, plannedAt };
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
    const { exitCode, stdout, stderr } = await compose(['--dry-run', ...call.args, ...call.services], {
      timeoutMs: dryRunTimeoutMs,
    });
    const lines = `${stdout}\n${stderr}`.trim().split('\n');
    // The last line of a failure is shown, and may quote a value.
    if (exitCode !== 0) lines.push(createInputRedactor(input)(lines.pop() ?? ''));
    return { hasSucceeded: exitCode === 0, output: lines.join('\n') };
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

  const conflicts = starting.map(({ project, declared, resolved }) => {
    const fixed = (resolved.ports ?? []).filter(
      ({ published, protocol = 'tcp' }) => Number(published) > 0 && protocol === 'tcp',
    );
    const ports = fixed.map(({ host_ip: hostIp = '', published, target }) => ({
      hostIp,
      hostPort: Number(published),
      port: target,
      variable: declared.ports.find(({ port }) => port === target)?.variable ?? null,
    }));
    return findPortConflicts({
      project,
      services: [{ ...declared, ports }],
      containers,
      hasLocalPorts: publishesOnThisMachine(platform),
    });
  });
  return (await Promise.all(conflicts)).flat();
}
