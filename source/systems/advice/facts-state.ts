/** Helps the doctor's checks to read their input, `DoctorFacts`. */
import { clip } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ProbedMember, ProbeResults } from '../../model/by-system.ts';
import type { Finding, FindingCode } from '../../model/finding.ts';
import { createFinding } from '../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../contract/diagnosis/doctor-facts.ts';
import { type CrashCause, findCrashCause } from './restart-causes.ts';
import type { CopySource } from './risky-fixes/risky-fix.ts';

/** Returns the latest probe results of a system's members, by name. Unresponsive and absent members are skipped. */
export function listProbeResults<S extends SystemName>(
  { stackState }: Pick<DoctorFacts, 'stackState'>,
  system: S,
): readonly { readonly member: string; readonly status: ProbeResults[S] }[] {
  const members = (stackState?.snapshot[system] ?? []) as readonly ProbedMember<ProbeResults[S]>[];
  const results: { member: string; status: ProbeResults[S] }[] = [];
  for (const { name, reading } of members) {
    const hasResponded = reading.status === 'ok' || reading.status === 'stale';
    if (hasResponded && reading.value !== null) results.push({ member: name, status: reading.value });
  }
  return results;
}

/** Counts a system's members, including unresponsive ones. Uses the doctor's or the monitor's count, whichever is higher. */
export function countSystemMembers(facts: Pick<DoctorFacts, 'stackState' | SystemName>, system: SystemName): number {
  return Math.max(facts[system].length, facts.stackState?.snapshot[system]?.length ?? 0);
}

/** Returns a problem if the replica's last log lines match a known cause of broken replication. */
export function diagnoseReplicationFromLog(
  code: FindingCode,
  { name, container }: { readonly name: string; readonly container: string | null },
  summary: string,
  {
    lastLogLines,
    causes,
    source,
  }: Pick<DoctorFacts, 'lastLogLines'> & Partial<CopySource> & { readonly causes: readonly CrashCause[] },
): readonly Finding[] {
  const match = findCrashCause(lastLogLines[container ?? ''] ?? [], causes, source);
  if (match === null) return [];
  const { cause, line } = match;
  const finding = createFinding(code, 'bad', name, `${summary}: ${cause}`, `log: ${clip(line.trim(), 200)}`, match);
  return [{ ...finding, quotesLog: true }];
}
