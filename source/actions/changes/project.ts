/** The keys for a Compose project and its services. */
import type { ServicesRequest } from '../../changes/request.ts';
import { conditionOf } from '../../model/finding.ts';
import type { ContainerRow, Report } from '../../model/report.ts';
import type { StackState } from '../../model/view.ts';
import { containerRowOfTarget } from '../../systems/contract/actions/targets.ts';
import type { Action, ActionTarget } from '../../systems/contract/actions/types.ts';
import { askForServices, parseChosenOptions } from './asked.ts';
import { toWork } from './work.ts';

const change = (label: string, options: ServicesRequest['options']) =>
  toWork((context) => askForServices(context, options, label));

const replace = (builds: boolean) =>
  toWork(({ targets, input }) => ({
    request: { kind: 'replace', targets, options: { builds, ...parseChosenOptions(input) } },
  }));

/** Builds an availability check for a row that belongs to a Compose service. */
const checkService =
  (check: (row: ContainerRow) => string | null = () => null) =>
  (target: ActionTarget, state: StackState): string | null => {
    const row = containerRowOfTarget(target, state);
    const isOneOff = state.report.oneOffs?.some(({ name }) => name === target.container) === true;
    // At confirmation, a service of a project that is down has no row. The plan then checks its name.
    if (row === null && !isOneOff) return null;
    return row?.service == null ? 'not a Compose container' : check(row);
  };

const isStopped = ({ state }: ContainerRow): boolean => ['exited', 'created', 'dead', 'missing'].includes(state);
const needsResuming = ({ containers, verdict }: Report): boolean =>
  containers.some(({ state }) => state === 'paused') ||
  verdict.reasons.some(({ code }) => conditionOf(code) === 'network-lost');
const requireContainers = (_: ActionTarget, { report }: StackState): string | null =>
  report.containers.some(({ state }) => state !== 'missing') ? null : 'the stack has no containers';

const onService = { scope: 'container', system: null, acceptsMultiple: true, prompt: null } as const;

export const serviceActions: readonly Action[] = [
  {
    ...onService,
    id: 'container.up',
    label: 'Start service',
    description: 'Starts the service after those that it depends on. A missing image is pulled or built.',
    danger: 'safe',
    unavailable: checkService((row) => (isStopped(row) ? null : `the container is ${row.state}`)),
    ...change('start', { starts: 'all', replaces: 'none', repeatsJobs: true }),
  },
  {
    ...onService,
    id: 'container.rebuild',
    label: 'Rebuild',
    description:
      "Builds the service's image, and replaces its container. If the build fails, the old container keeps running.",
    danger: 'disrupts',
    unavailable: checkService(),
    ...replace(true),
  },
  {
    ...onService,
    id: 'container.recreate',
    label: 'Recreate',
    description: 'Replaces the container with one from its Compose files, and waits until it is healthy.',
    danger: 'disrupts',
    unavailable: checkService(),
    ...replace(false),
  },
  {
    ...onService,
    id: 'container.run-again',
    label: 'Run again',
    description: 'Runs a job that has ended once more, as its files now define it, and waits for its result.',
    danger: 'disrupts',
    unavailable: checkService(({ state, role, isJob }) =>
      state === 'exited' && (isJob || role === null) ? null : 'not a job that has ended',
    ),
    ...change('run again', { starts: 'all', replaces: 'changed', repeatsJobs: true }),
  },
];

const onStack = { scope: 'stack', system: null, acceptsMultiple: false, prompt: null } as const;

export const projectActions: readonly Action[] = [
  {
    ...onStack,
    id: 'stack.up',
    label: 'Start all',
    description:
      'Starts, unpauses and reconnects the services, those with the newest data first. Jobs run again, unless they are manual.',
    danger: 'safe',
    unavailable: (_, { report }) =>
      report.containers.length === 0 || report.containers.some(isStopped) || needsResuming(report)
        ? null
        : 'no stopped containers',
    preview: async (context) => (await import('./start-all.ts')).previewStart(context),
    run: async (running) => (await import('./start-all.ts')).runStart(running),
  },
  {
    ...onStack,
    id: 'stack.apply',
    label: 'Apply changes',
    description:
      'Replaces the containers that differ from their Compose files, and starts the services that were added.',
    danger: 'disrupts',
    unavailable: requireContainers,
    ...change('apply', { starts: 'new', replaces: 'changed' }),
  },
  {
    ...onStack,
    id: 'stack.reset-variables',
    label: 'Reset variables',
    description: 'Applies the changes, and also drops the values that came from the shell that started the project.',
    danger: 'disrupts',
    unavailable: requireContainers,
    ...change('apply', { starts: 'new', replaces: 'changed', values: 'reset' }),
  },
  {
    ...onStack,
    id: 'stack.snapshots',
    label: 'Snapshots',
    description: "Saves the project's volumes at one instant, or restores them.",
    danger: 'safe',
    ignoresClusters: true,
    unavailable: () => null,
    preview: async (context) => (await import('./snapshots.ts')).previewSnapshots(context),
    run: async (running) => (await import('./snapshots.ts')).runSnapshots(running),
  },
  {
    ...onStack,
    id: 'stack.down',
    label: 'Take down',
    description: 'Stops and removes every container of the stack. Named volumes are kept.',
    danger: 'disrupts',
    unavailable: requireContainers,
    ...toWork(() => ({ request: { kind: 'down' }, label: 'take it down' })),
  },
];
