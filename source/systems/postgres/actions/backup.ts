import { basename } from 'node:path';
import { checkOutputPath, resolveUserPath } from '../../../base/atomic-file.ts';
import { StackError } from '../../../base/errors.ts';
import { formatBytes, formatList, sanitizeLine } from '../../../base/format.ts';
import { joinShellWords } from '../../../base/quoting.ts';
import type { StackState } from '../../../model/view.ts';
import { withLocalClient } from '../../clients/local-client.ts';
import { backupScopeNote, type DumpOperations } from '../../contract/actions/operations.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { findMemberAccess } from '../../contract/actions/targets.ts';
import type { Action, ActionChoice, ActionContext, ActionDependencies } from '../../contract/actions/types.ts';
import { describeGaps, listDumpableDatabases } from '../backup/dump-scope.ts';
import { settingsDumpArgv } from '../backup/dump-settings.ts';
import { formatDatabaseOption } from '../backup/dump-statements.ts';
import type { DumpSummary } from '../backup/dump-summary.ts';
import { readLocalDumpScope, spawnLocalDump } from '../backup/local-dump.ts';
import { isRestorableName } from '../backup/restore-selection.ts';
import { prepareLibpqClient } from '../local-client.ts';
import type { PostgresSystem } from '../servers.ts';
import { buildDumpArgv, dumpLeaderToFile, readDumpScopeInContainer, startDumpInContainer } from './backup-dump.ts';
import { suggestBackupName } from './backup-names.ts';
import { findPostgresPrimary, isPrimaryWithoutContainer, waitForPrimary } from './primary.ts';

/** A limit is needed, because the dialog's choices do not scroll. */
const maxOfferedDatabases = 5;

/** A choice's id says whether it may replace the file, and after a colon, which database alone it backs up. */
function createChoice(replaces: boolean, database?: string): ActionChoice {
  const id = replaces ? 'replace' : 'go';
  if (database === undefined) return { id, label: replaces ? 'replace it' : 'back up' };
  const label = `${replaces ? 'replace it with' : 'back up'} only ${sanitizeLine(database)}`;
  return { id: `${id}:${encodeURIComponent(database)}`, label };
}

function parseChoice(id: string): { readonly replaces: boolean; readonly database: string | undefined } {
  const [verb, database] = id.split(':');
  return { replaces: verb === 'replace', database: database && decodeURIComponent(database) };
}

function describeDump(path: string, summary: DumpSummary, member: string, database: string | undefined): string {
  const { databases, bytes, problem } = summary;
  const all = databases.map(({ name }) => sanitizeLine(name)).filter((name) => name !== 'template1');
  const names = database === undefined ? formatList(all) : `${database} without roles`;
  const description = `${basename(path)}: ${names}, ${formatBytes(bytes)} of SQL, from ${member}`;
  return problem === null ? description : `${description}. Only psql can load it, because it ${problem}`;
}

export function backupUnavailableReason(
  { name, title, leaderRole }: PostgresSystem,
  { report }: StackState,
): string | null {
  if (report[name] == null) return `this stack has no ${title}`;
  return report[name].leader === null ? `${title} has no ${leaderRole}` : null;
}

/**
 * Returns the primary's name, and a function that dumps the whole server or only `database`. The dump program runs in
 * the primary's container, or on this machine if the primary is known only by its address.
 */
export async function selectDumpSource(
  system: PostgresSystem,
  dependencies: ActionDependencies,
  database?: string,
): ReturnType<DumpOperations['selectSource']> {
  if (database !== undefined && !isRestorableName(database)) {
    const message = `cannot back up "${sanitizeLine(database)}", because restore does not accept that name; leave out --database`;
    throw new StackError('usage.invalid-value', message);
  }

  const primary = await waitForPrimary(system, dependencies);
  if (isPrimaryWithoutContainer(system, dependencies.stackState()))
    return selectLocalDumpSource(system, dependencies, primary, database);

  const leader = await findPostgresPrimary(system, dependencies);
  const connection = database === undefined ? [] : [`--dbname=${formatDatabaseOption(database)}`];
  const argv = [...buildDumpArgv(dependencies.stackState(), leader.member, database), ...connection];
  const source = {
    system: system.name,
    dependencies,
    leader,
    database,
    start: () => startDumpInContainer(dependencies, leader, argv),
    startSettings: () => startDumpInContainer(dependencies, leader, [...settingsDumpArgv, '--dbname=postgres']),
  };
  return {
    member: leader.member,
    async write(path, options) {
      const scope = await readDumpScopeInContainer(dependencies, leader, options.signal);
      const summary = await dumpLeaderToFile({ ...source, scope, path, ...options });
      return describeDump(path, summary, leader.member, database);
    },
  };
}

