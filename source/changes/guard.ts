/**
 * The guard of every plan. It reads the steps, whoever asked for them, and answers three questions: what they would lose,
 * what consent that needs, and whether an earlier consent still covers them.
 */
import { hash } from 'node:crypto';
import { StackError } from '../base/errors.ts';
import { describeRefusal, harmCodes } from '../guard/guard.ts';
import type { Danger, GuardAnswer, StackChange } from '../model/guard.ts';
import { findRemoteName } from '../platform/platform.ts';
import { askGuard } from './ask-guard.ts';
import { assertUnblocked } from './blockers.ts';
import type { Plan, Saves } from './plan/plan.ts';
import type { Session } from './session.ts';
import { flatten, kindOf, type Step } from './steps/kinds.ts';
import type { Need, Touch } from './steps/step.ts';

export type Judgement = GuardAnswer & Saves;

/** The containers that stay down are judged together, and one that is removed is not also judged for its stop. */
function groupTouches(touches: readonly Touch[]): readonly StackChange[] {
  const all = touches.flatMap(({ containers }) => containers);
  const removed = all.filter(({ disruption }) => disruption === 'remove').map(({ container }) => container);
  const groups = Map.groupBy(touches, (touch) => touch.staysDown ?? touch);
  return [...groups.values()].map((group) => ({
    ...Object.assign({}, ...group),
    switchesOverFirst: group.some(({ switchesOverFirst }) => switchesOverFirst),
    containers: group
      .flatMap(({ containers }) => containers)
      .filter(({ container, disruption }) => disruption !== 'stop' || !removed.includes(container)),
  }));
}

/** Judges each list of steps, which are alternatives. Changes nothing. @throws StackError */
export async function judgeSteps(
  session: Session,
  alternatives: readonly (readonly Step[])[],
): Promise<readonly Judgement[]> {
  const read = async (steps: readonly Step[]): Promise<readonly StackChange[]> => {
    const touches = await Promise.all(flatten(steps).map((step) => kindOf(step).touches(step)));
    return groupTouches(touches.filter((touch) => touch !== null));
  };
  const changes = await Promise.all(alternatives.map(read));
  const answers = await askGuard(session, changes);
  return answers.map((answer, index) => ({
    ...answer,
    unproven: changes[index]?.flatMap(({ unproven = [] }) => unproven) ?? [],
  }));
}

/** On a remote engine, any consent needs the name of that engine, which `remote` then has. */
export type Demand = { readonly need: Need; readonly remote: string | null };

export type JudgedPlan = Plan & { readonly judgement: Judgement; readonly demand: Demand };

/** The strength of the consent follows the loss: Enter if nothing is lost or there is an undo, and otherwise a name. */
export function findDemand(
  { engine }: Session,
  { steps }: Plan,
  { dangers, warnings, savedFirst = [] }: Judgement,
): Demand {
  const all = flatten(steps);
  const needs = all.map(
    (step) => kindOf(step).needs?.(step) ?? (kindOf(step).claims(step).length > 0 ? 'consent' : 'nothing'),
  );
  // Each of the guard's warnings about a take-down is a loss, and each saved container has one.
  const losesCache = all.some(({ kind }) => kind === 'take-down') && warnings.length > savedFirst.length;
  const isForGood = dangers.length > 0 || losesCache || needs.includes('name');
  const need = isForGood ? 'name' : needs.includes('consent') ? 'consent' : 'nothing';
  return { need, remote: findRemoteName(engine.platform) };
}

/** What the user has agreed to. It is given to a plan's claims and losses, and never to its sentences. */
export type Consent = {
  readonly plan: JudgedPlan;
  /** `nobody`: the plan needed none. `flag`: nobody can be asked, so a new warning is only printed. */
  readonly by: 'nobody' | 'person' | 'flag';
  accepts(danger: Danger): boolean;
  /** Shows a further plan, and asks if it must. Without this, a plan that needs a new consent is refused. */
  readonly renew?: (plan: JudgedPlan, isDeclared: boolean) => Promise<Consent>;
};

const listClaims = (steps: readonly Step[]): readonly string[] =>
  flatten(steps).flatMap((step) => kindOf(step).claims(step));

const listRemarks = ({ risks, judgement }: JudgedPlan): readonly string[] => [
  ...risks,
  ...judgement.dangers.map(({ text }) => text),
  ...judgement.warnings,
];

/** Is the same for two plans if the consent to one is a consent to the other. */
export const identifyPlan = (plan: JudgedPlan): string =>
  hash('sha256', JSON.stringify([listClaims(plan.steps).toSorted(), listRemarks(plan).toSorted(), plan.choice?.id]));

/** Returns what a plan has beyond these consents: further changes, and losses that the user has not seen. Pure. */
export function findUncovered(
  plan: JudgedPlan,
  consents: readonly Consent[],
): Readonly<Record<'claims' | 'remarks', readonly string[]>> {
  const granted = new Set<string>();
  for (const {
    plan: { steps },
    by,
  } of consents) {
    // A harmless start goes ahead unasked, so nobody has agreed to what a new image would add.
    const allowed = by === 'nobody' ? [] : flatten(steps).flatMap((step) => kindOf(step).allows?.(step) ?? []);
    for (const claim of [...listClaims(steps), ...allowed]) granted.add(claim);
  }
  const seen = new Set(consents.flatMap((consent) => listRemarks(consent.plan)));
  return {
    claims: listClaims(plan.steps).filter((claim) => !granted.has(claim)),
    remarks: listRemarks(plan).filter((text) => !seen.has(text)),
  };
}

/** @throws StackError `precondition` unless each of the dangers is accepted */
export function assertAccepted(
  { dangers, warnings }: GuardAnswer,
  accepts: Consent['accepts'],
  heading = 'nothing was changed:',
): void {
  const refused = dangers.filter((danger) => !accepts(danger));
  if (refused[0] === undefined) return;
  throw new StackError(harmCodes[refused[0].harm], [heading, ...refused.map(describeRefusal), ...warnings].join('\n'));
}

/** Checks, under the stack's lock, what holds for every plan whatever its steps lose. @throws StackError */
export async function assertPermitted(session: Session, { plan, by, accepts }: Consent): Promise<void> {
  const [pending] = await Promise.all([session.connection?.pendingChanges(), session.assertMayChange()]);
  if (pending?.[0] !== undefined) throw new StackError('precondition.busy', pending[0]);
  assertUnblocked(plan);
  assertAccepted(plan.judgement, accepts);
  if (by === 'nobody' && plan.demand.need !== 'nothing')
    throw new StackError('precondition.not-confirmed', 'nothing was changed: this plan has not been confirmed');
}
