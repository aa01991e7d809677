import { StackError } from '../base/errors.ts';
import type { Running } from '../systems/kit/types.ts';
import { operated } from './operated.ts';

/** Long enough for containers to start, a leader election, replicas to stream, and Sentinel's 30 s TILT mode to end. */
const okDeadlineMs = 180_000;

/** Waits for an ok verdict on a snapshot taken after `since` (epoch ms). @throws StackError `timeout`, with the reason */
export async function untilAllWell({ means, signal }: Running, since: number): Promise<void> {
  const dazed = (await operated()).flatMap(({ asleep }) => asleep?.dazed ?? []);
  const patience = { deadlineMs: okDeadlineMs, what: 'everything is ok', signal };
  try {
    await means.until(
      ({ snapshot, report }) =>
        snapshot.at >= since && report.verdict.level === 'ok' && !dazed.some((is) => is(report)),
      patience,
    );
  } catch (error) {
    const reason = means.seen()?.report.verdict.reasons[0]?.text;
    if (!(error instanceof StackError) || error.kind !== 'timeout' || reason === undefined) throw error;
    throw new StackError('timeout', `${error.message}: ${reason}`, { cause: error });
  }
}
