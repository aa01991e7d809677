import { StackError } from '../../base/errors.ts';
import { plain } from '../../base/format.ts';
import type { DoctorFacts } from '../../doctor/facts-types.ts';
import { masker } from '../../engine/compose/masker.ts';
import { outputOf } from '../../engine/demux.ts';
import type { ContainerDetails, Engine, LogRange } from '../../engine/types.ts';
import type { PatroniRow, RedisRow } from '../../stack/report.ts';
import type { Unread } from './facts-unread.ts';
import type { MemberLog } from './sessions.ts';

/** Of a Redis replica that copies its master again and again each time takes some thirty. */
const linesEach = 120;
/** Asked only of those who ail, and then all depends on it: the engine may take its time beside one that starts again and again. */
const linesDeadlineMs = 6_000;
const mostBytes = 256 * 1024;
/** A container in a loop runs between two ends; the pause between them grows to a minute (moby restartmanager). */
const loopsWithinMs = 120_000;
/** Whoever has run for longer has started well, to the engine too: it begins again with the shortest pause (same file). */
const startedWellMs = 10_000;

/** Whether it starts again and again: between two starts now, or started anew a moment ago, and not for the first time. */
export function isLooping(
  { state, restarts, startedAt }: Pick<ContainerDetails['container'], 'state' | 'restarts' | 'startedAt'>,
  now: number,
): boolean {
  if (state === 'restarting') return true;
  if (state !== 'running' || startedAt === null) return false;
  return now - startedAt < (restarts >= 3 ? loopsWithinMs : restarts === 2 ? startedWellMs : 0);
}

/** Whether it ended by itself with an error; 137 and 143 are how it ends when somebody ends it. */
const hasDied = ({ state, exitCode }: Pick<ContainerDetails['container'], 'state' | 'exitCode'>): boolean =>
  state === 'dead' || (state === 'exited' && ![0, 137, 143, null].includes(exitCode));

/** What those containers said last that restart in a loop, or died; without the secrets they are given. */
export async function readLastLines(
  engine: Engine,
  details: readonly ContainerDetails[],
  now: number,
  unread: Unread,
): Promise<DoctorFacts['lastLines']> {
  return linesOf(
    engine,
    details.filter(({ container }) => isLooping(container, now) || hasDied(container)),
    unread,
  );
}

/** A replica that runs and does not stream says why, each time that it tries. */
export function readUnstreamed(
  engine: Engine,
  { seen, containers }: Pick<DoctorFacts, 'seen' | 'containers'>,
  unread: Unread,
): Promise<DoctorFacts['lastLines']> {
  const names = new Set([...unstreamed(seen), ...unlinked(seen)].map(({ container }) => container));
  return linesOf(
    engine,
    containers.filter(({ container }) => names.has(container.name)),
    unread,
  );
}

/** Patroni's replicas that answer and have no stream from their leader. */
export const unstreamed = (seen: DoctorFacts['seen']): readonly PatroniRow[] =>
  (seen?.report.patroni?.members ?? []).filter(
    ({ name, role, state, reading }) =>
      reading === 'ok' && name !== seen?.report.patroni?.leader && role !== null && state !== 'streaming',
  );

/** Redis replicas without a link to their master, and nodes that are silent: one that cannot copy answers nobody. */
export const unlinked = (seen: DoctorFacts['seen']): readonly RedisRow[] =>
  (seen?.report.redis?.members ?? []).filter(({ name, reading, role, link }) =>
    reading === 'ok'
      ? role === 'slave' && link === 'down'
      : reading === 'failed' && name !== seen?.report.redis?.master,
  );

async function linesOf(
  engine: Engine,
  containers: readonly ContainerDetails[],
  unread: Unread,
): Promise<DoctorFacts['lastLines']> {
  const read = await Promise.all(
    containers.map(async (each) => {
      const { name } = each.container;
      const lines = await unread.attempt(`The last lines of ${name}`, () => tail(engine, each), linesDeadlineMs);
      return [name, lines] as const;
    }),
  );
  return Object.fromEntries(read);
}

/** A part of a container's log, or the beginning of that. @throws StackError */
export async function logText({ engine, id }: MemberLog, range: LogRange): Promise<string> {
  const { stream, framed } = await engine.logs(id, range, AbortSignal.timeout(linesDeadlineMs));
  return (framed ? outputOf(stream, mostBytes) : textOf(stream)).catch((cause: unknown) => {
    throw new StackError('closed', 'its log broke off', { cause });
  });
}

async function tail(engine: Engine, details: ContainerDetails): Promise<readonly string[]> {
  const text = await logText({ engine, id: details.container.id }, { tail: linesEach });
  const mask = masker(details.env);
  return text
    .split(/\r?\n/)
    .map((line) => mask(plain(line.replace(/^\d{4}-\d\d-\d\dT[\d:.]+Z /, ''))))
    .filter((line) => line.trim() !== '');
}

async function textOf(stream: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stream) {
    chunks.push(chunk);
    length += chunk.length;
    if (length >= mostBytes) break;
  }
  return Buffer.concat(chunks).subarray(0, mostBytes).toString();
}
