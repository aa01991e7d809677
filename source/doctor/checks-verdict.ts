/** These checks only pass on the verdict's findings, so that the doctor reports everything that `status` does. */
import type { Finding } from '../model/finding.ts';
import type { StackState } from '../model/view.ts';
import { orchestratorReasons } from '../stack/orchestrator.ts';
import { hasMonitoredTargets } from '../stack/verdict.ts';
import type { DoctorCheck, Lists } from '../systems/contract/diagnosis/check.ts';

export const createVerdictCheck = (id: DoctorCheck['id'], what: string, lists: Lists): DoctorCheck => ({
  id,
  what,
  why: 'Whatever makes the stack not OK is a finding.',
  source: 'paws-top help codes',
  lists,
});

const isFromOrchestrator = ({ code }: Finding, { snapshot, report }: StackState): boolean =>
  orchestratorReasons(snapshot, report).some((finding) => finding.code === code);

/** Matches the findings that only say that no stack runs. Before the first `up`, that is not a problem. */
const isWithoutStack = ({ code }: Finding, { snapshot }: StackState): boolean =>
  (code === 'engine.nothing-to-watch' || code === 'containers.project-stopped') && !hasMonitoredTargets(snapshot);

export const platformVerdictChecks: readonly DoctorCheck[] = [
  createVerdictCheck(
    'machine.status',
    'paws-top can see the whole stack',
    (finding, state) =>
      finding.system === 'engine' && !isFromOrchestrator(finding, state) && !isWithoutStack(finding, state),
  ),
  createVerdictCheck(
    'containers.status',
    'status should find no problem in the containers',
    (finding, state) =>
      finding.system === 'containers' && !isFromOrchestrator(finding, state) && !isWithoutStack(finding, state),
  ),
  createVerdictCheck(
    'containers.kubernetes',
    'Kubernetes runs, spreads and exposes the members correctly',
    isFromOrchestrator,
  ),
];
