import type { ProfilePlan } from '../../actions/profile/plan.ts';
import { formatBytes } from '../../base/format.ts';
import { hangingIndent, joinBlocks, type TextOptions } from '../../text/plain-table.ts';

/** Formats a profile change: its effects, then each step with its exact request or command. Ends with a newline. */
export function formatProfilePlan(plan: ProfilePlan, options: TextOptions): string {
  const width = Math.max(40, options.width);
  const from = plan.from === null ? '' : `${plan.from} → `;
  const steps = plan.steps.flatMap(({ text, literal }, index) => [
    ...hangingIndent(`${`${index + 1}.`.padStart(4)} `, text, width),
    // Not wrapped, so that it can be copied.
    ...(literal === '' ? [] : [`       ${literal}`]),
  ]);
  const bullet = (text: string) => hangingIndent('  - ', text, width);
  const lines = [
    plan.from === plan.to && plan.steps.length === 0
      ? `profile ${plan.to} is already active: nothing to do`
      : `${from}${plan.to}`,
    ...[...plan.effects, formatMemory(plan.memory), ...plan.unknown].filter((text) => text !== '').flatMap(bullet),
    ...(steps.length === 0 ? [] : ['steps', ...steps]),
    ...(plan.missing.length === 0 ? [] : ['cannot run now', ...plan.missing.flatMap(bullet)]),
  ];
  return `${joinBlocks([lines], options)}\n`;
}

function formatMemory({ needsBytes, freesBytes, measured, availableBytes }: ProfilePlan['memory']): string {
  const parts = [
    ...(needsBytes > 0 ? [`needs ${formatBytes(needsBytes)}${measured ? ', as measured here' : ' at most'}`] : []),
    ...(freesBytes > 0 ? [`frees ${formatBytes(freesBytes)}`] : []),
  ];
  if (parts.length === 0) return '';
  return `memory: ${parts.join(', ')}${availableBytes === null ? '' : `; this machine has ${formatBytes(availableBytes)} available`}`;
}
