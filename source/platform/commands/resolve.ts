/** Finds the commands for a fault on a member. Runs nothing. */
import { dirname } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { type CommandName, commandNamesByFault, type FaultSettings } from '../../config/fault-settings.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import type { CommandTarget } from '../faults/injector.ts';
import type { PlatformFault, UserCommandFault } from '../faults/kinds.ts';
import type { FaultCommands } from './command-fault.ts';
import { fillTemplate, toPlaceholderValues } from './placeholders.ts';
import { buildPresetCommand, buildPresetPreflight, defaultUnits, type PresetInput } from './ssh-preset.ts';

/** Longer than the 90 s for which systemd lets a unit stop by default (systemd-system.conf(5)). */
const defaultCommandTimeoutMs = 120_000;

/** `members` includes the target. */
export type CommandContext = {
  readonly file: Pick<ProjectFile, 'path' | 'faults'> | undefined;
  readonly members: readonly CommandTarget[];
};
type MemberName = Pick<CommandTarget, 'name' | 'system'>;

function findMember({ name, system }: MemberName, { members }: CommandContext): CommandTarget {
  const target = members.find((member) => member.name === name && member.system === system);
  if (target !== undefined) return target;
  throw new StackError('precondition.not-ready', sanitizeLine(`no address is known for ${name}; try again`));
}

/**
 * A `command` fault brings its own commands from a drill file. For any other kind, each command is a template from the
 * members file, or else a built-in SSH command (see ssh-preset.ts). @throws StackError `precondition`
 */
export function resolveFaultCommands(fault: PlatformFault, member: MemberName, context: CommandContext): FaultCommands {
  const { file, members } = context;
  const target = findMember(member, context);
  if (fault.kind === 'command') return resolveUserCommands(fault, target);
  if (file?.faults === undefined || !Object.hasOwn(commandNamesByFault, fault.kind))
    throw new StackError('precondition.unsupported', `the members file has no command for the fault "${fault.kind}"`);
  if (fault.kind === 'partition' && fault.from !== 'all') {
    const message = 'a command cuts a member off from all others, because systems may share a host; remove "from"';
    throw new StackError('precondition.unsupported', message);
  }

  const settings = file.faults;
  // For example, a pause gives `{ run: 'freeze', undo: 'thaw' }`.
  const names = commandNamesByFault[fault.kind as keyof typeof commandNamesByFault];
  const values = buildPlaceholderValues(target, members, settings);
  const sharesHost = members.some(
    (other) => other !== target && other.addresses.some((address) => target.addresses.includes(address)),
  );
  const input = { target, values, user: settings.user, sharesHost };
  const build = (name: CommandName) => buildCommand(name, input, settings);
  const usesPreset = settings[names.run] === undefined || settings[names.undo] === undefined;

  return {
    name: sanitizeLine(target.name),
    run: build(names.run),
    undo: build(names.undo),
    sign: 'check' in names ? { check: build(names.check) } : { ports: target.ports },
    ...(usesPreset && { preflight: buildPresetPreflight(names.undo, input) }),
    isGradual: fault.kind === 'stop',
    folder: dirname(file.path),
    timeoutMs: defaultCommandTimeoutMs,
  };
}

function buildCommand(name: CommandName, input: PresetInput, settings: FaultSettings): readonly string[] {
  const template = settings[name];
  if (template !== undefined) return fillTemplate(template, input.values);
  if (settings.preset !== undefined) return buildPresetCommand(name, input);
  throw new StackError('precondition.unsupported', `the members file has no command "${name}" under "faults"`);
}

/**
 * Returns the values for a template's placeholders. `{unit}` is the target's systemd unit, `{peer}` the host of another
 * member of its system, and `{peers}` the addresses of all other members, of any system.
 */
function buildPlaceholderValues(target: CommandTarget, members: readonly CommandTarget[], { units }: FaultSettings) {
  const values = toPlaceholderValues(target);
  const unitTemplate = units?.[target.system] ?? defaultUnits[target.system] ?? target.system;
  const [unit] = fillTemplate([unitTemplate], values);
  const others = members.filter((member) => member !== target);
  const peerHosts = others.filter(({ system }) => system === target.system).map(({ ports }) => ports[0]?.host);

  // `{peers}` gets no value unless it is complete, because a partition would leave a missing peer connected.
  const areResolved = others.every(({ addresses }) => addresses.length > 0);
  const peers = [...new Set(others.flatMap(({ addresses }) => addresses))].sort();

  return {
    ...values,
    unit,
    peer: peerHosts.find((host) => host !== values.host) ?? peerHosts[0],
    peers: areResolved ? peers.join(',') : undefined,
  };
}

function resolveUserCommands(fault: UserCommandFault, target: CommandTarget): FaultCommands {
  const { run, undo, check } = fault.readCommands();
  // A container's published port may belong to a proxy or a tunnel, which keeps answering during the fault.
  if (check === undefined && (target.container !== '' || target.ports.length === 0)) {
    const message = `the ports of ${target.name} cannot show whether a command took effect; add "check" to the step`;
    throw new StackError('precondition.fault-unobservable', message);
  }

  const values = toPlaceholderValues(target);
  return {
    name: sanitizeLine(target.name),
    run: fillTemplate(run, values),
    undo: fillTemplate(undo, values),
    sign: check === undefined ? { ports: target.ports } : { check: fillTemplate(check, values) },
    folder: fault.folder,
    timeoutMs: fault.timeoutMs ?? defaultCommandTimeoutMs,
  };
}

/**
 * Checks whether the fault's command is identical for other members, such as a command that powers off a shared host.
 * Returns a warning if all of these members belong to other systems.
 * @throws StackError `precondition` if one of them belongs to the target's system
 */
export function describeSharedCommand(fault: PlatformFault, member: MemberName, context: CommandContext): string[] {
  if (fault.kind === 'command') return [];
  function resolveRunCommand(candidate: CommandTarget): string | null {
    try {
      return JSON.stringify(resolveFaultCommands(fault, candidate, context).run);
    } catch (error) {
      if (error instanceof StackError) return null;
      throw error;
    }
  }

  const target = findMember(member, context);
  const run = resolveRunCommand(target);
  const others = context.members.filter((other) => other !== target && resolveRunCommand(other) === run);
  if (others.length === 0) return [];

  const names = formatList(others.map(({ name, system }) => `${name} (${system})`));
  const text = sanitizeLine(`the command for ${target.name} is also that for ${names}`);
  if (others.every(({ system }) => system !== target.system))
    return [`${text}; the tolerance, the prediction and the data check cover only ${target.name}`];
  throw new StackError('precondition.ambiguous-command', `${text}; tell them apart with {host}, {port} or {name}`);
}
