import type { DrillMonitor, DrillReport } from '../../systems/kit/drills/types.ts';
import { joinSentences } from '../judge.ts';

const noTimeoutMs = 2 ** 31 - 1;

/**
 * Behind an orchestrator, every test write passes through its API server and a node's agent. If one of them fails, the
 * gap in the writes is not the database's, so only data loss and a failed heal still decide the verdict.
 */
export function watchForLostConnection(monitor: DrillMonitor): {
  discount(report: DrillReport): DrillReport;
  stop(): void;
} {
  const stopping = new AbortController();
  let wasLost = false;
  monitor
    .until(
      ({ snapshot: { engine } }) =>
        engine.orchestrator !== undefined &&
        (engine.state !== 'connected' || engine.orchestrator.unreachableHosts.length > 0),
      noTimeoutMs,
      stopping.signal,
    )
    .then(
      (state) => {
        wasLost = state !== null;
      },
      () => {}, // stopped
    );
  return {
    discount(report) {
      if (!wasLost || report.verdict === 'not-run') return report;
      const isDecided =
        report.verdict === 'failed' && (!report.healed || report.systems.some(({ writes }) => writes.lost));
      const why = joinSentences([
        report.why,
        'The times are unreliable, because the connection to the API server or a node was lost during the drill',
      ]);
      return {
        ...report,
        why,
        verdict: isDecided ? 'failed' : 'inconclusive',
        codes: [...(report.codes ?? []), 'drill.connection-lost'],
      };
    },
    stop: () => stopping.abort(),
  };
}
