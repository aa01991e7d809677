/**
 * The client of `paws-top measure` for one route, which is the way to one database. Like an application, it writes and
 * reads on new connections, and keeps one connection open. It notes in the timeline when writes stop, resume or reach
 * another server, and reads the writes back at the end.
 */

import { StackError, toProblem } from '../../base/errors.ts';
import { formatDuration, plural } from '../../base/format.ts';
import { repeatUntil } from '../../base/wait.ts';
import { explainMissingWrites } from '../../ledger/missing-writes.ts';
import type { MeasuredRoute } from '../../ledger/routes.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { WriteAttempt } from '../../model/drills/ledger.ts';
import type { LossUnknown } from '../../model/drills/outage.ts';
import { withReservedConnections } from '../../systems/clients/connection-budget.ts';
import type { ServerIdentity, TestData } from '../../systems/contract/drills/client-route.ts';
import { ledgerRequestTimeoutMs } from '../../systems/contract/drills/ledger-store.ts';
import type { DrillRecorder } from '../observe/recorder.ts';
import { connectionFateTexts } from '../report/client-view.ts';
import { ClientWriter, noAnswerText, serverKeyOf } from './client-writer.ts';
import { type Connected, connectToWritableServer } from './connect.ts';
import { type NameChange, watchName } from './name-watch.ts';
import { followOpenConnection } from './open-connection.ts';

/**
 * A server that acknowledged writes from `firstAt` to `lastAt`, in monotonic ms. `aliveAt` is when it last identified
 * itself. `lastAt` does not prove that it still ran, because a pooler may pass a write on to the next server.
 */
export type ServerSighting = {
  readonly server: ServerIdentity;
  readonly firstAt: number;
  lastAt: number;
  aliveAt: number;
};
export type FinalRead = {
  readonly ids: ReadonlySet<string>;
  readonly server: ServerIdentity;
  readonly lossUnknown?: LossUnknown;
};

const minConnectTimeoutMs = 1_000;
const stallCheckIntervalMs = 250;
/** How long a write that was under way when new connections moved to another server may take to be acknowledged. */
const inFlightMarginMs = 250;
const readRetryIntervalMs = 500;

export type MeasuredClient = Awaited<ReturnType<typeof startClient>>;

/** @throws StackError if the route accepts no writes */
export async function startClient(route: MeasuredRoute, perSecond: number, recorder: DrillRecorder) {
  await assertOneWritableServer(route);
  const durability = await route.durability();
  const begunAt = performance.now();
  const firstConnection = await connectOrThrow(route);
  const firstLoginMs = performance.now() - begunAt;
  const connectTimeoutMs = Math.max(minConnectTimeoutMs, 3 * firstLoginMs);

  const note = (text: string, at?: number) => recorder.note(route.system, `${route.name}: ${text}`, at);
  // Writes count as stalled after three missed ones, but not in less than a second.
  const stallMs = Math.max(1_000, 3_000 / perSecond);
  const sightings = new Map<string, ServerSighting>();
  let ackedAt = performance.now();
  let ackedBy = firstConnection.server;
  let resumedAt = Number.NEGATIVE_INFINITY;
  let isDown = false;
  /** Since when paws-top has been unable to log in, as after its token has expired; null while it can. */
  let lockedOutAt: number | null = null;

  function onAck({ server, askedAt }: Connected): void {
    const now = performance.now();
    if (isDown) {
      note(`writes resumed after ${formatDrillDuration(now - ackedAt)}`);
      resumedAt = now;
    }
    isDown = false;
    ackedAt = now;
    ackedBy = server;

    const key = serverKeyOf(server);
    const sighting = sightings.get(key) ?? { server, firstAt: now, lastAt: now, aliveAt: askedAt };
    if (sightings.size > 0 && !sightings.has(key)) note(describeNewServer(server));

    sighting.lastAt = now;
    sighting.aliveAt = Math.max(sighting.aliveAt, askedAt);
    sightings.set(key, sighting);
  }

  function markDown(why: string): void {
    if (!isDown) note(`writes stopped: ${why}`, ackedAt);
    isDown = true;
  }

  const writer = new ClientWriter(route, { perSecond, connectTimeoutMs, firstLoginMs, onAck });
  const stopping = new AbortController();
  writer.log.onEnd(({ why, sentAt, isUnanswered, ownTrouble }) => {
    const isOutdated = sentAt <= ackedAt - stallMs;
    // Unanswered writes are left to `stallTimer`, which notices a silence.
    if (isOutdated || stopping.signal.aborted || isUnanswered) return;
    // `ownTrouble` marks a failure that paws-top caused itself, and that says nothing about the server.
    if (ownTrouble === undefined) {
      // If logins work again, restart the healthy period, because nothing was tested while they were rejected.
      if (lockedOutAt !== null) resumedAt = performance.now();
      lockedOutAt = null;
      if (why !== null) markDown(why);
      return;
    }

    if (lockedOutAt === null) note(`cannot test new connections, because ${ownTrouble.text}`);
    lockedOutAt ??= sentAt;
  });

  // Once the log of attempts is full, no more writes are sent, so a silence is no stall.
  const stallTimer = setInterval(() => {
    if (performance.now() - ackedAt > stallMs && !writer.log.isFull() && lockedOutAt === null) markDown(noAnswerText);
  }, stallCheckIntervalMs);

  // The first connection stays open, as in an application's pool. Its server is superseded once writes on new
  // connections are acknowledged only by another server.
  const open = followOpenConnection(firstConnection, {
    isSuperseded(server) {
      const lastAt = sightings.get(serverKeyOf(server))?.lastAt ?? Number.POSITIVE_INFINITY;
      return ackedAt - lastAt > inFlightMarginMs;
    },
    onChange: ({ fate, at }) => note(`the open connection ${connectionFateTexts[fate].event}`, at),
  });

  const nameChanges: NameChange[] = [];
  for (const host of new Set(route.hosts)) {
    void watchName(host, stopping.signal, (change) => {
      nameChanges.push(change);
      note(`${host} now resolves to ${change.to.join(', ')}`);
    });
  }

  /** If new logins are rejected, as after a token has expired, the connection that is still open must be used. */
  const needsOpenConnection = (): boolean => lockedOutAt !== null && open.states().at(-1)?.fate === 'kept';

  async function readOnce(): Promise<FinalRead> {
    const { attempts } = writer.log;
    if (!needsOpenConnection()) return readFrom(route, await findOnlyWritableServer(route, connectTimeoutMs), attempts);

    return readFrom(firstConnection.connection.asTestData(), { ...firstConnection, server: ackedBy }, attempts);
  }

  return {
    route,
    durability,
    writer,
    open,
    nameChanges,
    sightings: (): readonly ServerSighting[] => [...sightings.values()],
    /** Returns since when writes have succeeded without a failure or a stall, in monotonic ms; null if they do not now. */
    healthySince: (): number | null => (isDown ? null : resumedAt),
    lastAckAt: (): number => ackedAt,
    /** Returns for how long the server has been rejecting the login. */
    lockedOutMs: (): number => (lockedOutAt === null ? 0 : performance.now() - lockedOutAt),
    async stop(): Promise<void> {
      stopping.abort();
      clearInterval(stallTimer);
      open.stop();
      if (!needsOpenConnection()) firstConnection.connection.close();
      await writer.stop();
    },
    /** Returns null if no server is writable within `timeoutMs`, or if several are. */
    readBack: (timeoutMs: number): Promise<FinalRead | null> => retryRead(readOnce, timeoutMs, note),
    /** @throws StackError */
    clean: (): Promise<void> => (needsOpenConnection() ? firstConnection.connection.asTestData() : route).clean(),
    close: (): void => firstConnection.connection.close(),
  };
}

