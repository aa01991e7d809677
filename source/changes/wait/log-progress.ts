/** Tells a slow start from one that is stuck, by the same signs in the log as for an application's ports. */
import { fallbackOnStackError } from '../../base/errors.ts';
import { readLogSigns } from '../../evidence/classify/lifecycle.ts';
import { problemsOf } from '../../model/finding.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { readLogLines, type TimedLine } from '../../platform/log-lines.ts';
import { findContainer } from '../../stack/causes/place.ts';
import { hasRecentProgress } from '../../stack/services/ports.ts';
import type { Patience } from '../../systems/contract/actions/patience.ts';
import { defaultWaitTimeoutMs, pollMembers, type Session } from '../session.ts';

/** Enough for a minute in which several clients are turned away each second. */
const lineCount = 600;
/**
 * What PostgreSQL logs for each client that comes too early, such as our polls and a health check (postmaster.c,
 * ProcessStartupPacket). Those lines would look like a start that fails again and again.
 */
const earlyClientPattern =
  /FATAL: +(?:the database system is (?:starting up|not yet|in recovery)|(?:role|database) ".*" does not exist)|DETAIL: +Consistent recovery state/;

/** `lines` are the last ones of a container's run, and `now` is by the engine's clock. Pure. */
export function logShowsProgress(lines: readonly TimedLine[], now: number): boolean {
  const own = lines.filter(({ text }) => !earlyClientPattern.test(text));
  return hasRecentProgress(readLogSigns(own, { startedAt: 0, now, argv: [], redact: () => '' }));
}

/** Only the containers that are not ready count, because one that works may log new lines for ever. @throws StackError */
async function isAnyProgressing(session: Session): Promise<boolean> {
  const { platform } = session.engine;
  const state = await pollMembers(session);
  if (state === null) return false;

  const named = problemsOf(state.report.verdict).flatMap((problem) =>
    (problem.members ?? [problem.member]).map(
      (member) => member && findContainer({ ...problem, member }, state.snapshot)?.id,
    ),
  );
  const isAwaited = ({ container: { id, project, state, health } }: ContainerDetails): boolean =>
    project === session.project && state === 'running' && (health === 'starting' || named.includes(id));
  const { ms: skewMs } = await platform.skew();
  for (const { container, lastStartAt = 0 } of (await platform.list(session.project)).filter(isAwaited)) {
    const range = { tail: lineCount, since: (lastStartAt / 1_000).toFixed(0) };
    const lines = await readLogLines({ platform, id: container.id }, range).catch(fallbackOnStackError([]));
    if (logShowsProgress(lines, Date.now() + skewMs)) return true;
  }
  return false;
}

export const createPatience = (session: Session): Patience => ({
  limitMs: session.waitTimeoutMs ?? defaultWaitTimeoutMs,
  showsProgress: () => isAnyProgressing(session).catch(fallbackOnStackError(false)),
});
