import { StackError } from '../../../base/errors.ts';
import type { LossUnknown } from '../../../model/drills/outage.ts';
import type { ClientConnection } from '../../contract/drills/client-route.ts';
import type { PostgresClient } from '../client.ts';

export type TestWriter = Pick<ClientConnection, 'write' | 'probe' | 'warmUp'>;

/** Where one run keeps its test writes: in large objects, or in a table of the user. */
export type TestWriteStorage = {
  /** Examines the server before the first write. */
  prepare(client: PostgresClient): Promise<void>;
  openWriter(client: PostgresClient): TestWriter;
  list(client: PostgresClient): Promise<readonly string[]>;
  explainMissing(client: PostgresClient, isOldestMissing: boolean): Promise<LossUnknown | null>;
  remove(client: PostgresClient): Promise<void>;
};

/** Commits a write, which waits until all earlier commits are as durable as the server's settings guarantee. */
export async function confirmWrite({ probe }: Pick<TestWriter, 'probe'>, failureText: string): Promise<void> {
  const result = await probe();
  if (result.outcome !== 'acked') throw new StackError('rejected.test-write', `${failureText}: ${result.why}`);
}