function selectLocalDumpSource(
  system: PostgresSystem,
  dependencies: ActionDependencies,
  member: string,
  database: string | undefined,
): Awaited<ReturnType<DumpOperations['selectSource']>> {
  const { env } = dependencies;
  return {
    member,
    async write(path, options) {
      const access = await findMemberAccess(dependencies, system.name, member);
      const scope = await readLocalDumpScope(access, env, database);
      const summary = await withLocalClient(prepareLibpqClient, { access, env }, (setup) => {
        // Append `dbname=...`, because libpq uses the last value of a keyword (manual, "Connection Strings").
        const connectTo = (name: string) =>
          setup.args.map((connection) => `${connection} ${formatDatabaseOption(name)}`);
        const argv = buildDumpArgv(dependencies.stackState(), member, database);
        const connection =
          database === undefined ? [`--database=${scope.current}`, ...setup.args] : connectTo(database);
        const start = async () => spawnLocalDump([...argv, ...connection], setup.env);
        const startSettings = async () => spawnLocalDump([...settingsDumpArgv, ...connectTo('postgres')], setup.env);
        const source = { system: system.name, dependencies, leader: { member }, database, start, startSettings };
        return dumpLeaderToFile({ ...source, scope, path, ...options });
      });
      return describeDump(path, summary, member, database);
    },
  };
}

/**
 * Returns why a backup of all databases would be incomplete, and the databases to offer instead; null if it would be
 * whole. A container's login is normally a superuser, so that is checked only when the backup runs. @throws StackError
 */
async function findAlternatives(
  system: PostgresSystem,
  { dependencies, stackState }: ActionContext,
  leader: string,
): Promise<{ readonly gaps: string; readonly databases: readonly string[] } | null> {
  if (!isPrimaryWithoutContainer(system, stackState)) return null;
  const scope = await readLocalDumpScope(await findMemberAccess(dependencies, system.name, leader), dependencies.env);
  const gaps = describeGaps(scope);
  const databases = listDumpableDatabases(scope).filter(isRestorableName).slice(0, maxOfferedDatabases);
  return gaps === null ? null : { gaps, databases };
}

export const createBackupAction = (system: PostgresSystem): Action => ({
  id: `${system.name}.backup`,
  label: 'Back up database',
  description: `Saves all databases and roles to a file by running pg_dumpall on the ${system.leaderRole}.`,
  scope: 'cluster',
  system: system.name,
  danger: 'safe',
  acceptsMultiple: false,
  prompt: {
    label: 'File',
    hint: 'A name that ends in .gz is compressed. Ctrl+U clears the name.',
    initial: '',
    suggest: suggestBackupName,
  },
  unavailable: (_target, state) => backupUnavailableReason(system, state),
  async preview(context) {
    const { stackState, input } = context;
    if (input.trim() === '') return refusedPreview('enter a file name');

    const path = resolveUserPath(input.trim());
    const { exists, obstacle } = await checkOutputPath(path);
    if (obstacle !== null) return refusedPreview(obstacle);

    const leader = stackState.report[system.name]?.leader ?? null;
    if (leader === null) return refusedPreview(`${system.title} has no ${system.leaderRole}`);

    const { gaps = null, databases: offered = [undefined] } = (await findAlternatives(system, context, leader)) ?? {};
    if (offered.length === 0)
      return refusedPreview(
        `a backup would be incomplete: ${gaps}; \`paws-top backup FILE --database NAME\` saves one database`,
      );

    const place = isPrimaryWithoutContainer(system, stackState) ? 'this machine' : leader;
    const formatCommand = (database: string | undefined): string => {
      const argv = [...buildDumpArgv(stackState, leader, database), ...(database === undefined ? [] : [database])];
      return sanitizeLine(`${joinShellWords(argv)}   # on ${place}, into ${path}`);
    };
    const choices = offered.map((database) => ({
      ...createChoice(exists, database),
      ...(offered.length > 1 && { commands: [formatCommand(database)] }),
    }));
    return createActionPreview({
      effects: [
        ...(gaps === null
          ? []
          : [`A backup of all databases would be incomplete: ${gaps}. You can back up one database, without roles.`]),
        `The backup is read from ${leader}, which keeps serving clients without blocking them.`,
        `It is saved as ${path}.`,
        backupScopeNote,
        ...(exists ? [`${path} already exists. It is replaced once the new backup is complete.`] : []),
      ],
      commands: offered.map(formatCommand),
      choices: exists ? [cancelChoice, ...choices] : choices,
    });
  },
  async run({ dependencies, input, choice, signal, log }) {
    if (choice === cancelChoice.id) return cancelledMessage;

    const path = resolveUserPath(input.trim());
    const { replaces, database } = parseChoice(choice);
    if (!replaces && (await checkOutputPath(path)).exists) {
      throw new StackError('precondition.file-exists', `${path} now exists; no backup was saved`);
    }

    const { member, write } = await selectDumpSource(system, dependencies, database);
    log(`reading from ${member}`);
    return write(path, { signal });
  },
});
