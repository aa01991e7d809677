/** Turns a drill file into the steps to run, and checks them against the stack. `schema.ts` defines the file's syntax. */
import { basename, dirname, extname, resolve } from 'node:path';
import type { HealthCheckedApp } from '../../base/app.ts';
import { type ErrorCode, StackError } from '../../base/errors.ts';
import { didYouMeanSuffix } from '../../base/nearest.ts';
import { parseUserYaml, quoteForMessage, type YamlDocument, type YamlPath } from '../../config/files/document.ts';
import { validateYamlDocument } from '../../config/files/validate.ts';
import { readText } from '../../config/text-file.ts';
import { findMeasuredSystem, measuredSystems, membersOf } from '../../ledger/measured-systems.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import type { DrillLimits, LimitsBySystem } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import { systemNames } from '../../systems/by-system.ts';
import { imitatesFailover, traitsOf } from '../../systems/contract/drills/fault-kinds.ts';
import type {
  Drill,
  DrillExpectation,
  Fault,
  FaultInjection,
  TargetSelector,
} from '../../systems/contract/drills/types.ts';
import { findRequestFault } from '../inject/request-faults.ts';
import { buildExpectation, drillCatalogue } from '../plan/catalogue.ts';
import { findDrill } from '../plan/choose.ts';
import { emptyDrillFacts } from '../plan/facts.ts';
import { adaptDrillToStack } from '../plan/plan.ts';
import { podDrillIds } from '../plan/pod-drills.ts';
import { findRoleDefinition, roleSelectors, systemOfMemberName } from '../plan/targets.ts';
import { type DrillFileFault, type DrillFileStep, drillFileSchema, type WaitCondition } from './schema.ts';

export type { WaitCondition };

/** One step of a run. `drill` is a built-in drill's id, optionally with a member (`slow-network:redis2`), or a custom drill. */
export type DrillSequenceStep =
  | { readonly kind: 'drill'; readonly drill: string | Drill; readonly limits: LimitsBySystem }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'until'; readonly condition: WaitCondition; readonly withinMs: number };

export type DrillSequence = {
  readonly name: string;
  readonly steps: readonly DrillSequenceStep[];
  readonly apps: readonly HealthCheckedApp[];
};

/** The stack that a drill file will run on. `hasApps` is true if flags or the project file configure an application. */
export type DrillFileContext = {
  readonly stackState: StackState;
  readonly hasApps: boolean;
  /** What to use in place of a target, such as the container that publishes an address. */
  readonly aliases?: ReadonlyMap<string, string> | undefined;
};

/** The context for parsing one step or fault. The path passed to `fail` is relative to that step or fault. */
type ParseContext = {
  readonly stack: DrillFileContext | undefined;
  /** The file's folder, in which its commands run. */
  readonly folder: string;
  fail(path: YamlPath, problem: string, code?: ErrorCode): never;
};

type BreakEntry = Extract<DrillFileStep, { break: unknown } | { run: unknown }>;

const defaultWithinMs = 60_000;

/**
 * Parses a drill file. With `stack`, also validates each step against the stack, so that a mistake in a late step is
 * reported before any fault is injected. Without `stack`, the result only serves to validate the file.
 * @throws StackError `usage` with the file, the line and the problem
 */
export function parseDrillFile(text: string, path: string, stack?: DrillFileContext): DrillSequence {
  const document = parseUserYaml(text, path);
  const [duplicate] = document.duplicates;
  if (duplicate !== undefined) throw new StackError('usage.duplicate-key', duplicate);
  return toDrillSequence(document, path, stack);
}

