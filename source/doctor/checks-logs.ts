import { formatDuration } from '../base/format.ts';
import { shell } from '../base/quoting.ts';
import { createFinding, type DoctorCheck } from '../systems/contract/diagnosis/check.ts';

export const recurringLogLineCheck: DoctorCheck = {
  id: 'containers.recurring-errors',
  what: 'no member keeps logging the same warning or error',
  why: 'A member can report itself as healthy while it fails at something again and again.',
  fix: 'Read the lines around it: paws-top logs MEMBER',
  source: "the member's log",
  find({ stackState }) {
    const { recurringLogLines = [], reasons = [], at = 0 } = stackState?.snapshot.evidence ?? {};
    const findFix = (line: string) =>
      reasons.find(({ code, text }) => code.endsWith('.recurring-error') && text.endsWith(line))?.fix;
    return recurringLogLines.map(({ system, member, line, count, since, affectsVerdict }) =>
      createFinding(
        `${system}.recurring-error`,
        affectsVerdict ? 'bad' : 'warning',
        member,
        `logged ${count} times in the last ${formatDuration(at - since)}: ${line}`,
        'the last 1 000 lines of its log',
        findFix(line) ?? `Read the lines around it: ${shell`paws-top logs ${member}`}`,
      ),
    );
  },
};
