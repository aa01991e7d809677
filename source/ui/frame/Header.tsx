/** Draws the screen's first line, and the reasons for the verdict that are shown below it and on other pages. */
import { basename } from 'node:path';
import { clip, formatBytes, formatDuration, formatList, formatPercent } from '../../base/format.ts';
import { findWorstLevel } from '../../base/levels.ts';
import { type Finding, isFailureNote, shownLevelOf } from '../../model/finding.ts';
import { findQuoteIn } from '../../model/quotes.ts';
import type { Report } from '../../model/report.ts';
import { isWithoutEngine, namespaceOf } from '../../model/snapshot.ts';
import type { StackView } from '../../model/view.ts';
import { textWithEvidence } from '../../stack/causes/explanations.ts';
import { orderByCause } from '../../stack/causes/groups.ts';
import { clustersIn, describeStackSize, isSingleServer } from '../../stack/clusters.ts';
import { isKnownStopped } from '../../stack/project-rules.ts';
import { systemNames } from '../../systems/by-system.ts';
import { levelMark, levelSpans, viewAgeMs } from '../../systems/contract/pane.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { alignLeftAndRight, fitSpans, joinSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText, widthOf } from '../../text/text.ts';
import { useArea } from '../components/Area.tsx';
import { StatusLines } from '../components/Rows.tsx';
import type { Checkout } from '../dependencies.ts';
import { activityIndicators } from './activity-header.ts';
import { linkToReasonGraphs } from './links.ts';
import type { OwnStart, ScreenModel } from './screen.ts';
import { type HeaderTimeState, headerClock, historyIndicators, recordingIndicators } from './time-indicators.ts';

type HeaderStatus = {
  readonly time: HeaderTimeState;
  /** Replaces the stack's name. */
  readonly title?: string | null;
  readonly isPaused: boolean;
  readonly refreshing: boolean;
  readonly readOnly: boolean;
  /** The other folder that the project belongs to. */
  readonly otherFolder?: string | null;
  readonly checkout?: Checkout | null;
  /** Status of a running or finished drill or action, as alternative wordings, longest first. Empty if there is none. */
  readonly activity: readonly Spans[];
  readonly start?: OwnStart | null;
};

const stoppedMark = span('–', 'faint');
const waitingMark = span('…', 'strong');

export function selectHeaderStatus(model: ScreenModel): HeaderStatus {
  const { view, state, now, clock = now, play = null, recording = null, refreshing, readOnly, start = null } = model;
  const time = { at: now, clock, past: state.past !== null, play, recorded: recording };
  // Use the address as the title, except for a Patroni or Sentinel cluster, which has a name that its user chose.
  const title = (view?.report.patroni ?? view?.report.sentinel) == null ? state.addressTitle : null;
  const { otherFolder = null, checkout = null } = model;
  const activity = activityIndicators(model);
  return { time, title, refreshing, readOnly, otherFolder, checkout, start, isPaused: state.isPaused, activity };
}

/** The first line: verdict, stack, remaining tolerance, resource usage and time. */
export function Header({ view, ...status }: HeaderStatus & { readonly view: StackView | null }) {
  return <StatusLines lines={[chooseWording(view, status, useArea().columns - 2)]} />;
}

