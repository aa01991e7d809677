/**
 * Polls one member. The second half of the file checks paws-top's own tunnel to the member, because a member must not
 * be reported as down when only our way to it has failed.
 */
import { type Problem, toProblem } from '../../base/errors.ts';
import { isBug, reportIfBug } from '../../base/internal-errors.ts';
import type { LastProbeResult } from '../../base/reading.ts';
import { failIfHung } from '../../base/timeout.ts';
import { type Container, isTunnel } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import { tunnelFailedCode } from '../../model/presence.ts';
import { type PlatformConnectionStatus, platformTitleOf, unreachableHostsOf } from '../../model/snapshot.ts';
import { listTunnelsOf } from '../../platform/platform.ts';
import type { PollHints, Probe } from '../../systems/clients/connection.ts';

/** Polls one member, and remembers its last successful response and its last failure. */
export type Poller<T> = {
  /** Polls now and resolves to true. If a poll is already in progress, does nothing and resolves to false. */
  poll(hints?: PollHints): Promise<boolean>;
  readonly history: LastProbeResult<T>;
  /** Resolves when the poll in progress ends; null if there is none. */
  readonly pendingPoll: Promise<void> | null;
  /** Closes the connection but keeps the last results. */
  close(): void;
};

const emptyHistory = { value: null, at: null, tookMs: null, problem: null };

const tunnelDownCode = 'unreachable.tunnel-down';
/** A tunnel is slow just after it recovers, so up to this many timeouts are blamed on it instead of the member. */
const maxExcusedTimeouts = 3;

/**
 * @param open opens the probe on first use, and again after it has failed to open
 * @param before the member's results from a previous connection
 * @param tunnelProblem returns the problem if our own tunnel is down, in which case a failure is not the member's
 */
export function createPoller<T>(
  open: () => Promise<Probe<T>>,
  now: () => number,
  before: LastProbeResult<T> = emptyHistory,
  tunnelProblem: (hasTimedOut?: boolean) => Problem | null = () => null,
): Poller<T> {
  let history = before;
  let probe: Probe<T> | null = null;
  let pendingPoll: Promise<void> | null = null;
  let isClosed = false;
  let excusedTimeouts = 0;

  async function runProbe(hints?: PollHints): Promise<void> {
    const startedAt = now();
    try {
      probe ??= await openUnlessHung(open);
      if (isClosed) return probe.close();
      const roundTrips: number[] = [];
      const polling = probe.query({ ...hints, onRoundTrip: (ms) => roundTrips.push(ms) });
      const value = await failIfHung(polling, 'the poll');
      history = { value, at: now(), tookMs: now() - startedAt, problem: null };
      // Take the shortest round trip, because the first request on a connection also waits for its login.
      if (roundTrips.length > 0) history = { ...history, roundTripMs: Math.round(Math.min(...roundTrips)) };
    } catch (error) {
      reportIfBug('poll a member', error);
      const observed = toProblem(error, now() - startedAt);
      const problem = tunnelProblem(observed.kind === 'timeout') ?? observed;
      const mayBeTunnel = problem.kind === 'timeout' && history.problem?.code === tunnelDownCode;
      if (mayBeTunnel && excusedTimeouts < maxExcusedTimeouts) excusedTimeouts += 1;
      else history = { ...history, problem };
      // After a bug or a hang, the probe's own state is in doubt, so the next poll opens another.
      if (isBug(error) || problem.code === 'timeout.hung') closeProbe();
    }
  }

  function closeProbe(): void {
    const closing = probe;
    probe = null;
    closing?.close();
  }

  return {
    get history() {
      // Store the problem: the tunnel may recover before the next poll, and its failure is not the member's fault.
      const problem = tunnelProblem();
      if (problem !== null) {
        history = { ...history, problem };
        excusedTimeouts = 0;
      }
      return history;
    },
    get pendingPoll() {
      return pendingPoll;
    },
    async poll(hints) {
      if (pendingPoll !== null || isClosed) return false;
      // Do not connect to a closed tunnel's port: another process may be using it by now.
      // This counts as a poll, and `history` gives the tunnel's problem as its result.
      if (tunnelProblem() !== null) return true;

      pendingPoll = runProbe(hints);
      try {
        await pendingPoll;
      } finally {
        pendingPoll = null;
      }
      return true;
    },
    close() {
      isClosed = true;
      probe?.close();
    },
  };
}

async function openUnlessHung<T>(open: () => Promise<Probe<T>>): Promise<Probe<T>> {
  const opening = open();
  try {
    return await failIfHung(opening, 'the poll');
  } catch (error) {
    opening.then((late) => late.close()).catch(() => {}); // a failure to open is thrown below
    throw error;
  }
}

/** Returns a problem if our own tunnel to a member is down, so that its errors are not blamed on the member; else null. */
export type TunnelProblemCheck = (access: MemberAccess, hasTimedOut?: boolean) => Problem | null;

type GetState = () => {
  readonly view: PlatformConnectionStatus | undefined;
  readonly containers: ReadonlyMap<string, Container>;
};

/** Returns a problem if this member's tunnel has failed or is slow, although the platform itself answers. */
function findOwnTunnelProblem(access: MemberAccess, hasTimedOut: boolean): Problem | null {
  const failures = listTunnelsOf(access).map((tunnel) => tunnel.failure ?? (hasTimedOut ? tunnel.findDelay() : null));
  const message = failures.find((failure) => failure !== null);
  return message === undefined
    ? null
    : { kind: 'unreachable', code: tunnelFailedCode, message, cause: null, tookMs: null };
}

/**
 * A tunnel is down if the engine, or the member's host or node, does not answer, or if the tunnel itself has failed.
 */
export const createTunnelProblemCheck =
  (getState: GetState): TunnelProblemCheck =>
  (access, hasTimedOut = false) => {
    const { endpoint, member } = access;
    if (!isTunnel(endpoint?.via)) return findOwnTunnelProblem(access, hasTimedOut);

    const { view, containers } = getState();
    const hostName = containers.get(member.container)?.host ?? '';
    const host = view?.hosts?.find((candidate) => candidate.name === hostName);
    const isNodeLost = unreachableHostsOf(view).includes(hostName);
    const isPlatformReachable = view?.state === 'connected' && host?.problem == null && !isNodeLost;
    if (isPlatformReachable) return findOwnTunnelProblem(access, hasTimedOut);

    const platform = platformTitleOf(view, 'its container engine');
    const hostTitle = host === undefined ? platform : `host ${hostName}`;
    const subject = isNodeLost ? `node ${hostName}` : hostTitle;
    const message = `${subject} did not answer`;
    return { kind: 'unreachable', code: tunnelDownCode, message, cause: null, tookMs: null };
  };
