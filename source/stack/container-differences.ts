import type { Fact } from '../base/events.ts';
import { plain } from '../base/format.ts';
import type { Container } from '../base/topology.ts';
import { labelOf } from './container-rules.ts';
import type { Difference } from './differences.ts';
import type { ContainerRow } from './report.ts';

/** What of a container is compared. */
type Box = Pick<
  ContainerRow,
  'id' | 'name' | 'service' | 'replica' | 'role' | 'state' | 'health' | 'exitCode' | 'restarts' | 'startedAt'
> &
  Partial<Pick<Container, 'project' | 'network'>>;

/** Containers that came, went, or changed their state or health. */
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
 * What the engine itself tells of a container, in the words of the differences: of a death and a start in one breath, only
 * it knows. null: it tells nothing here, or too little. Actions and attributes: docs.docker.com, Engine API, system events.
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
    // While it ends or begins the engine takes it off its network, or puts it on, too.
    if (!runs(box)) return [];
    const { name } = attributes;
    // Docker tells of it twice where it was forced.
    const fact = { topic: `network.${keyOf(box)}`, value: `${is} ${name ?? ''}` };
    if (!isOwn(box, name)) return [told(box, 'info', `${is} network ${plain(name ?? '')}`, fact)];
    const own =
      is === 'on' ? turned(box, 'good', 'is on its network again') : turned(box, 'bad', 'taken off its network');
    return [{ ...own, fact }];
  };
  const changes = (): readonly Difference[] => {
    const exitCode = Number.parseInt(attributes.exitCode ?? '', 10);
    // How it ended is told with the end, or not before it is looked at.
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

/** The engines' own networks, and how they are called where none is named. */
const unnamed = /^(bridge|default|podman)$/;

/** Whether a container was made for that network: the first of them the engine tells, and Compose calls all by their project. */
function isOwn({ project, network }: Box, name: string | undefined): boolean {
  if (name === undefined || network === undefined || name === network || name === project) return true;
  return (unnamed.test(network) && unnamed.test(name)) || (project != null && name.startsWith(`${project}_`));
}

const runs = ({ state }: Box): boolean => state === 'running' || state === 'paused';

/** A container keeps its name when it is made anew, and only the nameless are known by id. */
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

/** That it is gone brings things about; that it is back mends them. */
function turned(row: Box, level: Difference['level'], text: string, ...facts: readonly Fact[]): Difference {
  const event = told(row, level, text, ...facts);
  return level === 'good' ? event : { ...event, mark: 'cause' };
}

/** An event tells of a start a little later than the container itself does. */
const toldWithinMs = 500;

/** By the time of its start and not by its uptime: our clock may be set meanwhile. */
const startedAnew = (old: Box, row: Box): boolean =>
  old.startedAt !== null && row.startedAt !== null && Math.abs(row.startedAt - old.startedAt) > toldWithinMs;

const stateFact = (row: Box, state: string): Fact => ({ topic: `container.${keyOf(row)}`, value: state });

/** What is known of a container by its state: of one that begins anew that it is on its network, and has no health yet. */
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
