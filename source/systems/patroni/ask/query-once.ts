import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import { subjectOf } from '../../kit/connection.ts';
import { withMemberTimeout } from '../../kit/deadline.ts';
import { failure, socketFailure } from '../../kit/failures.ts';

const timeoutMs = 3_000;

/** Runs one statement on a member's Postgres over a new connection, then closes it. @throws StackError */
export async function queryPostgresOnce(
  { member, postgres }: Access,
  text: string,
  values: readonly string[],
): Promise<readonly Record<string, unknown>[]> {
  const endpoint = postgres?.endpoint ?? null;
  const subject = `Postgres of ${subjectOf(member.name, endpoint)}`;
  if (postgres === null || endpoint === null) throw failure('unreachable', subject);
  const { classifyPostgresError, openPostgresClient } = await import('./postgres-client.ts');
  const client = openPostgresClient(endpoint, postgres);
  try {
    const answer = client.ready().then(() => client.query<Record<string, unknown>>(text, values));
    return await withMemberTimeout(answer, timeoutMs, subject);
  } catch (error) {
    if (error instanceof StackError) throw error;
    throw classifyPostgresError(error, subject) ?? socketFailure(subject, error);
  } finally {
    client.close();
  }
}
