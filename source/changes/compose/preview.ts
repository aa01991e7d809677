/**
 * Chooses the Compose commands that create a plan's containers. It tries them with `--dry-run`, the simplest first, and
 * takes those that change no service which `select.ts` leaves out. A *call* is one Compose command. The *plain* call is
 * a single `up` in which Compose decides what to replace, and *explicit* calls name each service. A call *loads* the
 * services that it names and their dependencies. A service is *open* if Compose may create and replace its containers.
 */
import { formatList } from '../../base/format.ts';
import { type ComposeSteps, parseComposeSteps } from '../../platform/compose/project/dry-run.ts';
import type { Blocker } from '../blockers.ts';
import {
  createUpCall,
  type Draft,
  getsContainer,
  isIsolated,
  isolate,
  listImageCalls,
  listLoaded,
  writeExplicitCalls,
  writePlainCall,
} from './calls.ts';
import { exists, isUp } from './select.ts';
import type { ComposeCall, ProjectFacts, ProjectRequest, ServiceFacts } from './types.ts';

export type DryRunAnswer = { readonly hasSucceeded: boolean; readonly output: string };
export type DryRun = (call: ComposeCall) => Promise<DryRunAnswer>;

/** A call with the result of its dry run. `steps` is what Compose would do; null if no dry run could tell. */
export type Preview = {
  readonly call: ComposeCall;
  readonly steps: ComposeSteps | null;
  readonly blocker: Blocker | null;
};

/** Before 2.18, there is no dry run. Until 2.37.3, it fails to copy a secret or a config (pkg/api/dryrunclient.go). */
const dryRunDefectPattern = /unknown flag: --dry-run|Could not find the file \/ in container/;
/** Since 2.35.1, a dry run may need the new image, and then answers only after the pull. */
const missingImagePattern = /no such image/i;

/** Even a dry run starts the programs of providers and models (docker/compose, pkg/compose/plugins.go and model.go). */
const runsProgram = ({ isProvider, usesModels }: ServiceFacts): boolean => isProvider || usesModels;

/** Compose replaces a network or a volume by deleting it first. */
const replacesResource = (steps: ComposeSteps | null): boolean => steps !== null && steps.deletedResources.length > 0;
const appliesAllEdits = ({ services, replaces }: ProjectRequest): boolean =>
  services === null && replaces === 'changed';

async function previewCall(draft: Draft, call: ComposeCall, dryRun: DryRun): Promise<Preview> {
  if (listLoaded(draft, call).some(runsProgram)) return { call, steps: null, blocker: null };

  const { hasSucceeded, output } = await dryRun(call);
  const cannotSay = dryRunDefectPattern.test(output) || (!draft.request.hasImages && missingImagePattern.test(output));
  if (!hasSucceeded && cannotSay) return { call, steps: null, blocker: null };

  const steps = parseComposeSteps(output);
  const problem = findSideEffect(draft, steps);
  if (problem !== null) return { call, steps, blocker: { code: 'precondition.side-effect', message: problem } };
  if (hasSucceeded) return { call, steps, blocker: null };

  const message = `Compose's dry run failed: ${output.trim().split('\n').at(-1)}`;
  return { call, steps, blocker: { code: 'rejected.command-failed', message } };
}

/** Tries one plain `up`, then calls that name each service, and last those calls with `--no-deps`. */
export async function previewCreations(draft: Draft, dryRun: DryRun): Promise<readonly Preview[]> {
  const { facts, request, selection } = draft;
  const plainCall = writePlainCall(draft);
  let plain = plainCall && (await previewCall(draft, plainCall, dryRun));
  // If Compose replaces a network, it connects only the call's services to the new one. The call must then name them all.
  if (plain !== null && replacesResource(plain.steps) && appliesAllEdits(request)) {
    const all = facts.services.filter((service) => exists(service) || selection.open.has(service));
    plain = await previewCall(draft, createUpCall(draft, [], all), dryRun);
  }
  if (plain?.blocker === null && isComplete(draft, plain) && !replacesToReconnect(draft, plain)) return [plain];

  const previews = writeExplicitCalls(draft).map(async (call) => {
    const preview = await previewCall(draft, call, dryRun);
    const others = listLoaded(draft, call).filter(({ name }) => !call.services.includes(name));
    const isSafe = preview.blocker === null && !others.some((service) => mayChange(draft, service, preview));
    return isSafe || isIsolated(call) ? preview : previewCall(draft, isolate(call), dryRun);
  });
  if (previews.length > 0 || !plain?.blocker) return Promise.all(previews);

  // A changed network or an invalid project would block any `up`, so it is reported even if no explicit call is needed.
  const hasDryRunFailed = plain.blocker.code !== 'precondition.side-effect';
  return hasDryRunFailed || replacesResource(plain.steps) ? [plain] : [];
}

/**
 * Whether the plain call replaces every container that it must. If its dry run could not tell, the call is accepted only
 * if images are fetched first, because the plan is then made and checked again.
 */
