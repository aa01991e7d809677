import { expect, onTestFinished, test } from 'vitest';
import type { ExaminedMember } from '../../../source/systems/clients/connection.ts';
import type { InspectionContext } from '../../../source/systems/contract/diagnosis/inspection.ts';
import { readServerPrerequisites } from '../../../source/systems/postgres/inspection/prerequisites.ts';
import { postgresReaders, type SharedSession } from '../../../source/systems/postgres/reader.ts';
import { accessTo } from '../fake-server.ts';
import { startRefusingServer } from './refusing-server.ts';
import { primary, snapshotOf, standby } from './servers.ts';

/** Reads from a server without TLS whose polled session works, but which refuses every new login. */
async function readWhileLoginsFail(name: string) {
  const { port } = await startRefusingServer('53300', 'sorry, too many clients already');
  const member = { name, system: 'postgres', container: `paws-${name}-1`, aliases: [] } as const;
  const access = accessTo(port, 'postgres', { member });
  const reader = postgresReaders.create(access, 1_000);
  reader.beginPoll();
  reader.endPoll({ target: name, query: async () => [{}], countOwnQuery: () => {} } as unknown as SharedSession);
  onTestFinished(() => reader.withdraw());

  const target = { access, details: null } as ExaminedMember;
  const snapshot = snapshotOf(primary('db1'), standby('db2', 'db1'));
  const context = { snapshot, members: [target], hasKnownProblem: () => false };
  return readServerPrerequisites(target, context as unknown as InspectionContext);
}

test('a standby that refuses new logins is noticed, although its polled session works', async () => {
  await expect(readWhileLoginsFail('db2')).rejects.toMatchObject({ kind: 'rejected' });
});

test('a primary, whose logins have their own probes, is read through the polled session alone', async () => {
  expect(await readWhileLoginsFail('db1')).toMatchObject({ findings: [] });
});
