/**
 * Runs the doctor's checks, lists each problem once, and turns those that the project file accepts into notes.
 *
 * Findings have two origins. A check can list those of the verdict, which are called *reasons*. It can also make its
 * own, and one of those can be about the same problem as a reason. In the resulting entries, `how` is the evidence, and
 * `mend` is the fix.
 */

import { type WithWholeError, wholeError } from '../base/finding.ts';
import type { ProbedMember } from '../model/by-system.ts';
import { conditionOf, describeCode, type Finding, fixOf, idOf, kindOf } from '../model/finding.ts';
import { findUpCommand } from '../model/presence.ts';
import { showWhole } from '../model/quotes.ts';
import { findExplanation, isLoggedAbout, listContext, textWithEvidence } from '../stack/causes/explanations.ts';
import { groupByCause } from '../stack/causes/groups.ts';
import { locateSettingsInFix } from '../stack/setting-advice.ts';
import { noLogByAddress } from '../systems/advice/client-errors/servers.ts';
import { systemNames } from '../systems/by-system.ts';
import { areaOf, type Diagnosis, type DoctorCheck, type DoctorEntry } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';
import { chooseFix } from './doctor-hints.ts';

type Result = {
  readonly check: DoctorCheck;
  readonly finding: Finding;
  /** The findings about the same problem in the verdict, which is the health assessment that `status` shows. */
  readonly reasons: readonly Finding[];
};

const isFromVerdict = ({ finding, reasons }: Result): boolean => reasons.includes(finding);

/** Runs the checks on the facts and returns the findings, severe root causes first. Has no side effects. */
export function evaluateChecks(
  facts: DoctorFacts,
  checks: readonly DoctorCheck[],
  { at, tookMs }: { readonly at: number; readonly tookMs: number },
): Diagnosis {
  const { snapshot, report } = facts.stackState ?? {};
  const applicable = checks.filter((check) => isApplicable(check, facts));
  const fromVerdict = listReasons(checks, facts);
  const fromChecks = applicable.flatMap((check) => runCheck(check, facts));

  // The project file can accept a check by its id, or a finding of the verdict by its code.
  const isAccepted = ({ check }: Result): boolean => snapshot?.accepted?.includes(check.id) === true;
  const problems = fromChecks.filter((result) => !isAccepted(result) && !repeatsAcceptedFinding(result));
  // A note of the verdict is left out if a check reports the same thing.
  const isReportedByCheck = (note: Finding): boolean =>
    !note.isAccepted && fromChecks.some(({ finding, reasons }) => finding.code === note.code && reasons.includes(note));
  const verdictNotes = fromVerdict.filter(({ finding }) => finding.level === 'ok' && !isReportedByCheck(finding));
  const notes = [...verdictNotes, ...fromChecks.filter(isAccepted)];

  // Add the verdict's problems that no check has found. Where both report one, the check's finding has more detail.
  const listed = new Set(problems.flatMap(({ reasons }) => reasons));
  problems.push(...fromVerdict.filter(({ finding }) => finding.level !== 'ok' && !listed.has(finding)));

  return {
    schema: 1,
    at: new Date(at).toISOString(),
    stack: (hasStack(facts) && snapshot?.stack) || null,
    tookMs: Math.round(tookMs),
    checks: applicable.length,
    verdict: report?.verdict.level ?? null,
    findings: listByCause(problems, facts),
    notes: notes.map(toNote),
    unread: [
      ...new Set([...facts.readFailures, ...describeUnreadNatRules(facts), ...(snapshot?.evidence?.unchecked ?? [])]),
      // The doctor has its own line about members that are listed by address.
    ].filter((text) => !text.endsWith(noLogByAddress)),
    ...((facts.hasFailedRead || snapshot?.evidence?.hasFailedRead) && { incomplete: true }),
  };
}

/** Mentions unread NAT rules only if the stack is unhealthy, because stale rules matter only if connections fail. */
function describeUnreadNatRules({ engine, stackState }: DoctorFacts): readonly string[] {
  const isRelevant = engine?.areNatRulesUnread && stackState?.report.verdict.level !== 'ok';
  return isRelevant ? ['NAT rules: reading them with iptables-save requires root'] : [];
}

