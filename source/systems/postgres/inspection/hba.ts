/** Evaluates pg_hba.conf, PostgreSQL's access rules, for clients from whose address paws-top cannot connect. */
import { BlockList, isIP, isIPv4 } from 'node:net';
import { isLoopback } from '../../../base/members.ts';
import type { PostgresReader } from '../reader.ts';

/** A row of pg_hba_file_rules (PostgreSQL 10 and later). A rule with an error has no other values. */
export type HbaRule = {
  readonly type: string;
  readonly database: readonly string[];
  readonly user_name: readonly string[];
  readonly address: string | null;
  readonly netmask: string | null;
  readonly auth_method: string;
  readonly error: string | null;
};

/** `database` is null for physical replication. */
export type RemoteClient = {
  readonly role: string;
  readonly database: string | null;
  readonly address: string;
  /** Absent if it is unknown. */
  readonly isEncrypted?: boolean;
};

/** An SQL condition. Without these privileges, reading the rules would add an error to the server's log. */
export const mayReadHbaRulesSql = `has_table_privilege('pg_hba_file_rules', 'select')
  and has_function_privilege('pg_hba_file_rules()', 'execute')`;

/** Returns null if the file has an error, because PostgreSQL then keeps its earlier rules. @throws StackError */
export async function readHbaRules(client: PostgresReader): Promise<readonly HbaRule[] | null> {
  const rules = await (client.recall ?? client.query)<HbaRule>(
    'select type, database, user_name, address, netmask, auth_method, error from pg_hba_file_rules',
  );
  return rules.some(({ error }) => error !== null) ? null : rules;
}

/**
 * Returns why the rules reject a client, in PostgreSQL's words; null unless that is certain. The first matching rule
 * decides (PostgreSQL manual, "The pg_hba.conf File").
 */
export function findHbaRejection(rules: readonly HbaRule[], client: RemoteClient): string | null {
  // A field is `maybe` if only the server could tell whether it matches. The client gets the benefit of the doubt: such
  // a rule counts if it admits the client, but not if it rejects it.
  const decisive = rules.find((rule) => {
    const fields = matchFields(rule, client);
    return fields.every((match) => match === true || (match === 'maybe' && rule.auth_method !== 'reject'));
  });
  if (decisive !== undefined && decisive.auth_method !== 'reject') return null;

  const { role, database, address } = client;
  const from = `host "${address}", user "${role}"`;
  const connection = database === null ? `replication connection from ${from}` : `${from}, database "${database}"`;
  return decisive === undefined ? `no pg_hba.conf entry for ${connection}` : `pg_hba.conf rejects ${connection}`;
}

/**
 * Whether every rule that may admit a standby of this role asks for its password. Rules for the loopback, such as those
 * that initdb writes, count only if there are no others.
 */
export function needsReplicationPassword(rules: readonly HbaRule[], role: string): boolean {
  // The standby's address is unknown. An empty one may match any network.
  const standby = { role, database: null, address: '' };
  const admitting = rules.filter(
    (rule) => rule.auth_method !== 'reject' && !matchFields(rule, standby).includes(false),
  );
  // `isLoopback` accepts the wildcard addresses too, but in a rule they stand for every network.
  const remote = admitting.filter(
    ({ address }) => address === '0.0.0.0' || address === '::' || !isLoopback(address ?? ''),
  );
  const relevant = remote.length > 0 ? remote : admitting;
  return relevant.length > 0 && relevant.every(asksForPassword);
}

const asksForPassword = ({ auth_method }: HbaRule): boolean => /^(md5|scram-sha-256|password)$/.test(auth_method);

/** Whether every rule that may decide about a client in another container asks for its password. */
export function needsPassword(rules: readonly HbaRule[], client: RemoteClient): boolean {
  const isForLoopback = ({ address }: HbaRule): boolean => address === '127.0.0.1' || address === '::1';
  // An unknown address ('') may match any network, but another container never connects from the loopback.
  const possible = rules.filter(
    (rule) => !matchFields(rule, client).includes(false) && (client.address !== '' || !isForLoopback(rule)),
  );
  // No rule after the first certain match is ever reached.
  const firstCertain = possible.findIndex((rule) => !matchFields(rule, client).includes('maybe'));
  const deciding = firstCertain < 0 ? possible : possible.slice(0, firstCertain + 1);
  return deciding.length > 0 && deciding.every(asksForPassword);
}

/** `maybe` stands for what only the server can resolve: encryption, host names, role memberships and patterns. */
type Match = boolean | 'maybe';

/** A pattern (`/^shop`), `samerole` or `samegroup`. */
const unresolvedDatabase = /^(\/|same(role|group)$)/;
/** The members of a role (`+admins`), or a pattern (`/^app`). */
const unresolvedRole = /^[+/]/;

function matchFields(rule: HbaRule, client: RemoteClient): readonly Match[] {
  return [
    matchConnectionType(rule, client),
    matchDatabase(rule, client),
    matchNames(rule.user_name, ['all', client.role], unresolvedRole),
    matchAddress(rule, client.address),
  ];
}

function matchConnectionType({ type }: HbaRule, { isEncrypted }: RemoteClient): Match {
  if (isEncrypted !== undefined && /^host(no)?ssl$/.test(type)) return isEncrypted === (type === 'hostssl');
  if (type === 'host') return true;
  return type === 'local' ? false : 'maybe';
}

function matchDatabase(rule: HbaRule, { role, database }: RemoteClient): Match {
  if (database === null) return rule.database.includes('replication');

  const names = ['all', database];
  if (database === role) names.push('sameuser');
  return matchNames(rule.database, names, unresolvedDatabase);
}

function matchNames(listed: readonly string[], names: readonly string[], unresolved: RegExp): Match {
  if (listed.some((name) => names.includes(name))) return true;
  return listed.some((name) => unresolved.test(name)) ? 'maybe' : false;
}

/** Returns the prefix length of a netmask: 24 for `255.255.255.0`. */
function countNetmaskBits(netmask: string, family: 'ipv4' | 'ipv6'): number {
  const separator = family === 'ipv4' ? '.' : ':';
  const radix = family === 'ipv4' ? 10 : 16;
  const binaryParts = netmask.split(separator).map((part) => Number.parseInt(part || '0', radix).toString(2));
  return binaryParts.join('').replaceAll('0', '').length;
}

function matchAddress({ address: network, netmask }: HbaRule, address: string): Match {
  if (network === null || netmask === null) return network === 'all' ? true : 'maybe';
  if (isIP(address) === 0) return 'maybe';
  // The default rules name ::1, and the first test for an IPv6 address takes 14 ms.
  if (isIPv4(network) !== isIPv4(address)) return false;

  const family = isIPv4(network) ? 'ipv4' : 'ipv6';
  const subnet = new BlockList();
  subnet.addSubnet(network, countNetmaskBits(netmask, family), family);
  return subnet.check(address, family);
}
