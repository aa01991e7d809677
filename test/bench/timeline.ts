/**
 * Runs twenty varied drills, each in its own process, and compares the output of `events --follow --json` with the
 * records of the engine, etcd, Patroni and the Sentinels. No event may be missing or duplicated. Uses the stack in
 * PAWS_PROJECT and takes about 15 minutes. `node test/bench/timeline.ts [DRILL…]`
 */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StackEvent } from '../../source/base/events.ts';
import { runCli } from '../helpers/cli.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { containerOf, docker, project, projectArgs, status } from '../helpers/stack.ts';
import {
  downTransitionsOf,
  isLeaderKeyDeleted,
  keyChanges,
  leadersOf,
  listenToEngine,
  revisionAt,
  sentinelLines,
  switchesOf,
  timelinesOf,
} from './timeline-truth.ts';

const defaultDrills = [
  'patroni-leader-kill',
  'redis-master-kill',
  'etcd-leader-kill',
  'patroni-switchover',
  'redis-switchover',
  'etcd-move-leader',
  'sentinel-kill',
  'redis-failover',
  'patroni-leader-stop',
  'etcd-follower-kill',
  'redis-master-pause',
  'patroni-postgres-crash',
  'patroni-standby-kill',
  'redis-master-partition',
  'patroni-failover',
  'patroni-leader-pause',
  'slow-network',
  'etcd-quorum-loss',
  'patroni-replica-kill',
  'cascade',
];

type Line = Pick<StackEvent, 'source' | 'by' | 'subject' | 'level' | 'code' | 'text' | 'fact'> & {
  at: string;
  seenAt: string;
  past?: true;
};

const drills = process.argv.length > 2 ? process.argv.slice(2) : defaultDrills;
const before = (await status()).report;
const ports = (await (await containerOf('etcd1')).inspect()).NetworkSettings.Ports['2379/tcp'];
const url = `http://127.0.0.1:${ports?.[0]?.HostPort}`;

const listening = spawn(process.execPath, [cli, 'events', '--follow', '--json', ...projectArgs], {
  env: plainEnvironment(),
  stdio: ['ignore', 'pipe', 'inherit'],
});
let text = '';
listening.stdout.on('data', (chunk: Buffer) => {
  text += chunk.toString();
});
const lines = (): Line[] =>
  text
    .split('\n')
    .filter((line) => line.includes('"text"') && line.endsWith('}'))
    .map((line) => JSON.parse(line))
    .filter((line) => line.incident === undefined && line.past !== true);
while (lines().length === 0) await sleep(200);
await sleep(2_000); // wait until the watches are established

const engine = await listenToEngine(docker, project);
const since = Date.now();
const from = await revisionAt(url);
for (const [index, drill] of drills.entries()) {
  const { code, stdout, ms } = await runCli(['drill', drill, '--yes', '--json', ...projectArgs], {
    timeoutMs: 240_000,
  });
  const why = /"why": ?"([^"]*)"/.exec(stdout)?.[1] ?? '';
  process.stdout.write(
    `${index + 1}/${drills.length} ${drill}: exit ${code}, ${(ms / 1_000).toFixed(0)} s ${code === 0 ? '' : why}\n`,
  );
  for (let waited = 0; waited < 60 && (await status()).report.verdict.level !== 'ok'; waited += 1) await sleep(1_000);
}
await sleep(4_000);
const to = await revisionAt(url);
const changes = await keyChanges(url, from, to);
const ips = new Map<string, string>();
const sentinels: { name: string; id: string }[] = [];
for (const service of ['redis1', 'redis2', 'redis3', 'sentinel1', 'sentinel2', 'sentinel3']) {
  const container = await containerOf(service);
  const { NetworkSettings } = await container.inspect();
  for (const { IPAddress } of Object.values(NetworkSettings.Networks)) ips.set(IPAddress, service);
  if (service.startsWith('sentinel')) sentinels.push({ name: service, id: container.id });
}
const sentinelLog = await sentinelLines(docker, sentinels, since, (ip) => ips.get(ip) ?? ip);
engine.end();
if (listening.exitCode !== null) throw new Error('events --follow exited early; see its output above');
listening.kill('SIGINT');

const events = lines().filter(({ seenAt }) => Date.parse(seenAt) >= since);
if (process.env.PAWS_BENCH_OUT !== undefined) {
  writeFileSync(
    process.env.PAWS_BENCH_OUT,
    JSON.stringify({ events, engine: engine.facts, changes, sentinelLog }, null, 1),
  );
}

