import { StackError } from '../../../base/errors.ts';
import { list } from '../../../base/format.ts';
import type { Access } from '../../../engine/types.ts';
import type { Fields } from '../../kit/fields.ts';
import { previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionContext, ActionPreview, ActionRunContext } from '../../kit/types.ts';
import { pollUntil } from '../../kit/until.ts';
import { patroniSettings } from '../drills/settings.ts';
import { type PostgresParameter, readParameter, validateParameterValue } from './parameter.ts';
import { changePatroni, formatPatroniRequest, patroniConnections, readPatroni } from './rest.ts';
import {
  currentSettingValue,
  parameterNameOf,
  parseSetting,
  redactSettingValue,
  type SettingChange,
  settingDiffOf,
  timingWarnings,
  toConfigPatch,
} from './setting.ts';

const requestTimeoutMs = 10_000;
/** Each member applies a change in its next HA cycle (loop_wait). This timeout also allows for a longer loop_wait. */
const applyTimeoutMs = 45_000;

export const patroniEdit: Action = {
  id: 'patroni.edit',
  label: 'Edit setting',
  does: 'Changes a setting of Patroni or PostgreSQL for the whole cluster, after a look at the difference.',
  scope: 'cluster',
  system: 'patroni',
  danger: 'disrupts',
  many: false,
  ask: {
    what: 'Setting and value',
    hint: 'max_connections = 60   work_mem = 4MB   ttl = 30   log_checkpoints =',
    initial: '',
  },
  unavailable: (_target, { report }) =>
    report.patroni?.members.some(({ reading }) => reading === 'ok') ? null : 'no Patroni member answers',
  preview,
  run,
};

async function preview({ input, seen, means }: ActionContext): Promise<ActionPreview> {
  const leader = seen.report.patroni?.leader ?? null;
  const [access] = patroniConnections(await means.access(), leader);
  let setting: SettingChange;
  try {
    setting = parseSetting(input);
  } catch (error) {
    if (error instanceof StackError && error.kind === 'usage') return refusedPreview(error.message);
    throw error;
  }
  const config = await readPatroni(access, '/config');
  const diff = settingDiffOf(config, setting);
  if (diff.length === 0) return refusedPreview(`${setting.path.at(-1)} is so already`);
  const name = parameterNameOf(setting);
  const parameter = name === null ? null : await tryReadParameter(access, name);
  if (name !== null && parameter === null) return refusedPreview(`PostgreSQL has no setting "${name}"`);
  if (parameter !== null && parameter !== 'unknown' && setting.value !== null) {
    const reason = validateParameterValue(parameter, setting.value);
    if (reason !== null) return refusedPreview(reason);
  }
  return previewOf({
    effects: [...describeEffects(setting, parameter, config), ...timingWarnings(config, setting)],
    literal: [formatPatroniRequest('PATCH', '/config', toConfigPatch(setting))],
    kept: [
      formatPatroniRequest('PATCH', '/config', toConfigPatch({ ...setting, value: redactSettingValue(setting.value) })),
    ],
    diff,
    choices: [{ id: 'go', label: 'send it' }],
  });
}

/** Returns `unknown` if Postgres cannot be queried, and null if it has no such parameter. */
const tryReadParameter = (access: Access, name: string): Promise<PostgresParameter | 'unknown' | null> =>
  readParameter(access, name).catch((error: unknown) => {
    if (error instanceof StackError) return 'unknown';
    throw error;
  });

function describeEffects(
  setting: SettingChange,
  parameter: PostgresParameter | 'unknown' | null,
  config: Fields,
): readonly string[] {
  if (parameter === null) {
    const settingName = setting.path.at(-1) ?? '';
    const default_ = setting.value === null ? 'Its default holds from then on. ' : '';
    const sync = settingName === 'synchronous_mode' && (setting.value === false || setting.value === null);
    return [
      `${default_}Every member of Patroni takes it in its next round.`,
      ...(sync ? ['Without synchronous mode a failover may lose what was acknowledged.'] : []),
    ];
  }
  if (parameter === 'unknown')
    return ['PostgreSQL could not be asked whether it takes this, and whether it needs a restart.'];
  const { name, shown, context } = parameter;
  const now = currentSettingValue(config, setting) === undefined ? [`${name} is ${shown} now, by default.`] : [];
  const needs =
    context === 'postmaster'
      ? 'It needs a restart: every member waits for one, and "Restart pending" does that.'
      : 'It holds without a restart, from the next round of each member on.';
  return [...now, needs];
}

