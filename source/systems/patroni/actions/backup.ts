import { basename } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { formatBytes, formatList, sanitizeLine } from '../../../base/format.ts';
import type { StackState } from '../../../model/view.ts';
import type { DumpOperations } from '../../kit/actions/operations.ts';
import { checkOutputPath, resolveUserPath } from '../../kit/atomic-file.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionChoice } from '../../kit/types.ts';
import type { DumpSummary } from '../../postgres/backup/dump-summary.ts';
import { dumpLeaderToFile, pgDumpallArgv } from './backup-dump.ts';
import { findPostgresLeader } from './postgres-leader.ts';

const replaceChoice: ActionChoice = { id: 'replace', label: 'replace it' };

const describeDump = (path: string, { databases, bytes: size }: DumpSummary, member: string): string =>
  `${basename(path)}: ${formatList(databases.map(({ name }) => sanitizeLine(name)).filter((name) => name !== 'template1'))}, ${formatBytes(size)} of SQL, from ${member}`;

export function backupUnavailableReason({ report }: StackState): string | null {
  if (report.patroni === null) return 'this stack has no Patroni';
  return report.patroni.leader === null ? 'Patroni has no leader' : null;
}

export const selectLeaderAsDumpSource: DumpOperations['selectSource'] = async (dependencies) => {
  const leader = await findPostgresLeader(dependencies);
  return {
    member: leader.member,
    write: async (path, options) =>
      describeDump(path, await dumpLeaderToFile({ dependencies, leader, path, ...options }), leader.member),
  };
};

export const backupAction: Action = {
  id: 'patroni.backup',
  label: 'Back up database',
  description: 'Saves all databases and roles to a file by running pg_dumpall on the leader.',
  scope: 'cluster',
  system: 'patroni',
  danger: 'safe',
  acceptsMultiple: false,
  prompt: { label: 'File', hint: 'backup.sql, or backup.sql.gz to compress it', initial: '' },
  unavailable: (_target, state) => backupUnavailableReason(state),
  async preview({ stackState, input }) {
    if (input.trim() === '') return refusedPreview('enter a file name');
    const path = resolveUserPath(input.trim());
    const { exists, obstacle } = await checkOutputPath(path);
    if (obstacle !== null) return refusedPreview(obstacle);
    const leader = stackState.report.patroni?.leader ?? null;
    if (leader === null) return refusedPreview('Patroni has no leader');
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
    const { member, write } = await selectLeaderAsDumpSource(dependencies);
    log(`reading from ${member}`);
    return write(path, { signal });
  },
};