/** Lists a topic's successive values. Skips null, which polls report for an unreachable member, and the return from it. */
function topicValues(
  topic: string,
  first: string | null | undefined,
  gone: (line: Line) => boolean = () => false,
): readonly string[] {
  let last = first ?? null;
  let away = false;
  return events.flatMap((line) => {
    if (gone(line)) {
      last = null;
      away = false;
      return ['gone'];
    }
    if (line.fact?.topic !== topic) return [];
    const { value } = line.fact;
    if (value === null) away = true;
    else {
      const back = away && value === last;
      away = false;
      last = value;
      return back ? [] : [value];
    }
    return [];
  });
}
const flagged = (flag: string) =>
  events.flatMap(({ fact }) =>
    fact?.topic.startsWith(`sentinel.${flag}.`)
      ? [`${fact.value === 'yes' ? '+' : '-'} ${fact.topic.split('.').at(-1)}`]
      : [],
  );
const containerEvents = events.flatMap(({ code, subject, fact }) => {
  const change = /^container\.(.*)/.exec(code)?.[1] ?? '';
  // The fact of an exit is `exited 137`.
  if (['killed', 'stopped', 'failed'].includes(change)) return [`${subject} ended ${fact?.value?.split(' ')[1]}`];
  if (change === 'recreated') return [`${subject} started`];
  return ['started', 'paused', 'resumed', 'healthy', 'unhealthy'].includes(change) ? [`${subject} ${change}`] : [];
});

/** Groups by container, because the order across containers is up to the engine. */
const bySubject = (entries: readonly string[]) =>
  entries.toSorted((a, b) => (a.split(' ')[0] ?? '').localeCompare(b.split(' ')[0] ?? ''));
const firstLeader = before.patroni?.leader ?? null;
const rows: readonly [what: string, expected: readonly string[], seen: readonly string[]][] = [
  ['containers (engine)', bySubject(engine.facts.map(({ what }) => what)), bySubject(containerEvents)],
  [
    'leader key (etcd revisions)',
    leadersOf(changes, firstLeader),
    topicValues('patroni.leader', firstLeader, isLeaderKeyDeleted),
  ],
  [
    'timelines (Patroni history)',
    timelinesOf(changes, before.patroni?.timeline ?? 0),
    events.flatMap(({ text }) => /timeline \d+ ?→ ?(\d+)/.exec(text)?.[1] ?? []),
  ],
  ['masters (+switch-master)', switchesOf(sentinelLog), topicValues('redis.master', before.redis?.master)],
  [
    's_down of the master',
    downTransitionsOf(sentinelLog, 'sdown').filter((transition) => transition.startsWith('+')),
    flagged('sdown').filter((transition) => transition.startsWith('+')),
  ],
  [
    'o_down of the master',
    downTransitionsOf(sentinelLog, 'odown').filter((transition) => transition.startsWith('+')),
    flagged('odown').filter((transition) => transition.startsWith('+')),
  ],
];

let wrong = 0;
process.stdout.write(`\n${'what'.padEnd(30)} expected  seen  lost  doubled\n`);
for (const [what, expected, seen] of rows) {
  const { lost, doubled } = diffSequences(expected, seen);
  wrong += lost.length + doubled.length;
  process.stdout.write(
    `${what.padEnd(30)} ${String(expected.length).padStart(8)} ${String(seen.length).padStart(5)} ${String(lost.length).padStart(5)} ${String(doubled.length).padStart(8)}\n`,
  );
  if (lost.length + doubled.length > 0)
    process.stdout.write(`  lost: ${lost.join(', ') || '-'}\n  doubled: ${doubled.join(', ') || '-'}\n`);
}
process.stdout.write(`\n${events.length} events in ${Math.round((Date.now() - since) / 1_000)} s\n`);
process.exit(wrong === 0 ? 0 : 1);

/** Diffs the two sequences by their longest common subsequence, and returns the lost and the duplicated entries. */
function diffSequences(expected: readonly string[], seen: readonly string[]) {
  const width = seen.length + 1;
  const longest = new Uint16Array((expected.length + 1) * width);
  for (let i = expected.length - 1; i >= 0; i -= 1) {
    for (let j = seen.length - 1; j >= 0; j -= 1) {
      longest[i * width + j] =
        expected[i] === seen[j]
          ? 1 + (longest[(i + 1) * width + j + 1] ?? 0)
          : Math.max(longest[(i + 1) * width + j] ?? 0, longest[i * width + j + 1] ?? 0);
    }
  }
  const lost: string[] = [];
  const doubled: string[] = [];
  let [i, j] = [0, 0];
  while (i < expected.length || j < seen.length) {
    if (i < expected.length && j < seen.length && expected[i] === seen[j]) [i, j] = [i + 1, j + 1];
    else if (j >= seen.length || (longest[(i + 1) * width + j] ?? 0) >= (longest[i * width + j + 1] ?? 0))
      lost.push(expected[i++] ?? '');
    else doubled.push(seen[j++] ?? '');
  }
  return { lost, doubled };
}
