import { sanitizeLines } from '../../base/format.ts';
import { formatStepDuration, type ProgressOutput, type ProgressReporter } from '../../changes/progress.ts';
import type { BackgroundProgress } from '../../platform/deployment.ts';

export type ProgressOptions = {
  readonly output: ProgressOutput;
  readonly env: NodeJS.ProcessEnv;
  readonly color: boolean;
  readonly now?: () => number;
};

/** Without a terminal, a step prints at most one detail line per this many ms. */
const detailIntervalMs = 10_000;

/** Progress for non-terminal output: prints one line per change. */
export function createPlainProgress({ output, now = () => performance.now() }: ProgressOptions): ProgressReporter {
  let states = new Map<string, string>();
  const printLine = (text: string) => output.write(`${sanitizeLines(text)}\n`);

  const startTask = (name: string): BackgroundProgress => {
    const since = now();
    let printedAt = since;
    return {
      detail: (text) => {
        if (text === '' || now() - printedAt < detailIntervalMs) return;
        printedAt = now();
        printLine(`${name}: ${text}`);
      },
      note: (text) => printLine(`${name}: ${text}`),
      done: (text) => {
        if (text !== '') printLine(`${name}: ${text} (${formatStepDuration(now() - since)})`);
      },
    };
  };

  let step: BackgroundProgress | null = null;

  const endStep = (text: string) => {
    step?.done(text);
    step = null;
    states = new Map();
  };

  return {
    step: (name) => {
      endStep('');
      step = startTask(name);
    },
    detail: (text) => step?.detail(text),
    note: (text) => (step === null ? printLine(text) : step.note(text)),
    rows: (rows) => {
      for (const { name, state } of rows) if (states.get(name) !== state) printLine(`${name}: ${state}`);
      states = new Map(rows.map(({ name, state }) => [name, state]));
    },
    done: endStep,
    startBackgroundTask: startTask,
    close: (outcome) => endStep(outcome === 'failed' ? 'failed' : ''),
  };
}
