/** Writes the sentences that tell the user what a restore will change, before it is confirmed. */
import { basename } from 'node:path';
import { formatFullList, plural, sanitizeLine } from '../../../base/format.ts';
import { parseGlobalStatementNames } from '../backup/dump-statements.ts';
import type { ScannedDump } from '../backup/restore-file.ts';
import type { RestoreSelection } from '../backup/restore-selection.ts';
import type { RestoreServerInfo } from '../backup/restore-server.ts';

/** `dump` is the file, `selection` what is restored from it, and `info` the server as it is now. */
type Restore = Readonly<{ dump: ScannedDump; selection: RestoreSelection; info: RestoreServerInfo }>;

/** Returns one sentence that lists the names between `start` and `end`, or no sentence if there are no names. */
const sentenceIfAny = (start: string, names: readonly string[], end = ''): readonly string[] =>
  names.length === 0 ? [] : [`${start}${formatFullList(names.map(sanitizeLine))}${end}.`];

const without = (names: readonly string[], others: readonly string[]): readonly string[] =>
  names.filter((name) => !others.includes(name));

/** Lists the databases to show as restored. `template1` is shown only if the user has asked for it by name. */
export const listRestoredNames = ({ databases, isWholeCluster }: RestoreSelection): readonly string[] =>
  databases.map(({ name }) => sanitizeLine(name)).filter((name) => !isWholeCluster || name !== 'template1');

/** Lists the objects in databases that are replaced, formatted like `sub1 in shop`. */
export const listInReplacedDatabases = (
  objects: RestoreServerInfo['subscriptions'],
  selection: RestoreSelection,
): string[] =>
  objects
    .filter(({ database }) => selection.databases.some(({ name }) => name === database))
    .map(({ name, database }) => sanitizeLine(`${name} in ${database}`));

export function describeRestore(restore: Restore, member: string, project: string): readonly string[] {
  const { dump, selection, info } = restore;
  const names = listRestoredNames(selection);
  const created = without(names, info.databases);
  const file = basename(dump.path);
  // The file records its project percent-encoded.
  const otherProjects = dump.project === null ? [] : without([dump.project], [encodeURIComponent(project)]);
  return [
    ...sentenceIfAny('This backup was made in another project: ', otherProjects),
    ...sentenceIfAny(
      `Databases on ${member} that are replaced with those in ${file}: `,
      without(names, created),
      '. Their clients are disconnected',
    ),
    ...sentenceIfAny(`Databases on ${member} that are created from ${file}: `, created),
    ...describeSingleDatabase(restore),
    ...sentenceIfAny('Databases that stay unchanged: ', without(info.databases, [...names, 'template1'])),
    // Only the restore of a pg_dump file has an `heir`. Such a file defines no roles, so they get a bare CREATE ROLE.
    ...sentenceIfAny(
      selection.heir === null ? 'Roles that are added: ' : 'Roles that are added, without a login: ',
      without(selection.roles, info.roles),
    ),
    ...sentenceIfAny('Roles that become superusers: ', listNewSuperusers(restore)),
    ...sentenceIfAny(
      'Subscriptions that are dropped: ',
      listInReplacedDatabases(info.subscriptions, selection),
      '. Their slots stay on the publishers and retain WAL; subscriptions in the file are restored but left disabled',
    ),
    ...sentenceIfAny(
      'Logical replication slots that are dropped: ',
      listInReplacedDatabases(info.logicalSlots, selection),
      '. Their consumers must be synchronised again',
    ),
    ...describeUnreverted(restore),
  ];
}

/** Lists the roles that the restore makes superusers. pg_dumpall writes SUPERUSER right after WITH (pg_dumpall.c, dumpRoles). */
function listNewSuperusers({ selection, info }: Restore): readonly string[] {
  const superusers = selection.globals
    .filter((text) => / WITH SUPERUSER\b/.test(text))
    .flatMap((text) => parseGlobalStatementNames('alterRole', text));
  // Only the restore of a whole cluster changes existing roles, and never `ownRoles`: superusers and replication roles.
  return without(superusers, selection.isWholeCluster ? info.ownRoles : info.roles);
}

/**
 * Describes the restore of a pg_dump file, which may lack tables or rows. `heir.role` owns the database, and gets the
 * objects whose owners do not exist on this server.
 */
function describeSingleDatabase({ dump, selection: { databases, format, heir }, info }: Restore): readonly string[] {
  const [database] = databases;
  if (heir === null || database === undefined) return [];

  const { tables, hasRows, owners } = database.contents;
  const rows = hasRows ? '' : ', without rows';
  const newOwner = `will belong to ${sanitizeLine(heir.role)}`;
  const otherOwners = without(owners, [heir.role, 'pg_database_owner', ...heir.missingOwners]);
  // A paws-top backup restores the owner and privileges. With another file, the current owner may lose access.
  const mayLoseAccess = dump.backedUpDatabase === null && !info.ownRoles.includes(heir.role);
  const remedy =
    format === 'archive'
      ? 'convert the file with pg_restore --no-owner --file=FILE'
      : 'create the file again with pg_dump --no-owner';
  return [
    `The database will have only what is in the file: ${plural(tables, 'table')}${rows}.`,
    ...sentenceIfAny('Owners that do not exist here: ', heir.missingOwners, `. Their objects ${newOwner}`),
    ...sentenceIfAny(
      `${sanitizeLine(heir.role)} owns the database, but may be denied access to the objects of `,
      mayLoseAccess ? otherOwners : [],
      `. To make it their owner, ${remedy}`,
    ),
    ...(owners.length === 0 ? [`The file names no owners, so its objects ${newOwner}.`] : []),
  ];
}

/** Lists what keeps its current state, although the user may expect a restore to put it back. */
function describeUnreverted({ selection, info }: Restore): readonly string[] {
  // `keeps` says which properties a restored database takes over from the one that it replaces.
  const kept = selection.databases
    .filter(({ name, keeps }) => keeps !== 'nothing' && name !== 'template1')
    .map(({ name, keeps }) => {
      const properties = keeps === 'access' ? 'owner and privileges' : 'owner, privileges and settings';
      return `Not reverted: the ${properties} of the database ${sanitizeLine(name)} itself.`;
    });
  const elsewhere = "the server's configuration, and all data outside PostgreSQL, such as that of Redis";
  if (!selection.isWholeCluster) return [...kept, `Not reverted: existing roles, ${elsewhere}.`];

  function listMissingFromFile(kind: 'grantRole' | 'setRole', pairs: RestoreServerInfo['memberships']): typeof pairs {
    const dumped = new Set(selection.globals.map((text) => parseGlobalStatementNames(kind, text).join()));
    return pairs.filter((pair) => !dumped.has(pair.join()));
  }

  const roles = without(info.roles, selection.roles).filter((role) => !role.startsWith('pg_'));
  const memberships = listMissingFromFile('grantRole', info.memberships).map(
    ([role, member]) => `${member} in ${role}`,
  );
  const settings = listMissingFromFile('setRole', info.roleSettings).map(([role, name]) => `${name} of ${role}`);
  return [
    ...sentenceIfAny('Not reverted: roles that are not in the file: ', roles),
    ...sentenceIfAny('Not reverted: memberships that are not in the file: ', memberships),
    ...sentenceIfAny('Not reverted: role settings that are not in the file: ', settings),
    ...kept,
    `Not reverted: the passwords of existing roles, ${elsewhere}.`,
  ];
}
