import type { ProgressOutput } from '../../changes/progress.ts';
import { wrapWithHangingIndent } from '../../text/plain-table.ts';

export function printPlan(output: ProgressOutput, effects: readonly string[], commands: readonly string[] = []): void {
  const width = Math.max(40, output.columns ?? 100);
  const lines = effects.flatMap((text) => wrapWithHangingIndent('  - ', text, width));
  // Commands are not wrapped, so that they can be copied.
  const commandLines = commands.length === 0 ? [] : ['commands', ...commands.map((command) => `  ${command}`)];
  output.write(`${['plan', ...lines, ...commandLines].join('\n')}\n`);
}
