import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import type { UnknownRecord } from '../../../base/fields.ts';
import { formatList } from '../../../base/format.ts';
import { pollUntil } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import type { Action, ActionContext, ActionPreview, ActionRunContext } from '../../contract/actions/types.ts';
import { effectivePatroniSettings } from '../probes/settings.ts';
import { findParameterValueProblem, type PostgresParameter, readPostgresParameter } from './parameter.ts';
import { fetchPatroniJson, formatPatroniRequest, patroniAccessList, sendPatroniChange } from './rest.ts';
import {
  buildSettingDiff,
  currentSettingValue,
  parseSettingChange,
  postgresParameterNameOf,
  redactSettingValue,
  type SettingChange,
  timingWarnings,
  toConfigPatch,
} from './setting.ts';

const requestTimeoutMs = 10_000;
/** Each member applies a change in its next HA cycle (loop_wait). This timeout also allows for a longer loop_wait. */
const applyTimeoutMs = 45_000;

export const editPatroniSettingAction: Action = {
  id: 'patroni.edit',
  label: 'Edit setting',
  description: 'Changes a Patroni or PostgreSQL setting for the whole cluster, and shows the diff first.',
  scope: 'cluster',
  system: 'patroni',
  danger: 'disrupts',
  acceptsMultiple: false,
  prompt: {
    label: 'Setting and value',
    hint: 'max_connections = 60   work_mem = 4MB   ttl = 30   log_checkpoints =',
    initial: '',
  },
  unavailable: (_target, { report }) =>
    report.patroni?.members.some(({ reading }) => reading === 'ok') ? null : 'no Patroni member answers',
  preview,
  run,
};

async function preview({ input, stackState, dependencies }: ActionContext): Promise<ActionPreview> {
  const leader = stackState.report.patroni?.leader ?? null;
  const [access] = patroniAccessList(await dependencies.access(), leader);
  let setting: SettingChange;
  try {
    setting = parseSettingChange(input);
  } catch (error) {
    if (error instanceof StackError && error.kind === 'usage') return refusedPreview(error.message);
    throw error;
  }

  const config = await fetchPatroniJson(access, '/config');
  const diff = buildSettingDiff(config, setting);
  if (diff.length === 0) return refusedPreview(`${setting.path.at(-1)} already has that value`);

  const name = postgresParameterNameOf(setting);
  // `name` is null for one of Patroni's own settings, such as ttl, which PostgreSQL cannot validate.
  const parameter = name === null ? null : await tryReadParameter(access, name);
  if (name !== null && parameter === null) return refusedPreview(`unknown PostgreSQL setting "${name}"`);

  if (parameter !== null && parameter !== 'unreadable' && setting.value !== null) {
    const reason = findParameterValueProblem(parameter, setting.value);
    if (reason !== null) return refusedPreview(reason);
  }

  const redacted = { ...setting, value: redactSettingValue(setting.value) };
  return createActionPreview({
    effects: [...describeEffects(setting, parameter, config), ...timingWarnings(config, setting)],
    commands: [formatPatroniRequest('PATCH', '/config', toConfigPatch(setting))],
    redactedCommands: [formatPatroniRequest('PATCH', '/config', toConfigPatch(redacted))],
    diff,
    choices: [{ id: 'go', label: 'apply' }],
  });
}

/** Returns `unreadable` if Postgres cannot be queried, and null if it has no such parameter. */
const tryReadParameter = (access: MemberAccess, name: string): Promise<PostgresParameter | 'unreadable' | null> =>
  readPostgresParameter(access, name).catch((error: unknown) => {
    if (error instanceof StackError) return 'unreadable';
    throw error;
  });

/** `parameter` is null for one of Patroni's own settings. */
function describeEffects(
  setting: SettingChange,
  parameter: PostgresParameter | 'unreadable' | null,
  config: UnknownRecord,
): readonly string[] {
  if (parameter === null) {
    const resetNote = setting.value === null ? 'The setting returns to its default. ' : '';
    const disablesSync =
      setting.path.at(-1) === 'synchronous_mode' && (setting.value === false || setting.value === null);
    return [
      `${resetNote}Each Patroni member applies the change in its next cycle.`,
      ...(disablesSync ? ['Without synchronous mode, a failover may lose acknowledged writes.'] : []),
    ];
  }
  if (parameter === 'unreadable')
    return ['PostgreSQL could not be queried, so it is unknown whether the value is valid or a restart is needed.'];

  const { name, displayValue, context } = parameter;
  const defaultNote =
    currentSettingValue(config, setting) === undefined ? [`${name} is currently ${displayValue} (the default).`] : [];
  const restartNote =
    context === 'postmaster'
      ? 'The change requires a restart of every member: use "Restart pending" afterwards.'
      : 'Each member applies the change in its next cycle, without a restart.';
  return [...defaultNote, restartNote];
}

