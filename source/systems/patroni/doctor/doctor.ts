import type { ExaminedMember, SystemDoctor } from '../../system.ts';
import { patroniChecks } from './checks.ts';
import { patroniSlotChecks } from './checks-slots.ts';
import { patroniStreamChecks } from './checks-streams.ts';
import { patroniWalChecks } from './checks-wal.ts';
import { examinePatroniMember } from './examine.ts';
import type { PatroniFacts } from './examined.ts';

export const patroniExamination: SystemDoctor<PatroniFacts> = {
  checks: [...patroniChecks, ...patroniStreamChecks, ...patroniWalChecks, ...patroniSlotChecks],
  read: (member, { members, readFailures }) =>
    examinePatroniMember(member, isFirstOfImage(member, members), readFailures),
};

/** patronictl is tested only once per image, because starting Python costs a third of a second of CPU time. */
function isFirstOfImage(member: ExaminedMember, among: readonly ExaminedMember[]): boolean {
  return among.find(({ details }) => details?.container.image === member.details?.container.image) === member;
}
