import { basename } from 'node:path';
import { checkOutputPath, resolveUserPath } from '../../../base/atomic-file.ts';
import { StackError } from '../../../base/errors.ts';
import { formatBytes, formatList, sanitizeLine } from '../../../base/format.ts';
import { quoteForShell } from '../../../base/shell.ts';
import type { StackState } from '../../../model/view.ts';
import { withLocalClient } from '../../clients/local-client.ts';
import { backupScopeNote, type DumpOperations } from '../../contract/actions/operations.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { findMemberAccess } from '../../contract/actions/targets.ts';
import type { Action, ActionChoice, ActionDependencies } from '../../contract/actions/types.ts';
import { settingsDumpArgv } from '../backup/dump-settings.ts';
import type { DumpSummary } from '../backup/dump-summary.ts';
import { type LocalDumpPlan, planLocalDump, spawnLocalDump } from '../backup/local-dump.ts';
import { prepareLibpqClient } from '../local-client.ts';
import type { PostgresSystem } from '../servers.ts';
import { buildDumpArgv, dumpLeaderToFile, startDumpInContainer } from './backup-dump.ts';
import { findPostgresPrimary, isPrimaryListed, waitForPrimary } from './primary.ts';

const replaceChoice: ActionChoice = { id: 'replace', label: 'replace it' };

function describeDump(path: string, { databases, bytes }: DumpSummary, member: string): string {
  const names = databases.map(({ name }) => sanitizeLine(name)).filter((name) => name !== 'template1');
  return `${basename(path)}: ${formatList(names)}, ${formatBytes(bytes)} of SQL, from ${member}`;
}

export function backupUnavailableReason(
  { name, title, leaderRole }: PostgresSystem,
  { report }: StackState,
): string | null {
  if (report[name] == null) return `this stack has no ${title}`;
  return report[name].leader === null ? `${title} has no ${leaderRole}` : null;
}

/**
 * Returns the primary's name, and a function that dumps it. pg_dumpall runs in the primary's container or, if the
 * primary is only "listed" by its address, on this machine.
 */
export async function selectDumpSource(
  system: PostgresSystem,
  dependencies: ActionDependencies,
): ReturnType<DumpOperations['selectSource']> {
  const primary = await waitForPrimary(system, dependencies);
  if (isPrimaryListed(system, dependencies.stackState())) return selectLocalDumpSource(system, dependencies, primary);

  const leader = await findPostgresPrimary(system, dependencies);
  const source = {
    system: system.name,
    dependencies,
    leader,
    start: () => startDumpInContainer(dependencies, leader, buildDumpArgv(dependencies.stackState(), leader.member)),
    startSettings: () => startDumpInContainer(dependencies, leader, [...settingsDumpArgv, '--dbname=postgres']),
  };
  return {
    member: leader.member,
    async write(path, options) {
      const summary = await dumpLeaderToFile({ ...source, path, ...options });
      return describeDump(path, summary, leader.member);
    },
  };
}

function selectLocalDumpSource(
  system: PostgresSystem,
  dependencies: ActionDependencies,
  member: string,
): Awaited<ReturnType<DumpOperations['selectSource']>> {
  const { env } = dependencies;
  return {
    member,
    async write(path, options) {
      const access = await findMemberAccess(dependencies, system.name, member);
      const plan = await planLocalDump(access, env);
      const summary = await withLocalClient(prepareLibpqClient, { access, env }, (setup) => {
        const argv = buildDumpArgv(dependencies.stackState(), member);
        const start = async () => spawnLocalDump([...argv, ...plan.args, ...setup.args], setup.env);
        // Of a repeated keyword, libpq takes the last value (manual, "Connection Strings").
        const inPostgres = setup.args.map((connection) => `${connection} dbname=postgres`);
        const startSettings = async () => spawnLocalDump([...settingsDumpArgv, ...inPostgres], setup.env);
        const source = { system: system.name, dependencies, leader: { member }, start, startSettings };
        return dumpLeaderToFile({ ...source, path, ...options });
      });
      return [describeDump(path, summary, member), ...describeOmissions(plan)].join('. ');
    },
  };
}

const describeOmissions = ({ omissions }: LocalDumpPlan): readonly string[] =>
  omissions.length === 0 ? [] : [`Left out, because this role lacks the privileges: ${omissions.join('; ')}.`];

export const createBackupAction = (system: PostgresSystem): Action => ({
  id: `${system.name}.backup`,
  label: 'Back up database',
  description: `Saves all databases and roles to a file by running pg_dumpall on the ${system.leaderRole}.`,
  scope: 'cluster',
  system: system.name,
  danger: 'safe',
  acceptsMultiple: false,
  prompt: { label: 'File', hint: 'backup.sql, or backup.sql.gz to compress it', initial: '' },
  unavailable: (_target, state) => backupUnavailableReason(system, state),
  async preview({ stackState, input, dependencies }) {
    if (input.trim() === '') return refusedPreview('enter a file name');

    const path = resolveUserPath(input.trim());
    const { exists, obstacle } = await checkOutputPath(path);
    if (obstacle !== null) return refusedPreview(obstacle);

    const leader = stackState.report[system.name]?.leader ?? null;
    if (leader === null) return refusedPreview(`${system.title} has no ${system.leaderRole}`);

    let localPlan: LocalDumpPlan | null = null;
    if (isPrimaryListed(system, stackState)) {
      const access = await findMemberAccess(dependencies, system.name, leader);
      localPlan = await planLocalDump(access, dependencies.env);
    }
    const argv = [...buildDumpArgv(stackState, leader), ...(localPlan?.args ?? [])];

    return createActionPreview({
      effects: [
        `The backup is read from ${leader}, which keeps serving clients without blocking them.`,
        backupScopeNote,
        ...(localPlan === null ? [] : describeOmissions(localPlan)),
        ...(exists ? [`${path} already exists. It is replaced once the new backup is complete.`] : []),
      ],
      commands: [
        `${argv.map(quoteForShell).join(' ')}   # on ${localPlan === null ? leader : 'this machine'}, into ${path}`,
      ],
      choices: exists ? [cancelChoice, replaceChoice] : [{ id: 'go', label: 'back up' }],
    });
  },
  async run({ dependencies, input, choice, signal, log }) {
    if (choice === cancelChoice.id) return cancelledMessage;

    const path = resolveUserPath(input.trim());
    if (choice !== replaceChoice.id && (await checkOutputPath(path)).exists) {
      throw new StackError('precondition.file-exists', `${path} now exists; no backup was saved`);
    }

    const { member, write } = await selectDumpSource(system, dependencies);
    log(`reading from ${member}`);
    return write(path, { signal });
  },
});