/** Lists candidate lines from the most to the least detailed, and returns the first that fits. */
function chooseWording(view: StackView | null, options: HeaderStatus, width: number): Spans {
  const { time: timeState } = options;
  const time = headerClock(timeState);
  const historyWordings = historyIndicators(timeState);
  const recordingWordings = recordingIndicators(timeState);
  const line = (left: Spans, right: Spans) => alignLeftAndRight(left, right, width);
  if (view === null) return line([span('paws-top', 'strong'), span('  looking for the stack', 'faint')], time);

  const { report } = view;
  const pending = describePendingVerdict(view, options);

  /** Returns the indicators on the right, such as REC and PAUSED. `pick` chooses one of the wordings of each. */
  const pickIndicators = (pick: (wordings: readonly Spans[]) => Spans | undefined): Spans[] => [
    pick(options.activity) ?? [],
    pick(recordingWordings) ?? [],
    pick(historyWordings) ?? [],
    options.isPaused
      ? [span(' PAUSED ', 'inverse'), span(` ${formatDuration(timeState.clock - view.snapshot.at)}`)]
      : [],
    options.refreshing ? [span('polling', 'strong')] : [],
  ];

  const indicators = pickIndicators((wordings) => wordings[0]);
  if (view.isIdle) indicators.push([span('idle', 'faint')]);
  if (options.readOnly) indicators.push([span('read-only', 'faint')]);
  const shorterIndicators = pickIndicators((wordings) => wordings[1] ?? wordings[0]);
  const shortestIndicators = pickIndicators((wordings) => wordings.at(-1));

  const verdict = pending?.title ?? drawVerdict(view);
  const name = sanitizeText(options.title ?? report.stack);
  const profiles = sanitizeText(nameProfiles(report));
  const drawProject = (place: Spans, ownership: Spans, maxLength = width): Spans =>
    joinSpans([[span(clip(name, maxLength), 'strong'), ...place], [span(clip(profiles, maxLength))], ownership], ' · ');
  const [path = [], folder = [], branch = []] = checkoutWordings(options, name, Math.floor(width / 4));
  const [ownerWithPath = [], owner = [], shortOwner = []] = ownerWordings(options);
  const project = drawProject(folder, owner);
  const withSize = (label: Spans): Spans => joinSpans([label, [span(describeStackSize(report))]], ' · ');
  const rightWithUsage = [...indicators, pending === null ? usageSpans(report) : [], time];

  // The least important parts are dropped first: the folder's path, the size, the usage, the folder, the tolerance of the
  // healthy systems, the time, and then the branch. The verdict and the project always stay, and so does the warning that
  // it is another folder's.
  const tolerance = pending?.wordings ?? toleranceWordings(report, 'all');
  const wideLayouts = [
    options.otherFolder
      ? { label: drawProject(folder, ownerWithPath), right: [...indicators, time] }
      : { label: withSize(drawProject(path, [])), right: rightWithUsage },
    { label: withSize(project), right: rightWithUsage },
    { label: project, right: rightWithUsage },
    { label: project, right: [...indicators, time] },
  ];
  const wide = wideLayouts.flatMap(({ label, right }) =>
    tolerance.map((text) => ({ left: joinSpans([verdict, label, text], '   '), right })),
  );

  const drawStart = (place: Spans): Spans =>
    joinSpans([verdict, drawProject(place, shortOwner, Math.floor(width / 4))], '  ');
  const starts = branch.length === 0 ? [drawStart([])] : [drawStart(branch), drawStart([])];
  const rightSides = [indicators, shorterIndicators, shortestIndicators].flatMap((all) => [[...all, time], all]);
  if (pending !== null) rightSides.push([]);
  const unhealthy = pending === null ? toleranceWordings(report, 'unhealthy') : [];
  const narrow = [[...tolerance, ...unhealthy], [[]]].flatMap((wordings) =>
    starts.flatMap((start) =>
      rightSides.flatMap((right) => wordings.map((text) => ({ left: joinSpans([start, text], '  '), right }))),
    ),
  );

  const chosen = [...wide, ...narrow].find(({ left, right }) => spansWidth(joinSpans([left, ...right], '  ')) <= width);
  return line(chosen?.left ?? drawStart([]), joinSpans(chosen?.right ?? [historyWordings.at(-1) ?? []], '  '));
}

const maxBranchLength = 32;

/** What follows the project's name, longest first: ` · ~/code/shop-2 (main)`, ` · shop-2 (main)` and ` (main)`. */
function checkoutWordings(
  { checkout, otherFolder }: HeaderStatus,
  project: string,
  narrowLength: number,
): readonly Spans[] {
  if (!checkout) return [];

  const drawBranch = (maxLength: number): Spans =>
    checkout.branch === null ? [] : [span(` (${clip(sanitizeText(checkout.branch), maxLength)})`)];
  const withFolder = (text: string): Spans => [span(text && ` · ${text}`, 'faint'), ...drawBranch(maxBranchLength)];
  const path = sanitizeText(checkout.folder);
  // Compose names a project after its folder by default, and the warning about another folder says more than its name.
  const name = basename(path).toLowerCase() === project || otherFolder ? '' : clip(basename(path), maxNameLength);
  return [withFolder(path), withFolder(name), drawBranch(narrowLength)];
}

/** Says that the project belongs to another folder, longest wording first. Empty if it does not. */
function ownerWordings({ otherFolder }: HeaderStatus): readonly Spans[] {
  if (!otherFolder) return [];
  const warning = span('belongs to another folder', 'warning');
  return [[warning, span(`, ${sanitizeText(otherFolder)}`)], [warning], [span("another folder's", 'warning')]];
}

/**
 * Shown while the stack starts or is checked. `title` replaces the verdict, and `wordings` replace the tolerance. Like
 * all wordings in this file, they are alternatives for the same text, longest first.
 */
type PendingVerdict = { readonly title: Spans; readonly wordings: readonly Spans[] };

