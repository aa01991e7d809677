import type { Examination, ExaminedMember } from '../../system.ts';
import { patroniChecks } from './checks.ts';
import { patroniSlotChecks } from './checks-slots.ts';
import { patroniStreamChecks } from './checks-streams.ts';
import { patroniWalChecks } from './checks-wal.ts';
import { readPatroni } from './examine.ts';
import type { PatroniFacts } from './examined.ts';

export const examination: Examination<PatroniFacts> = {
  checks: [...patroniChecks, ...patroniStreamChecks, ...patroniWalChecks, ...patroniSlotChecks],
  read: (asked, { among, unread }) => readPatroni(asked, isFirstOfImage(asked, among), unread),
};

/** patronictl is tested only once per image, because starting Python costs a third of a second of CPU time. */
function isFirstOfImage(asked: ExaminedMember, among: readonly ExaminedMember[]): boolean {
  return among.find(({ details }) => details?.container.image === asked.details?.container.image) === asked;
}
