/** Judges a Compose project as a whole: whether it runs, and what the user should know although nothing is wrong. */

import { formatList, sanitizeLine } from '../base/format.ts';
import { findWorstLevel } from '../base/levels.ts';
import { shell } from '../base/quoting.ts';
import type { Container, ProjectStatus } from '../base/topology.ts';
import type { Finding, FindingCode } from '../model/finding.ts';
import { withoutFix } from '../model/finding.ts';
import { createReason, isErrorExit } from '../model/member-reasons.ts';
import { findUpCommand } from '../model/presence.ts';
import type { ContainerRow, Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { hasEvidence } from './causes/explanations.ts';

/** Exit 0, and 128 plus SIGINT or SIGTERM. */
const cleanExitCodes: readonly (number | null)[] = [0, 130, 143];
/** Docker kills a container that outlasts its grace period, so an ordinary stop can end with this code too. */
const killedExitCode = 137;
const liveStates: readonly Container['state'][] = ['running', 'paused', 'restarting'];
/** Once any container has run for this long, the project no longer counts as starting. */
export const maxStartMs = 120_000;

export function describeProject(snapshot: Snapshot): ProjectStatus | null {
  return snapshot.project === undefined ? null : { state: findState(snapshot), profiles: snapshot.project.profiles };
}

function findState(snapshot: Snapshot): ProjectStatus['state'] {
  if (isStopped(snapshot.containers)) return 'stopped';
  if (snapshot.isStopping) return 'stopping';
  return isStarting(snapshot) ? 'starting' : 'running';
}

/** Whether the containers were removed or stopped, as opposed to having crashed or been killed. */
function isStopped(containers: readonly Container[]): boolean {
  const existing = containers.filter(({ state }) => state !== 'missing' && state !== 'removing');
  if (existing.length === 0) return true;
  // A project with one container is not called stopped, because the finding about that container says more.
  if (containers.length === 1 || existing.some(({ state }) => state !== 'exited')) return false;

  const wasSignalled = ({ exitCode }: Container) => cleanExitCodes.includes(exitCode) || exitCode === killedExitCode;
  // The role `backend` is the included stack's application.
  const servers = existing.filter(({ role }) => role !== null && role !== 'backend');
  if (servers.length === 0) return existing.every(wasSignalled);
  // A server that failed, or the killing of all servers, is no orderly stop.
  if (!servers.every(wasSignalled) || servers.every(({ exitCode }) => exitCode === killedExitCode)) return false;

  // Some programs, such as npm, answer SIGTERM with exit code 1. An error after the last server's exit is a failure.
  const lastServerExitAt = Math.max(...servers.map(({ finishedAt }) => finishedAt ?? 0));
  return existing.every((container) => wasSignalled(container) || (container.finishedAt ?? 0) <= lastServerExitAt);
}

function isStarting({ containers, at }: Snapshot): boolean {
  const isPending = containers.some(({ state, health }) => state === 'created' || health === 'starting');
  const isNew = containers.every(({ startedAt }) => startedAt === null || at - startedAt < maxStartMs);
  return isPending && isNew && !containers.some(hasFailed);
}

/** Whether a container's state cannot be part of an orderly start. */
export const hasFailed = ({ state, health, exitCode }: Pick<Container, 'state' | 'health' | 'exitCode'>): boolean =>
  health === 'unhealthy' || state === 'restarting' || state === 'paused' || Boolean(exitCode);

/** Returns the reason for a project that has no containers. Nothing can be checked, so its health is unknown. */
export const createStoppedReason = ({ stack }: Snapshot): Finding =>
  createReason('containers.project-stopped', 'unknown', null, `the project ${sanitizeLine(stack)} is not running`);

/** Whether people are shown "stopped" in place of the verdict's level. Scripts still get the level. */
export const isKnownStopped = ({ project, engine, verdict }: Report): boolean =>
  project?.state === 'stopped' &&
  engine.state === 'connected' &&
  verdict.reasons.some(({ code }) => code === 'containers.project-stopped');

/** Whether nothing runs because several containers were ended from outside, as by a power cut or a restart of the engine. */
function wasEndedFromOutside({ project, containers }: Snapshot): boolean {
  if (project === undefined || containers.some(({ state }) => liveStates.includes(state))) return false;
  const ended = containers.filter(
    ({ state, exitCode, isJob }) => state === 'exited' && !isJob && !isErrorExit(exitCode),
  );
  return ended.length > 1 && ended.some(({ exitCode }) => exitCode !== 0);
}

/** Makes a project's stop the cause of its problems. Their levels stay, because its clients are not served. */
export function attributeToStop(findings: readonly Finding[], snapshot: Snapshot): readonly Finding[] {
  const state = describeProject(snapshot)?.state;
  const isOrderly = state === 'stopped' || state === 'stopping';
  if (!isOrderly && !wasEndedFromOutside(snapshot)) return findings;

  const code = 'containers.project-stopped';
  // After an end from outside, a finding with its own evidence stays a root cause: its container would fail again.
  const explainsItself = (finding: Finding): boolean =>
    !isOrderly && finding.cause === undefined && hasEvidence(finding);
  const effects = findings
    .filter(({ level, system }) => level !== 'ok' && system !== 'engine')
    .filter((finding) => ![code, 'containers.unhealed'].includes(finding.code) && !explainsItself(finding));
  if (effects.length === 0) return findings;

  const name = sanitizeLine(snapshot.stack);
  const text = isOrderly ? `the project ${name} is ${state}` : `no container of the project ${name} is running`;
  const command = findUpCommand(snapshot);
  const fix = command === null ? undefined : `Start it with \`u\` on the screen, or run: ${command}`;
  // A finding that already has a cause keeps it, because the spread comes last.
  const toEffect = (finding: Finding): Finding => ({ cause: { code }, ...withoutFix(finding) });
  return [
    createReason(code, findWorstLevel(effects), null, text, fix),
    ...findings.map((finding) => (effects.includes(finding) ? toEffect(finding) : finding)),
  ];
}

function listFileNotes({ project }: Snapshot): readonly Finding[] {
  const notes: Finding[] = [];
  if (project?.fileProblem)
    notes.push(createReason('containers.file-invalid', 'ok', null, sanitizeLine(project.fileProblem)));
  if (project?.notice)
    notes.push(createReason('containers.remembered-files', 'ok', null, sanitizeLine(project.notice)));
  return notes;
}

export const upCommandOf = (snapshot: Snapshot): string => findUpCommand(snapshot) ?? 'paws-top up .';

export function listProjectNotes(snapshot: Snapshot): readonly Finding[] {
  const { containers, oneOffs = [] } = snapshot;
  const changed = listServices(containers.filter(({ differsFromFile, isOrphan }) => differsFromFile && !isOrphan));
  const orphans = listServices(containers.filter(({ isOrphan }) => isOrphan));
  const select = (names: readonly string[]): readonly string[] => names.map((name) => shell`--service ${name}`);
  const removal = [upCommandOf(snapshot).replace('paws-top up', 'paws-top down'), ...select(orphans)];
  const notStarted = listServices(containers.filter(({ isNotStarted }) => isNotStarted));
  // A plain `up` would also start the services that the user has left off.
  const apply = [upCommandOf(snapshot), ...(notStarted.length > 0 ? select(changed) : [])];
  const oneOffNames = oneOffs.map(({ name }) => sanitizeLine(name));
  return [
    ...listFileNotes(snapshot),
    ...createNote(
      'containers.differs-from-file',
      `changed in the Compose files, and not yet applied with \`${apply.join(' ')}\``,
      changed,
    ),
    ...createNote(
      'containers.differs-from-file',
      `deleted from the Compose files, and not yet removed with \`${removal.join(' ')}\``,
      orphans,
    ),
    ...createNote('containers.not-started', 'not started', notStarted),
    ...createNote('containers.one-off', 'started by `docker compose run`', oneOffNames),
  ];
}

export function listOutdatedJobNotes(rows: readonly ContainerRow[], snapshot: Snapshot): readonly Finding[] {
  const jobs = listServices(rows.filter(({ hasOldImage }) => hasOldImage));
  const command = [upCommandOf(snapshot), ...jobs.map((name) => shell`--service ${name}`)].join(' ');
  return createNote('containers.job-outdated', `not yet run with the current image, which \`${command}\` does`, jobs);
}

const listServices = (containers: readonly Pick<Container, 'service' | 'name'>[]): readonly string[] => [
  ...new Set(containers.map(({ service, name }) => sanitizeLine(service ?? name))),
];

function createNote(code: FindingCode, title: string, members: readonly string[]): readonly Finding[] {
  if (members.length === 0) return [];
  return [{ ...createReason(code, 'ok', null, `${title}: ${formatList(members)}`), members }];
}
