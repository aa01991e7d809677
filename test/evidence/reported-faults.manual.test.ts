// Needs an engine. Each fault must be diagnosed within 30 s, and be clear again within 15 s of its undo.
// The faults with a known gap are left out: remove `gap` to work on one.
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../helpers/cli.ts';
import { ensureProfile, okReport, projectArgs, status, waitUntilHealthy } from '../helpers/stack.ts';
import { type Change, rolesOf, runChange } from './changes.ts';
import { type ReportedFault, reportedFaults } from './reported-faults.ts';

beforeEach(() => ensureProfile('proxy'));

/** Whether a report promises what the fault has broken. */
function isFalseOk({ breaks }: ReportedFault, report: Report): boolean {
  if (breaks === 'writes') return report.verdict.level === 'ok';
  if (breaks === 'etcd') return (report.etcd?.quorum.canLose ?? 0) > 0;
  return breaks !== 'redundancy after a failover' && (report[breaks]?.canLose ?? 0) > 0;
}

async function diagnose(fault: ReportedFault) {
  const { report } = await status();
  const messages = report.verdict.reasons.map(({ code, text }) => `${code}: ${text}`);
  if (!messages.some((text) => fault.cause.test(text))) {
    const { findings }: Diagnosis = JSON.parse((await runCli(['doctor', '--json', ...projectArgs])).stdout);
    messages.push(...findings.map(({ check, text, how }) => `doctor ${check}: ${text} (${how})`));
  }
  return { isFalseOk: isFalseOk(fault, report), cause: messages.find((text) => fault.cause.test(text)), messages };
}

test.each(reportedFaults.filter(({ gap }) => gap === undefined))('$source: $title', async (fault) => {
  const roles = rolesOf(await okReport());
  const applied: Change[] = [];
  onTestFinished(async () => {
    for (const change of applied.toReversed()) await runChange(change, 'undo', roles);
    const clearMs = await waitUntilHealthy();
    process.stdout.write(`  clear after ${Math.round(clearMs / 1_000)} s\n`);
    expect(clearMs).toBeLessThan(15_000);
  }, 120_000);
  for (const change of fault.changes) {
    await runChange(change, 'apply', roles);
    applied.push(change);
  }

  const begun = performance.now();
  let found = await diagnose(fault);
  while ((found.isFalseOk || found.cause === undefined) && performance.now() - begun < 25_000) {
    await sleep(2_000);
    found = await diagnose(fault);
  }
  const seconds = Math.round((performance.now() - begun) / 1_000);
  const outcome = `${found.isFalseOk ? 'FALSE OK, ' : ''}${found.cause ?? `NO CAUSE in ${JSON.stringify(found.messages)}`}`;
  process.stdout.write(`${fault.source} after ${seconds} s: ${outcome}\n`);
  expect(found).toMatchObject({ isFalseOk: false, cause: expect.any(String) });
  expect(seconds).toBeLessThanOrEqual(30);
});