/** Like `parseDrillFile`, for contents that need not come from a file. */
export function toDrillSequence(document: YamlDocument, path: string, stack?: DrillFileContext): DrillSequence {
  const file = validateYamlDocument(drillFileSchema, document);
  const name = file.name ?? basename(path, extname(path));
  const apps = file.app ?? [];
  const context = {
    stack: stack && { ...stack, hasApps: stack.hasApps || apps.length > 0 },
    folder: dirname(resolve(path)),
    fail: document.fail,
  };
  const steps = file.steps.map((entry, index) => toStep(entry, name, index + 1, childContext(context, 'steps', index)));
  if (!steps.some(({ kind }) => kind === 'drill')) document.fail([], 'the file needs a "drill", "break" or "run" step');
  return { name, steps, apps };
}

const childContext = ({ fail, ...context }: ParseContext, ...parent: YamlPath): ParseContext => ({
  ...context,
  fail: (path, problem, code) => fail([...parent, ...path], problem, code),
});

function toStep(entry: DrillFileStep, sequence: string, number: number, context: ParseContext): DrillSequenceStep {
  const { stack, fail } = context;
  if ('wait' in entry) return { kind: 'wait', ms: entry.wait };
  if ('until' in entry) {
    const system = entry.until.replace(/\.writable$/, '');
    if (stack !== undefined && system !== 'ok' && membersOf(stack.stackState.snapshot, system).length === 0) {
      fail(['until'], `cannot wait for "${entry.until}": the stack has no ${system}`);
    }
    return { kind: 'until', condition: entry.until, withinMs: entry.within ?? defaultWithinMs };
  }

  const limits = entry.expect ?? {};
  const drill =
    'drill' in entry ? parseDrillId(entry.drill, context) : buildCustomDrill(entry, sequence, number, context);
  checkLimits(drill, limits, context);
  return { kind: 'drill', drill, limits };
}

function parseDrillId(typed: string, { fail }: ParseContext): string {
  const [name = '', ...member] = typed.split(':');
  const catalogueIds = drillCatalogue.map(({ id }) => id);
  if (!catalogueIds.includes(name.toLowerCase()) && !podDrillIds().includes(name.toLowerCase()))
    fail(
      ['drill'],
      `unknown drill ${quoteForMessage(name)}${didYouMeanSuffix(name, catalogueIds)}`,
      'usage.unknown-drill',
    );
  return [name.toLowerCase(), ...member].join(':');
}

function findDrillOrFail(id: string, stackState: StackState, fail: ParseContext['fail']): Drill {
  try {
    return findDrill(id, stackState);
  } catch (error) {
    if (error instanceof StackError) fail(['drill'], error.message, error.code);
    throw error;
  }
}

/** Rejects limits for anything that the step does not measure. Otherwise the drill would inject its fault and then fail. */
function checkLimits(step: string | Drill, limits: LimitsBySystem, { stack, fail }: ParseContext): void {
  if (stack === undefined) return;

  const { stackState, hasApps } = stack;
  const drill = typeof step === 'string' ? findDrillOrFail(step, stackState, fail) : step;
  const measured = Object.keys(adaptDrillToStack(drill, stackState, emptyDrillFacts).expects);
  for (const system of measuredSystems().filter((name) => name in limits && !measured.includes(name))) {
    const reason =
      membersOf(stackState.snapshot, system).length === 0
        ? `the stack has no ${system}`
        : `${drill.id} measures only ${Object.keys(drill.expects).join(', ')}`;
    fail(['expect', system], `"expect" has limits for ${system}, but ${reason}`, 'usage.limit-not-measured');
  }
  if (limits.app !== undefined && !hasApps) {
    const problem = '"expect" has limits for "app", but no application is configured; add "app:" or use --app';
    fail(['expect', 'app'], problem, 'usage.limit-not-measured');
  }
}

