/** Shows running drills and actions on every screen: their status in the header, and the notices below it. */
import { formatWholeSeconds, plural } from '../../base/format.ts';
import type { DrillVerdict } from '../../model/drills/report.ts';
import type { FailoverWait } from '../../model/presence.ts';
import type { StackState } from '../../model/view.ts';
import type { DrillProgress } from '../../systems/contract/drills/types.ts';
import { levelMark } from '../../systems/contract/pane.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { type Spans, span, type TextSpan } from '../../text/spans.ts';
import { sanitizeText, wrapText } from '../../text/text.ts';
import { actionRunStatus } from '../actions/state-actions.ts';
import { drillRunStatus, formatDrillTargets } from '../drills/state-drills.ts';
import type { ScreenModel } from './screen.ts';

/** Returns the drill or action status for the header. An action takes precedence unless the drill is still running. */
export function activityIndicators(drawn: ScreenModel): readonly Spans[] {
  // Drills and actions run in real time, even while the screen shows the past.
  const model = { ...drawn, now: drawn.clock ?? drawn.now };
  if (drillRunStatus(model.drills?.progress ?? null) === 'running') return drillHeader(model);
  const action = actionHeader(model);
  return action.length > 0 ? action : drillHeader(model);
}

/** Returns the drill status for the header of every screen, as alternative wordings, longest first. */
function drillHeader({ drills, now }: Pick<ScreenModel, 'drills' | 'now'>): readonly Spans[] {
  const progress = drills?.progress ?? null;
  if (progress === null) return [];

  const { stage, injectedAt, report, plan } = progress;
  if (plan.drill.isHeldByUser) {
    // A held fault lasts until the user releases it. Its stage is `recovering` for as long as it is in place.
    if (stage !== 'recovering') return [];
    return [[span('held '), span(formatWholeSeconds(now - (injectedAt ?? now)), 'strong')]];
  }

  const state: Spans =
    stage === 'done'
      ? [drillVerdictSymbols[report?.verdict ?? 'inconclusive'], span(` ${report?.verdict ?? 'done'}`, 'strong')]
      : [span(injectedAt === null ? 'preparing' : formatWholeSeconds(now - injectedAt), 'strong')];
  return [
    [span(`drill ${plan.drill.id} `), ...state],
    [span('drill '), ...state],
  ];
}

/** How long a successful action stays in the header. A failed action stays until the user has read it. */
const successShownMs = 30_000;

/** Returns the action status for the header of every screen, as alternative wordings, longest first. */
function actionHeader({ actions, now }: Pick<ScreenModel, 'actions' | 'now'>): readonly Spans[] {
  const progress = actions?.progress ?? null;
  if (progress === null) return [];
  const { action, stage, startedAt, endedAt, targets } = progress;
  if (stage === 'done' && now - (endedAt ?? now) > successShownMs) return [];

  let state: Spans;
  if (stage === 'done') state = [span('✔', 'good'), span(' done', 'strong')];
  else if (stage === 'failed') state = [span('✖', 'bad'), span(' failed', 'strong')];
  else state = [span(formatWholeSeconds(now - startedAt), 'strong')];

  const label = sanitizeText(action.label.toLowerCase());
  const [only] = targets;
  const name = targets.length === 1 && only?.container != null ? ` ${sanitizeText(only.name)}` : '';
  return [
    [span(`${label}${name} `), ...state],
    [span(`${label} `), ...state],
  ];
}

export const drillVerdictSymbols: Readonly<Record<DrillVerdict, TextSpan>> = {
  passed: span('●', 'good'),
  failed: span('✖', 'bad'),
  inconclusive: span('?', 'warning'),
  'not-run': span('·', 'faint'),
};

/** Describes what paws-top is waiting for before it quits. */
export function pendingQuitMessage({ drills, trace }: Pick<ScreenModel, 'drills' | 'trace'>): string {
  const isHealing = drillRunStatus(drills?.progress ?? null) === 'running' || trace?.attachedClient != null;
  return isHealing
    ? 'healing (up to 15 s); Ctrl+C quits and lets the watchdog heal'
    : 'stopping the action safely (up to 15 s); Ctrl+C quits now';
}

