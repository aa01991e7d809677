/**
 * Explains why a standby's WAL replay is paused. The reason decides what resuming would do: after a manual pause it
 * continues, at a recovery target it promotes the standby, and with a setting below the primary's it shuts the standby
 * down (src/backend/access/transam/xlogrecovery.c).
 */

import { formatList } from '../../../base/format.ts';
import { toAdvice } from '../../../model/finding.ts';
import { readLogLines } from '../../../platform/log-lines.ts';
import { postgresRiskyFixes } from '../../advice/risky-fixes/postgres.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import type { Cause, Rule, RuleInput, Subject } from '../../contract/diagnosis/rule.ts';
import { readPostgresRows } from '../reader.ts';
import { isOnCommandLine } from '../setting-places.ts';

/** Settings that a standby needs at least as high as its primary (manual, "Hot Standby", "Administrator's Overview"). */
const settingsQuery = `select name, setting from pg_settings where name in ('max_connections', 'max_locks_per_transaction',
  'max_prepared_transactions', 'max_wal_senders', 'max_worker_processes') order by name`;
const lowSettingPattern = /(max_\w+) = (\d+) is a lower setting than on the primary server, where its value was (\d+)/;
const resumeHintPattern = /Execute pg_wal_replay_resume\(\) to (continue|promote)/;
const maxLogLines = 1_000;

type LowSetting = { readonly name: string; readonly value: number; readonly needed: number };

export const pausedReplayRule: Rule<'postgres'> = {
  when: 'trouble',
  explains: ['postgres.replay-paused'],
  find: (input) =>
    input.members
      .filter(({ name, isRunning }) => isRunning && input.problems.some(({ member }) => member === name))
      .map((standby) => explainPause(standby, input)),
};

function explainPause(standby: Subject, input: RuleInput): Cause {
  const member = standby.name;
  const lowerThanPrimary = compareWithPrimary(standby, input);
  const line = input.read(lastPause, standby);
  const low = mergeLoggedSetting(lowerThanPrimary ?? [], line ?? '');
  if (low.length > 0) return describeLowSettings(standby, low);

  const [hint, effect] = resumeHintPattern.exec(line ?? '') ?? [];
  const fix =
    effect === 'promote'
      ? `${member} has reached its recovery target. To make it follow the primary, remove its recovery_target settings, and restart it.`
      : postgresRiskyFixes.resumeReplay.advise({
          member,
          wasRequested: effect === 'continue',
          hasPrimarySettings: lowerThanPrimary !== null,
        });
  return {
    code: 'postgres.replay-paused',
    member,
    text: `${member} has paused its replay`,
    evidence: hint === undefined ? [] : [`${member} logs: ${hint}`],
    ...toAdvice(fix),
  };
}

/** Lists the settings that are lower on the standby than on the primary. Returns null if they cannot be compared. */
function compareWithPrimary(standby: Subject, { members, clustersOf, read }: RuleInput): LowSetting[] | null {
  const primary = members.find(({ name }) => clustersOf('postgres').some(({ leader }) => leader === name));
  const onPrimary = primary?.isResponding ? read(standbyLimits, primary) : null;
  const onStandby = read(standbyLimits, standby);
  if (onPrimary === null || onStandby === null) return null;

  return [...onStandby]
    .map(([name, value]) => ({ name, value, needed: onPrimary.get(name) ?? 0 }))
    .filter(({ value, needed }) => value < needed);
}

const standbyLimits: MemberFact<ReadonlyMap<string, number>> = {
  name: 'postgres.limits',
  describe: (member) => `the limits of ${member}`,
  async read({ access }) {
    const rows = await readPostgresRows<{ name: string; setting: string }>(access, settingsQuery);
    return new Map(rows.map(({ name, setting }) => [name, Number(setting)]));
  },
};

/** The log line that explains the pause. It is logged only once, so this reads further back than an inspection does. */
const lastPause: MemberFact<string | null> = {
  name: 'postgres.pause',
  describe: (member) => `the log of ${member}`,
  async read({ platform, details }) {
    if (details === null) return null;

    const { id, startedAt } = details.container;
    const lines = await readLogLines({ platform, id }, { tail: maxLogLines });
    const last = lines.findLast(({ text }) => lowSettingPattern.test(text) || resumeHintPattern.test(text));
    return last !== undefined && last.at >= (startedAt ?? 0) ? last.text : null;
  },
};

/** Adds the setting that the log names. Its logged value is still required even if the primary has lowered it since. */
function mergeLoggedSetting(compared: readonly LowSetting[], line: string): readonly LowSetting[] {
  const [, name, value, logged] = lowSettingPattern.exec(line) ?? [];
  if (name === undefined) return compared;

  const needed = Math.max(Number(logged), compared.find((setting) => setting.name === name)?.needed ?? 0);
  return [{ name, value: Number(value), needed }, ...compared.filter((setting) => setting.name !== name)];
}

function describeLowSettings({ name: member, polled }: Subject, settings: readonly LowSetting[]): Cause {
  const differences = settings.map(
    ({ name, value, needed }) => `${name} is ${value} there, and ${needed} on the primary`,
  );
  const steps = settings.map(({ name, needed }) =>
    isOnCommandLine(name, polled) ? `set ${name} to ${needed}` : `run \`ALTER SYSTEM SET ${name} = ${needed}\``,
  );
  return {
    code: 'postgres.setting-too-low',
    member,
    text: `${member} cannot replay: ${differences.join('; ')}`,
    fix: `On ${member}, ${formatList(steps)}, and then restart it.`,
  };
}