function listReasons(checks: readonly DoctorCheck[], facts: DoctorFacts): readonly Result[] {
  const { stackState } = facts;
  return (stackState?.report.verdict.reasons ?? []).flatMap((finding) => {
    const check = stackState && checks.find(({ lists }) => lists?.(finding, stackState, facts));
    return check ? { check, finding, reasons: [finding] } : [];
  });
}

function runCheck(check: DoctorCheck, facts: DoctorFacts): readonly Result[] {
  const report = facts.stackState?.report;
  return (check.find?.(facts) ?? []).map((finding) => {
    const reasons = report?.verdict.reasons.filter((reason) => check.replaces?.(finding, reason)) ?? [];
    return { check, finding, reasons };
  });
}

/** Keeps the entries about one root cause together, the cause first. Groups with a bad entry come first. */
function listByCause(problems: readonly Result[], facts: DoctorFacts): readonly DoctorEntry[] {
  const verdict = facts.stackState?.report.verdict.reasons ?? [];
  const remaining = new Set(problems);
  const toEntry = (result: Result): DoctorEntry =>
    isFromVerdict(result) ? toVerdictEntry(result, facts) : toCheckEntry(result, facts);

  /** Removes the matching problems from `remaining`, so that each is listed once, and returns their entries. */
  function take(isWanted: (result: Result) => boolean): readonly DoctorEntry[] {
    const taken = [...remaining].filter(isWanted);
    for (const item of taken) remaining.delete(item);
    return taken.map(toEntry);
  }

  const takeEntries = (finding: Finding) => take(({ reasons }) => reasons.includes(finding));

  const related = groupByCause(verdict).map(({ level, roots, consequences }): readonly DoctorEntry[] => {
    // The cause of an outage gets the level `bad`, even if it would only be a warning by itself.
    const causes = roots
      .flatMap(takeEntries)
      .map((entry): DoctorEntry => (level === 'down' ? { ...entry, level: 'bad' } : entry));
    // Every entry needs a fix (`mend`) in the JSON output, so a consequence takes the fix of its cause.
    const toEffect = (entry: DoctorEntry, cause: Finding['cause']): DoctorEntry => ({
      ...entry,
      ...(cause && { cause }),
      mend: (causes[0] ?? entry).mend,
      risk: (causes[0] ?? entry).risk,
    });
    const effects = consequences.flatMap((finding) =>
      takeEntries(finding).map((entry) => toEffect(entry, finding.cause)),
    );
    // A recurring log line that only repeats a problem's evidence is listed as an effect of that problem.
    const logged = [...roots, ...consequences].flatMap((finding) =>
      take((result) => result.reasons.length === 0 && isLoggedAbout(result.finding, finding)).map((entry) =>
        toEffect(entry, idOf(finding)),
      ),
    );
    return [...causes, ...effects, ...logged];
  });
  const unrelated = [...remaining].map((result) => [toEntry(result)]);
  const groups = [...related, ...unrelated];

  const isBad = (group: readonly DoctorEntry[]): boolean => group.some(({ level }) => level === 'bad');
  return groups.toSorted((a, b) => Number(isBad(b)) - Number(isBad(a))).flat();
}

/** Without a stack, only the machine checks apply. If the monitor has no state, every system counts as present. */
function isApplicable(check: DoctorCheck, facts: DoctorFacts): boolean {
  const area = areaOf(check);
  if (area === 'machine') return check.appliesWithoutEngine || !facts.isWithoutEngine;
  if (!hasStack(facts)) return false;
  if (area === 'containers') return facts.containers.length > 0;
  return facts.stackState === null || facts.stackState.snapshot[area] != null;
}

/** Members that a project file lists by address, without a container. */
const membersListedByAddress = ({ stackState }: DoctorFacts): readonly ProbedMember<unknown>[] =>
  systemNames
    .flatMap<ProbedMember<unknown>>((system) => stackState?.snapshot[system] ?? [])
    .filter(({ container }) => container === '');

