import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import { subjectOf } from '../../kit/connection.ts';
import { withinDeadline } from '../../kit/deadline.ts';
import { failure, socketFailure } from '../../kit/failures.ts';

const deadlineMs = 3_000;

/** Runs one statement on a member's Postgres over a new connection, then closes it. @throws StackError */
export async function askPostgresOnce(
  { member, postgres }: Access,
  text: string,
  values: readonly string[],
): Promise<readonly Record<string, unknown>[]> {
  const endpoint = postgres?.endpoint ?? null;
  const subject = `Postgres of ${subjectOf(member.name, endpoint)}`;
  if (postgres === null || endpoint === null) throw failure('unreachable', subject);
  const { explainPostgres, openPostgresClient } = await import('./postgres-client.ts');
  const client = openPostgresClient(endpoint, postgres);
  try {
    const answer = client.ready().then(() => client.query<Record<string, unknown>>(text, values));
    return await withinDeadline(answer, deadlineMs, subject);
  } catch (error) {
    if (error instanceof StackError) throw error;
    throw explainPostgres(error, subject) ?? socketFailure(subject, error);
  } finally {
    client.close();
  }
}
