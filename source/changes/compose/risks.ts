import { toDoubt } from '../../guard/doubt.ts';
import { checkReads, describeFailedRead } from '../../guard/failed-reads.ts';
import type { ContainerChange, Danger, DataDoubt, StackChange } from '../../model/guard.ts';
import { isImageCall } from './calls.ts';
import { describeReplacement } from './next-container.ts';
import { checkPlannedStart } from './planned-start.ts';
import type { PreparedChange } from './prepare.ts';

const disruptions = { replace: 'recreate', restart: 'restart', remove: 'remove' } as const;

/**
 * Describes a plan as one change for the guard, because all its containers may go down at once. The result lists the
 * containers that go down, and the risks that are known already.
 */
export async function describeToGuard({
  plan,
  services,
  request,
  engine,
  facts,
  policy,
}: PreparedChange): Promise<StackChange> {
  const containers: ContainerChange[] = [];
  const dangers: Danger[] = [...(facts.order?.dangers ?? []), ...(plan.sharedData ?? []).map((text) => toDoubt(text))];
  const doubts: DataDoubt[] = [...(facts.order?.doubts ?? [])];
  const unproven: string[] = [];
  const builds = plan.calls.filter(isImageCall).filter(({ step }) => step === 'build');
  const built = builds.flatMap((call) => call.services);
  const builtImages = services
    .filter(({ declared }) => built.includes(declared.name))
    .map(({ imageName }) => imageName);
  for (const change of plan.changes) {
    const { container, kind, service: name } = change;
    const service = services.find(({ declared }) => declared.name === name);
    const nextOptions = { ...request, awaitsBuild: builtImages.includes(service?.imageName ?? '') };
    // `reads.platform` records a failed read of the engine, which becomes a danger below.
    const reads = checkReads(engine.platform);
    // Only an edit of the files can make a server ignore its data.
    if (service && policy.hasUserFiles) {
      const answer = await checkPlannedStart(reads.platform, service, change, nextOptions);
      dangers.push(...answer.dangers);
      doubts.push(...answer.doubts);
      if (answer.isUnproven) unproven.push(container);
    }

    const current = service?.containers.find((details) => details.container.name === container);
    const replacement =
      kind === 'replace' && service && current
        ? await describeReplacement(reads.platform, service, current, nextOptions)
        : {};
    if (kind === 'replace' || kind === 'restart' || kind === 'remove')
      containers.push({ container, disruption: disruptions[kind], ...replacement });

    const failure = reads.failure();
    if (failure !== null) dangers.push(describeFailedRead(name, failure));
  }
  return { containers, dangers, doubts, unproven };
}
