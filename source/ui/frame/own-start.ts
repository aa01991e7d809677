/**
 * Decides whether the header says STARTING instead of the verdict's level. It does so only while a start is under way,
 * on the screen or elsewhere, and every problem is a normal part of that start. Output for scripts still has the level.
 */

import type { Container } from '../../base/topology.ts';
import { type Condition, conditionOf, type Finding, hasTrait, problemsOf } from '../../model/finding.ts';
import type { ContainerRow, Report } from '../../model/report.ts';
import type { StackView } from '../../model/view.ts';
import { orderByCause } from '../../stack/causes/groups.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { maxStartMs } from '../../stack/project-rules.ts';
import type { ActionProgress } from '../../systems/contract/actions/types.ts';
import type { ModelPart, OwnStart } from './screen.ts';

const startAllId = 'stack.up';
const startIds: readonly string[] = [startAllId, 'container.up', 'container.start'];

/** Normal for a server without a health check until it first answers, but only while the problem's level is unknown. */
const unansweredConditions: ReadonlySet<Condition> = new Set(['member-unreachable', 'member-unresponsive']);

const isAboutNothingRunning = ({ code }: Finding): boolean =>
  code === 'engine.nothing-to-watch' || code === 'containers.project-stopped';

/** Returns null unless the screen should say STARTING. */
export function findOwnStart({ view, state, actions }: ModelPart<'actions'>): OwnStart | null {
  if (view === null || state.past !== null || state.isPaused) return null;

  const { report } = view;
  const progress = actions?.progress;
  const isOnScreen = progress?.stage === 'running' && startIds.includes(progress.action.id);
  const awaited = isOnScreen ? listRequested(view, state.containersBeforeAction, progress) : listComingUp(view);
  if (awaited === null) return null;

  const problems = problemsOf(report.verdict);
  if (!problems.every((problem) => isPartOfStart(problem, awaited, report))) return null;

  const services = awaited.filter(isUnready).map(formatContainerLabel);
  const systems = problems.filter((problem) => !isAboutNothingRunning(problem)).map(({ system }) => system);
  // Until Compose has created the containers, the findings call them missing.
  const isCreating = awaited.some(({ state }) => state === 'missing');
  const [first] = orderByCause(problems);
  return {
    waitsFor: services.length > 0 ? services : [...new Set(systems)],
    step: isCreating || first === undefined || isAboutNothingRunning(first) ? null : first,
  };
}

/** Lists the containers that a start on the screen brings up. Null if one of them has failed. */
function listRequested(
  { report, snapshot }: StackView,
  before: readonly Container[],
  progress: ActionProgress,
): readonly ContainerRow[] | null {
  const wereAlive = new Set(before.filter(isAlive).map(({ name }) => name));
  const haveRun = new Set(
    snapshot.containers.filter((current) => hasRunSince(before, current)).map(({ name }) => name),
  );
  // `isNotStarted` marks a declared service that is not meant to run.
  const awaited = report.containers
    .filter((row) => !row.isNotStarted && !wereAlive.has(row.name))
    .filter((row) => haveRun.has(row.name) || isRequested(row, progress));
  return awaited.some((row) => haveRun.has(row.name) && hasFailed(row)) ? null : awaited;
}

/**
 * Lists the containers of a start that was made elsewhere, such as by `docker compose up`. Null if there is none, or if it
 * has failed. Its plan is unknown, so it ends as soon as the verdict is ok.
 */
function listComingUp({ report, snapshot, isComingUp }: StackView): readonly ContainerRow[] | null {
  // The project's own state would not do: it also says `starting` if one member of a young cluster returns.
  if (!isComingUp || report.project?.state === 'stopped' || report.verdict.level === 'ok') return null;

  const isSettled = (current: Container): boolean =>
    isAlive(current) && snapshot.at - (current.startedAt ?? snapshot.at) >= maxStartMs;
  const settled = new Set(snapshot.containers.filter(isSettled).map(({ name }) => name));
  const awaited = report.containers.filter(
    (row) => !row.isNotStarted && !row.isStoppedOnPurpose && !settled.has(row.name),
  );
  return awaited.some((row) => isAlive(row) && hasFailed(row)) ? null : awaited;
}

const isAlive = ({ state }: Pick<Container, 'state'>): boolean =>
  state === 'running' || state === 'paused' || state === 'restarting';

/** Whether the container has run since `before` was taken. Our clock is not used, as the engine's may differ. */
function hasRunSince(before: readonly Container[], current: Container): boolean {
  if (isAlive(current)) return true;
  if (current.state === 'created' || current.state === 'missing') return false;

  const previous = before.find(({ id }) => id === current.id);
  return previous === undefined || previous.finishedAt !== current.finishedAt || previous.exitCode !== current.exitCode;
}

/** Whether the action starts this container. Starting all services may skip a job that has failed. */
function isRequested({ name, isJob, serviceState }: ContainerRow, { action, targets }: ActionProgress): boolean {
  if (action.id === startAllId) return !isJob || serviceState !== 'failing';
  return targets.some(({ container }) => container === name);
}

const hasFailed = ({ serviceState, restarts }: ContainerRow): boolean =>
  serviceState === 'failing' || serviceState === 'stopped' || restarts > 0;

/** A job is ready once it has finished, and any other service once it runs and is no longer starting. */
function isUnready({ serviceState, state, isJob }: ContainerRow): boolean {
  if (serviceState === 'finished') return false;
  return isJob === true || state !== 'running' || serviceState === 'starting';
}

function isPartOfStart(problem: Finding, awaited: readonly ContainerRow[], { containers }: Report): boolean {
  const { system, code, level, member, isLasting } = problem;
  if (isLasting) return false; // the evidence shows that the problem will not pass by itself
  // A container's details may fail to be read, because an engine that starts many containers at once answers late.
  if (isAboutNothingRunning(problem) || code === 'engine.container-not-inspected') return true;

  if (code === 'containers.starting' || code === 'containers.not-running') {
    const subjects = member === undefined ? (problem.members ?? []) : [member];
    const names = awaited.map(formatContainerLabel);
    return subjects.length > 0 && subjects.every((name) => names.includes(name));
  }

  // A system's problem is part of the start only if all its servers are starting. Otherwise the problem is real.
  const servers = containers.filter(({ role, isNotStarted }) => role === system && !isNotStarted);
  const isComingUp = servers.length > 0 && servers.every((row) => awaited.includes(row));
  const isUnanswered = level === 'unknown' && unansweredConditions.has(conditionOf(code));
  return isComingUp && (hasTrait(problem, 'normal-at-start') || isUnanswered);
}
