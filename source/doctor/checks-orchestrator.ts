import { orchestratorReasons } from '../stack/orchestrator.ts';
import type { DoctorCheck } from '../systems/kit/check.ts';

export const orchestratorCheck: DoctorCheck = {
  id: 'containers.kubernetes',
  area: 'containers',
  what: 'Kubernetes runs, spreads and exposes the members correctly',
  why: 'Members that are healthy among themselves are of no use if clients are sent elsewhere, or if one node takes them all down.',
  fix: 'Look at the object with kubectl describe. The manual explains each code: paws-top help kubernetes.',
  source: 'kubernetes.io/docs/tasks/debug/debug-application',
  find: ({ stackState }) =>
    (stackState === null ? [] : orchestratorReasons(stackState.snapshot, stackState.report)).map(
      ({ code, level, text }) => ({
        level: level === 'down' ? 'bad' : 'warning',
        subject: null,
        text,
        how: `the verdict's reason ${code}`,
      }),
    ),
};
