/** Parses `--max-downtime` and `--max-lost` for a drill, the suite and `measure`. */

import { durationPattern, parseDurationMs } from '../../base/duration.ts';
import { listCoveredSubjects, resolveTargets, type SuiteTarget } from '../../drills/suite/limits.ts';
import type { LimitsBySystem } from '../../model/drills/report.ts';
import { invalidValueError } from '../flags.ts';
import type { DrillFlags } from './declaration.ts';

type LimitFlags = Pick<DrillFlags, 'maxDowntime' | 'maxLost'>;

/** What is measured. `scope` names its owner in an error. */
type Measured = { readonly systems: readonly string[]; readonly hasApps: boolean; readonly scope: string };

/** Returns null if the value is invalid. */
type LimitParser = (value: string) => SuiteTarget['limits'] | null;

const parseDowntimeLimit: LimitParser = (value) =>
  durationPattern.test(value) ? { outageMs: parseDurationMs(value) } : null;
const parseLossLimit: LimitParser = (value) => (/^\d+$/.test(value) ? { lost: Number(value) } : null);

/**
 * Each flag is a comma-separated list of `VALUE` or `SYSTEM=VALUE`. A *target* is one such entry here, and not the
 * target of a fault. @throws StackError `usage`
 */
export function parseTargets(flags: LimitFlags, { systems, hasApps, scope }: Measured): readonly SuiteTarget[] {
  function parseList(flag: string, list: string | undefined, example: string, parseLimit: LimitParser): SuiteTarget[] {
    const names = hasApps && parseLimit === parseDowntimeLimit ? [...systems, 'app'] : systems;
    return (list?.split(',') ?? []).map((entry) => {
      // Matches `30s` or `redis=30s`.
      const [, system = null, value = ''] = /^(?:([^=]*)=)?(.*)$/s.exec(entry.trim()) ?? [];
      if (system !== null && !names.includes(system))
        throw invalidValueError(`${flag} must name a system of ${scope}: ${names.join(', ')}`);

      const limits = parseLimit(value);
      if (limits === null)
        throw invalidValueError(`${flag} must be a value such as ${example}, or a list such as ${names[0]}=${example}`);
      return { system, limits, text: `${flag} ${entry.trim()}` };
    });
  }

  return [
    ...parseList('--max-downtime', flags.maxDowntime, '30s', parseDowntimeLimit),
    ...parseList('--max-lost', flags.maxLost, '0', parseLossLimit),
  ];
}

/** A limit without a name applies to everything that is measured. @throws StackError `usage` */
export function parseLimits(flags: LimitFlags, measured: Measured): LimitsBySystem {
  const { systems, hasApps } = measured;
  return resolveTargets(parseTargets(flags, measured), (target) => listCoveredSubjects(target, systems, hasApps));
}