async function run(running: ActionRunContext): Promise<string> {
  const { input, means, seen, say } = running;
  const setting = parseSetting(input);
  const connections = patroniConnections(await means.access(), seen.report.patroni?.leader ?? null);
  const answering = new Set(
    (seen.report.patroni?.members ?? []).filter(({ reading }) => reading === 'ok').map(({ name }) => name),
  );
  const responsive = connections.filter(({ member }) => answering.has(member.name));
  const name = parameterNameOf(setting);
  const before = await Promise.all(responsive.map((access) => readBaseline(access, name)));
  await changePatroni(
    connections[0],
    { method: 'PATCH', path: '/config', body: toConfigPatch(setting) },
    requestTimeoutMs,
  );
  say(`${connections[0].member.name} took it`);
  const rounds = 2 * (patroniSettings(seen).loopWaitMs / 1_000) + 2;
  const states = await Promise.all(
    responsive.map(async (access, index) => {
      const state = await waitUntilApplied(running, access, { name, before: before[index] ?? unknownBaseline, rounds });
      say(`${access.member.name}: ${state}`);
      return { member: access.member.name, state };
    }),
  );
  const waiting = states.filter(({ state }) => state === pendingRestartText).map(({ member }) => member);
  const summary =
    setting.value === null
      ? `${setting.path.at(-1)} is taken out`
      : `${setting.path.at(-1)} is ${redactSettingValue(setting.value)}`;
  if (waiting.length === 0) return `${summary} on ${list(states.map(({ member }) => member))}`;
  return `${summary}; ${list(waiting)} ${waiting.length === 1 ? 'waits' : 'wait'} for a restart`;
}

const pendingRestartText = 'waits for a restart';

/** A member's state before the change: its `dcs_last_seen` (seconds, by its own clock) and the parameter's value. */
type MemberBaseline = { readonly round: number; readonly shown: string | null };
const unknownBaseline: MemberBaseline = { round: 0, shown: null };

async function readBaseline(access: Access, name: string | null): Promise<MemberBaseline> {
  const shown = name === null ? null : await readParameter(access, name).catch(() => null);
  const { dcs_last_seen: round } = await readPatroni(access, '/patroni').catch((): Fields => ({}));
  return { round: Number(round ?? 0), shown: shown?.shown ?? null };
}

/**
 * Waits until the member has applied the change, and describes the result. It is applied when the value changes, a
 * restart is pending, or `rounds` seconds have passed (the value may have been the same). @throws StackError `timeout`
 */
function waitUntilApplied(
  { signal }: ActionRunContext,
  access: Access,
  options: { readonly name: string | null; readonly before: MemberBaseline; readonly rounds: number },
): Promise<string> {
  const { name, before, rounds } = options;
  const check = async (): Promise<string | null> => {
    signal.throwIfAborted();
    const settingName = await readPatroni(access, '/patroni');
    const round = Number(settingName.dcs_last_seen ?? 0) - before.round;
    if (name === null) return round > 0 ? 'has it' : null;
    if (settingName.pending_restart === true && round > 0) return pendingRestartText;
    const parameter = await readParameter(access, name);
    const changed = parameter !== null && parameter.shown !== before.shown;
    if (!changed && round < rounds) return null;
    return parameter === null ? 'has it' : `${parameter.name} is ${redactSettingValue(parameter.shown)}`;
  };
  return pollUntil(check, { everyMs: 300, deadlineMs: applyTimeoutMs, what: `${access.member.name} has it` });
}
