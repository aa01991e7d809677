import { setTimeout as sleep } from 'node:timers/promises';
import type Docker from 'dockerode';
import type { StackEvent } from '../../source/base/events.ts';
import { logInToEtcd } from '../helpers/stack.ts';

/** A ground-truth event, as recorded by its own source. Times are epoch ms. */
export type GroundTruthEvent = { readonly at: number; readonly what: string };

const containerActions: Readonly<Record<string, (attributes: Record<string, string>) => string>> = {
  die: ({ exitCode }) => `ended ${exitCode}`,
  start: () => 'started',
  pause: () => 'paused',
  unpause: () => 'resumed',
  'health_status: healthy': () => 'healthy',
  'health_status: unhealthy': () => 'unhealthy',
};

/** Collects container events from now on (`redis1 ended 137`). Uses a stream, since the engine keeps only 256 events. */
export async function listenToEngine(
  docker: Docker,
  project: string,
): Promise<{ facts: GroundTruthEvent[]; end(): void }> {
  const filters = JSON.stringify({ type: ['container'], label: [`com.docker.compose.project=${project}`] });
  const stream = (await docker.getEvents({ filters })) as NodeJS.ReadableStream & { destroy(): void };
  const facts: GroundTruthEvent[] = [];
  const healthPolls = new Map<string, AbortController>();
  let rest = '';
  stream.on('data', (chunk: Buffer) => {
    const lines = (rest + chunk.toString()).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter((text) => text.trim() !== '')) {
      const { Action, Actor, timeNano } = JSON.parse(line);
      const describe = containerActions[Action];
      const service = Actor.Attributes['com.docker.compose.service'];
      // Sidecar helper containers have the project label too, but no service.
      if (describe === undefined || service === undefined) continue;
      facts.push({ at: timeNano / 1e6, what: `${service} ${describe(Actor.Attributes)}` });
      healthPolls.get(service)?.abort();
      if (Action === 'unpause') {
        const poll = new AbortController();
        healthPolls.set(service, poll);
        void failsWithoutEvent(docker.getContainer(Actor.ID), poll.signal).then((fails) => {
          if (fails) facts.push({ at: Date.now(), what: `${service} unhealthy` });
        });
      }
    }
  });
  const end = (): void => {
    stream.destroy();
    for (const poll of healthPolls.values()) poll.abort();
  };
  return { facts, end };
}

/**
 * Polls whether a health check fails before the container's next event. Pausing already marks a container unhealthy, so
 * Docker emits no event for checks that really fail afterwards; only inspecting it shows them.
 */
async function failsWithoutEvent(container: Docker.Container, signal: AbortSignal): Promise<boolean> {
  while (!signal.aborted) {
    const { State } = await container.inspect();
    if (signal.aborted) break;
    if (State.Health?.Status === 'unhealthy' && State.Health.FailingStreak > 0) return true;
    await sleep(500);
  }
  return false;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

type KeyChange = { readonly revision: number; readonly key: string; readonly value: string | null };

/** Returns the current revision of etcd's store. */
export async function revisionAt(url: string): Promise<number> {
  const { header } = await post(url, '/v3/kv/range', { key: base64('x') });
  return Number(header.revision);
}

/** Reads every change of Patroni's leader, failover and history keys between two revisions from etcd. */
export async function keyChanges(url: string, from: number, to: number): Promise<readonly KeyChange[]> {
  const ending = new AbortController();
  const timer = setTimeout(() => ending.abort(), 5_000);
  const prefix = '/service/paws/';
  const body = {
    create_request: { key: base64(prefix), range_end: base64('/service/paws0'), start_revision: `${from + 1}` },
  };
  const response = await fetch(`${url}/v3/watch`, {
    method: 'POST',
    headers: await logInToEtcd(url),
    body: JSON.stringify(body),
    signal: ending.signal,
  });
  const changes: KeyChange[] = [];
  let rest = '';
  let lastRevision = from;
  try {
    for await (const chunk of response.body ?? []) {
      const lines = (rest + Buffer.from(chunk).toString()).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter((text) => text.trim() !== '')) {
        for (const { type, kv } of JSON.parse(line).result.events ?? []) {
          lastRevision = Number(kv.mod_revision);
          const key = Buffer.from(kv.key, 'base64').toString().slice(prefix.length);
          const value = type === 'DELETE' ? null : Buffer.from(kv.value ?? '', 'base64').toString();
          if (['leader', 'failover', 'history'].includes(key)) changes.push({ revision: lastRevision, key, value });
        }
      }
      if (lastRevision >= to) break;
    }
  } catch (error) {
    if (!ending.signal.aborted) throw error; // a timeout means there are no more changes
  } finally {
    clearTimeout(timer);
    ending.abort();
  }
  return changes.filter(({ revision }) => revision <= to);
}