async function run(context: ActionRunContext): Promise<string> {
  const { input, dependencies, stackState, log } = context;
  const setting = parseSettingChange(input);
  const connections = patroniAccessList(await dependencies.access(), stackState.report.patroni?.leader ?? null);
  const answering = new Set(
    (stackState.report.patroni?.members ?? []).filter(({ reading }) => reading === 'ok').map(({ name }) => name),
  );
  const responsive = connections.filter(({ member }) => answering.has(member.name));
  const parameterName = postgresParameterNameOf(setting);

  const baselines = await Promise.all(responsive.map((access) => readBaseline(access, parameterName)));
  const body = toConfigPatch(setting);
  await sendPatroniChange(connections[0], { method: 'PATCH', path: '/config', body }, requestTimeoutMs);
  log(`${connections[0].member.name} accepted the change`);

  // The longest wait for a parameter's value to change: two cycles of Patroni's loop, plus a margin.
  const settleSeconds = 2 * (effectivePatroniSettings(stackState).loopWaitMs / 1_000) + 2;
  const states = await Promise.all(
    responsive.map(async (access, index) => {
      const baseline = baselines[index] ?? unknownBaseline;
      const state = await waitUntilApplied(context, access, parameterName, baseline, settleSeconds);
      log(`${access.member.name}: ${state}`);
      return { member: access.member.name, state };
    }),
  );

  const waiting = states.filter(({ state }) => state === pendingRestartText).map(({ member }) => member);
  const summary = `${setting.path.at(-1)} is ${redactSettingValue(setting.value) ?? 'unset'}`;
  if (waiting.length === 0) return `${summary} on ${formatList(states.map(({ member }) => member))}`;
  return `${summary}; ${formatList(waiting)} ${waiting.length === 1 ? 'requires' : 'require'} a restart`;
}

const pendingRestartText = 'restart pending';

/** A member's state before the change: its `dcs_last_seen` (seconds, by its own clock) and the parameter, if read. */
type MemberBaseline = { readonly lastSeen: number; readonly parameter: PostgresParameter | null };
const unknownBaseline: MemberBaseline = { lastSeen: 0, parameter: null };

/**
 * Reads what `waitUntilApplied` compares with. If the member's Patroni does not answer, this throws, so that no change
 * is made that could not be confirmed. `name` is null for one of Patroni's own settings. @throws StackError
 */
async function readBaseline(access: MemberAccess, name: string | null): Promise<MemberBaseline> {
  const parameter =
    name === null
      ? null
      : await readPostgresParameter(access, name).catch(ignoreError('read a PostgreSQL parameter', null));
  const { dcs_last_seen: lastSeen } = await fetchPatroniJson(access, '/patroni');
  return { lastSeen: Number(lastSeen ?? 0), parameter };
}

/**
 * Waits until the member has applied the change, and describes the result. The wait ends when the value changes, a
 * restart is pending, or `settleSeconds` have passed (the new value may equal the old one). @throws StackError `timeout`
 */
function waitUntilApplied(
  { signal }: ActionRunContext,
  access: MemberAccess,
  name: string | null,
  before: MemberBaseline,
  settleSeconds: number,
): Promise<string> {
  // `pending_restart` may be left from an earlier change. Only a parameter of the context `postmaster` needs a restart.
  const mayNeedRestart = before.parameter === null || before.parameter.context === 'postmaster';
  const check = async (): Promise<string | null> => {
    signal.throwIfAborted();
    const status = await fetchPatroniJson(access, '/patroni');
    // `dcs_last_seen` advances whenever the member reads the store that holds the configuration, once per cycle.
    const elapsedSeconds = Number(status.dcs_last_seen ?? 0) - before.lastSeen;
    const hasReadStore = elapsedSeconds > 0;
    if (name === null) return hasReadStore ? 'applied' : null;
    if (hasReadStore && mayNeedRestart && status.pending_restart === true) return pendingRestartText;

    const parameter = await readPostgresParameter(access, name);
    const hasChanged =
      before.parameter !== null && parameter !== null && parameter.displayValue !== before.parameter.displayValue;
    if (!hasChanged && elapsedSeconds < settleSeconds) return null;
    return parameter === null ? 'applied' : `${parameter.name} is ${redactSettingValue(parameter.displayValue)}`;
  };
  return pollUntil(check, { intervalMs: 300, timeoutMs: applyTimeoutMs, what: `${access.member.name} has the change` });
}
