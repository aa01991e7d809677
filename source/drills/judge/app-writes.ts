/** Judges the writes made through an application: none may be lost, duplicated or missed by a later read. */
import { formatCount } from '../../base/format.ts';
import type { AppDrillResult, DrillReason } from '../../model/drills/report.ts';
import { attachedTexts } from './attached.ts';
import { type Doubt, doubtIf } from './judgement.ts';
import { reasonIf } from './reasons.ts';

export function findAppWriteFailures({ app, writes }: AppDrillResult): readonly DrillReason[] {
  if (!writes?.readBack) return [];

  const { lost, duplicated, staleReads, reads } = writes.readBack;
  const lostText = `lost ${formatCount(lost)} of ${formatCount(writes.acked)} acknowledged writes`;
  const duplicatedText = `stored ${formatCount(duplicated)} of ${formatCount(writes.attempted)} writes more than once`;
  const staleText = `missed an acknowledged write in ${formatCount(staleReads)} of ${formatCount(reads)} reads; if it may store writes later, set --app-read-within or read.within to more than the downtime`;

  return [
    ...reasonIf((lost ?? 0) > 0, 'drill.app-data-loss', `${app} ${lostText}`),
    ...reasonIf((duplicated ?? 0) > 0, 'drill.app-duplicates', `${app} ${duplicatedText}`),
    ...reasonIf(staleReads > 0, 'drill.app-stale-reads', `${app} ${staleText}`),
  ];
}

type Unproven = NonNullable<AppDrillResult['unproven']>;

/** Why it is not proven that an application works. Each `problem` follows the application's name. */
const unprovenTexts: Readonly<Record<Unproven, Omit<Doubt, 'code'>>> = {
  unaffected: {
    problem: 'kept answering while the database was down',
    remedy: 'check a URL that fails when it cannot write there, or use --app-write with --app-read',
  },
  'not-read-back': {
    problem: 'acknowledged writes although it had lost its database, and they were not read back',
    remedy: 'add --app-read',
  },
  redirected: {
    problem: 'redirects to a page that also answered while the database was down',
    remedy: 'check a URL that uses the database',
  },
  'undone-early': {
    problem: 'was not seen to do its work before the fault was undone',
    remedy: 'hold the fault for longer',
  },
  attached: attachedTexts,
};

export function findAppWriteDoubts(result: AppDrillResult): readonly Doubt[] {
  const { app, unproven } = result;
  const unread = findUnreadWrites(result);
  if (unproven === undefined) return unread;
  const { problem, remedy } = unprovenTexts[unproven];
  return [{ code: 'drill.app-unproven', problem: `${app} ${problem}`, remedy }, ...unread];
}

function findUnreadWrites({ app, writes }: AppDrillResult): readonly Doubt[] {
  if (!writes?.readBack) return [];
  const { unread, whyUnread } = writes.readBack;
  const problem = `${app}: ${formatCount(unread)} of ${formatCount(writes.attempted)} writes were not read back (${whyUnread})`;
  return doubtIf(unread > 0, 'drill.app-loss-unknown', problem, 'its read must answer at the end of the run');
}
