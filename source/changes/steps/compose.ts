/** The steps in which Compose pulls, builds, creates, replaces and starts. `compose/plan.ts` has written their calls. */
import { hash } from 'node:crypto';
import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { lastOutputLines } from '../../base/process/run.ts';
import {
  type ComposeInput,
  createInputRedactor,
  createInputRunner,
  formatComposeCommand,
} from '../../platform/compose/project/config.ts';
import { haveFilesChanged } from '../../platform/compose/project/file-times.ts';
import { createOutdatedError } from '../blockers.ts';
import { isImageCall } from '../compose/calls.ts';
import { isHarmlessStart } from '../compose/consent.ts';
import { formatCalls, type PreparedChange } from '../compose/prepare.ts';
import { describeToGuard } from '../compose/risks.ts';
import type { PlannedChange } from '../compose/types.ts';
import { withDiagnosis } from '../wait/diagnosis.ts';
import { changeContainers, makeImages } from './compose-calls.ts';
import { changesNothing, type StepKind, toChangeProgress } from './step.ts';

/** No container changes, so a failure or a cancellation leaves the project as it was. */
export type ImagesStep = { readonly kind: 'images'; readonly change: PreparedChange };

export const images: StepKind<ImagesStep> = {
  ...changesNothing,
  describe({ change }) {
    const calls = change.plan.calls.filter(isImageCall);
    const names = [...new Set(calls.flatMap(({ services }) => services))];
    const text = `pull or build the images of ${formatList(names)}`;
    return [{ kind: 'images', names, text, commands: formatCalls(calls, change.inputs) }];
  },
  async run({ change }, context) {
    context.progress.step('images');
    await makeImages(change, toChangeProgress(context));
    context.progress.done('');
    return undefined;
  },
};

export type ComposeStep = {
  readonly kind: 'compose';
  readonly change: PreparedChange;
  /** A leader among its containers has switched over, and the change stops if that fails. */
  readonly followsSwitchover?: boolean;
};

/** Services are named, and not containers, because the replica that Compose picks depends on their images. */
const claimChange = ({ kind, service, outcome }: Pick<PlannedChange, 'kind' | 'service' | 'outcome'>): string =>
  `${kind} ${service}, which then ${outcome}`;

/** An edit after the confirmation would change what a container becomes. The definition has secrets, so it is hashed. */
function claimDefinition({ services }: PreparedChange, name: string): string {
  const service = services.find(({ declared }) => declared.name === name);
  return `define ${name} as ${hash('sha256', JSON.stringify([service?.resolved, service?.config.volumes]))}`;
}

export const compose: StepKind<ComposeStep> = {
  describe({ change: { plan, inputs } }) {
    const commands = formatCalls(
      plan.calls.filter((call) => !isImageCall(call)),
      inputs,
    );
    const changes = plan.changes.length > 0 ? plan.changes : plan.possibleChanges;
    const names = [...new Set(changes.map(({ service }) => service))];
    const verb = changes.some(({ kind }) => kind === 'replace') ? 'replace or start' : 'start';
    return commands.length === 0 ? [] : [{ kind: 'start', names, text: `${verb} ${formatList(names)}`, commands }];
  },
  touches: async ({ change, followsSwitchover = false }) => ({
    ...(await describeToGuard(change)),
    switchesOverFirst: followsSwitchover,
  }),
  claims: ({ change }) =>
    change.plan.changes.flatMap((own) => [claimChange(own), claimDefinition(change, own.service)]),
  allows({ change }) {
    const all = [...change.plan.changes, ...change.plan.possibleChanges];
    const lesser = all
      .filter(({ kind }) => kind === 'replace')
      .flatMap((own) => (['start', 'restart', 'reconnect'] as const).map((kind) => ({ ...own, kind })));
    return [...[...all, ...lesser].map(claimChange), ...all.map(({ service }) => claimDefinition(change, service))];
  },
  needs: ({ change }) => (isHarmlessStart(change) ? 'nothing' : 'consent'),
  async run({ change }, context) {
    const { session, progress, result } = context;
    // A switchover takes seconds, and Compose reads the files anew.
    if (haveFilesChanged(change.launch.fileTimes)) throw createOutdatedError();
    const before = result.before ?? session.connection?.stackState() ?? undefined;
    progress.step('start');
    const started = await withDiagnosis(session, context.signal, () => changeContainers(change, context));
    return { started, before, applied: [...result.applied, change] };
  },
};

/** Creates a service's missing container, and does not start it. */
export type CreateStep = {
  readonly kind: 'create';
  readonly service: string;
  readonly input: ComposeInput;
  readonly profiles: readonly string[];
};

const listCreationArgs = (service: string): readonly string[] => [
  'up',
  '--no-start',
  '--no-deps',
  '--no-recreate',
  service,
];

export const create: StepKind<CreateStep> = {
  touches: () => null,
  claims: ({ service }) => [claimChange({ kind: 'create', service, outcome: 'stopped' })],
  describe({ service, input, profiles }) {
    const commands = [formatComposeCommand(input.project, profiles, listCreationArgs(service))];
    return [{ kind: 'create', names: [service], text: `create ${service}`, commands }];
  },
  async run({ service, input, profiles }, { session, signal }) {
    const result = await createInputRunner(session.engine, input, profiles)(listCreationArgs(service), { signal });
    if (result.exitCode === 0) return undefined;
    const cause = createInputRedactor(input)(lastOutputLines(result, 1));
    throw new StackError('rejected.command-failed', `cannot create ${service}: ${cause}`);
  },
};
