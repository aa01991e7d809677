/** Live tests of risky fixes: cause the fault, do what the built product prints, and check the repair and the data. */
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { eventually } from '../helpers/stack.ts';
import { riskyFixes } from './tables.ts';

type Printed = { readonly code: string; readonly text: string; readonly mend?: string; readonly risk?: string };
/** `commands` are the lines after the cost. */
type PrintedFix = { readonly text: string; readonly commands: readonly string[] };
/** Runs `status` or `doctor` with these arguments until it prints the fix under test. */
type WaitForFix = (...args: readonly string[]) => Promise<PrintedFix>;

const timeoutMs = 90_000;

async function readFindings(...args: readonly string[]): Promise<readonly Printed[]> {
  const { stdout, stderr } = await runCli([...args, '--json']);
  expect(stdout, stderr).not.toBe('');
  const { findings, verdict } = JSON.parse(stdout);
  return findings ?? verdict.reasons;
}

/** Waits until `status` with these arguments says OK. */
export const waitForRepair = (...args: readonly string[]): Promise<boolean> =>
  eventually(async () => {
    const { code, stdout, stderr } = await runCli(['status', ...args]);
    expect(code, stdout + stderr).toBe(0);
    return true;
  }, timeoutMs);

/** Declares the live test of a risky fix. It fails unless the product has printed that fix, which is known by its cost. */
export function testRiskyFix(id: string, title: string, follow: (waitForFix: WaitForFix) => Promise<void>): void {
  test(`${id}: ${title}`, async () => {
    const cost = riskyFixes.get(id)?.cost;
    if (cost === undefined) throw new Error(`no table has the risky fix ${id}`);

    let wasPrinted = false;
    await follow((...args) =>
      eventually(async () => {
        const findings = await readFindings(...args);
        // A consequence has no fix of its own, so its text may carry the advice.
        const text = findings.flatMap(({ mend = '', text }) => [mend, text]).find((part) => part.includes(cost));
        if (text === undefined) throw new Error(`${id} is not advised: ${JSON.stringify(findings)}`);

        for (const { code, mend = '', risk } of findings) expect(risk === cost, code).toBe(mend.includes(cost));
        wasPrinted = true;
        return { text, commands: text.slice(text.indexOf(cost)).split('\n').slice(1) };
      }, timeoutMs),
    );
    expect(wasPrinted, 'the test must follow the printed fix').toBe(true);
  });
}

/** Runs the action whose label the fix quotes, as the screen does. */
export async function runAdvisedAction({ text }: PrintedFix, project: string, member: string): Promise<void> {
  // Most of these tests need no action, and the catalogue is slow to load.
  const { loadActionCatalogue } = await import('../../source/actions/catalogue.ts');
  const { withActions } = await import('../helpers/action-driver.ts');
  const action = (await loadActionCatalogue()).find(({ label }) => text.includes(`"${label}"`));
  const { preview, progress } = await withActions(async ({ act }) => {
    const confirm = () => act(action?.id ?? text, { on: member });
    const first = await confirm();
    // A broken member keeps changing its state. If that changes the preview, the dialog opens again.
    return first.progress.changedPreview ? confirm() : first;
  }, project);
  expect(progress.stage, JSON.stringify({ preview, progress })).toBe('done');
}
