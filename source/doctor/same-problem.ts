/** Tells from codes and subjects whether the verdict already reports what a check has found. */
import { conditionOf, type Finding } from '../model/finding.ts';
import type { Report } from '../model/report.ts';
import { listSubjectNames } from './doctor-hints.ts';

const stopped = ['not-running', 'member-down', 'leader-down'];
const starting = ['starting', 'member-starting'];
const unanswered = ['member-refusing', 'member-unresponsive', 'member-unauthorized', 'member-error'];

/** The other codes that the verdict may give a problem, depending on the member's role and the moment of the poll. */
const symptoms: Readonly<Record<string, readonly string[]>> = {
  'not-running': stopped,
  'oom-killed': stopped,
  'crash-loop': [...stopped, ...starting, 'member-refusing'],
  unhealthy: [...starting, 'member-unhealthy'],
  'member-unreachable': [...stopped, ...unanswered, 'postgres-unavailable', 'postgres-refused', 'state-unknown'],
  networks: ['network-lost', 'not-serving'],
  'not-streaming': ['stream-dropped'],
  'old-timeline': ['not-streaming'],
  'link-down': ['member-unresponsive'],
  'starting-over': ['link-down', 'member-unresponsive'],
  'slot-lost': ['slot-unused', 'slot-inactive'],
  'slot-unused': ['slot-inactive'],
  'limit-near': ['limit-reached', 'no-space'],
  'config-file-mount': ['config-not-saved'],
  alarm: ['no-space', 'corrupt', 'limit-near', 'limit-reached'],
};

export function isSameProblem(finding: Finding, reason: Finding, report: Report): boolean {
  // Without an engine, or a server at the given address, the verdict can only say that it sees nothing.
  if (finding.code === 'machine.engine' || finding.code === 'machine.listed-member')
    return reason.system === 'engine' && reason.code !== 'engine.nothing-to-watch';
  return hasSameCondition(finding, reason) && hasSameSubject(finding, reason, report);
}

function hasSameCondition(finding: Finding, reason: Finding): boolean {
  // A container's problem shows in the system of the member that it runs.
  if (finding.system !== reason.system && finding.system !== 'containers') return false;

  const found = conditionOf(finding.code);
  const reported = conditionOf(reason.code);
  if (reported.startsWith('limit-') && finding.gauge !== reason.gauge) return false;
  return found === reported || symptoms[found]?.includes(reported) === true;
}

const membersOf = ({ member, members = [] }: Finding): readonly string[] => (member === undefined ? members : [member]);

function hasSameSubject(finding: Finding, reason: Finding, report: Report): boolean {
  const names = membersOf(reason).flatMap((member) => listSubjectNames({ system: reason.system, member }, report));
  if (names.length === 0) return finding.member === undefined || conditionOf(reason.code) === 'state-unknown';
  return membersOf(finding).some((member) => names.includes(member));
}
