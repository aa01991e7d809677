import type { Clock } from '../frame/use-view.ts';

const unattendedAfterMs = 60_000;
/** Focus and SGR mouse reports (xterm's ctlseqs). tmux forwards focus reports only with `focus-events on`. */
const reports = { focusIn: '\x1b[I', focusOut: '\x1b[O', mousePrefix: '\x1b[<' };

export type AttentionTracker = {
  handleKeys(): void;
  handleReport(report: string): void;
  /** True if the terminal has lost the focus, or has had no input for a minute. */
  isUnattended(): boolean;
};

export function createAttentionTracker(clock: Pick<Clock, 'now'>): AttentionTracker {
  let lastInputAt = clock.now();
  return {
    handleKeys() {
      lastInputAt = clock.now();
    },
    handleReport(report) {
      if (report === reports.focusOut) lastInputAt = Number.NEGATIVE_INFINITY;
      else if (report === reports.focusIn || report.startsWith(reports.mousePrefix)) lastInputAt = clock.now();
    },
    isUnattended: () => clock.now() - lastInputAt >= unattendedAfterMs,
  };
}