/** Lists the timers that a failover is waiting for, such as the lease of a leader that has failed. */
export function listFailoverWaits(state: StackState | null): readonly FailoverWait[] {
  if (state === null || state.report.verdict.level === 'ok') return [];

  return Object.values<System>(systems).flatMap(({ failoverWait }) => failoverWait?.(state) ?? []);
}

/** Returns the banner of a held fault, and a countdown for each timer that a failover is waiting for. */
function listFaultBanners({ drills, view, now, state }: ScreenModel): readonly string[] {
  const hold = describeHold(drills?.progress ?? null);
  const banners = hold === null ? [] : [hold];
  const lease = state.past === null ? drills?.lease : null;
  for (const { timer, event, failedAt, estimatedEndAt } of listFailoverWaits(view)) {
    // A lease that was read after the failure gives the exact end. Any other end is an estimate.
    const isMeasured = timer === 'lease' && lease != null && lease.readAt >= failedAt;
    const seconds = Math.round(((isMeasured ? lease.endsAt : estimatedEndAt) - now) / 1_000);
    if (seconds >= 0) banners.push(`${event} in ${seconds} s${isMeasured ? '' : ' (estimate)'}`);
  }
  return banners;
}

function describeHold(progress: DrillProgress | null): string | null {
  if (!progress?.plan.drill.isHeldByUser || progress.stage === 'done') return null;

  const { plan, stage } = progress;
  const fault = `${plan.breaks[0]?.fault.kind} of ${formatDrillTargets(plan)}`;
  if (stage === 'breaking') return `injecting the ${fault}`;
  if (stage === 'healing') return `releasing the ${fault}; waiting for the stack to recover`;
  return `FAULT HELD, H releases it: ${fault}`;
}

/** Notices shown above the verdict reasons: the status message, a pending quit, and held or unhealed faults. */
export function listNotices(model: ScreenModel): readonly Spans[] {
  const { drills, isExitPending, columns, state } = model;
  // The journal lists the changes that are still to be undone. That is normal while a drill or an action runs.
  const { journal, progress } = drills ?? { journal: [], progress: null };
  const isChangingStack =
    drillRunStatus(progress) === 'running' || actionRunStatus(model.actions?.progress ?? null) === 'running';
  const unhealedCount = isChangingStack || state.past !== null ? 0 : journal.length;

  // Leftovers of an interrupted action are not faults, but healing undoes them in the same way.
  const isOnlyFromActions = journal.every(({ drill }) => drill === 'action');
  const origin = progress === null ? ' from an earlier run' : '';
  const unhealedText = isOnlyFromActions
    ? `${plural(unhealedCount, 'unfinished change')}: press H to undo, then run the action again`
    : `${plural(unhealedCount, 'unhealed fault')}${origin}: press H to heal`;
  const drawNotice = (text: string, mark = levelMark('degraded')): Spans => [mark, span(` ${text}`, 'strong')];

  const lines: Spans[] = [];
  if (state.statusMessage !== null) {
    const mark = state.statusMessage.isError ? levelMark('degraded') : span('›');
    const wrapped = [...wrapText(sanitizeText(state.statusMessage.text), columns - 4)];
    // The third line takes the rest, so that an ellipsis shows where it is cut.
    if (wrapped.length > 3) wrapped.push(wrapped.splice(2).join(' '));
    lines.push(...wrapped.map((text, index) => drawNotice(text, index === 0 ? mark : span(' '))));
  }
  if (isExitPending) lines.push(drawNotice(pendingQuitMessage(model)));
  lines.push(...listFaultBanners(model).map((text) => drawNotice(sanitizeText(text))));
  const attachment = model.trace?.describeBanner(model);
  if (attachment) lines.push(drawNotice(sanitizeText(attachment)));
  if (unhealedCount > 0) lines.push(drawNotice(unhealedText));
  return lines;
}
