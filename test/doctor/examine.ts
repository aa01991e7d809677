import type { Diagnosis, DoctorEntry } from '../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../helpers/cli.ts';
import { eventually } from '../helpers/stack.ts';

export type Examination = {
  readonly code: number | null;
  readonly ms: number;
  readonly diagnosis: Diagnosis;
  /** Returns the findings of one check as `SUBJECT: TEXT`. */
  readonly found: (check: string) => string[];
};

/** Reruns the doctor until `assert` passes: members converge gradually, and a busy machine can leave facts unread. */
export const examineUntil = (project: string, assert: (examination: Examination) => void): Promise<Examination> =>
  eventually(async () => {
    const { code, stdout, stderr, ms } = await runCli(['doctor', '--json', '--project', project]);
    if (stdout === '') throw new Error(stderr);
    const diagnosis = JSON.parse(stdout) as Diagnosis;
    const found = (id: string) =>
      diagnosis.findings.filter(({ check }) => check === id).map(({ subject, text }) => `${subject ?? ''}: ${text}`);
    const examination = { code, ms, diagnosis, found };
    assert(examination);
    return examination;
  }, 60_000);

/** Whether a finding is about the stack, not the resources or routes of the machine (machine.test.ts covers those). */
export const isAboutStack = ({ check, level }: DoctorEntry): boolean =>
  !['machine.memory', 'machine.disk', 'machine.inotify'].includes(check) &&
  // A VPN may route a wider range that contains the stack's subnet.
  !(check === 'machine.subnet' && level === 'warning');
