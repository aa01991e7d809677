/** These checks only pass on the verdict's findings, so that the doctor reports everything that `status` does. */
import type { Finding } from '../model/finding.ts';
import { orchestratorReasons } from '../stack/orchestrator.ts';
import { hasMonitoredTargets } from '../stack/verdict.ts';
import type { CheckArea, DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';

type State = NonNullable<DoctorFacts['stackState']>;

/** Creates a check that reports those findings of the verdict (as shown by `status`) that `includes` selects. */
export const createVerdictCheck = (
  id: string,
  area: CheckArea,
  what: string,
  includes: (finding: Finding, state: State) => boolean,
): DoctorCheck => ({
  id,
  area,
  what,
  why: 'Whatever makes the stack not OK is a finding.',
  fix: 'paws-top help codes',
  source: 'paws-top help codes',
  find: ({ stackState }) => stackState?.report.verdict.reasons.filter((finding) => includes(finding, stackState)) ?? [],
});

const isFromOrchestrator = ({ code }: Finding, { snapshot, report }: State): boolean =>
  orchestratorReasons(snapshot, report).some((finding) => finding.code === code);

/** Matches the findings that only say that no stack runs. Before the first `up`, that is not a problem. */
const isWithoutStack = ({ code }: Finding, { snapshot }: State): boolean =>
  (code === 'engine.nothing-to-watch' || code === 'containers.project-stopped') && !hasMonitoredTargets(snapshot);

export const platformVerdictChecks: readonly DoctorCheck[] = [
  createVerdictCheck(
    'machine.status',
    'machine',
    'paws-top can see the whole stack',
    (finding, state) =>
      finding.system === 'engine' && !isFromOrchestrator(finding, state) && !isWithoutStack(finding, state),
  ),
  createVerdictCheck(
    'containers.status',
    'containers',
    'status should find no problem in the containers',
    (finding, state) =>
      finding.system === 'containers' && !isFromOrchestrator(finding, state) && !isWithoutStack(finding, state),
  ),
  createVerdictCheck(
    'containers.kubernetes',
    'containers',
    'Kubernetes runs, spreads and exposes the members correctly',
    isFromOrchestrator,
  ),
];
