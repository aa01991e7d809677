import { setTimeout as sleep } from 'node:timers/promises';
import { countdown } from '../base/countdown.ts';
import { toProblem } from '../base/errors.ts';
import type { EventInput } from '../base/events.ts';
import { latencyMultiplier, timeoutMultiplier } from '../base/timeout-multiplier.ts';
import { byName, type Container } from '../base/topology.ts';
import type { ContainerDetails, Discovered, EngineEvent } from '../engine/types.ts';
import { report as assess } from '../stack/assess.ts';
import { engineEventToDifference } from '../stack/container-differences.ts';
import { type DiffBaseline, eventsBetween } from '../stack/differences.ts';
import type { Snapshot, UnhealedFault } from '../stack/snapshot.ts';
import { bySystem } from '../systems/by-system.ts';
import type { MembersBySystem } from '../systems/systems.ts';
import { isAlarming, reportFingerprint } from './adaptive-polling.ts';
import { createAttribution } from './attribution.ts';
import { createDeferredCall } from './deferred-call.ts';
import { createEngineTimes } from './engine-times.ts';
import { watchEngine } from './engine-watch.ts';
import { createEventLog } from './event-log.ts';
import { focusOnCluster, restrictAccessToCluster } from './focus.ts';
import { createHeartbeat } from './heartbeat.ts';
import { createHistory } from './history.ts';
import { createMemberPollers, isContainerUp } from './members/members.ts';
import { createTunnelProblemCheck } from './members/tunnel-problem.ts';
import type { MonitorOptions } from './options.ts';
import { createPollScheduler } from './poll-scheduler.ts';
import { createPushes } from './pushes.ts';
import { createSnapshotHistory } from './recording/past.ts';
import { requestTimesOf } from './request-times.ts';
import { mergeDiscovery, withContainerStates } from './roster.ts';
import { createStore } from './store.ts';
import { createStrandedClientTracker } from './stranded.ts';
import type { Monitor } from './types.ts';
import { createUsageLog } from './usage-log.ts';

/** A poll round publishes the responses received within this time; a slow or hung member never delays it. */
const roundMs = 250;
const lateMs = 100;

