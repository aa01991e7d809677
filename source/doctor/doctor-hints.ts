import { shell } from '../base/quoting.ts';
import { conditionOf, type Finding, fixOf, kindOf } from '../model/finding.ts';
import { adviseOnFailure, isErrorExit } from '../model/member-reasons.ts';
import type { ContainerRow, MemberRowBase, Report } from '../model/report.ts';
import { healthLogCommand } from '../platform/engine-cli.ts';
import { clustersIn } from '../stack/clusters.ts';
import type { DoctorEntry } from '../systems/contract/diagnosis/check.ts';

/** `allowsActions` is true if keyboard shortcuts may change the stack. */
type HintContext = {
  readonly report: Report;
  readonly findings: readonly DoctorEntry[];
  readonly allowsActions: boolean;
  /** False outside the screen, where no key opens a log. */
  readonly hasKeys?: boolean;
};

/** Returns the finding's fix. Without one, a stopped or unhealthy container gets the command that suits its state. */
export function chooseFix(finding: Finding, report: Report): string {
  const isAboutState =
    kindOf(finding) === 'stopped' || ['not-running', 'member-unhealthy'].includes(conditionOf(finding.code));
  if (finding.fix !== undefined || !isAboutState) return fixOf(finding);
  const hint = suggestFixForReason(finding, { report, findings: [], allowsActions: false, hasKeys: false });
  return hint ?? fixOf(finding);
}

/** Suggests a short fix for a verdict reason, from the doctor's findings or else from the container's state. */
export function suggestFixForReason(
  reason: Finding,
  { report, findings, allowsActions, hasKeys = true }: HintContext,
): string | null {
  // On Kubernetes, these reasons name their own fix, and the commands below do not apply.
  const isKubernetes = /^Kubernetes/.test(report.engine.version ?? '') || report.engine.code?.includes('kube') === true;
  if (reason.system === 'engine') return isKubernetes ? null : suggestEngineFix(report.engine);

  const row = findContainer(reason, report);
  const names = listSubjectNames(reason, report);
  const related = findings.filter(({ subject, area }) =>
    subject === null ? area === reason.system && reason.member === undefined : names.includes(subject),
  );
  // `codes` lists the verdict's reasons that a doctor's finding stands for. Prefer the finding for this reason, and
  // else take one that only the doctor reports. Its `mend` is the fix.
  const finding =
    related.find(({ codes }) => codes.includes(reason.code)) ?? related.find(({ codes }) => codes.length === 0);
  if (finding !== undefined) {
    // Do not show a risky command without its warning.
    if (finding.risk !== undefined) return 'press D for the fix and its risk';

    const lastFixLine = finding.mend.split('\n').at(-1)?.trim();
    return `${lastFixLine} (D)`; // D is the key that opens the doctor
  }
  if (row === undefined || isKubernetes) return null;
  const isStopped = row.state === 'exited' || row.state === 'created';
  const wouldFailAgain = Boolean(reason.evidence?.length) || isErrorExit(row.exitCode);
  if (isStopped && wouldFailAgain) return adviseOnFailure(row.replica ?? row.service ?? row.name);
  // Prefer the verdict's fix to `docker start`, because another member may have to start first.
  if (isStopped && reason.fix !== undefined) return 'press f for the fix';
  return suggestContainerFix(row, allowsActions, hasKeys);
}

/** Suggests a fix for an engine problem. Returns null if the engine is connected but its containers cannot be read. */
function suggestEngineFix({ state, error }: Report['engine']): string | null {
  if (state !== 'connected') return 'start the engine; press D for instructions';
  return error === undefined ? 'run paws-top up to start a stack, or paws-top ADDRESS to watch a server' : null;
}

type Subject = Pick<Finding, 'system' | 'member'>;

/** Returns the names of the member that a finding is about, and of its container. */
function listSubjectNames(subject: Subject, report: Report): readonly string[] {
  const row = findContainer(subject, report);
  return [subject.member, row?.name, row?.replica ?? row?.service].filter((name) => name != null);
}

function findContainer({ system, member }: Subject, report: Report): ContainerRow | undefined {
  if (member === undefined || system === 'engine') return undefined;

  const members =
    system === 'containers'
      ? []
      : clustersIn(report, system).flatMap<MemberRowBase>((cluster) => cluster.report.members);
  const name = members.find((row) => row.name === member)?.container ?? member;
  return report.containers.find((row) => row.name === name || row.replica === name || row.service === name);
}

function suggestContainerFix(row: ContainerRow, allowsActions: boolean, hasKeys: boolean): string | null {
  const { name, state, health } = row;
  const withShortcut = (key: string, command: string) =>
    allowsActions ? `press ${key} on its row, or run ${command}` : command;
  // Suggest nothing for a job or a container that waits for another, because `docker start` ignores dependencies.
  if (row.waitsFor !== undefined || row.isJob) return null;
  switch (state) {
    case 'paused':
      return withShortcut('x', shell`docker unpause ${name}`);
    case 'created':
    case 'exited':
    case 'dead':
      return withShortcut('S', shell`docker start ${name}`);
    case 'restarting':
      return hasKeys
        ? 'press l to see why it exits'
        : `Read its log: ${shell`paws-top logs ${row.replica ?? row.service ?? name}`}`;
    default:
      if (health !== 'unhealthy') return null;
      return hasKeys ? 'press l to read its logs' : healthLogCommand(name);
  }
}