/** Returns the systems that have limits or are targeted by role; if there are none, those of the targeted members. */
function chooseMeasuredSystems(
  breaks: readonly FaultInjection[],
  limits: LimitsBySystem,
  state: StackState | undefined,
): readonly MeasuredSystem[] {
  const targets = breaks.map(({ target }) => target);
  // A target that is a string is a role, such as `patroni.leader`. Any other names a member.
  const byRole = targets
    .filter((target) => typeof target === 'string')
    .map((role) => findMeasuredSystem(findRoleDefinition(role).system, {}));
  const explicit = measuredSystems().filter((system) => system in limits || byRole.includes(system));
  if (explicit.length > 0 || state === undefined) return explicit;

  const byMember = targets
    .filter((target) => typeof target !== 'string')
    .map(({ member }) => findMeasuredSystem(systemOfMemberName(member, state) ?? '', state.snapshot));
  return measuredSystems().filter((system) => byMember.includes(system));
}

function buildCustomDrill(entry: BreakEntry, sequence: string, number: number, context: ParseContext): Drill {
  const breaks = toInjections(entry, context);
  const limits = entry.expect ?? {};
  const state = context.stack?.stackState;
  const measured = chooseMeasuredSystems(breaks, limits, state);
  if (measured.length === 0 && state !== undefined) {
    context.fail(
      ['run' in entry ? 'run' : 'break'],
      'cannot determine which system to measure for this target; add a system under "expect"',
    );
  }

  // A step that takes down more members than the system can lose is expected to stop writes until it is undone.
  const beyondTolerance = entry['beyond-tolerance'] ?? false;
  const isDownUntilHealed =
    beyondTolerance && !breaks.some(({ fault }) => endsByItself(fault) || imitatesFailover(fault));
  const hold = chooseHold(entry, breaks, context);

  return {
    id: `${toSlug(sequence)}-${number}`,
    label: `step ${number}`,
    does: `Step ${number} of "${sequence}": ${breaks.map(describeBreak).join(', ')}.`,
    breaks,
    expects: Object.fromEntries(
      measured.map((system) => [system, toExpectation(system, limits[system] ?? {}, isDownUntilHealed)]),
    ),
    hold,
    beyondTolerance,
  };
}

function chooseHold(entry: BreakEntry, breaks: readonly FaultInjection[], context: ParseContext): Drill['hold'] {
  // By default, a fault stays in place until writes have recovered. A fault that has no undo is over at once.
  const hold = entry.hold ?? (breaks.some(({ fault }) => hasUndo(fault)) ? 'recovered' : 'none');
  if (hold === 'none' && breaks.some(({ fault }) => imitatesFailover(fault)))
    context.fail(['hold'], 'an imitated failover must be held; use "recovered" or a duration');
  return typeof hold === 'number' ? { ms: hold } : hold;
}

/** A step has one of three forms: `run` with the user's command, `break` with one fault, or `break` with a list. */
function toInjections(entry: BreakEntry, context: ParseContext): readonly FaultInjection[] {
  if ('run' in entry) {
    const { run, undo, check, timeout: timeoutMs } = entry;
    const readCommands = () => ({ run, undo, check });
    const fault = { kind: 'command', readCommands, folder: context.folder, timeoutMs } as const;
    return [{ fault, target: parseTarget(entry.target, context) }];
  }
  if ('target' in entry) return [toInjection({ ...entry, fault: entry.break }, context)];
  return entry.break.map((fault, index) => toInjection(fault, childContext(context, 'break', index)));
}

/**
 * Whether paws-top has to undo the fault. A request to a system, such as a switchover, is over once it is answered, and
 * Kubernetes replaces a removed pod by itself.
 */
const hasUndo = (fault: Fault): boolean =>
  imitatesFailover(fault) || (findRequestFault(fault.kind) === null && !traitsOf(fault)?.needsController);

export const endsByItself = (fault: Fault): boolean =>
  fault.kind === 'restart' || traitsOf(fault)?.needsController === true;

function describeBreak({ fault, target, afterMs }: FaultInjection): string {
  const preposition = fault.kind === 'command' ? 'against' : 'of';
  const name = typeof target === 'string' ? target : target.member;
  const delay = afterMs === undefined ? '' : ` after ${afterMs / 1000} s`;
  return `${fault.kind} ${preposition} ${name}${delay}`;
}

