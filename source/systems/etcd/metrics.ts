import type { MemberAccess } from '../../engine/types.ts';
import { formatMemberWithAddress } from '../kit/connection.ts';
import { createProbeError, noEndpointError, toSocketError } from '../kit/failures.ts';
import { openMemberHttpClient } from '../kit/http.ts';
import { doctorQueryTimeoutMs } from '../kit/read-failures.ts';

/** Returns about 200 kB in the Prometheus text format, which is too much for every poll. @throws StackError */
export async function readEtcdMetrics({ endpoint, member, tls }: MemberAccess): Promise<string> {
  const subject = formatMemberWithAddress(member.name, endpoint);
  if (endpoint === null) throw noEndpointError(subject);
  const client = openMemberHttpClient(endpoint, tls, subject);
  const signal = AbortSignal.timeout(doctorQueryTimeoutMs);
  try {
    const { status, text } = await client.getText('/metrics', signal);
    if (status !== 200) throw createProbeError('rejected', subject, undefined, `HTTP ${status} for /metrics`);
    return text;
  } catch (error) {
    throw signal.aborted ? createProbeError('timeout', subject, error) : toSocketError(subject, error);
  } finally {
    client.close();
  }
}
