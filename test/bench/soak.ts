import { parseArgs } from 'node:util';
import { shellExitCodes } from '../../source/base/errors.ts';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { findDrillLeftovers, startDrill } from '../helpers/drill.ts';
import { status } from '../helpers/stack.ts';
import { memory } from './processes.ts';

/**
 * Runs many drills in one process and prints its RSS after each. The stack must be up and otherwise unused. `npm run
 * bench -- soak --seed 7 --steps 20`. Exits 0 if every drill was healed, the stack is ok and nothing is left behind.
 */
const { values } = parseArgs({
  options: { seed: { type: 'string', default: '7' }, steps: { type: 'string', default: '20' } },
});
const { seed, steps } = values;
const sampleMs = 250;
/** A typical drill takes half a minute, and the longest takes two minutes. */
const timeoutMs = Number(steps) * 150_000;

const running = startDrill(['random', '--seed', seed, '--steps', steps, '--yes', '--json'], timeoutMs);
process.once('SIGINT', () => void running.end().then(() => process.exit(shellExitCodes.interrupted)));

/** Per drill: the last RSS sample before the next drill began, and the peak, in bytes. */
const residents: { last: number; peak: number }[] = [];
const timer = setInterval(() => {
  const { residentBytes } = memory(running.pid);
  const drill = running.stderrSoFar().match(/^preparing: waiting for the preconditions/gm)?.length ?? 0;
  if (drill === 0 || Number.isNaN(residentBytes)) return;
  const { peak = 0 } = residents[drill - 1] ?? {};
  residents[drill - 1] = { last: residentBytes, peak: Math.max(peak, residentBytes) };
}, sampleMs);
const { code, stdout, stderr, ms } = await running.finished;
clearInterval(timer);

const runs = runsIn(stdout);
const megabytes = (bytes: number | undefined) => (bytes === undefined ? '–' : (bytes / 1e6).toFixed(0));
const rows = runs.map(({ drill, verdict, healed, systems }, index) => {
  const outages = systems.map(
    ({ system, outageMs, writes }) => `${system} ${outageMs ?? '–'} ms, ${writes.lost ?? '–'} lost`,
  );
  const { last, peak } = residents[index] ?? {};
  return `| ${[index + 1, drill, verdict, healed ? 'yes' : 'NO', outages.join('; '), megabytes(last), megabytes(peak)].join(' | ')} |`;
});
process.stdout.write(
  `${['| # | drill | verdict | healed | downtime, data loss | MB (RSS) after | peak |', '|---|---|---|---|---|---|---|', ...rows].join('\n')}\n`,
);

const { report } = await status();
const left = await findDrillLeftovers();
const wrong = [
  ...(runs.length === Number(steps) ? [] : [`${runs.length} of ${steps} drills finished (exit ${code}):\n${stderr}`]),
  ...runs.flatMap(({ drill, healed, why }) => (healed ? [] : [`${drill} was not healed: ${why}`])),
  ...(report.verdict.level === 'ok' ? [] : [`the stack is ${report.verdict.level}`]),
  ...left.map((what) => `left behind: ${what}`),
];
const passed = runs.filter(({ verdict }) => verdict === 'passed').length;
process.stdout.write(`${passed} of ${runs.length} passed in ${Math.round(ms / 1000)} s, exit ${code}\n`);
for (const text of wrong) process.stdout.write(`${text}\n`);
process.exit(wrong.length === 0 ? 0 : 1);

function runsIn(text: string): readonly DrillReport[] {
  const value = JSON.parse(text) as DrillReport | { readonly runs: readonly DrillReport[] };
  return 'runs' in value ? value.runs : [value];
}