function describeNewServer({ name, uptimeMs }: ServerIdentity): string {
  const age = uptimeMs === null ? '' : `, which has been up for ${formatDuration(Math.max(0, uptimeMs))}`;
  return `writes now reach ${name}${age}`;
}

async function retryRead(readOnce: () => Promise<FinalRead>, timeoutMs: number, note: (text: string) => void) {
  let why = '';

  async function tryToRead(): Promise<FinalRead | null> {
    try {
      return await withReservedConnections(readOnce);
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      why = toProblem(error).message;
      return null;
    }
  }

  const read = await repeatUntil(tryToRead, (result) => result !== null, {
    intervalMs: readRetryIntervalMs,
    timeoutMs,
  });
  if (read === null) note(`cannot read the test writes back: ${why}`);
  else note(`${plural(read.ids.size, 'test write')} read back from ${read.server.name}`);
  return read;
}

async function readFrom(
  data: TestData,
  { target, server }: Connected,
  attempts: readonly WriteAttempt[],
): Promise<FinalRead> {
  const ids = await data.read(target);
  const lossUnknown = await explainMissingWrites(data, target, attempts, ids);
  return lossUnknown === null ? { ids, server } : { ids, server, lossUnknown };
}

async function assertOneWritableServer(route: MeasuredRoute): Promise<void> {
  if (route.targets.length > 1 && hasSeveralServers(await findWritableServers(route, ledgerRequestTimeoutMs))) {
    const message =
      `several servers of ${route.name} accept writes; give the address of one, or use --cluster. ` +
      'If they are independent Redis servers, leave out the others with "services: {NAME: none}" in .paws-top.yaml';
    throw new StackError('precondition.ambiguous-cluster', message);
  }
}

async function connectOrThrow(route: MeasuredRoute): Promise<Connected> {
  const result = await connectToWritableServer(route, { targets: route.targets, timeoutMs: ledgerRequestTimeoutMs });
  if (result.outcome === 'connected') return result;
  const why = result.outcome === 'failed' ? result.why : 'no writable server answers';
  throw new StackError('precondition.not-writable', `cannot write to ${route.name}: ${why}`);
}

/** Connects to every target, and returns those that are writable. Their connections are already closed. */
async function findWritableServers(route: MeasuredRoute, timeoutMs: number): Promise<readonly Connected[]> {
  const results = await Promise.all(
    route.targets.map((target) => connectToWritableServer(route, { targets: [target], timeoutMs })),
  );
  const writable = results.filter((result) => result.outcome === 'connected');
  for (const { connection } of writable) connection.close();
  return writable;
}

const hasSeveralServers = (writable: readonly Connected[]): boolean =>
  new Set(writable.map(({ server }) => serverKeyOf(server))).size > 1;

/** @throws StackError if no server is writable, or if several are, since it is then unknown whose writes survive */
async function findOnlyWritableServer(route: MeasuredRoute, timeoutMs: number): Promise<Connected> {
  const writable = await findWritableServers(route, timeoutMs);
  const [first] = writable;
  if (first === undefined) throw new StackError('rejected.not-writable', 'no server accepts writes');
  if (hasSeveralServers(writable)) throw new StackError('rejected.not-writable', 'several servers accept writes');
  return first;
}
