import { arrayOrEmpty, isUnknownRecord, numberOrZero, recordOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import { createProbeError } from '../../clients/failures.ts';
import type { EtcdAlarm, EtcdPeer, EtcdProbeResult } from '../types.ts';

/** How often the member list is refreshed. It rarely changes, so it is not requested on every poll. */
export const memberListRefreshMs = 5000;

/** The member list is optional, so its request ends at 80 % of the poll's timeout rather than failing the poll. */
export function memberListTimeoutMs(pollTimeoutMs: number, pollStartedAt: number): number {
  const elapsedMs = performance.now() - pollStartedAt;
  return Math.max(10, 0.8 * pollTimeoutMs - elapsedMs);
}

/** Parses Maintenance.Status from gRPC or from JSON, which omits zero values. 64-bit integers arrive as decimal strings. */
export function parseEtcdStatus(body: unknown, subject = 'etcd'): EtcdProbeResult {
  const status = recordOrEmpty(body);
  const memberId = stringOrEmpty(recordOrEmpty(status.header).member_id);
  if (!/^\d+$/.test(memberId)) throw createProbeError('garbage', subject, undefined, 'the status has no member ID');

  const clusterId = stringOrEmpty(recordOrEmpty(status.header).cluster_id);
  const leader = stringOrEmpty(status.leader);
  return {
    memberId: hexId(memberId),
    ...(/^\d+$/.test(clusterId) && { clusterId: hexId(clusterId) }),
    leaderId: /^[1-9]\d*$/.test(leader) ? hexId(leader) : null,
    term: numberOrZero(status.raftTerm),
    raftIndex: numberOrZero(status.raftIndex),
    appliedIndex: numberOrZero(status.raftAppliedIndex) || null,
    dbBytes: numberOrZero(status.dbSize),
    dbInUseBytes: numberOrZero(status.dbSizeInUse) || null,
    learner: status.isLearner === true,
    version: stringOrEmpty(status.version),
    alarms: parseAlarms(arrayOrEmpty(status.errors).map(stringOrEmpty)),
    roster: null,
  };
}

/**
 * Parses alarms such as `memberID:N alarm:NOSPACE ` from the errors in a status (etcd v3rpc/maintenance.go, Status). They
 * use protobuf's text format, which omits an ID of 0 and varies its spacing (protobuf-go, internal/encoding/text/encode.go).
 */
function parseAlarms(errors: readonly string[]): readonly EtcdAlarm[] {
  const alarms: EtcdAlarm[] = [];
  for (const text of errors) {
    const [, memberId = '0', alarm] = /^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/.exec(text.trim()) ?? [];
    if (alarm !== undefined) alarms.push({ memberId: hexId(memberId), alarm });
  }
  return alarms;
}

export function parseEtcdMemberList(body: unknown): readonly EtcdPeer[] {
  return arrayOrEmpty(recordOrEmpty(body).members)
    .filter(isUnknownRecord)
    .map((member) => ({
      memberId: hexId(stringOrEmpty(member.ID)),
      name: stringOrEmpty(member.name),
      learner: member.isLearner === true,
      clientUrls: arrayOrEmpty(member.clientURLs).map(stringOrEmpty),
      peerUrls: arrayOrEmpty(member.peerURLs).map(stringOrEmpty),
    }));
}

const hexId = (decimal: string): string => BigInt(decimal).toString(16);