const optionsByFault: Readonly<Partial<Record<Fault['kind'], readonly (keyof DrillFileFault)[]>>> = {
  partition: ['from'],
  delay: ['delay', 'jitter'],
  loss: ['percent'],
  rate: ['kbit'],
};

function toInjection(entry: DrillFileFault, context: ParseContext): FaultInjection {
  const allowed = optionsByFault[entry.fault] ?? [];
  const hint = allowed.length === 0 ? '' : ` (valid: ${allowed.join(', ')})`;
  for (const key of Object.values(optionsByFault).flatMap((keys) => keys ?? [])) {
    if (entry[key] === undefined || allowed.includes(key)) continue;
    context.fail([key], `"${key}" is not an option of the ${entry.fault} fault${hint}`, 'usage.unknown-key');
  }

  const target = parseTarget(entry.target, context);
  return { fault: toFault(entry, context), target, ...(entry.after ? { afterMs: entry.after } : {}) };
}

function toFault(entry: DrillFileFault, { fail }: ParseContext): Fault {
  const required = (key: 'delay' | 'percent' | 'kbit'): number =>
    entry[key] ?? fail([], `"${key}" is missing`, 'usage.missing-key');
  const { fault: kind } = entry;
  switch (kind) {
    case 'partition':
      return { kind, from: entry.from ?? 'all' };
    case 'delay':
      return { kind, ms: required('delay'), jitterMs: entry.jitter ?? 0 };
    case 'loss':
      return { kind, percent: required('percent') };
    case 'rate':
      return { kind, kbit: required('kbit') };
    default:
      return { kind };
  }
}

/** Parses a target as a role or else as a member name, which can also contain dots (`10.0.0.1`, Swarm's `shop_db.1`). */
function parseTarget(target: string, { stack, fail }: ParseContext): TargetSelector {
  const role = roleSelectors().find((selector) => selector === target.toLowerCase());
  if (role !== undefined) return role;

  const looksLikeRole = systemNames.some((system) => new RegExp(`^${system}\\.[a-z_-]+$`, 'i').test(target));
  if (looksLikeRole) {
    const message = `unknown role ${quoteForMessage(target)}${didYouMeanSuffix(target, roleSelectors())}`;
    fail(['target'], message, 'usage.unknown-role');
  }
  const member = stack?.aliases?.get(target) ?? target;
  if (stack !== undefined && systemOfMemberName(member, stack.stackState) === null) {
    const members = systemNames.flatMap((system) => membersOf(stack.stackState.snapshot, system));
    const hint = didYouMeanSuffix(target, [...members.map(({ name }) => name), ...roleSelectors()]);
    fail(['target'], `unknown member ${quoteForMessage(target)}${hint}`, 'usage.unknown-member');
  }
  return { member };
}

/** Builds a custom drill's expectation: any leader may result, and a `writable` limit sets the recovery target. */
function toExpectation(system: MeasuredSystem, limits: DrillLimits, isDownUntilHealed: boolean): DrillExpectation {
  const defaults = buildExpectation(system, {
    change: 'either',
    ...(limits.lost === 0 && { loss: 'none' }),
    outage: isDownUntilHealed ? 'until-healed' : 'expected',
  });
  return { ...defaults, targetMs: limits.writableMs ?? defaults.targetMs };
}

const toSlug = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-+|-+$/g, '') || 'chain';

/** Resolves a drill file against a stack. @throws StackError `usage` if a step does not fit the stack */
export type DrillFileResolver = (stack?: DrillFileContext) => DrillSequence;

/** Reads and validates a drill file, without needing a stack. @throws StackError `usage` */
export async function openDrillFile(path: string): Promise<DrillFileResolver> {
  const text = await readText(path);
  parseDrillFile(text, path);
  return (stack) => parseDrillFile(text, path, stack);
}
