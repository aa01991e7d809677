import type { Fact } from '../base/events.ts';
import { plain } from '../base/format.ts';
import type { Container } from '../base/topology.ts';
import { labelOf } from './container-rules.ts';
import type { Difference } from './differences.ts';
import type { ContainerRow } from './report.ts';

/** The container fields that are compared. */
type Box = Pick<
  ContainerRow,
  'id' | 'name' | 'service' | 'replica' | 'role' | 'state' | 'health' | 'exitCode' | 'restarts' | 'startedAt'
> &
  Partial<Pick<Container, 'project' | 'network'>>;

/** Returns events for containers that appeared, disappeared, or changed state or health. */
export function containerDifferences(previous: readonly Box[], next: readonly Box[]): Difference[] {
  const before = new Map(previous.map((row) => [keyOf(row), row]));
  const after = new Set(next.map(keyOf));
  const gone = previous.filter((row) => !after.has(keyOf(row)) && row.state !== 'missing');
  return [
    ...next.flatMap((row) => {
      const old = before.get(keyOf(row));
      if (old === undefined) {
        const text = row.state === 'running' ? 'appeared' : `appeared (${row.state})`;
        return [{ ...told(row, 'info', text), implies: factsOf(row) }];
      }
      return [...stateDifference(old, row), ...healthDifference(old, row)];
    }),
    ...gone.map((row) => ({ ...told(row, 'info', 'removed'), implies: [stateFact(row, 'removed')] })),
  ];
}

/**
 * Converts an engine event to the same form as a difference; only engine events reveal an exit and an immediate
 * restart. Returns null if it is irrelevant or incomplete. Actions and attributes: docs.docker.com, Engine API, system
 * events.
 */
export function containerMoment(
  box: Box,
  {
    containerId,
    action,
    attributes,
  }: { containerId: string; action: string; attributes: Readonly<Record<string, string>> },
): Difference | null {
  const was = (state: Box['state']): Box => ({ ...box, state, health: 'starting' });
  const is = (state: Box['state'], more: Partial<Box> = {}): Box => ({ ...box, id: containerId, state, ...more });
  const moved = (is: 'on' | 'off'): readonly Difference[] => {
    // The engine also disconnects or connects the network when a container stops or starts.
    if (!runs(box)) return [];
    const { name } = attributes;
    // Docker reports a forced disconnect twice.
    const fact = { topic: `network.${keyOf(box)}`, value: `${is} ${name ?? ''}` };
    if (!isOwn(box, name)) return [told(box, 'info', `${is} network ${plain(name ?? '')}`, fact)];
    const own =
      is === 'on' ? turned(box, 'good', 'is on its network again') : turned(box, 'bad', 'taken off its network');
    return [{ ...own, fact }];
  };
  const changes = (): readonly Difference[] => {
    const exitCode = Number.parseInt(attributes.exitCode ?? '', 10);
    // Without an exit code in the event, wait until the container is inspected.
    if (action === 'die')
      return Number.isNaN(exitCode) ? [] : stateDifference(was('running'), is('exited', { exitCode }));
    if (action === 'start') return stateDifference(was('exited'), is('running'));
    if (action === 'pause') return stateDifference(was('running'), is('paused'));
    if (action === 'unpause') return stateDifference(was('paused'), is('running'));
    if (action === 'network-disconnect') return moved('off');
    if (action === 'network-connect') return moved('on');
    if (action === 'oom') return [turned(box, 'bad', 'ran out of memory')];
    const health = /^health_status: (healthy|unhealthy)$/.exec(action)?.[1] as Box['health'] | undefined;
    return health === undefined ? [] : healthDifference(was('running'), is('running', { health }));
  };
  return changes()[0] ?? null;
}

/** The names of the engines' default networks. */
const unnamed = /^(bridge|default|podman)$/;

/** Whether the container was created with this network. The engine reports the first; Compose prefixes all with the project. */
function isOwn({ project, network }: Box, name: string | undefined): boolean {
  if (name === undefined || network === undefined || name === network || name === project) return true;
  return (unnamed.test(network) && unnamed.test(name)) || (project != null && name.startsWith(`${project}_`));
}

