/** A member whose tunnel fails is neither down nor degraded: the trouble is ours, and its state is unknown. Pure. */

import { sanitizeLine } from '../base/format.ts';
import { findWorstLevel } from '../base/levels.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import { tunnelFailedCode } from '../model/presence.ts';
import type { SystemAssessment } from '../systems/system.ts';

const fix = 'Check the engine or the API server, and any proxy in front of it; paws-top keeps trying.';

export function withTunnelFindings(assessment: SystemAssessment): SystemAssessment {
  const { report } = assessment;
  const affected = report.members.filter(({ code }) => code === tunnelFailedCode);
  if (affected.length === 0) return assessment;

  function reinterpret(finding: Finding): Finding {
    const row = affected.find(({ name }) => name === finding.member);
    if (row === undefined || !finding.code.endsWith('.member-unreachable')) return finding;
    const text = sanitizeLine(`${row.name} cannot be checked: ${row.error}`);
    return createReason(finding.code, 'unknown', row.name, text, fix);
  }

  const reasons = assessment.reasons.map(reinterpret);
  const verdict = report.verdict === 'degraded' ? findWorstLevel(reasons) : report.verdict;
  return { ...assessment, reasons, report: { ...report, verdict } };
}
