import { expect } from 'vitest';
import { moveLeadership } from '../../source/changes/leaders/move-leadership.ts';
import type { ProfilePlan } from '../../source/commands/stack/profile-text.ts';
import type { StackState } from '../../source/model/view.ts';
import type { ProfileChangeStep } from '../../source/systems/contract/actions/scale-down.ts';
import type { ActionDependencies } from '../../source/systems/contract/actions/types.ts';
import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { fetchPatroniJson, patroniAccessList } from '../../source/systems/patroni/actions/rest.ts';
import { readSyncNodeCount } from '../../source/systems/patroni/actions/sync.ts';
import { openRedisNodes, readReplicaPriority } from '../../source/systems/redis/actions/nodes.ts';
import { runCli } from '../helpers/cli.ts';
import { startOutsideWriter } from '../helpers/outside-writer.ts';
import { docker, eventually, projectArgs, stackLabels } from '../helpers/stack.ts';
import { expectSwitchoverDowntime } from './downtime.ts';

/** Moves the Patroni leader to patroni3 and the Redis master to redis3, which only the full profile contains. */
export const moveLeadersToThirdMembers = (dependencies: ActionDependencies): Promise<unknown> =>
  moveLeadership({
    dependencies,
    staying: new Set(['etcd1', 'etcd2', 'etcd3', 'patroni3', 'redis3']),
    log: () => {},
    signal: AbortSignal.timeout(60_000),
  });

type Change = { readonly plan: ProfilePlan; readonly steps: readonly (ProfileChangeStep & { readonly ms: number })[] };

export async function changeTo(profile: string): Promise<Change> {
  const { code, stdout, stderr } = await runCli(['profile', profile, '--yes', '--json', ...projectArgs], {
    timeoutMs: 90_000,
  });
  expect({ code, stderr: code === 0 ? '' : stderr }).toEqual({ code: 0, stderr: '' });
  return JSON.parse(stdout) as Change;
}

async function planFor(profile: string): Promise<ProfilePlan> {
  const { stdout } = await runCli(['profile', profile, '--dry-run', '--json', ...projectArgs]);
  return (JSON.parse(stdout) as { plan: ProfilePlan }).plan;
}

/**
 * Collects the engine's events for the project's containers from now on, oldest first, such as `destroy redis2`. They
 * are streamed because the engine retains few events, and every health check adds three.
 */
async function collectEngineEvents() {
  const stream = await docker.getEvents({
    filters: {
      label: stackLabels,
      type: ['container'],
      event: ['create', 'start', 'stop', 'die', 'destroy', 'pause', 'restart'],
    },
  });
  const engineEvents: string[] = [];
  let rest = '';
  stream.on('data', (chunk: Buffer) => {
    const lines = (rest + chunk.toString()).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter(Boolean)) {
      const { Action, Actor } = JSON.parse(line) as { Action: string; Actor: { Attributes: Record<string, string> } };
      engineEvents.push(`${Action} ${Actor.Attributes['com.docker.compose.service']}`);
    }
  });
  return {
    /** Returns the events since the previous call. */
    take: () => engineEvents.splice(0),
    close: () => (stream as unknown as { destroy(): void }).destroy(),
  };
}

/** Returns the new leader of each Patroni switchover or failover so far, from Patroni's history. */
async function historyOf(dependencies: ActionDependencies): Promise<readonly unknown[]> {
  const access = await dependencies.access();
  const answers = await Promise.all(
    patroniAccessList(access).map((connection) =>
      fetch(`http://${connection.endpoint?.host}:${connection.endpoint?.port}/history`).then(
        (answer) => answer.json() as Promise<unknown[][]>,
        () => [],
      ),
    ),
  );
  return answers.toSorted((a, b) => b.length - a.length)[0]?.map((line) => line[4]) ?? [];
}

export async function settingsOf(dependencies: ActionDependencies) {
  const access = await dependencies.access();
  const nodes = openRedisNodes(access);
  try {
    return {
      syncNodeCount: await readSyncNodeCount(access),
      config: await fetchPatroniJson(patroniAccessList(access)[0], '/config'),
      priorities: await Promise.all(nodes.redis.map(readReplicaPriority)),
    };
  } finally {
    nodes.close();
  }
}

/** Waits until a switchover's temporary settings are gone, because Patroni reports the settings of its last loop. */
export const waitForSettledSettings = (dependencies: ActionDependencies) =>
  eventually(async () => {
    const settings = await settingsOf(dependencies);
    return settings.syncNodeCount === null ? settings : null;
  }, 15_000);

