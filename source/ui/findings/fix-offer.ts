/** Finds the paws-top command that carries out a finding's fix. An action still opens its usual dialog first. */

import type { KeyIntent } from '../../keys/types.ts';
import { conditionOf, describeCode, type Finding, fixOf } from '../../model/finding.ts';
import { findQuoteIn } from '../../model/quotes.ts';
import type { StackView } from '../../model/view.ts';
import { membersIn } from '../../stack/clusters.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { migrationAdvice } from '../../systems/advice/client-errors/known-error.ts';
import { systemNames } from '../../systems/by-system.ts';
import { containerRowOfTarget } from '../../systems/contract/actions/targets.ts';
import type { ActionTarget } from '../../systems/contract/actions/types.ts';
import { systemByName } from '../../systems/systems.ts';
import { toActionMenuItem } from '../actions/action-menu-items.ts';
import { listProjectCommands } from '../connections/project-commands.tsx';
import { findTargetByName } from '../detail/targets.ts';
import type { MenuModel, ModelPart } from '../frame/screen.ts';
import { blockedIntentReason } from '../history/state-history.ts';
import { findPublishedService } from './repeat-request.ts';

export type FixOffer = { readonly label: string; readonly intent: KeyIntent };

const startAll = 'stack.up';
const markJob = 'container.mark-job';
/** A container that does not run may also be paused or missing. The first available action is offered. */
const startActions = ['member.unpause', 'container.unpause', 'container.start', startAll];

/** Returns what this view allows on the finding's page: a fix, then a repeat of the failed request. Enter takes the first. */
export function listFixOffers(finding: Finding, model: MenuModel): readonly FixOffer[] {
  const fix =
    findRelease(finding, model) ??
    findCommand(finding, model) ??
    findMigration(finding, model) ??
    findMark(finding, model) ??
    findAction(finding, model);
  return [fix, findRepeat(finding, model)]
    .filter((offer) => offer !== null)
    .filter(({ intent }) => blockedIntentReason(model.state, intent) === null);
}

/** Offers to release a fault that the user holds on the finding's member. Until then, no action can run. */
function findRelease(finding: Finding, { view, drills }: ModelPart<'drills'>): FixOffer | null {
  const progress = drills?.progress;
  if (view === null || !progress?.plan.drill.isHeldByUser || progress.stage !== 'recovering') return null;

  const held = progress.plan.breaks.flatMap(({ targets }) => targets.map(({ name }) => name));
  const isHeld = listSubjects(finding, view).some(({ name }) => held.includes(name));
  return isHeld ? { label: 'Release the held fault', intent: { ui: 'heal' } } : null;
}

function findCommand({ code }: Finding, { state }: ModelPart): FixOffer | null {
  if (code === 'containers.unhealed' && state.drills) return { label: 'Heal the stack', intent: { ui: 'heal' } };
  const needsPassword = conditionOf(code) === 'member-unauthorized' && state.canTypePasswords;
  return needsPassword ? { label: 'Type the password', intent: { ui: 'password' } } : null;
}

/** Names such as `migrate` and `db:migrate`. One such as `migrate:reset` or `make-migration` does something else. */
const migrationCommandPattern = /^(?:(?:db|run)[:._-])?migrat(?:e|ions?)(?:[:._-](?:db|up|run|deploy|latest))?$/i;

/** Offers the team's command for a fix that asks for the migrations. Of several, only the failing service's is certain. */
function findMigration(finding: Finding, model: MenuModel): FixOffer | null {
  const { view } = model;
  if (view === null || !fixOf(finding).includes(migrationAdvice)) return null;

  const all = listProjectCommands(model).flatMap(({ name, intent }) =>
    intent.ui === 'console' && intent.of === 'command' && migrationCommandPattern.test(name) ? [intent] : [],
  );
  const failing = view.report.containers.find((row) => formatContainerLabel(row) === finding.member);
  const own = all.filter(({ command }) => [failing?.service, failing?.name].includes(command.service));
  const [intent, ...others] = own.length > 0 ? own : all;
  if (intent === undefined || others.length > 0) return null;
  const canRun = containerRowOfTarget(intent.target, view)?.state === 'running';
  return canRun ? { label: `Run ${intent.command.name} in ${intent.target.name}`, intent } : null;
}

