import { basename } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { bytes, list, sanitizeLine } from '../../../base/format.ts';
import type { Dump } from '../../kit/actions/operations.ts';
import { checkOutputPath, resolveUserPath } from '../../kit/atomic-file.ts';
import { cancelChoice, cancelledMessage, previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionChoice, StackState } from '../../kit/types.ts';
import { dumpArgv, dumpLeader } from './backup-dump.ts';
import type { DumpSummary } from './dump-summary.ts';
import { findPostgresLeader } from './postgres-leader.ts';

const replaceChoice: ActionChoice = { id: 'replace', label: 'replace it' };

/** Summarises a finished dump: file name, databases, size and source member. */
const describeDump = (path: string, { databases, bytes: size }: DumpSummary, member: string): string =>
  `${basename(path)}: ${list(databases.map(({ name }) => sanitizeLine(name)).filter((name) => name !== 'template1'))}, ${bytes(size)} of SQL, from ${member}`;

/** Returns why backup and restore are unavailable in this state, or null if they are available. */
export function backupUnavailableReason({ report }: StackState): string | null {
  if (report.patroni === null) return 'there is no Patroni';
  return report.patroni.leader === null ? 'nobody leads' : null;
}

export const prepareLeaderDump: Dump['from'] = async (means) => {
  const leader = await findPostgresLeader(means);
  return {
    member: leader.member,
    write: async (path, options) =>
      describeDump(path, await dumpLeader({ means, leader, path, ...options }), leader.member),
  };
};

export const backupAction: Action = {
  id: 'patroni.backup',
  label: 'Back up database',
  does: 'Writes every database and role to a file: pg_dumpall on whoever leads.',
  scope: 'cluster',
  system: 'patroni',
  danger: 'safe',
  many: false,
  ask: { what: 'File', hint: 'backup.sql, or backup.sql.gz for a compressed one', initial: '' },
  unavailable: (_target, seen) => backupUnavailableReason(seen),
  async preview({ seen, input }) {
    if (input.trim() === '') return refusedPreview('say which file');
    const path = resolveUserPath(input.trim());
    const { exists, obstacle } = await checkOutputPath(path);
    if (obstacle !== null) return refusedPreview(obstacle);
    const leader = seen.report.patroni?.leader ?? null;
    if (leader === null) return refusedPreview('nobody leads');
    return previewOf({
      effects: [
        `${leader} reads everything out, next to its other work; nobody waits.`,
        ...(exists ? [`${path} is there already, and would be replaced once the new one is whole.`] : []),
      ],
      literal: [`${dumpArgv.join(' ')}   # on ${leader}, into ${path}`],
      choices: exists ? [cancelChoice, replaceChoice] : [{ id: 'go', label: 'back up' }],
    });
  },
  async run({ means, input, choice, signal, say }) {
    if (choice === cancelChoice.id) return cancelledMessage;
    const path = resolveUserPath(input.trim());
    if (choice !== replaceChoice.id && (await checkOutputPath(path)).exists) {
      throw new StackError('precondition', `${path} is there by now; nothing was done`);
    }
    const { member, write } = await prepareLeaderDump(means);
    say(`${member} is read`);
    return write(path, { signal });
  },
};