function describePendingVerdict(
  { report, awaitsInspection }: StackView,
  { start = null }: HeaderStatus,
): PendingVerdict | null {
  const toPending = (title: string, ...texts: readonly string[]): PendingVerdict => ({
    title: [waitingMark, span(` ${title}`, 'strong')],
    wordings: texts.map((text) => [span(sanitizeText(text))]),
  });

  if (start !== null) {
    const [first, ...others] = start.waitsFor;
    const awaited = report.containers.some(({ state }) => state === 'running') ? 'the last checks' : 'the containers';
    if (first === undefined) return toPending('STARTING', `waiting for ${awaited}`);
    const more = others.length === 0 ? '' : ` +${others.length}`;
    return toPending('STARTING', `waiting for ${formatList(start.waitsFor)}`, `waiting for ${first}${more}`);
  }
  // OK also means that the clients work, so it is not shown until they have been checked.
  if (awaitsInspection && report.verdict.level === 'ok')
    return toPending('CHECKING', 'the clients are not checked yet', 'clients not checked yet');
  return null;
}

/** Whether the engine has answered that a named project has no containers, while no Compose file is known for it. */
const isNeverStarted = ({ report, snapshot }: StackView): boolean =>
  report.verdict.reasons[0]?.code === 'engine.nothing-to-watch' &&
  report.stack !== '' &&
  namespaceOf(snapshot) === null &&
  !isWithoutEngine(snapshot);

const maxNameLength = 20;

/** Draws the verdict's level, and counts the stopped services. If it is OK but a service logs errors, that service is named after it. */
function drawVerdict(view: StackView): Spans {
  const { report } = view;
  if (isKnownStopped(report) || isNeverStarted(view)) return [stoppedMark, span(' STOPPED', 'strong')];

  const { level, reasons } = report.verdict;
  const [first, ...others] = new Set(reasons.filter(isFailureNote).map(({ member }) => member));
  const stopped = report.containers.filter(({ isStoppedOnPurpose }) => isStoppedOnPurpose).length;
  const verdict = stopped === 0 ? levelSpans(level) : [...levelSpans(level), span(`, ${stopped} stopped`, 'faint')];
  if (level !== 'ok' || first === undefined) return verdict;
  const more = others.length === 0 ? '' : ` +${others.length}`;
  return [...verdict, span(`, errors in ${clip(sanitizeText(first), maxNameLength)}${more}`, 'warning')];
}

/**
 * Shows how many members each system can still lose, as alternative wordings, longest first: `etcd can lose 1  pg can
 * lose 1`, then `can lose 1 etcd, 1 pg`. A number right after a system would read as a member's name, such as `etcd1`. A
 * count of 0 is highlighted only if the system is not ok.
 */
function toleranceWordings(report: Report, include: 'all' | 'unhealthy'): readonly Spans[] {
  if (isKnownStopped(report)) return [[]];

  const entriesBySystem = systemNames.map((system) => {
    const { shortTitle: name = system, canLose }: System = systems[system];
    const clusters = clustersIn(report, system).map((cluster) => cluster.report);
    const level = findWorstLevel(clusters.map(({ verdict }) => ({ level: verdict })));
    if (clusters.length === 0 || (include === 'unhealthy' && level === 'ok')) return null;
    if (level === 'down' || level === 'unknown') return { name, value: levelMark(level), isCount: false };

    if (clusters.every((cluster) => isSingleServer(report, cluster))) return null;

    const counts = clusters.map((cluster) => canLose?.(cluster) ?? null).filter((count) => count !== null);
    if (counts.length === 0) return null;

    const spare = Math.min(...counts);
    return { name, value: span(String(spare), spare === 0 && level !== 'ok' ? 'warning' : 'plain'), isCount: true };
  });
  const entries = entriesBySystem.filter((entry) => entry !== null);

  const drawEntry = ({ name, value, isCount }: (typeof entries)[number]): Spans => [
    span(`${name} ${isCount ? 'can lose ' : ''}`, 'faint'),
    value,
  ];
  const counts = entries.filter(({ isCount }) => isCount).map(({ name, value }) => [value, span(` ${name}`, 'faint')]);
  const summary = counts.length === 0 ? [] : [span('can lose ', 'faint'), ...joinSpans(counts, ', ')];
  return [
    joinSpans(entries.map(drawEntry), '  '),
    joinSpans([...entries.filter(({ isCount }) => !isCount).map(drawEntry), summary], '  '),
  ];
}

function nameProfiles({ profile, project }: Report): string {
  const profiles = project?.profiles ?? [];
  return profile ?? profiles.join(', ');
}

function usageSpans({ containers, engine }: Report): Spans {
  if (containers.length === 0) return [];

  const sum = (values: readonly (number | null)[]) =>
    values.reduce<number | null>((total, value) => (value === null ? total : (total ?? 0) + value), null);
  const current = engine.state === 'connected' ? containers : [];
  const cpu = sum(current.map((row) => row.cpuPercent));
  const memory = sum(current.map((row) => row.memoryBytes));
  const cpuText = cpu === null ? '–' : `${formatPercent(cpu)}%`;
  return [span('cpu ', 'faint'), span(cpuText), span('  mem ', 'faint'), span(formatBytes(memory))];
}