/** Offers to send an application's failed GET request again, which shows whether the problem is gone. */
function findRepeat(finding: Finding, { view, state }: ModelPart): FixOffer | null {
  if (finding.failedRequest === undefined || view === null || !state.actions || state.past !== null) return null;
  if (findPublishedService(finding, view) === undefined) return null;
  return { label: `Send ${finding.failedRequest} again`, intent: { ui: 'finding-repeat' } };
}

/** A server that has ended by itself would do so again, so a start is no fix. It needs a repair, or this mark. */
function findMark(finding: Finding, { view, actions }: ModelPart<'actions'>): FixOffer | null {
  const mark = actions?.list().find(({ id }) => id === markJob);
  if (view === null || mark === undefined || finding.code !== 'containers.not-running' || !finding.member) return null;

  const on = listSubjects(finding, view);
  const hasEndedByItself = on.every((target) => containerRowOfTarget(target, view)?.serviceState === 'failing');
  if (!hasEndedByItself || toActionMenuItem(mark, on, view)?.unavailableReason !== null) return null;
  return { label: `Mark ${finding.member} as a job`, intent: { ui: 'act', actions: [markJob], on } };
}

function findAction(finding: Finding, { view, actions }: ModelPart<'actions'>): FixOffer | null {
  if (view === null || actions === null) return null;

  // The ID of the database session that the fix ends, or '' if the fix is another action.
  const session = systemByName(finding.system)?.sessionToEnd?.(finding, view.snapshot) ?? '';
  const actionId = describeCode(finding.code).action;
  const idsForCode = actionId === 'container.start' ? startActions : [actionId];
  const ids = session === '' ? idsForCode : [`${finding.system}.end-session`];
  const subjects = listSubjects(finding, view);
  const isStart = ids === startActions;
  const areSeveralAbsent = countAbsent(view) > 1;
  // Do not offer to start a container whose own error is in the finding's evidence, because it would fail again.
  if (isStart && !areSeveralAbsent && quotesOwnError(finding, subjects)) return null;

  // If several members are absent, prefer to start them together. Started singly, they may overwrite each other's data.
  const preferred = isStart && areSeveralAbsent ? [startAll, ...ids] : ids;
  for (const action of preferred.flatMap((id) => actions.list().filter((candidate) => candidate.id === id))) {
    const item = toActionMenuItem(action, subjects, view);
    if (item === null || item.unavailableReason !== null) continue;

    const names = item.targets.map(({ name }) => name).join(', ');
    if (action.id === startAll) return { label: `Bring back ${names}`, intent: { ui: 'act', actions: [startAll] } };
    const label = session === '' ? `${action.label} ${names}` : `End session ${session} on ${names}`;
    return { label, intent: { ui: 'act', actions: [action.id], on: subjects, input: session } };
  }
  return null;
}

/**
 * Whether the evidence has an error of one of the subjects. A line such as `sentinel1 logs: …` does not count if it
 * comes from another member, which may only be reporting the subject's absence.
 */
function quotesOwnError(finding: Finding, subjects: readonly ActionTarget[]): boolean {
  return (finding.evidence ?? []).some((line) => {
    const author = findQuoteIn(line, finding)?.author;
    return author === undefined || subjects.some(({ name }) => name === author);
  });
}

/**
 * Counts the containers that do not run or are cut off. A stopped container that a plain start would leave without a
 * network counts twice, so that even one of them makes `findAction` prefer to start everything.
 */
function countAbsent({ report, snapshot }: StackView): number {
  const stopped = report.containers.filter(
    ({ state, isJob, isStoppedOnPurpose }) => state !== 'running' && !isJob && !isStoppedOnPurpose,
  );
  const cutOff = report.verdict.reasons.filter(({ code }) => conditionOf(code) === 'network-lost');
  const stranded = snapshot.containers.filter(({ startsCutOff }) => startsCutOff);
  return stopped.length + cutOff.length + stranded.length;
}

/** Returns the members that a finding is about: those that it names, or else all members of its system. */
function listSubjects({ system, member, members }: Finding, view: StackView): readonly ActionTarget[] {
  const all = systemNames.filter((name) => name === system).flatMap((name) => membersIn(view.report, name));
  const names = member === undefined ? (members ?? all.map(({ name }) => name)) : [member];
  return names.map((name) => findTargetByName(view, name, system)).filter((target) => target !== null);
}