function isComplete(draft: Draft, { steps }: Preview): boolean {
  if (steps === null) return listImageCalls(draft).length > 0;

  // Compose's own decision is trusted, except in two cases: with `--no-recreate` it does not replace a changed job, and
  // before 2.32 it overlooks a renamed volume.
  const isRequired = ({ differences }: ServiceFacts): boolean =>
    draft.request.replaces === 'none' || differences.some(({ kind }) => kind === 'mount');
  const required = [...draft.selection.replaced].filter(isRequired);
  return required.every(({ containers }) => containers.some(({ name }) => steps.replaced.includes(name)));
}

/**
 * Whether the call replaces a container only because it has lost a network, as newer versions of Compose do
 * (pkg/compose/convergence.go, checkExpectedNetworks). Connecting it again keeps its files and its memory.
 */
function replacesToReconnect({ facts, selection }: Draft, { steps }: Preview): boolean {
  if (steps === null || replacesResource(steps)) return false;
  return facts.services
    .filter((service) => !selection.replaced.has(service))
    .flatMap(({ reconnections = [] }) => reconnections)
    .some(({ container }) => steps.replaced.includes(container));
}

/** Whether a call may change this dependency, which it does not name. Without a dry run, any doubt counts. */
function mayChange({ facts, request, selection }: Draft, service: ServiceFacts, { call, steps }: Preview): boolean {
  if (steps !== null) {
    const changed = [...steps.created, ...steps.replaced, ...steps.removed];
    return changed.some((container) => belongsTo(facts, service, container));
  }

  if (service.containers.length !== selection.scaleOf(service)) return true;
  if (call.args.includes('--no-recreate')) return false;

  // With `replaces: 'none'`, only jobs were compared with their files, so any service may differ.
  const mayDiffer = request.replaces === 'none' || service.differences.length > 0 || service.isUninspected === true;
  const mayFollow = selection.dependenciesOf([service]).some((other) => selection.replaced.has(other));
  // `replacesDependents` marks Compose before 2.29.4. There, the configuration hash of a service with dependencies also
  // depends on how its container was created, for example with `--no-deps`.
  const hasUncertainHash = facts.replacesDependents && service.dependsOn.length > 0;
  return mayDiffer || mayFollow || hasUncertainHash || !service.image.exists;
}

/**
 * Returns the calls to run for one call that fetches images. That call is an `up` that should change nothing else. If
 * it might, as with a changed network or a paused container, Compose's `pull` and `build` replace it.
 */
export async function checkImageCall(draft: Draft, call: ComposeCall, dryRun: DryRun): Promise<readonly ComposeCall[]> {
  if (call.step !== 'pull') return [call];
  const { steps, blocker } = await previewCall(draft, call, dryRun);
  const isPaused = listLoaded(draft, call).some(({ containers }) => containers.some(({ state }) => state === 'paused'));
  const isHarmless = blocker === null && steps?.deletedResources.length === 0 && !isPaused;
  if (isHarmless) return [call];

  const services = draft.facts.services.filter(({ name }) => call.services.includes(name));
  const built = services.filter(({ image }) => image.isBuilt);
  const others = services.filter(({ image }) => !built.some((builder) => builder.image.name === image.name));
  const pulled = draft.request.pull === 'never' ? [] : others;
  const toCall = (step: 'pull' | 'build', group: readonly ServiceFacts[]): ComposeCall => ({
    ...call,
    step,
    args: [step],
    services: group.map(({ name }) => name),
  });
  return [toCall('pull', pulled), toCall('build', built)].filter((other) => other.services.length > 0);
}

/** Says what Compose would do to a service that the selection leaves out; null if nothing. */
function findSideEffect(draft: Draft, steps: ComposeSteps): string | null {
  const { facts, request, selection } = draft;
  if (replacesResource(steps) && !appliesAllEdits(request) && facts.services.some(exists)) {
    const problem = `the ${formatList(steps.deletedResources)} has changed, and Compose would stop its containers to replace it`;
    return `${problem}; apply all changes of the files first, or undo that edit`;
  }

  const listUnplanned = (containers: readonly string[], isAllowed: (service: ServiceFacts) => boolean) =>
    containers.filter(
      (container) => !facts.services.some((service) => isAllowed(service) && belongsTo(facts, service, container)),
    );
  const mayStop = (service: ServiceFacts): boolean =>
    replacesResource(steps) || !isUp(service) || selection.open.has(service) || selection.restarted.has(service);
  // Since 5.6, the dry run lists the old runners that Compose removes before a hook runs (pkg/compose/reconcile.go).
  const removed = steps.removed.filter((container) => !facts.hookRunners?.includes(container));
  const unplanned = [
    ...listUnplanned([...steps.created, ...removed], (service) => getsContainer(draft, service)),
    ...listUnplanned(steps.replaced, (service) => selection.open.has(service)),
    ...listUnplanned(steps.stopped, mayStop),
  ];
  if (unplanned.length === 0) return null;
  return `Compose would also change ${formatList(unplanned)}; apply all changes of the files, or run docker compose yourself`;
}

/** Whether a container, existing or new, is the service's. COMPOSE_COMPATIBILITY joins a name's parts with underscores. */
export function belongsTo(facts: ProjectFacts, service: ServiceFacts, container: string): boolean {
  if (container === service.containerName || service.containers.some(({ name }) => name === container)) return true;
  const stem = container.replace(/[-_]\d+$/, '');
  return stem === `${facts.name}-${service.name}` || stem === `${facts.name}_${service.name}`;
}
