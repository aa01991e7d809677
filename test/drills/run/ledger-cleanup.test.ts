import { expect, test, vi } from 'vitest';
import { journalLedgerCleanup } from '../../../source/drills/run/ledger-cleanup.ts';
import type { Ledger } from '../../../source/model/drills/ledger.ts';

test('the journal names the system and the database that store the test writes, also behind a proxy', async () => {
  const ledgers: Pick<Ledger, 'system' | 'database'>[] = [
    { system: 'patroni' },
    { system: 'pgbouncer', database: 'shop' },
  ];
  const recordLedgerCleanup = vi.fn();
  await journalLedgerCleanup(ledgers, 'run', { recordLedgerCleanup }, 0);

  const [direct, pooled] = recordLedgerCleanup.mock.lastCall?.[0] ?? [];
  expect(direct).not.toHaveProperty('database');
  expect(pooled).toMatchObject({ op: 'clean-ledger', system: 'patroni', database: 'shop' });
  expect(pooled.run).not.toBe(direct.run);
});
