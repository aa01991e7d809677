/** Detects a hung server: compares successive socket tables to find ports where connections wait and none is served. */
import { debuggerPorts } from '../base/topology.ts';
import { isLoopback, type SocketRow } from './socket-table.ts';

/** A port at which connections have kept waiting. */
export type Stall = {
  readonly port: number;
  readonly count: number;
  /** An `unread` connection was accepted, and its client gave up before its request was read. */
  readonly kind: 'unaccepted' | 'unread';
  /** The container has accepted a connection at some time, so its first start is over. */
  readonly hasAccepted: boolean;
  /** Whether a debugger may have stopped the server. `possible`: another port has a client, which could be a debugger. */
  readonly debugger: 'attached' | 'possible' | 'none';
  /** The container's processes kept a CPU busy during the stall. Absent if they are on another machine. */
  readonly isSpinning?: boolean;
};

/** The connections that wait at one port, in one sample of the socket table. */
type Queue = Pick<Stall, 'port' | 'count' | 'kind'> & {
  /** The clients that the table shows. A connection that was reset keeps its place in the queue, but has no row. */
  readonly peers: ReadonlySet<string>;
};
/** A queue has stood still from `since` on. `hasMoved` says whether it moved between the last two samples. */
type WatchedQueue = Queue & { readonly since: number; readonly hasMoved: boolean };

/** How long a queue must stand still to be a stall. `unread` needs less time, because its clients have already timed out. */
export const stallMs: Readonly<Record<Stall['kind'], number>> = { unaccepted: 5_000, unread: 1_000 };

/** The peer's FIN counts as one unread byte (net/ipv4/tcp_input.c, tcp_fin). */
const hasUnreadBytes = ({ state, queued }: SocketRow): boolean => queued > (state === 'closed-by-peer' ? 1 : 0);
const collectPeers = (rows: readonly SocketRow[]): ReadonlySet<string> =>
  new Set(rows.map(({ peerAddress, peerPort }) => `${peerAddress} ${peerPort}`));

/** Lists the listening ports that have waiting connections. Queues of the kind `unaccepted` come first. */
function listQueues(rows: readonly SocketRow[]): readonly Queue[] {
  const queues: Queue[] = [];
  for (const [port, sockets] of Map.groupBy(rows, (row) => row.port)) {
    const listeners = sockets.filter(({ state }) => state === 'listening');
    if (listeners.length === 0) continue;

    const count = listeners.reduce((sum, { queued }) => sum + queued, 0);
    const unaccepted = collectPeers(sockets.filter(({ isAccepted }) => !isAccepted));
    const unread = collectPeers(sockets.filter((row) => row.state === 'closed-by-peer' && hasUnreadBytes(row)));
    if (count > 0) queues.push({ port, kind: 'unaccepted', count, peers: unaccepted });
    else if (unread.size > 0) queues.push({ port, kind: 'unread', count: unread.size, peers: unread });
  }
  return queues.sort((a, b) => stallMs[b.kind] - stallMs[a.kind]);
}

/** Whether the server accepted a connection between two samples. Length alone does not show that: a busy queue stays long. */
function hasQueueMoved(previous: Queue, current: Queue): boolean {
  if (current.count < previous.count) return true;

  const hasAnyLeft = [...previous.peers].some((peer) => !current.peers.has(peer));
  // A reset client also leaves `peers`, but stays in `count`. So an accept is proven only if the count has grown by
  // less than the number of new clients.
  const arrivals = [...current.peers].filter((peer) => !previous.peers.has(peer));
  return hasAnyLeft && current.count < previous.count + arrivals.length;
}

/** Some debuggers listen in the container, and others, such as Xdebug, connect from it to the editor. */
function findDebugger(rows: readonly SocketRow[], stalledPort: number): Stall['debugger'] {
  const listening = new Set(rows.filter(({ state }) => state === 'listening').map(({ port }) => port));
  const others = rows.filter((row) => row.state === 'established' && row.isAccepted && row.port !== stalledPort);
  const serverPorts = others.map(({ port, peerPort }) => (listening.has(port) ? port : peerPort));
  if (serverPorts.some((port) => debuggerPorts.includes(port))) return 'attached';
  const hasOutsideClient = others.some(({ port, peerAddress }) => listening.has(port) && !isLoopback(peerAddress));
  return hasOutsideClient ? 'possible' : 'none';
}

/** Follows one container's queues from sample to sample. Its public fields describe the last sample that `add` got. */
export class QueueHistory {
  stalls: readonly Stall[] = [];
  /** A queue has not been seen to move, but has not yet lasted long enough to be a stall. */
  isUndecided = false;
  /** A connection is unaccepted or has unread data, so the table may change even without a new connection. */
  hasWaiting = false;
  #queues: readonly WatchedQueue[] = [];

  /** `arrivalCount` is the number of connections that the container has received since it started, accepted or not. */
  add(rows: readonly SocketRow[], arrivalCount: number | null, now: number): void {
    this.#queues = listQueues(rows).map((queue) => this.#compare(queue, now));
    const stalled = this.#queues.filter(({ kind, since }) => now - since >= stallMs[kind]);
    this.isUndecided = this.#queues.some((queue) => !queue.hasMoved && !stalled.includes(queue));
    this.hasWaiting = rows.some(hasUnreadBytes);

    const unaccepted = this.#queues.filter(({ kind }) => kind === 'unaccepted');
    const unacceptedCount = unaccepted.reduce((sum, { count }) => sum + count, 0);
    const hasAccepted = arrivalCount === null || arrivalCount > unacceptedCount;
    this.stalls = stalled.map(({ port, count, kind }) => ({
      port,
      count,
      kind,
      hasAccepted,
      debugger: findDebugger(rows, port),
    }));
  }

  #compare(queue: Queue, now: number): WatchedQueue {
    const previous = this.#queues.find(({ port }) => port === queue.port);
    if (previous === undefined) return { ...queue, since: now, hasMoved: false };

    const hasMoved = previous.kind !== queue.kind || hasQueueMoved(previous, queue);
    return { ...queue, since: hasMoved ? now : previous.since, hasMoved };
  }
}
