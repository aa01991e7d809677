import { sanitizeLine } from '../base/format.ts';
import type { DoctorCheck } from '../systems/kit/check.ts';

export const journalChecks: readonly DoctorCheck[] = [
  {
    id: 'machine.unhealed',
    area: 'machine',
    what: 'every fault and temporary change is undone',
    why: 'A drill or an action ended without confirming its undo, so the stack may still be affected.',
    fix: 'paws-top heal',
    source: 'verified by experiment',
    find: ({ stackState }) =>
      (stackState?.snapshot.unhealed ?? []).map(({ what, error }) => ({
        level: 'bad',
        subject: null,
        text: `not undone: ${sanitizeLine(what)}`,
        how: error === undefined ? 'still listed in the fault journal' : `the last undo failed: ${sanitizeLine(error)}`,
      })),
  },
];