export function createMonitor(options: MonitorOptions): Monitor {
  const { connect, survey, openProbe, openPushes = null, intervalMs, deadlineMs, now } = options;
  const store = createStore();
  const history = createHistory(intervalMs);
  const log = createEventLog();
  const past = createSnapshotHistory();
  const rhythm = createPollScheduler(intervalMs, (quick) => void pollRound(quick));
  const pushes = createPushes(
    openPushes,
    (pushed) => {
      if (watch === null) return;
      log.add(pushed.map(asked), now());
      if (pushed.some(isAlarming)) wake(pushed.some(({ mark }) => mark === 'elected'));
      publish([]);
    },
    now,
  );
  const cutOff = createTunnelProblemCheck(() => ({ view: watch?.view, containers }));
  const heartbeat = createHeartbeat(options.heartbeat ?? null, tell, cutOff);
  const members = createMemberPollers(openProbe, deadlineMs, now, cutOff);
  const usage = createUsageLog(now);
  const times = createEngineTimes();
  const { dated, asked } = createAttribution({
    whoDid: options.whoDid ?? (() => null),
    times,
    containers: () => containers,
    log: () => log.events,
  });
  const stranded = createStrandedClientTracker(() => ({ ...watch, discovered, snapshot: store.get()?.snapshot }), tell);
  let discovered: Discovered | null = null;
  let unhealed: readonly UnhealedFault[] = [];
  let wanted: ReadonlySet<string> | null = null;
  let previous: DiffBaseline | null = null;
  /** The fingerprint of the last published report, which excludes its metrics. */
  let shape = '';
  /** Late responses arrive in bursts when the machine is busy, so publish them together. */
  const late = createDeferredCall(() => publish([]));
  const again = createDeferredCall(() => resurvey([]));
  let cancelAging = () => {};
  let started = false;
  /** True once every member has been polled. From then on, each state change is logged as an event. */
  let settled = false;
  let surveyed = Promise.resolve();
  let surveyedShape: string | undefined;
  let surveyProblem: unknown = null;
  let watch: ReturnType<typeof watchEngine> | null = null;
  let containers: ReadonlyMap<string, Container> = new Map();

  /** Runs discovery. Runs are serialized so an older one never overwrites a newer one; container states apply at once. */
  function resurvey(events: readonly EngineEvent[]): void {
    const { details = [], view } = watch ?? {};
    const seen =
      view?.state === 'connected' && discovered !== null ? withContainerStates(discovered, details) : discovered;
    if (seen !== null && seen !== discovered) {
      setDiscovered(seen);
      if (events.some(({ name }) => containers.has(name))) wake();
      publish(events);
    }
    surveyed = surveyed.then(async () => {
      const engine = watch?.engine;
      if (engine && watch?.view.state === 'connected') {
        try {
          applyDiscovery(await survey(engine, watch.details, discovered?.topology.stack || null));
          surveyProblem = null;
        } catch (error) {
          surveyProblem = error;
        }
      }
      const { state, problem, hosts } = watch?.view ?? {};
      const shape = JSON.stringify([
        discovered?.topology,
        state,
        problem,
        hosts,
        surveyProblem && toProblem(surveyProblem),
      ]);
      if (shape === surveyedShape) return; // only unrelated containers changed
      surveyedShape = shape;
      if (events.some(({ name }) => containers.has(name))) wake();
      publish(events);
      if (events.some(({ action }) => action === 'start' || action === 'unpause')) void pollRound();
    });
  }

  function setDiscovered(found: Discovered): void {
    discovered = found;
    containers = new Map(found.topology.containers.map((container) => [container.name, container]));
  }

  /** Applies a discovery result, merged with the current container states, which may be newer. */
  function applyDiscovery(found: Discovered): void {
    setDiscovered(withContainerStates(mergeDiscovery(discovered, found), watch?.details ?? []));
    const { topology, access } = discovered ?? found;
    usage.keepOnly(new Set(topology.containers.map(({ id }) => id)));
    members.update(access);
    const own = restrictAccessToCluster(found, options.cluster);
    pushes.follow(own.access);
    heartbeat.follow(own);
    if (found.againMs !== undefined && watch !== null) again.within(found.againMs);
  }

  function snapshot(at: number): Snapshot {
    const topology = discovered?.topology;
    const view = watch?.view ?? { state: 'reconnecting' as const, version: null, since: at, problem: null };
    return {
      schema: 1,
      at,
      intervalMs,
      engine: surveyProblem === null ? view : { ...view, problem: toProblem(surveyProblem) },
      stack: topology?.stack ?? '',
      profile: topology?.profile ?? null,
      containers: (topology?.containers ?? [])
        .map((container) => ({ ...container, usage: usage.read(container, at, intervalMs * timeoutMultiplier()) }))
        .sort(byName),
      ...bySystem<MembersBySystem>((name) =>
        members.read(name, topology?.members ?? [], at, intervalMs * timeoutMultiplier(), containers),
      ),
      ...(topology?.graphs === undefined ? {} : { graphs: topology.graphs }),
      ...heartbeat.read(),
      ...stranded.read(),
      ...(unhealed.length === 0 ? {} : { unhealed }),
    };
  }

  /** Publishes the current state. `quick` marks an extra fast poll, which is published only if more than metrics changed. */
  function publish(events: readonly EngineEvent[], quick = false): void {
    if (watch === null) return; // already stopped
    const at = now();
    const taken = focusOnCluster(options.cluster, snapshot(at));
    const report = assess(taken);
    const known = log.events;
    if (settled) {
      const { events: happened, known: now } = eventsBetween(previous, report, at);
      log.add(
        happened.map((event) => dated(event, events)),
        at,
        requestTimesOf(taken),
      );
      previous = now;
      heartbeat.beatIn(report);
      rhythm.look(report);
      stranded.follow(report, taken);
    }
    scheduleAging(at);
    const before = shape;
    shape = rhythm.isFast() ? reportFingerprint(report) : '';
    if (quick && shape === before && log.events === known) return;
    if (options.keepsFigures !== false) history.record(report, at);
    if (options.keepsPast === true) past.keep(taken, report);
    store.publish({ snapshot: taken, report, events: log.events, incidents: log.incidents, history });
  }

  /** Schedules an update for the moment a silent member times out, instead of waiting for the next poll. */
  function scheduleAging(at: number): void {
    cancelAging();
    const change = started ? members.nextChange(at, intervalMs * timeoutMultiplier()) : null;
    cancelAging = change === null ? () => {} : countdown(change - at, () => publish([]));
  }

  /** Polls every member once, and publishes when all have responded or the round times out. */
  async function pollRound(quick = false): Promise<void> {
    const engine = quick ? null : watch?.engine;
    let over = false;
    if (!quick && members.isTunnelSilent()) watch?.doubt();
    const asked = members.poll(
      (name) => isContainerUp(containers.get(name)),
      () => over && late.within(lateMs),
    );
    const sampled =
      engine && watch?.view.state === 'connected'
        ? usage.sample(engine, stackContainers(), (name) => wanted?.has(name) ?? true).catch(() => {}) // the watch reports engine loss
        : null;
    const stack = discovered?.topology.stack;
    if (engine && stack) unhealed = (await options.readUnhealed?.(stack, engine.address)) ?? [];
    await Promise.race([
      Promise.all([asked, sampled]),
      sleep(roundMs * latencyMultiplier(), undefined, { ref: false }),
    ]);
    publish([], quick);
    over = true;
    await asked;
    if (settled || watch?.view.state !== 'connected' || members.isAnyUnheard()) return;
    settled = true;
    publish([]);
  }

  /** Logs every container event on arrival; inspecting alone would merge two quick exits into one. */
  function heard(event: EngineEvent): void {
    times.note([event]);
    const container = containers.get(event.name);
    if (container === undefined || !settled) return;
    // Ignore the network disconnect that accompanies a container's exit.
    if (event.action.startsWith('network-') && times.hasEnded(event)) return;
    const moment = engineEventToDifference(container, event);
    if (moment !== null) log.add([dated({ ...moment, at: event.at }, [event])], now());
  }

  function stackContainers(): readonly ContainerDetails[] {
    return (watch?.details ?? []).filter(({ container }) => containers.has(container.name));
  }

  /** Switches to fast polling, so that the next changes are timed accurately. */
  function wake(elected = false): void {
    rhythm.wake(elected);
    pushes.attend();
  }

  function tell(event: EventInput): void {
    log.add([event], now());
    if (watch !== null && isAlarming(event)) wake();
    if (watch !== null) publish([]);
  }

  function open(): NonNullable<typeof watch> {
    watch ??= watchEngine({ connect, now, changed: resurvey, heard });
    return watch;
  }

  return {
    store,
    past,
    start() {
      if (started) return;
      started = true;
      void open()
        .first.then(() => surveyed)
        .then(() => watch !== null && rhythm.start());
    },
    async refresh() {
      await open().first;
      await open().resync();
      await surveyed;
      await pollRound();
      late.now();
    },
    async prove() {
      await heartbeat.prove(store.get()?.report ?? null);
      await stranded.looked();
      publish([]);
    },
    sampleOnly(names) {
      wanted = names;
    },
    tell,
    recall(events, incidentsAmong) {
      log.recall(events, now(), incidentsAmong);
      if (watch !== null) publish([]);
    },
    async stop() {
      for (const part of [rhythm, again, stranded, late]) part.stop();
      cancelAging();
      watch?.stop();
      watch = null;
      pushes.close();
      members.close();
      await heartbeat.close();
    },
  };
}
