/** The texts of the result of `paws-top measure`, which all report formats share. */
import { plural } from '../../base/format.ts';
import type { ClientResult, ConnectionFate, ConnectionPeriod, Gap, Outage } from '../../model/drills/client.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { SystemDrillResult } from '../../model/drills/report.ts';
import { describeOwnTrouble, formatBounds } from './availability-view.ts';

export const laneNames = { writes: 'writes', reads: 'reads', open: 'open connection' } as const;

/** Describes each state of the connection that was kept open: as an `event` in the timeline, and in the report. */
export const connectionFateTexts: Readonly<Record<ConnectionFate, Readonly<{ event: string; state: string }>>> = {
  kept: { event: 'works again', state: 'working' },
  closed: { event: 'was closed', state: 'closed' },
  hanging: { event: 'gets no answer', state: 'hanging without a reset' },
  'read-only': { event: 'is on a read-only server', state: 'open on a read-only server' },
  'old-server': { event: 'still writes to the old server', state: 'still writing to the old server' },
  failing: { event: 'gets errors', state: 'open, but getting errors' },
};

/** How many periods of one kind are described; the JSON report has all. */
const maxListed = 20;

const formatTime = (ms: number): string => `${ms < 0 ? '−' : '+'}${formatDrillDuration(Math.abs(ms))}`;
const describeGap = ({ startMs, durationMs, isOngoing, minMs }: Gap & Pick<Outage, 'minMs'>): string =>
  `${formatBounds(minMs, durationMs)} from ${formatTime(startMs)}${isOngoing ? ' until the end' : ''}`;

type ClientFigures = Pick<SystemDrillResult, 'availability'> & { readonly client: ClientResult };

/** Returns `no downtime`, `downtime 2.1 s`, or the longest and the total of several outages. */
export function describeDowntime({ client: { outages, totalOutageMs }, availability }: ClientFigures): string {
  // A problem of paws-top itself, such as a stall, left `untestedMs` unobserved. Only `minOutageMs` is then certain.
  const trouble = availability?.ownTrouble;
  if (outages.length === 0) return trouble === undefined ? 'no downtime' : 'downtime unknown';

  const longestMs = outages.reduce((max, { durationMs }) => Math.max(max, durationMs), 0);
  const mayBeLonger = outages.at(-1)?.isOngoing || (trouble?.untestedMs ?? 0) > longestMs;
  const downtime = mayBeLonger
    ? `downtime at least ${formatDrillDuration(trouble?.minOutageMs ?? longestMs)}`
    : `downtime ${formatBounds(trouble?.minOutageMs, longestMs)}`;
  if (outages.length === 1) return downtime;
  return `${downtime} (the longest of ${outages.length} outages, ${formatDrillDuration(totalOutageMs)} in total)`;
}

function describeOutage(outage: Outage): string {
  const { durationMs, unavailableMs, errors, why } = outage;
  const cause = why === null ? 'no write got an error' : `${plural(errors, 'write')} failed: ${why}`;
  const lost = `no write was acknowledged for ${formatDrillDuration(unavailableMs)}, and the others were lost; `;
  return `${describeGap(outage)}; ${unavailableMs < durationMs ? lost : ''}${cause}`;
}

function describeServer({ leaderBefore, leaderAfter }: SystemDrillResult, { server }: ClientResult): string {
  const before = leaderBefore ?? 'unknown';
  if (server === 'unknown') return `cannot tell whether ${before} changed or restarted`;
  if (server !== 'changed') return `${server} (${before})`;
  if (leaderAfter === before) return `changed; it has the address ${before} before and after`;
  return `changed from ${before} to ${leaderAfter ?? 'another'}`;
}

function describeConnectionPeriod({ fate, startMs, durationMs, why }: ConnectionPeriod): string {
  const { state } = connectionFateTexts[fate];
  if (fate === 'closed') return `${state} at ${formatTime(startMs)}`;
  const reason = fate === 'failing' ? ` (${why})` : '';
  return `${state}${reason} for ${formatDrillDuration(durationMs)} from ${formatTime(startMs)}`;
}

function describeOpenConnection({ openConnection }: ClientResult): string {
  const { fate, earlier } = openConnection;
  if (fate === 'kept' && earlier.length === 0) return 'kept working';
  const last = `${describeConnectionPeriod(openConnection)}${fate === 'closed' ? '' : ' until the end'}`;
  return [...limitList(earlier.map(describeConnectionPeriod)), last].join(', then ');
}

const limitList = (texts: readonly string[]): readonly string[] =>
  texts.length <= maxListed ? texts : [...texts.slice(0, maxListed), `${texts.length - maxListed} more`];

/** Returns the findings as labels and texts. */
export function listClientFacts(result: SystemDrillResult, client: ClientResult): (readonly [string, string])[] {
  const { outages, slowPeriods, reads, nameChanges } = client;
  const longestGap = result.outageMs === null ? '' : ` (longest gap ${formatDrillDuration(result.outageMs)})`;
  const slow = slowPeriods.map(
    (period) =>
      `${describeGap({ ...period, isOngoing: false })}; the slowest write took ${formatDrillDuration(period.slowestMs)}`,
  );
  const names = nameChanges.map(
    ({ host, atMs, from, to }) => `${host} moved from ${from.join(', ')} to ${to.join(', ')} at ${formatTime(atMs)}`,
  );
  const readOutages = limitList(reads.outages.map(describeGap)).join(', ');
  const toFacts = (name: string, texts: readonly string[]) => limitList(texts).map((text) => [name, text] as const);
  const trouble = describeOwnTrouble(result);
  const lossNote = result.writes.lost ? ', counting the time of the lost writes' : '';
  const noReadOutage = result.availability?.ownTrouble?.untestedMs ? 'downtime unknown' : 'no downtime';

  return [
    ['writes', `${describeDowntime({ ...result, client })}${outages.length === 0 ? longestGap : lossNote}`],
    ...toFacts('accuracy', trouble === '' ? [] : [trouble]),
    ...toFacts('outage', outages.map(describeOutage)),
    ...toFacts('slow', slow),
    ['reads', readOutages === '' ? noReadOutage : `down for ${readOutages}`],
    ['connection', `the one that was open before: ${describeOpenConnection(client)}`],
    ['server', describeServer(result, client)],
    ...toFacts('name', names),
  ];
}

/** Returns the chart rows that follow that of the writes: the reads, and the connection that was kept open. */
export function listOtherLanes({ reads, openConnection }: ClientResult) {
  const { lane, fate, startMs } = openConnection;
  return [
    { name: laneNames.reads, lane: reads.lane },
    { name: laneNames.open, lane, closedMs: fate === 'closed' ? startMs : undefined },
  ];
}
