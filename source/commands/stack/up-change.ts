/** Builds the request of `up` once its project is known, and says what came of it. */
import { StackError } from '../../base/errors.ts';
import { formatFullList, plural, sanitizeLine } from '../../base/format.ts';
import type { PreparedChange } from '../../changes/compose/prepare.ts';
import { exists, isEnabled } from '../../changes/compose/select.ts';
import { policyOf } from '../../changes/included/policy.ts';
import { checkMachineCanRun } from '../../changes/machine.ts';
import type { ProfileRequest, ServicesRequest, StartOptions } from '../../changes/request.ts';
import type { Session } from '../../changes/session.ts';
import { flatten } from '../../changes/steps/kinds.ts';
import type { Result } from '../../changes/steps/step.ts';
import { listComposeProfiles, servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import { readServiceContainers } from '../../platform/compose/project/find.ts';
import { startsStatefulServer } from '../../systems/find/recognise.ts';
import { confirm, propose } from '../change/confirm.ts';
import type { UpContext } from './options.ts';

function toRequest(context: UpContext): ProfileRequest | ServicesRequest {
  const { build = false, noCache = false, renewAnonVolumes = false, runJobs = false, pull, files, profile } = context;
  const options: StartOptions = {
    builds: build,
    skipsCache: noCache,
    pull,
    renewsVolumes: renewAnonVolumes,
    runsJobs: runJobs,
    removesOrphans: context.removeOrphans === true,
    values: context.resetVariables ? 'reset' : 'update',
    files,
    leader: context.leader,
  };
  if (profile !== null) return { kind: 'profile', profile, options, isUp: true, isPrepared: context.dryRun === true };

  const services = context.services?.length ? context.services : null;
  // For a whole project, `--compose-file` promises a healthy verdict and an acknowledged test write.
  const awaits = context.composeFile !== null && services === null ? 'stack' : 'requested';
  return {
    kind: 'services',
    services,
    options: { ...options, starts: 'all', replaces: 'changed', repeatsJobs: services !== null },
    awaits,
  };
}

function openSession(context: UpContext): Session {
  const { setup, env, project, files, assertMayChange, openDependencies, ready, timeoutMs } = context;
  const listings = [context.containers];
  return {
    project: project.name,
    engine: { ...setup, env, mayFetch: true, startsServer: startsStatefulServer, compose: async () => setup.compose },
    compose: async () => ({ project, files, containers: listings.pop() ?? (await setup.platform.list(project.name)) }),
    assertMayChange,
    connection: null,
    openDependencies,
    setup,
    waitTimeoutMs: context.waitTimeout,
    proof: { ready, timeoutMs },
  };
}

/** Returns null for a dry run. @throws StackError */
async function change(context: UpContext, session: Session): Promise<Result | null> {
  const { signal = new AbortController().signal } = context;
  const command = { ...context, session, flags: context, signal };
  const proposal = await propose(command, toRequest(context));
  const [plan] = proposal.plans;
  const [planned] = flatten(plan.steps).flatMap((step) => (step.kind === 'compose' ? step.change : []));
  if (planned !== undefined) assertAnyServiceIsOn(planned);
  const consent = await confirm(command, plan);
  if (context.dryRun) return null;

  const isAdded = (name: string) =>
    planned?.plan.changes.some(({ kind, service }) => kind === 'create' && service === name);
  const added = context.project.file.services.filter(({ name }) => isAdded(name));
  // The plan has been printed, and may have warned of something.
  if (added.length > 0) await checkMachineCanRun(context, added, { summary: 'nothing blocks the start' });
  return context.stepped.run(command, proposal, consent);
}

/** Returns the services whose ports could not be checked. @throws StackError */
export async function startProject(context: UpContext): Promise<readonly string[]> {
  const session = openSession(context);
  const result = await change(context, session).catch((error: unknown) => {
    // An engine that has just started, or the Compose of an interrupted run, may still be starting containers.
    const isRace =
      error instanceof StackError && ['precondition.plan-changed', 'rejected.plan-deviation'].includes(error.code);
    if (!isRace || !policyOf(context.project).isRepeatable) throw error;
    context.progress.note(error.message);
    return change(context, session);
  });
  if (result === null) return [];

  if (!context.services?.length) await printResult(context, result);
  if (context.observe) {
    const { startObservability } = await import('./up-observe.ts');
    await startObservability({ ...context, project: result.prepared?.project ?? context.project });
  }
  return result.unread;
}

/** Fails if no service is enabled, as Compose does with "no service selected". @throws StackError `precondition` */
function assertAnyServiceIsOn({ launch: { project }, facts, request }: PreparedChange): void {
  const profiles = listComposeProfiles(project.file);
  const isAnyOn = facts.services.some((service) => exists(service) || isEnabled(service, facts.profiles));
  if (request.services !== null || isAnyOn || profiles.length === 0) return;

  const problem = `nothing to start: every service has a profile, and none of ${formatFullList(profiles)} is on`;
  const hint = 'switch one on with `paws-top profile --add NAME`, or set COMPOSE_PROFILES in .env';
  throw new StackError('precondition.no-active-profile', sanitizeLine(`${problem}; ${hint}`));
}

/** Lists the jobs whose last run failed, and that the plan did not repeat. */
function listFailedJobs({ facts, plan }: PreparedChange): readonly string[] {
  const unchanged = facts.services.filter(({ name }) => !plan.changes.some(({ service }) => service === name));
  const failed = unchanged.filter(
    ({ isJob, containers }) => isJob && containers.some(({ exitCode }) => Boolean(exitCode)),
  );
  return failed.map(({ name }) => name);
}

/** A project is only "up" if no service's ports were `unread`. A scaled service counts once for each replica. */
async function printResult(
  { project, profile, setup, stderr }: UpContext,
  { applied: [first], unread }: Result,
): Promise<void> {
  const counted =
    profile === null ? first?.facts.services : servicesInAnyProfile(project.file, first?.facts.profiles ?? [profile]);
  const all = await readServiceContainers(setup.platform, project.name);
  const amount = plural(
    all.filter(({ container }) => counted?.some(({ name }) => name === container.service)).length,
    'container',
  );
  const state =
    unread.length === 0
      ? `is up: ${amount}`
      : `is running: ${amount}; it is unknown whether the ports of ${formatFullList(unread)} are open`;
  const failed = first === undefined || profile !== null ? [] : listFailedJobs(first);
  const caveat = failed.length === 0 ? '' : `, but the last run of ${formatFullList(failed)} failed`;
  stderr.write(`${project.name}${profile === null ? '' : ` (${profile})`} ${state}${caveat}\n`);
}
