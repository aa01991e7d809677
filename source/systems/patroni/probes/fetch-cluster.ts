import { StackError } from '../../../base/errors.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { formatMemberWithAddress } from '../../clients/connection.ts';
import { openMemberHttpClient } from '../../clients/http.ts';

const timeoutMs = 2_000;

/** Returns the body of `GET /cluster`, or null if the member does not answer. The member's probe reports that failure. */
export async function fetchClusterBody({ member, endpoint, tls }: MemberAccess): Promise<unknown> {
  if (endpoint === null) return null;
  const client = openMemberHttpClient(endpoint, tls, formatMemberWithAddress(member.name, endpoint));
  try {
    return (await withRequestTimeout(client.get('/cluster'), timeoutMs, member.name)).body;
  } catch (error) {
    // The errors of sockets have a `code`. Any other error is a bug.
    if (error instanceof StackError || (error instanceof Error && 'code' in error)) return null;
    throw error;
  } finally {
    client.close();
  }
}
