import { basename } from 'node:path';
import { StackError } from '../../../base/errors.ts';
import { bytes, list, plain } from '../../../base/format.ts';
import type { Dump } from '../../kit/actions/operations.ts';
import { leaveIt, leftAlone, previewOf, refusal } from '../../kit/preview.ts';
import type { Action, Choice, Seen } from '../../kit/types.ts';
import { pathOf, wayTo } from '../../kit/whole-file.ts';
import { dumpArgv, dumpLeader } from './backup-dump.ts';
import type { DumpFacts } from './dump-facts.ts';
import { postgresLeader } from './postgres-leader.ts';

const replace: Choice = { id: 'replace', label: 'replace it' };

/** Summarises a finished dump: file name, databases, size and source member. */
const dumpedText = (path: string, { databases, bytes: size }: DumpFacts, member: string): string =>
  `${basename(path)}: ${list(databases.map(({ name }) => plain(name)).filter((name) => name !== 'template1'))}, ${bytes(size)} of SQL, from ${member}`;

/** Returns why backup and restore are unavailable in this state, or null if they are available. */
export function noLeader({ report }: Seen): string | null {
  if (report.patroni === null) return 'there is no Patroni';
  return report.patroni.leader === null ? 'nobody leads' : null;
}

export const dumpFrom: Dump['from'] = async (means) => {
  const leader = await postgresLeader(means);
  return {
    member: leader.member,
    write: async (path, how) => dumpedText(path, await dumpLeader({ means, leader, path, ...how }), leader.member),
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
  unavailable: (_target, seen) => noLeader(seen),
  async preview({ seen, input }) {
    if (input.trim() === '') return refusal('say which file');
    const path = pathOf(input.trim());
    const { exists, obstacle } = await wayTo(path);
    if (obstacle !== null) return refusal(obstacle);
    const leader = seen.report.patroni?.leader ?? null;
    if (leader === null) return refusal('nobody leads');
    return previewOf({
      effects: [
        `${leader} reads everything out, next to its other work; nobody waits.`,
        ...(exists ? [`${path} is there already, and would be replaced once the new one is whole.`] : []),
      ],
      literal: [`${dumpArgv.join(' ')}   # on ${leader}, into ${path}`],
      choices: exists ? [leaveIt, replace] : [{ id: 'go', label: 'back up' }],
    });
  },
  async run({ means, input, choice, signal, say }) {
    if (choice === leaveIt.id) return leftAlone;
    const path = pathOf(input.trim());
    if (choice !== replace.id && (await wayTo(path)).exists) {
      throw new StackError('precondition', `${path} is there by now; nothing was done`);
    }
    const { member, write } = await dumpFrom(means);
    say(`${member} is read`);
    return write(path, { signal });
  },
};
