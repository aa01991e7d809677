import type { StackError } from '../../../base/errors.ts';
import type { EtcdAlarm, EtcdPeer, EtcdProbeResult } from '../../../base/usage.ts';
import { failure, missingPasswordError } from '../../kit/failures.ts';
import { fieldsOf, isFields, listOf, numberOf, textOf } from '../../kit/fields.ts';

/** Refresh interval of the member list, which rarely changes. A learner rejects the request. */
export const memberListIntervalMs = 5000;

/** Parses Maintenance.Status from gRPC or from JSON, which omits zero values. 64-bit integers arrive as decimal strings. */
export function parseStatus(body: unknown, subject = 'etcd'): EtcdProbeResult {
  const status = fieldsOf(body);
  const memberId = textOf(fieldsOf(status.header).member_id);
  if (!/^\d+$/.test(memberId)) throw failure('garbage', subject, undefined, 'the status has no member ID');
  const leader = textOf(status.leader);
  return {
    memberId: hexId(memberId),
    leaderId: /^[1-9]\d*$/.test(leader) ? hexId(leader) : null,
    term: numberOf(status.raftTerm),
    raftIndex: numberOf(status.raftIndex),
    appliedIndex: numberOf(status.raftAppliedIndex) || null,
    dbBytes: numberOf(status.dbSize),
    dbInUseBytes: numberOf(status.dbSizeInUse) || null,
    learner: status.isLearner === true,
    version: textOf(status.version),
    alarms: alarmsOf(listOf(status.errors).map(textOf)),
    roster: null,
  };
}

/**
 * Status errors hold every alarm of the cluster as `memberID:N alarm:NOSPACE ` (etcd v3rpc/maintenance.go, Status). That is
 * protobuf's text format, which omits an id of 0 and varies its spaces on purpose (protobuf-go, internal/encoding/text/encode.go).
 */
function alarmsOf(errors: readonly string[]): readonly EtcdAlarm[] {
  return errors.flatMap((text) => {
    const [, memberId = '0', alarm] = /^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/.exec(text.trim()) ?? [];
    return alarm === undefined ? [] : [{ memberId: hexId(memberId), alarm }];
  });
}

/** Parses Cluster.MemberList from gRPC or JSON. */
export function parseEtcdMemberList(body: unknown): readonly EtcdPeer[] {
  return listOf(fieldsOf(body).members)
    .filter(isFields)
    .map((member) => ({
      memberId: hexId(textOf(member.ID)),
      name: textOf(member.name),
      learner: member.isLearner === true,
      clientUrls: listOf(member.clientURLs).map(textOf),
      peerUrls: listOf(member.peerURLs).map(textOf),
    }));
}

/** Returns the gateway's error text, which is in `error` up to etcd 3.5 and in `message` in later versions. */
export const gatewayErrorText = (body: unknown): string =>
  textOf(fieldsOf(body).error) || textOf(fieldsOf(body).message);

export function toGatewayError(body: unknown, subject: string): StackError {
  const text = gatewayErrorText(body);
  return /user name is empty/.test(text)
    ? missingPasswordError(subject)
    : failure('rejected', subject, undefined, text);
}

const hexId = (decimal: string): string => BigInt(decimal).toString(16);
