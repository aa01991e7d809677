import type { System } from '../../../base/topology.ts';
import type { Running, Seen, Target } from '../types.ts';
import type { Operations } from './operations.ts';
import { containerRow, memberBehind } from './targets.ts';

/** Time allowed for a started member to become healthy, in ms. */
export const wellDeadlineMs = 120_000;
/** Time allowed for a system's remaining members to stabilise, in ms. */
const settledDeadlineMs = 60_000;

/** Masks the numbers in a reason, so that `out of space (…)` counts as the same reason at 15M and at 8M. */
const gist = (text: string): string => text.replace(/\d[\d.,]*/g, '…');

const gistsOf = ({ report }: Seen): ReadonlySet<string> =>
  new Set(report.verdict.reasons.map(({ text }) => gist(text)));

/** Whether the container is healthy and its member has responded after `since` (epoch ms) with only `known` problems. */
function isWell(target: Target, seen: Seen, since: number, known: ReadonlySet<string>): boolean {
  const row = containerRow(target, seen);
  if (row?.state !== 'running' || row.health === 'starting' || row.health === 'unhealthy') return false;
  const member = memberBehind(target, seen);
  if (member === null) return seen.snapshot.at >= since;
  const probed = seen.snapshot[member.system]?.find(({ name }) => name === member.name);
  if (probed?.reading.status !== 'ok' || (probed.reading.at ?? 0) < since) return false;
  return !seen.report.verdict.reasons.some(
    ({ system, member: name, text }) => system === member.system && name === member.name && !known.has(gist(text)),
  );
}

/** Waits until the target is healthy, ignoring problems that it already had in `before`. @throws StackError `timeout` */
export async function untilWell(
  { means, signal }: Running,
  target: Target,
  since: number,
  before?: Seen,
): Promise<Seen> {
  const known = before === undefined ? new Set<string>() : gistsOf(before);
  return means.until((seen) => isWell(target, seen, since, known), {
    deadlineMs: wellDeadlineMs,
    what: `${target.name} is healthy again`,
    signal,
  });
}

/** Returns the reasons that concern a system as a whole rather than one member. */
export const clusterReasons = (system: System, { report }: Seen): readonly string[] =>
  report.verdict.reasons
    .filter((reason) => reason.system === system && reason.member === undefined)
    .map(({ text }) => text);

/** Waits until the system as a whole has no problems other than those it had before. @throws StackError `timeout` */
export async function untilSettled(
  { means, signal }: Running,
  system: System,
  how: { readonly before: Seen; readonly since: number; readonly settled?: Operations['settled'] },
): Promise<Seen> {
  const { before, since, settled = () => true } = how;
  const known = new Set(clusterReasons(system, before).map(gist));
  const fulfilled = (seen: Seen): boolean =>
    seen.snapshot.at >= since &&
    clusterReasons(system, seen).every((text) => known.has(gist(text))) &&
    settled(before, seen, since);
  return means.until(fulfilled, { deadlineMs: settledDeadlineMs, what: `${system} has settled`, signal });
}
