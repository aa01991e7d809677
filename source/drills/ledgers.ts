import { StackError } from '../base/errors.ts';
import type { Engine, MemberAccess } from '../engine/types.ts';
import type { LedgerStore } from '../systems/kit/drills/ledger-store.ts';
import type { Ledger, LedgerOptions, MeasuredSystem } from '../systems/kit/drills/types.ts';
import { createLedger } from './ledger.ts';
import { backendSystemOf, proxyWriteSupportOf, writeSupportOf } from './measured-systems.ts';

/** Creates a system's ledger, using only that system's members from `access`. Does not connect yet. */
export async function openLedger(system: MeasuredSystem, options: LedgerOptions): Promise<Ledger> {
  const access = reachableMembersOf(system, options.access);
  return createLedger(await openStore(system, options.run, access), { ...options, access });
}

/**
 * Creates a proxy's ledger: writes go through the proxy, and are stored in and read back from the backend system.
 * Returns null if no write route through the proxy is known. @throws StackError if the proxy refuses the connection
 */
export async function openLedgerThroughProxy(
  proxy: MeasuredSystem,
  options: LedgerOptions & { readonly engine: Engine },
): Promise<Ledger | null> {
  const { engine } = options;
  const direct = reachableMembersOf(backendSystemOf(proxy), options.access);
  const containers = await engine.list();
  const proxies = options.access.flatMap((access) => {
    const details = containers.find(({ container }) => container.name === access.member.container);
    return access.member.system !== proxy || details === undefined ? [] : [{ engine, access, details }];
  });
  const access = (await proxyWriteSupportOf(proxy)?.connections(proxies, direct)) ?? [];
  if (access.length === 0) return null;
  const run = ledgerRunIdOf(proxy, options.run);
  const proxyStore = await openStore(proxy, run, access);
  const database = await proxyStore.database?.();
  const backendStore = await openStore(proxy, run, inDatabase(direct, database));
  const ledger = createLedger(
    { ...backendStore, system: proxy, isMultiWriter: true, isProxy: true, connect: proxyStore.connect },
    { ...options, access },
  );
  return database === undefined ? ledger : { ...ledger, database };
}

const inDatabase = (access: readonly MemberAccess[], database: string | undefined): readonly MemberAccess[] =>
  access.map((item) =>
    database === undefined || item.postgres === null ? item : { ...item, postgres: { ...item.postgres, database } },
  );

/** Removes a run's test data without a ledger, such as after a crash of paws-top. Idempotent. @throws StackError */
export async function deleteTestWrites(
  system: MeasuredSystem,
  run: string,
  access: readonly MemberAccess[],
  database?: string,
): Promise<void> {
  await (await openStore(system, run, inDatabase(reachableMembersOf(system, access), database))).clean();
}

/** Returns the run id for a ledger. A proxy gets its own, because its writes are stored alongside the direct ones. */
export const ledgerRunIdOf = (system: MeasuredSystem, run: string): string =>
  proxyWriteSupportOf(system) === null ? run : `${run}${system}`.slice(-48);

async function openStore(system: MeasuredSystem, run: string, access: readonly MemberAccess[]): Promise<LedgerStore> {
  // The run id may come from a file, and becomes part of keys and table names.
  if (!/^[a-z0-9]{1,48}$/i.test(run)) throw new StackError('internal', `invalid run id "${run}"`);
  return (await writeSupportOf(system).ledger())(access, run);
}

/** Returns the system's members that have an address to connect to. The others receive no writes. */
const reachableMembersOf = (system: MeasuredSystem, access: readonly MemberAccess[]): readonly MemberAccess[] =>
  access.filter((item) => item.member.system === system && (item.postgres ?? item).endpoint !== null);

/** Returns the proxy's ledger, or the reason why the proxy cannot be measured. The drill runs in either case. */
export async function tryOpenProxyLedger(
  ...[system, options]: Parameters<typeof openLedgerThroughProxy>
): Promise<Ledger | string> {
  try {
    return (
      (await openLedgerThroughProxy(system, options)) ??
      `found no way to write to ${backendSystemOf(system)} through it`
    );
  } catch (error) {
    if (error instanceof StackError) return error.message;
    throw error;
  }
}
