/**
 * Opens a drill's ledgers. A ledger writes unique ids during the drill and reads them back afterwards, to measure
 * downtime and data loss. Its store holds the code that does so for one system.
 */
import { StackError } from '../base/errors.ts';
import type { MemberAccess } from '../model/access.ts';
import type { Ledger, LedgerOptions, MeasuredSystem } from '../model/drills/ledger.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { Platform } from '../platform/platform.ts';
import type { LedgerStore } from '../systems/contract/drills/ledger-store.ts';
import type { DrillPlan } from '../systems/contract/drills/types.ts';
import { createLedger } from './ledger.ts';
import { findBackendSystem, measuredSystems, proxyWriteSupportOf, writeSupportOf } from './measured-systems.ts';

/** Decides in which thread a ledger runs. */
export type LedgerOpener = {
  readonly openLedger: typeof openLedger;
  readonly openIndirectLedger: typeof openIndirectLedger;
};
export const localLedgerOpener: LedgerOpener = { openLedger, openIndirectLedger };

type DrillLedgerOptions = LedgerOptions & { readonly platform: Platform; readonly opener?: LedgerOpener | undefined };

/** Creates a system's ledger, using only that system's members from `access`. Does not connect yet. */
export async function openLedger(system: MeasuredSystem, options: LedgerOptions): Promise<Ledger> {
  const access = [...findReachableMembers(system, options.access)];
  const store = await openStore(system, options.run, access);
  const ledger = createLedger(store, { ...options, access });
  return { ...ledger, relocate: (current) => replaceInPlace(access, findReachableMembers(system, current)) };
}

/** Updates the members' addresses in the list itself, because a store reads that list for each new connection. */
export function replaceInPlace(access: MemberAccess[], current: readonly MemberAccess[]): void {
  for (const [index, old] of access.entries())
    access[index] = current.find(({ member }) => member.name === old.member.name) ?? old;
}

/**
 * Creates a proxy's ledger: writes go through the proxy, and are stored in and read back from the backend system.
 * Returns null if no write route through the proxy is known. @throws StackError if the proxy refuses the connection
 */
export async function openLedgerThroughProxy(
  proxy: MeasuredSystem,
  options: DrillLedgerOptions,
): Promise<Ledger | null> {
  const { platform, opener = localLedgerOpener } = options;
  const backend = findBackend(proxy, options.access);
  const direct = findReachableMembers(backend, options.access);
  const containers = await platform.list(
    options.access.filter(({ member }) => member.system === proxy).map(({ member }) => member.container),
  );
  const proxies: { platform: Platform; access: MemberAccess; details: ContainerDetails }[] = [];
  for (const access of options.access) {
    const details = containers.find(({ container }) => container.name === access.member.container);
    if (access.member.system === proxy && details !== undefined) proxies.push({ platform, access, details });
  }

  const access = (await proxyWriteSupportOf(proxy)?.connections(proxies, direct)) ?? [];
  if (access.length === 0) return null;
  return opener.openIndirectLedger(
    proxy,
    backend,
    { ...options, run: toLedgerRunId(proxy, options.run), access },
    direct,
  );
}

/** Creates a ledger that writes through `options.access`, and reads back from the `direct` members of `backend`. */
export async function openIndirectLedger(
  system: MeasuredSystem,
  backend: MeasuredSystem,
  options: LedgerOptions,
  direct: readonly MemberAccess[],
): Promise<Ledger> {
  const { run, access } = options;
  const proxyStore = await openStore(system, run, access);
  // A pooler may serve the database under an alias, so ask for its real name. A store without databases is asked for
  // its durability instead, only to prove that the route works.
  const database = await (proxyStore.database?.() ?? proxyStore.durability().then(() => undefined));
  const backendAccess = [...withDatabase(direct, database)];
  const backendStore = await openStore(system, run, backendAccess);
  const ledger = createLedger(
    // Only the writes use the proxy. Any proxy accepts them, which makes this a multi-writer store.
    { ...backendStore, system, isMultiWriter: true, isProxy: true, connect: proxyStore.connect },
    options,
  );
  const relocate = (current: readonly MemberAccess[]) =>
    replaceInPlace(backendAccess, withDatabase(findReachableMembers(backend, current), database));
  return { ...ledger, relocate, ...(database !== undefined && { database }) };
}

const findBackend = (proxy: MeasuredSystem, access: readonly MemberAccess[]): MeasuredSystem =>
  findBackendSystem(
    proxy,
    Object.groupBy(access, ({ member }) => member.system),
  );

/** Makes the PostgreSQL members' logins use `database`, if one is given. */
const withDatabase = (access: readonly MemberAccess[], database: string | undefined): readonly MemberAccess[] =>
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
  const members = withDatabase(findReachableMembers(system, access), database);
  const store = await openStore(system, run, members);
  await store.clean();
}

/** The same limit as in `assertValidRunId`. */
export const maxRunIdLength = 48;

/** Returns the run id for a ledger. A proxy gets its own, because its writes are stored alongside the direct ones. */
export const toLedgerRunId = (system: MeasuredSystem, run: string): string =>
  proxyWriteSupportOf(system) === null ? run : `${run}${system}`.slice(-maxRunIdLength);

/** Rejects an id that is not alphanumeric, because it may come from a file and is used in keys and table names. */
export function assertValidRunId(run: string): void {
  if (!/^[a-z0-9]{1,48}$/i.test(run)) throw new StackError('internal', `invalid run id "${run}"`);
}

async function openStore(system: MeasuredSystem, run: string, access: readonly MemberAccess[]): Promise<LedgerStore> {
  assertValidRunId(run);
  const createStore = await writeSupportOf(system).ledger();
  return createStore(access, run);
}

/** Returns the system's members that have an address to connect to. The others receive no writes. */
export const findReachableMembers = (
  system: MeasuredSystem,
  access: readonly MemberAccess[],
): readonly MemberAccess[] =>
  // A Patroni member is written to at its PostgreSQL, and not at its own API.
  access.filter((item) => item.member.system === system && (item.postgres ?? item).endpoint !== null);

/** Returns the proxy's ledger, or the reason why the proxy cannot be measured. The drill runs in either case. */
async function tryOpenProxyLedger(system: MeasuredSystem, options: DrillLedgerOptions): Promise<Ledger | string> {
  try {
    const ledger = await openLedgerThroughProxy(system, options);
    return ledger ?? `found no way to write to ${findBackend(system, options.access)} through it`;
  } catch (error) {
    if (error instanceof StackError) return error.message;
    throw error;
  }
}

/** Opens a ledger for each system that the drill measures. A proxy that cannot be measured is left out. */
export async function openLedgers(
  plan: DrillPlan,
  options: DrillLedgerOptions,
  onClose: (close: () => void) => void,
  onUnmeasured: (proxy: string, obstacle: string) => void,
): Promise<readonly Ledger[]> {
  const { opener = localLedgerOpener } = options;
  const ledgers: Ledger[] = [];
  for (const system of measuredSystems().filter((name) => plan.drill.expects[name] !== undefined)) {
    const isProxy = proxyWriteSupportOf(system) !== null;
    const ledger = await (isProxy ? tryOpenProxyLedger(system, options) : opener.openLedger(system, options));
    if (typeof ledger === 'string') {
      onUnmeasured(system, ledger);
      continue;
    }

    ledgers.push(ledger);
    onClose(() => ledger.close());
  }
  return ledgers;
}