/** Members listed by address count as a stack, even without containers. */
const hasStack = (facts: DoctorFacts): boolean =>
  facts.containers.length > 0 || membersListedByAddress(facts).length > 0;

/** Whether the stack is not the included one. False if there is no stack, so that fixes for the included stack are shown. */
const isCustomStack = (facts: DoctorFacts): boolean =>
  hasStack(facts) && !facts.containers.some(({ origin }) => origin.isShipped);

const repeatsAcceptedFinding = ({ reasons }: Result): boolean =>
  reasons.length > 0 && reasons.every(({ isAccepted }) => isAccepted);

/** Builds the entry for a check's own finding, with the evidence of the verdict's findings that it replaces. */
function toCheckEntry({ check, finding, reasons }: Result, facts: DoctorFacts): DoctorEntry {
  const { id, what, why, source } = check;
  const outage = reasons.find(({ level }) => level === 'down');
  // For a stopped member, prefer the verdict's fix, which knows whether starting it is safe and useful.
  const stopped = reasons.find((reason) => kindOf(reason) === 'stopped' && reason.fix !== undefined);
  const evidence = [finding, ...reasons].flatMap((other) => other.evidence ?? []);
  const upCommand = (facts.stackState && findUpCommand(facts.stackState.snapshot)) ?? 'paws-top up';
  const stackFix = isCustomStack(facts) ? check.customStackFix : check.shippedStackFix?.(upCommand);
  const { fix = stackFix ?? check.fix ?? fixOf(finding), risk } = stopped ?? finding;

  return {
    check: id,
    codes: [...new Set(reasons.map(({ code }) => code))],
    area: areaOf(check),
    what,
    level: finding.level === 'down' || outage !== undefined ? 'bad' : 'warning',
    subject: finding.member ?? null,
    text: finding.text,
    ...(outage && { effect: outage.text }),
    ...(finding.cause && { cause: finding.cause }),
    ...describeEvidence([...evidence, ...listContext(reasons)], [finding, ...reasons]),
    why,
    mend: facts.stackState === null ? fix : locateSettingsInFix(fix, finding, facts.stackState.snapshot),
    risk,
    source,
  };
}

function toVerdictEntry({ check, finding }: Result, { stackState }: DoctorFacts): DoctorEntry {
  const { code, level, member = null, text, cause, evidence = [] } = finding;
  const knownCause = stackState && findExplanation(finding, stackState.snapshot)?.knownCause;
  return {
    check: check.id,
    codes: [code],
    area: areaOf(check),
    what: check.what,
    level: level === 'down' || conditionOf(code) === 'failover-obstacle' ? 'bad' : (check.severity ?? 'warning'),
    subject: member,
    text: knownCause && !cause ? textWithEvidence({ ...finding, evidence: [knownCause] }) : text,
    ...(cause && { cause }),
    ...describeEvidence([`paws-top status: ${code}`, ...evidence, ...listContext([finding])], [finding]),
    why: check.severity === undefined ? describeCode(code).meaning : check.why,
    mend: stackState === null ? fixOf(finding) : chooseFix(finding, stackState.report),
    risk: finding.risk,
    source: check.source,
  };
}

function describeEvidence(
  lines: readonly string[],
  findings: readonly Finding[],
): Pick<DoctorEntry, 'how'> & WithWholeError {
  const parts = [...new Set(lines)];
  const quotes = findings.flatMap((finding) => finding.quotes ?? []);
  const how = parts.join('; ');
  const whole = parts.map((line) => showWhole(line, { quotes }));
  return { how, ...(whole.join('; ') !== how && { [wholeError]: whole.join('\n') }) };
}

function toNote(result: Result): Diagnosis['notes'][number] {
  const { code, member, text } = result.finding;
  if (isFromVerdict(result))
    return { code, text, ...(code === 'containers.volatile-data' && { mend: fixOf(result.finding) }) };
  const prefix = member === undefined ? '' : `${member}: `;
  return { code: result.check.id, text: `accepted: ${prefix}${text}` };
}