// biome-ignore lint/suspicious/noExplicitAny: etcd's JSON, read once
async function post(url: string, path: string, body: object): Promise<any> {
  const response = await fetch(`${url}${path}`, {
    method: 'POST',
    headers: await logInToEtcd(url),
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(3_000),
  });
  return response.json();
}

/** Whether the watch on etcd pushed this event. The event that a poll derives has the same code, but it has a fact. */
export const isLeaderKeyDeleted = ({ code, fact }: Pick<StackEvent, 'code' | 'fact'>): boolean =>
  code === 'patroni.leader-lost' && fact == null;

/** Lists the successive holders of the leader key, with `gone` for none. Writes of an unchanged value are skipped. */
export function leadersOf(changes: readonly KeyChange[], first: string | null): readonly string[] {
  let holder = first;
  return changes.flatMap(({ key, value }) => {
    if (key !== 'leader' || value === holder) return [];
    holder = value;
    return [value ?? 'gone'];
  });
}

/** Lists the new timelines in Patroni's history. */
export function timelinesOf(changes: readonly KeyChange[], before: number): readonly string[] {
  const last = changes.findLast(({ key, value }) => key === 'history' && value !== null);
  if (last === undefined) return [];
  return (JSON.parse(last.value ?? '[]') as [number][])
    .map(([timeline]) => timeline + 1)
    .filter((timeline) => timeline > before)
    .map(String);
}

export type SentinelLogLine = GroundTruthEvent & { readonly by: string };

/** Reads the Sentinels' log lines about the master, sorted by time: `+switch-master redis1 redis2`, `+sdown redis1`. */
export async function sentinelLines(
  docker: Docker,
  containers: readonly { name: string; id: string }[],
  sinceMs: number,
  nameOf: (ip: string) => string,
): Promise<readonly SentinelLogLine[]> {
  const all = await Promise.all(
    containers.map(async ({ name, id }) => {
      const raw = (await docker.getContainer(id).logs({
        stdout: true,
        stderr: true,
        since: Math.floor(sinceMs / 1_000),
        timestamps: true,
      })) as unknown as Buffer;
      return textOf(raw)
        .split('\n')
        .flatMap((line): SentinelLogLine[] => {
          const found = /^(\S+) .*# ([+-](?:switch-master|sdown|odown)) (.*)$/.exec(line.trim());
          if (found === null) return [];
          const [, stamp = '', channel = '', rest = ''] = found;
          const at = Date.parse(stamp);
          if (at < sinceMs) return [];
          const fields = rest.split(' ');
          if (channel === '+switch-master')
            return [{ at, by: name, what: `${channel} ${nameOf(fields[1] ?? '')} ${nameOf(fields[3] ?? '')}` }];
          if (fields[0] !== 'master') return [];
          return [{ at, by: name, what: `${channel} ${nameOf(fields[2] ?? '')}` }];
        });
    }),
  );
  return all.flat().toSorted((a, b) => a.at - b.at);
}

/** Decodes Docker's multiplexed log frames, dropping their headers. */
function textOf(raw: Buffer): string {
  const parts: string[] = [];
  for (let at = 0; at + 8 <= raw.length;) {
    const size = raw.readUInt32BE(at + 4);
    parts.push(raw.subarray(at + 8, at + 8 + size).toString());
    at += 8 + size;
  }
  return parts.join('');
}

/** Lists the successive masters. Reports of the same switch within 15 s count as one. */
export function switchesOf(lines: readonly SentinelLogLine[]): readonly string[] {
  let last: SentinelLogLine | null = null;
  return lines.flatMap((line) => {
    const [channel, , to = ''] = line.what.split(' ');
    if (channel !== '+switch-master') return [];
    const again = last !== null && last.what.split(' ')[2] === to && line.at - last.at < 15_000;
    if (!again) last = line;
    return again ? [] : [to];
  });
}

/** Lists when the first Sentinel marked a master down and when the last one cleared it: `+ redis1`, `− redis1`. */
export function downTransitionsOf(lines: readonly SentinelLogLine[], flag: 'sdown' | 'odown'): readonly string[] {
  const holding = new Map<string, Set<string>>();
  return lines.flatMap(({ by, what }) => {
    const [channel = '', master = '', to = ''] = what.split(' ');
    if (channel === '+switch-master') holding.delete(to);
    if (channel.slice(1) !== flag) return [];
    const sentinels = holding.get(master) ?? new Set<string>();
    const before = sentinels.size;
    if (channel.startsWith('+')) sentinels.add(by);
    else sentinels.delete(by);
    holding.set(master, sentinels);
    if ((before === 0) === (sentinels.size === 0)) return [];
    return [`${channel[0]} ${master}`];
  });
}
