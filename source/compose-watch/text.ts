/** Words what a watch does, for the verdict's notes, the timeline and the command's output. Pure. */
import { sanitizeLine } from '../base/format.ts';
import type { WatchActivity } from '../model/compose-watch.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { ActivityChange, FailedActivity, WatchFailure } from './activity.ts';

const failureTexts: Readonly<Record<FailedActivity, (service: string) => string>> = {
  'build-failed': (service) => `the build of ${service} failed, so its container was not replaced`,
  'start-failed': (service) => `${service} was built, but its new container was not started`,
  'sync-failed': (service) => `the changed files of ${service} were not applied`,
};

const progressTexts: Partial<Record<WatchActivity, string>> = {
  synced: 'syncing',
  building: 'building',
  replacing: 'replacing',
  rebuilt: 'rebuilt',
};

/** Returns null for a change that is not worth a line. */
export function describeActivity({ service, activity, failure, restart }: ActivityChange): string | null {
  if (failure !== undefined) return failureTexts[failure.activity](service);
  if (restart !== undefined) return restart.endedAt === null ? `restarting ${service}` : null;
  const verb = progressTexts[activity];
  return verb === undefined ? null : `${verb} ${service}`;
}

export const listFailureLines = ({ error, output }: WatchFailure): readonly string[] => [
  ...error.split('\n'),
  ...output,
];

/** Clients are served as before, so this is a note, and raises no alarm. */
export function createFailureReason(failure: WatchFailure): Finding {
  const { service, activity } = failure;
  const text = sanitizeLine(failureTexts[activity](service));
  return {
    ...createReason('containers.watch-failed', 'ok', service, text),
    evidence: listFailureLines(failure).map(sanitizeLine),
    needsAttention: true,
  };
}

export const createEndReason = (cause: string): Finding => ({
  ...createReason('containers.watch-ended', 'ok', null, 'saved files no longer reach the containers'),
  evidence: cause.split('\n').map(sanitizeLine),
  needsAttention: true,
});

export const createOtherWatchReason = (pid: number): Finding =>
  createReason('containers.watched-elsewhere', 'ok', null, `another \`docker compose watch\` runs (process ${pid})`);
