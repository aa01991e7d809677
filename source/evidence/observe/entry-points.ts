import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { SystemName } from '../../base/topology.ts';
import type { EntryPointRow } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import { clustersIn } from '../../stack/clusters.ts';
import {
  type EntryPoint,
  type InspectionContext,
  type KnownError,
  notProbed,
  type ProbeOutcome,
  probeFailed,
  probeTimedOut,
} from '../../systems/contract/diagnosis/inspection.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';

/** A failed probe is repeated after this delay, because one connection can be caught by a restart or a burst. */
const retryDelayMs = 300;

type Context = Pick<InspectionContext, 'report' | 'hasKnownProblem' | 'probesClients'>;

/**
 * Connects as a new client to an entry point, a place where applications connect. The probe is skipped if polling
 * already explains why clients would fail there.
 */
export async function probeEntryPoint(system: SystemName, entry: EntryPoint, context: Context): Promise<EntryPointRow> {
  const { member, name, login, purpose } = entry;
  const skipReason = context.probesClients === false ? 'client probes are off' : reasonToSkip(system, entry, context);
  const outcome = skipReason === null ? await probeWithRetry(entry) : notProbed(skipReason);
  return { system, member, name, login, purpose, ...outcome, detail: outcome.detail && sanitizeLine(outcome.detail) };
}

function reasonToSkip(system: SystemName, entry: EntryPoint, { report, hasKnownProblem }: Context): string | null {
  const { member, backend, purpose } = entry;
  if (hasKnownProblem(system, member)) return `${member} is not healthy`;
  if (backend === undefined) return null;

  // The entry point is a proxy's, and `backend` is the system behind it. Writes need only a healthy leader there.
  const { title, leader }: System = systems[backend];
  const isServing = clustersIn(report, backend).every(({ report: cluster }) => {
    const name = leader?.(cluster) ?? null;
    const acceptsWrites = cluster.verdict === 'degraded' && name !== null && !hasKnownProblem(backend, name);
    return cluster.verdict === 'ok' || (purpose === 'writes' && acceptsWrites);
  });
  return isServing ? null : `${title} is not healthy`;
}

async function probeWithRetry({ probe }: EntryPoint): Promise<ProbeOutcome> {
  try {
    const outcome = await probe();
    if (outcome.result !== 'failed') return outcome;
  } catch (error) {
    // After a timeout, a second attempt would double the wait and add to the queue.
    if (!(error instanceof StackError) || error.kind === 'timeout') return classifyProbeError(error);
  }
  await sleep(retryDelayMs);
  return probe().catch(classifyProbeError);
}

function classifyProbeError(error: unknown): ProbeOutcome {
  if (!(error instanceof StackError)) throw error;
  const { kind, message, cause } = toProblem(error);
  if (kind === 'timeout') return probeTimedOut(cause ?? message);
  // A missing route, an untrusted certificate or our own mistake says nothing about the applications.
  return ['unreachable', 'precondition', 'internal'].includes(kind)
    ? notProbed(message)
    : probeFailed(cause ?? message);
}

const defaultFix = 'Read the log of the member for the cause of this error: paws-top logs';

/** Returns a reason for each failed entry point of one system. A member is down if no entry point for writes works. */
export function entryPointReasons(rows: readonly EntryPointRow[], knownErrors: readonly KnownError[]): Finding[] {
  return rows
    .filter(({ result }) => result === 'failed')
    .map(({ system, member, name, login, purpose, detail, hasTimedOut }) => {
      const canWrite = rows.some((row) => row.member === member && row.purpose === 'writes' && row.result === 'ok');
      const knownError = knownErrors.find(({ pattern }) =>
        pattern === 'timeout' ? hasTimedOut : pattern.test(detail ?? ''),
      );
      const blocksWrites = purpose === 'writes' && !canWrite && !knownError?.mayBeIntended;
      const level = blocksWrites ? 'down' : 'degraded';
      const where = [name, login].filter((part) => part !== null).join(', ');
      const text = `${member} (${where}): ${knownError?.cause ?? 'a new client fails'}: ${detail}`;
      const reason = createReason(`${system}.entry-point-failed`, level, member, sanitizeLine(text));
      const fix = knownError?.fix ?? `${defaultFix} ${member}`;
      return { ...reason, fix: typeof fix === 'string' ? fix : fix(sanitizeLine(detail ?? '')) };
    });
}

/** Lists the logins from the project file that lead to no entry point, so that a wrong address does not go unnoticed. */
export function describeUnprobedLogins(
  { logins, access }: Pick<InspectionContext, 'logins' | 'access'>,
  rows: readonly EntryPointRow[],
): readonly string[] {
  const messages: string[] = [];
  for (const { role, database, hosts } of logins) {
    const login = `${role}@${database}`;
    const reached = access.filter(({ member }) => hosts.some((host) => findMemberByAddress([member], host) !== null));
    const isProbed = rows.some(
      (row) => row.login === login && reached.some(({ member }) => member.system === row.system),
    );
    if (!isProbed) messages.push(`the login ${login}: no entry point was found at ${hosts.join(', ')}`);
  }
  return messages;
}
