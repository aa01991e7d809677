/** The plan of `profile`, as its JSON and as text. */
import type { ErrorCode } from '../../base/errors.ts';
import { formatBytes } from '../../base/format.ts';
import type { JudgedPlan } from '../../changes/guard.ts';
import type { ProfileDetails } from '../../changes/profile/details.ts';
import { listLines } from '../../changes/steps/kinds.ts';
import { describeRefusal, harmCodes } from '../../guard/guard.ts';
import type { Danger } from '../../model/guard.ts';
import type { ProfileChangeStep } from '../../systems/contract/actions/scale-down.ts';
import { joinBlocks, type TextOptions, wrapWithHangingIndent } from '../../text/plain-table.ts';

export type ProfilePlan = ProfileDetails & {
  readonly steps: readonly ProfileChangeStep[];
  /** Messages that describe what stays available, the expected downtime and any loss of redundancy. */
  readonly effects: readonly string[];
  /** Messages that explain why the plan cannot run now; empty if it can. */
  readonly missing: readonly string[];
  /** The code of each message in `missing`. */
  readonly missingCodes: readonly ErrorCode[];
};

/** A danger that is not accepted is a reason why the plan cannot run. */
export function toProfilePlan(
  { profile, steps, effects, blockers, judgement: { dangers, warnings } }: Omit<JudgedPlan, 'demand'>,
  accepts: (danger: Danger) => boolean,
): ProfilePlan {
  const refused = dangers.filter((danger) => !accepts(danger));
  return {
    ...(profile as ProfileDetails),
    steps: listLines(steps).map(({ commands, ...line }) => ({ ...line, literal: commands.join('; ') })),
    effects: [...effects, ...dangers.filter(accepts).map(({ text }) => text), ...warnings],
    missing: [...blockers.map(({ message }) => message), ...refused.map(describeRefusal)],
    missingCodes: [...blockers.map(({ code }) => code), ...refused.map(({ harm }) => harmCodes[harm])],
  };
}

/** Formats a profile change: its effects, then each step with its exact request or command. Ends with a newline. */
export function formatProfilePlan(plan: ProfilePlan, options: TextOptions): string {
  const width = Math.max(40, options.width);
  const formatProfiles = (names: readonly string[]): string => names.toSorted().join(', ') || 'no profile';
  const before = formatProfiles(plan.profiles.before);
  const after = formatProfiles(plan.profiles.after);
  const isAlreadyActive = before === after && plan.steps.length === 0;
  const unchanged = plan.to === '' ? 'no profile is active' : `profile ${plan.to} is already active`;
  const heading = isAlreadyActive ? `${unchanged}: nothing to do` : `${before} → ${after}`;
  const bullet = (text: string) => wrapWithHangingIndent('  - ', text, width);
  const unpredictableEffects = plan.changesMembers ? plan.unknown : [];
  const effects = [...plan.effects, formatMemory(plan.memory), ...unpredictableEffects].filter((text) => text !== '');
  const lines = [heading, ...effects.flatMap(bullet)];

  const steps: string[] = [];
  for (const [index, { text, literal }] of plan.steps.entries()) {
    const number = `${index + 1}. `.padStart(5);
    steps.push(...wrapWithHangingIndent(number, text, width));
    // Not wrapped, so that it can be copied.
    if (literal !== '') steps.push(`       ${literal}`);
  }

  if (steps.length > 0) lines.push('steps', ...steps);
  if (plan.missing.length > 0) lines.push('cannot run now', ...plan.missing.flatMap(bullet));
  return `${joinBlocks([lines], options)}\n`;
}

function formatMemory({ needsBytes, freesBytes, measured, availableBytes }: ProfilePlan['memory']): string {
  const parts: string[] = [];
  const accuracy = measured ? '(measured)' : 'at most';
  if (needsBytes > 0) parts.push(`needs ${formatBytes(needsBytes)} ${accuracy}`);
  if (freesBytes > 0) parts.push(`frees ${formatBytes(freesBytes)}`);
  if (parts.length === 0) return '';

  const available = availableBytes === null ? '' : `; this machine has ${formatBytes(availableBytes)} available`;
  return `memory: ${parts.join(', ')}${available}`;
}