const stepsOf = ({ steps }: Pick<ProfilePlan, 'steps'>) => steps.map(({ kind, names }) => `${kind} ${names.join(' ')}`);
/** Drops the sync step, which is skipped if the future leader becomes the sync standby between planning and running. */
const unlessSync = (steps: readonly string[]): readonly string[] =>
  steps.filter((step) => !step.startsWith('patroni-sync '));
const describeChange = ({ plan, steps }: Change) =>
  `${plan.from} → ${plan.to}: ${steps.map(({ kind, names, ms }) => `${kind} ${names[0] ?? ''} ${ms} ms`).join(', ')}`;
export const isHealthyProfile = ({ report }: StackState, profile: string) =>
  report.profile === profile && report.verdict.level === 'ok';
const servicesWithAction = (engineEvents: readonly string[], action: string) =>
  engineEvents.filter((line) => line.startsWith(`${action} `)).map((line) => line.slice(action.length + 1));

/** Switches through these profiles under write load. Expects no data loss, short downtime and the planned steps. */
export async function runProfileSequence(dependencies: ActionDependencies, profiles: readonly string[]): Promise<void> {
  const before = await waitForSettledSettings(dependencies);
  const writer = await startOutsideWriter();
  const events = await collectEngineEvents();
  try {
    for (const profile of profiles) {
      const [plan, history] = [await planFor(profile), await historyOf(dependencies)];
      const master = dependencies.stackState()?.report.redis?.master;
      const begunAt = Date.now();
      const change = await changeTo(profile);
      const { report } = await dependencies.waitUntil((state) => isHealthyProfile(state, profile), {
        timeoutMs: 30_000,
        what: profile,
      });
      const engineEvents = events.take();

      expect(unlessSync(stepsOf(change))).toEqual(unlessSync(stepsOf(plan)));
      const named = (kind: ProfileChangeStep['kind']) => plan.steps.filter((step) => step.kind === kind);
      const gone = named('remove').flatMap(({ names }) => names);
      const added = named('start').flatMap(({ names }) => names);
      for (const action of ['stop', 'die', 'destroy']) expect(servicesWithAction(engineEvents, action)).toEqual(gone);
      for (const action of ['create', 'start'])
        expect(servicesWithAction(engineEvents, action).toSorted()).toEqual(added.toSorted());
      expect([...servicesWithAction(engineEvents, 'pause'), ...servicesWithAction(engineEvents, 'restart')]).toEqual(
        [],
      );
      const newLeaders = named('patroni-switchover').map(({ names }) => names[0]);
      expect((await historyOf(dependencies)).slice(history.length)).toEqual(newLeaders);
      expect(report.redis?.master).toBe(named('redis-switchover')[0]?.names[0] ?? master);

      const outage = writer.gapsSince(begunAt);
      process.stdout.write(
        `${describeChange(change)}; longest downtime: PostgreSQL ${outage.postgres} ms, Redis ${outage.redis} ms\n`,
      );
      const memory = report.containers.reduce((sum, { memoryBytes }) => sum + (memoryBytes ?? 0), 0);
      process.stdout.write(`memory of ${profile}: ${(memory / 2 ** 20).toFixed(0)} MB\n`);
      expectSwitchoverDowntime(`PostgreSQL downtime, changing to ${profile}`, outage.postgres);
      expectSwitchoverDowntime(`Redis downtime, changing to ${profile}`, outage.redis);
    }
    // The containers after a profile change must match those that `up` would create.
    const { stdout } = await runCli(['doctor', '--json', ...projectArgs], { timeoutMs: 60_000 });
    const { findings } = JSON.parse(stdout) as Diagnosis;
    expect(findings.filter(({ check }) => check === 'containers.drift')).toEqual([]);
    const { postgres, redis } = await writer.stop();
    process.stdout.write(`written: ${JSON.stringify({ postgres, redis })}\n`);
    expect([postgres.lost, redis.lost]).toEqual([0, 0]);
    expect(Math.min(postgres.acked, redis.acked)).toBeGreaterThan(100);
    const priorities = profiles.at(-1) === 'full' ? before.priorities : before.priorities.slice(0, 1);
    await eventually(async () => expect(await settingsOf(dependencies)).toEqual({ ...before, priorities }), 15_000);
  } finally {
    events.close();
    await writer.remove();
  }
}