const fixHint = '  fix (f)';

/** Lists up to `maxLines` reasons why the stack is not ok, root causes first. The last line shows how many more there are. */
export function listReasonLines(view: StackView | null, columns: number, maxLines: number, now: number): Spans[] {
  if (view === null) return [];
  if (isNeverStarted(view))
    return [[stoppedMark, span(` the project ${sanitizeText(view.report.stack)} has no containers`)]];

  const reasons = listVerdictReasons(view, now);
  const shown = reasons.slice(0, Math.max(1, maxLines));
  const hidden = reasons.length - shown.length;

  const width = columns - 2;
  return shown.map((reason, index) => {
    const more = hidden > 0 && index === shown.length - 1 ? ` +${hidden} more (v)` : '';
    const hints = index === 0 && hasFix(reason) ? fixHint + more : more;
    const mark = reasonMarkSpans(reason);
    const text = shortenReason(reason, width - spansWidth(mark) - hints.length);
    const line = linkToReasonGraphs([...mark, span(text)], view, reason);
    return [...fitSpans(line, width - hints.length), span(hints, 'faint')];
  });
}

/**
 * A reason reads `WHAT: CAUSE; REMARK`, so a cut at its end may take the cause. In that case, this first leaves out our
 * asides in brackets and the name before the member's own words, and then shortens WHAT, which keeps half of the line.
 */
function shortenReason(reason: Finding, columns: number): string {
  const firstClauseOf = (text: string): string => text.split('; ', 1)[0] ?? '';
  const whole = sanitizeText(textWithEvidence(reason));
  // If our own words name the cause, the quote after them only confirms it.
  const own = firstClauseOf(reason.text);
  if (widthOf(own.includes(': ') ? own : firstClauseOf(whole)) < columns) return whole;

  const [line = ''] = reason.evidence ?? [];
  const quote = findQuoteIn(line, reason);
  let text = textWithEvidence({ ...reason, text: reason.text.replaceAll(/ \([^()]*\)/g, '') });
  if (quote !== undefined && quote.author === reason.member) text = text.replace(line, () => quote.text);
  text = sanitizeText(text);

  const clause = firstClauseOf(text);
  const causeAt = clause.indexOf(': ');
  if (causeAt === -1) return text;
  // One column is left for the ellipsis that replaces a remark.
  const room = columns - widthOf(clause.slice(causeAt)) - (clause === text ? 0 : 1);
  return clip(text.slice(0, causeAt), Math.max(Math.floor(columns / 2), room)) + text.slice(causeAt);
}

/** A *failure note* is about a service that may be failing, such as one that logs errors. */
const hasFix = (reason: Finding): boolean =>
  !isProjectStop(reason) && (shownLevelOf(reason) !== 'ok' || isFailureNote(reason));

/** During a start, the first reason is shown as a step, without a warning and without a fix. */
export const listStartLines = ({ step }: OwnStart): readonly Spans[] =>
  step === null ? [] : [[waitingMark, span(` ${sanitizeText(textWithEvidence(step))}`)]];

/** A consequence is indented under its cause. */
export function reasonMarkSpans(reason: Finding): Spans {
  const mark = isProjectStop(reason) ? stoppedMark : levelMark(shownLevelOf(reason));
  return reason.cause === undefined ? [mark, span(' ')] : [span('  '), mark, span(' ')];
}

const isProjectStop = ({ code }: Finding): boolean => code === 'containers.project-stopped';

export const reasonSpans = (reason: Finding): Spans => [
  ...reasonMarkSpans(reason),
  span(sanitizeText(textWithEvidence(reason))),
];

/**
 * Returns the verdict's reasons, root causes first. If the engine is not connected, a reason that says so replaces
 * those of the engine. It comes first, because the other reasons may be stale.
 */
export function listVerdictReasons(view: StackView, now: number): readonly Finding[] {
  const { engine, verdict } = view.report;
  if (engine.state === 'connected') return orderByCause(verdict.reasons);

  const disconnectedMs = view.snapshot.at - view.snapshot.engine.since + viewAgeMs(view, now);
  const why = engine.error === undefined ? '' : `: ${engine.error}`;
  // The version is null if the engine has never answered.
  const text =
    engine.version === null
      ? `retrying: ${engine.error ?? 'the container engine has not answered yet'}`
      : `lost the engine connection ${formatDuration(disconnectedMs)} ago, reconnecting${why}`;
  const code = engine.version === null ? 'engine.unavailable' : 'engine.disconnected';
  return [
    { system: 'engine', code, level: 'unknown', text },
    ...orderByCause(verdict.reasons.filter((reason) => reason.system !== 'engine')),
  ];
}
