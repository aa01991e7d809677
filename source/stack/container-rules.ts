import { list, plain } from '../base/format.ts';
import { because } from '../base/member-reasons.ts';
import { containerTrouble, rowError } from '../base/presence.ts';
import { displayName } from '../base/replicas.ts';
import { systemNames } from '../systems/by-system.ts';
import type { ContainerRow, Reason } from './report.ts';
import type { Snapshot } from './snapshot.ts';

type Box = Snapshot['containers'][number];

/** Returns a row for each container, and verdict reasons for the containers that are not members of any system. */
export function assessContainers(snapshot: Snapshot): { rows: readonly ContainerRow[]; reasons: readonly Reason[] } {
  const members = new Set(systemNames.flatMap((system) => (snapshot[system] ?? []).map((member) => member.container)));
  const others = snapshot.containers.filter((box) => !members.has(box.name));
  return {
    rows: snapshot.containers.map((box) => row(box, snapshot.at)),
    reasons: [...reasonsOf(others), ...noticesOf(snapshot.containers)],
  };
}

/** Reports each distinct notice once, with the containers that it prevents from running. */
const noticesOf = (boxes: readonly Box[]): readonly Reason[] =>
  [...Map.groupBy(boxes, ({ notice }) => notice?.text).values()].flatMap((group) => {
    const notice = group[0]?.notice;
    if (notice === undefined) return [];
    const whose = notice.level === 'degraded' ? ` (${list(group.map(labelOf))})` : '';
    return because('containers', notice.level, null, `${plain(notice.text)}${whose}`);
  });

/** Returns a container's display name: its replica name, service, container name or short ID. */
export const labelOf = (box: Pick<Box, 'service' | 'replica' | 'name' | 'id'>): string =>
  plain(displayName(box)) || plain(box.name) || box.id.slice(0, 12) || 'a container without a name';

/** Returns the reasons for unhealthy containers. More than three with the same problem share one reason. */
function reasonsOf(boxes: readonly Box[]): readonly Reason[] {
  const troubles = Map.groupBy(
    boxes.flatMap((box) => {
      const what = troubleOf(box);
      return what === null ? [] : [{ label: labelOf(box), what }];
    }),
    ({ what }) => what,
  );
  return [...troubles].flatMap(([what, group]) => {
    const labels = group.map(({ label }) => label);
    if (labels.length <= 3) return labels.map((label) => because('containers', 'degraded', label, `${label} ${what}`));
    return [because('containers', 'degraded', null, `${labels.length} containers, ${list(labels)}: each ${what}`)];
  });
}

/** Describes a container's problem, or returns null. Exit code 0 is fine for a one-shot container but not for the application. */
function troubleOf(box: Box): string | null {
  if (box.state === 'running') {
    if (box.health === 'unhealthy') return 'runs, but its health check fails';
    return box.health === 'starting' ? 'is starting' : null;
  }
  if (box.state === 'exited' && box.exitCode === 0 && box.role === null) return null;
  return containerTrouble(box);
}

function row(box: Box, now: number): ContainerRow {
  const runs = box.state === 'running' || box.state === 'paused';
  const status = runs ? box.usage.status : 'absent';
  const usage = status === 'ok' || status === 'stale' ? box.usage.value : null;
  const error = rowError({ ...box.usage, status }, box, now);
  return {
    name: box.name,
    service: box.service,
    ...(box.replica === undefined ? {} : { replica: box.replica }),
    ...(box.host === undefined ? {} : { host: box.host }),
    id: box.id,
    image: box.image,
    role: box.role,
    state: box.state,
    health: box.health,
    exitCode: box.exitCode,
    cpuPercent: usage?.cpuPercent ?? null,
    memoryBytes: usage?.memoryBytes ?? null,
    memoryLimitBytes: box.memoryLimitBytes,
    receivedBytesPerSecond: usage?.receivedBytesPerSecond ?? null,
    sentBytesPerSecond: usage?.sentBytesPerSecond ?? null,
    restarts: box.restarts,
    startedAt: runs ? box.startedAt : null,
    uptimeMs: box.startedAt === null || !runs ? null : Math.max(0, now - box.startedAt),
    reading: status,
    ageMs: box.usage.at === null ? null : Math.max(0, now - box.usage.at),
    ...(error === null ? {} : { error }),
  };
}