const runs = ({ state }: Box): boolean => state === 'running' || state === 'paused';

/** A recreated container keeps its name, so the ID is used only for containers without a name. */
const keyOf = (row: Box): string => row.name || row.id;

function told(row: Box, level: Difference['level'], text: string, ...facts: readonly Fact[]): Difference {
  const subject = labelOf(row);
  const [fact, ...implies] = facts;
  return {
    source: 'docker',
    system: row.role === null || row.role === 'backend' ? 'containers' : row.role,
    subject,
    level,
    text: `${subject} ${text}`,
    ...(fact === undefined ? {} : { fact }),
    ...(implies.length === 0 ? {} : { implies }),
  };
}

/** Builds a state change event. Unless it is a recovery, it is marked as a possible cause of an incident. */
function turned(row: Box, level: Difference['level'], text: string, ...facts: readonly Fact[]): Difference {
  const event = told(row, level, text, ...facts);
  return level === 'good' ? event : { ...event, mark: 'cause' };
}

/** A start event's time is slightly later than the container's own start time. */
const toldWithinMs = 500;

/** Compares start times rather than uptimes, because the local clock may have been changed in between. */
const startedAnew = (old: Box, row: Box): boolean =>
  old.startedAt !== null && row.startedAt !== null && Math.abs(row.startedAt - old.startedAt) > toldWithinMs;

const stateFact = (row: Box, state: string): Fact => ({ topic: `container.${keyOf(row)}`, value: state });

/** Returns the facts that a state implies. A newly started container is on its network and has no health status yet. */
function factsOf(row: Box): readonly [Fact, ...Fact[]] {
  const code = row.state === 'exited' || row.state === 'restarting' ? ` ${row.exitCode ?? '?'}` : '';
  const fact = stateFact(row, `${row.state}${code}`);
  if (row.state !== 'running') return [fact];
  return [fact, { topic: `health.${keyOf(row)}`, value: 'starting' }, { topic: `network.${keyOf(row)}`, value: 'on' }];
}

function stateDifference(old: Box, row: Box): Difference[] {
  const facts = factsOf(row);
  if (old.state === row.state) {
    if (row.state !== 'running') return [];
    if (old.id !== row.id) return [{ ...turned(row, 'info', 'recreated', ...facts), again: true }];
    const anew = row.restarts > old.restarts || startedAnew(old, row);
    return anew ? [{ ...turned(row, 'warning', 'restarted', ...facts), again: true }] : [];
  }
  switch (row.state) {
    case 'running':
      if (old.state === 'paused') return [turned(row, 'good', 'resumed', ...facts)];
      return [turned(row, 'good', old.id !== '' && old.id !== row.id ? 'recreated' : 'started', ...facts)];
    case 'paused':
      return [turned(row, 'warning', 'paused', ...facts)];
    case 'exited':
      return [turned(row, row.exitCode === 0 ? 'info' : 'bad', ended(row.exitCode), ...facts)];
    case 'restarting':
      return [turned(row, 'warning', `restarting${row.exitCode === null ? '' : ` (exit ${row.exitCode})`}`, ...facts)];
    case 'missing':
      return [turned(row, 'bad', 'removed, and missing', ...facts)];
    default:
      return [turned(row, 'info', row.state, ...facts)];
  }
}

/** 137 and 143 are 128 plus the number of SIGKILL and SIGTERM. */
export function ended(exitCode: number | null): string {
  if (exitCode === null || exitCode === 0 || exitCode === 143)
    return `stopped${exitCode === null ? '' : ` (exit ${exitCode})`}`;
  return `${exitCode === 137 ? 'killed' : 'failed'} (exit ${exitCode})`;
}

function healthDifference(old: Box, row: Box): Difference[] {
  if (old.health === row.health || row.state !== 'running') return [];
  const fact: Fact = { topic: `health.${keyOf(row)}`, value: row.health };
  if (row.health === 'unhealthy') return [told(row, 'bad', 'unhealthy', fact)];
  return row.health === 'healthy' ? [told(row, 'good', 'healthy', fact)] : [];
}
