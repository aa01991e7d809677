import { basename } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { formatBytes, formatList, sanitizeLine } from '../../../base/format.ts';
import type { StackState } from '../../../model/view.ts';
import type { DumpOperations } from '../../kit/actions/operations.ts';
import { checkOutputPath, resolveUserPath } from '../../kit/atomic-file.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionChoice, ActionDependencies } from '../../kit/types.ts';
import type { DumpSummary } from '../backup/dump-summary.ts';
import type { PostgresSystem } from '../servers.ts';
import { dumpLeaderToFile, pgDumpallArgv } from './backup-dump.ts';
import { findPostgresPrimary } from './primary.ts';

const replaceChoice: ActionChoice = { id: 'replace', label: 'replace it' };

const describeDump = (path: string, { databases, bytes: size }: DumpSummary, member: string): string =>
  `${basename(path)}: ${formatList(databases.map(({ name }) => sanitizeLine(name)).filter((name) => name !== 'template1'))}, ${formatBytes(size)} of SQL, from ${member}`;

export function backupUnavailableReason(
  { name, title, leaderRole }: PostgresSystem,
  { report }: StackState,
): string | null {
  if (report[name] == null) return `this stack has no ${title}`;
  return report[name].leader === null ? `${title} has no ${leaderRole}` : null;
}

export async function selectDumpSource(
  system: PostgresSystem,
  dependencies: ActionDependencies,
): ReturnType<DumpOperations['selectSource']> {
  const leader = await findPostgresPrimary(system, dependencies);
  const source = { system: system.name, dependencies, leader };
  return {
    member: leader.member,
    write: async (path, options) =>
      describeDump(path, await dumpLeaderToFile({ ...source, path, ...options }), leader.member),
  };
}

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
  async preview({ stackState, input }) {
    if (input.trim() === '') return refusedPreview('enter a file name');
    const path = resolveUserPath(input.trim());
    const { exists, obstacle } = await checkOutputPath(path);
    if (obstacle !== null) return refusedPreview(obstacle);
    const leader = stackState.report[system.name]?.leader ?? null;
    if (leader === null) return refusedPreview(`${system.title} has no ${system.leaderRole}`);
    return createActionPreview({
      effects: [
        `The backup is read from ${leader}, which keeps serving clients without blocking them.`,
        ...(exists ? [`${path} already exists. It is replaced once the new backup is complete.`] : []),
      ],
      commands: [`${pgDumpallArgv.join(' ')}   # on ${leader}, into ${path}`],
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
