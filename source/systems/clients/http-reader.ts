/** Reads from a member's HTTP API through the client that polls it. */
import { withRequestTimeout } from '../../base/timeout.ts';
import type { MemberAccess } from '../../model/access.ts';
import { formatMemberWithAddress } from './connection.ts';
import { noEndpointError, toSocketError } from './failures.ts';
import { type MemberHttpClient, openMemberHttpClient } from './http.ts';
import { MemberReaders, openMemberReads, type ReadRequest } from './member-reader.ts';

export const httpReaders = new MemberReaders<MemberHttpClient>();

/** Makes one request without credentials. With TLS it opens a new connection, to see the certificate. @throws StackError */
export async function readOverHttp<Answer>(
  access: MemberAccess,
  timeoutMs: number,
  request: ReadRequest<MemberHttpClient, Answer>,
): Promise<Answer> {
  const { member, endpoint, tls } = access;
  const subject = formatMemberWithAddress(member.name, endpoint);
  if (endpoint === null) throw noEndpointError(subject);

  const reader = tls ? null : httpReaders.find(access);
  const reads = openMemberReads(reader, () => openMemberHttpClient(endpoint, tls, subject));
  try {
    return await withRequestTimeout(reads.read(request), timeoutMs, subject);
  } catch (error) {
    throw toSocketError(subject, error);
  } finally {
    reads.close();
  }
}
