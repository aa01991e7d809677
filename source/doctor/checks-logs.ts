import { formatDuration } from '../base/format.ts';
import type { DoctorCheck } from '../systems/kit/check.ts';

export const recurringLogLineCheck: DoctorCheck = {
  id: 'containers.recurring-errors',
  area: 'containers',
  what: 'no member keeps logging the same warning or error',
  why: 'A member can report itself as healthy while it fails at something again and again.',
  fix: 'Read the lines around it: paws-top logs MEMBER',
  source: "the member's log",
  find({ stackState }) {
    const { recurringLogLines = [], at = 0 } = stackState?.snapshot.evidence ?? {};
    return recurringLogLines.map(({ member, line, count, since, affectsVerdict }) => ({
      level: affectsVerdict ? 'bad' : 'warning',
      subject: member,
      text: `logged ${count} times in the last ${formatDuration(at - since)}: ${line}`,
      how: 'the last 1 000 lines of its log',
      fix: `Read the lines around it: paws-top logs ${member}`,
    }));
  },
};
