import { count } from '../base/format.ts';
import type {
  AppLimits,
  AppResult,
  DrillReport,
  Limits,
  LimitsBySystem,
  SystemResult,
} from '../systems/kit/drills/types.ts';
import type { Value } from './chain-nodes.ts';
import { measuredSystems } from './measured.ts';
import { limit, seconds } from './words.ts';

export type { AppLimits, Limits, LimitsBySystem };

/** Reads what stands under `expect`. @throws StackError `usage` */
export function limitsOf(value: Value | null): LimitsBySystem {
  const fields = value?.fields('expect', [...measuredSystems(), 'app']) ?? null;
  const app = fields?.take('app')?.fields('app', ['outage', 'failed']);
  const bySystem = Object.fromEntries(
    measuredSystems().flatMap((system) => {
      const own = fields?.take(system)?.fields(system, ['outage', 'writable', 'lost']);
      if (own === undefined) return [];
      const limits = {
        outageMs: own.take('outage')?.duration('outage'),
        writableMs: own.take('writable')?.duration('writable'),
        lost: own.take('lost')?.number('lost', 0, 1_000_000),
      };
      return [[system, Object.fromEntries(Object.entries(limits).filter(([, most]) => most !== undefined))]];
    }),
  );
  if (app === undefined) return bySystem;
  const [outage, failed] = [app.take('outage'), app.take('failed')];
  return {
    ...bySystem,
    app: {
      ...(outage === null ? {} : { outageMs: outage.duration('outage') }),
      ...(failed === null ? {} : { failedPercent: percentOf(failed) }),
    },
  } as LimitsBySystem;
}

/** `5%`, or a number. */
function percentOf(value: Value): number {
  const match = /^(\d+(?:\.\d+)?)\s*%$/.exec(String(value.plain()));
  return match === null ? value.number('failed', 0, 100) : Number(match[1]);
}

/** What a step asked for and its drill did not give, in sentences; a figure that was not measured is none that was kept. */
export function brokenLimits(limits: LimitsBySystem, report: DrillReport): readonly string[] {
  const { app, ...systems } = limits;
  const ofApps = app === undefined ? [] : appsBrokenBy(report.apps ?? [], app);
  const ofSystems = measuredSystems().flatMap((system) => {
    const own = (systems as LimitsBySystem)[system];
    if (own === undefined) return [];
    const result = report.systems.find((one) => one.system === system);
    return result === undefined ? [`${system} was not measured`] : brokenBy(result, own);
  });
  return [...ofSystems, ...ofApps];
}

function appsBrokenBy(apps: readonly AppResult[], { outageMs, failedPercent }: AppLimits): readonly string[] {
  if (apps.length === 0) return ['no application was asked: name it under app'];
  return apps.flatMap((one) => {
    const failed = one.requests === 0 ? 100 : (100 * one.failed) / one.requests;
    return [
      ...(outageMs !== undefined && (one.outageMs === null || one.outageMs > outageMs)
        ? [`${one.app}: out for ${measured(one.outageMs)}, at most ${limit(outageMs)} were asked for`]
        : []),
      ...(failedPercent !== undefined && failed > failedPercent
        ? [`${one.app}: ${failed.toFixed(1)} % of its requests failed, at most ${failedPercent} % were asked for`]
        : []),
    ];
  });
}

function brokenBy({ system, outageMs, phases, writes }: SystemResult, limits: Limits): readonly string[] {
  const exceeds = (figure: number | null, most: number | undefined) =>
    most !== undefined && (figure === null || figure > most);
  return [
    ...(exceeds(outageMs, limits.outageMs)
      ? [`${system}: writes were out for ${measured(outageMs)}, at most ${limit(limits.outageMs ?? 0)} were asked for`]
      : []),
    ...(exceeds(phases.writableMs, limits.writableMs)
      ? [
          `${system}: writable after ${measured(phases.writableMs)}, at most ${limit(limits.writableMs ?? 0)} were asked for`,
        ]
      : []),
    ...(exceeds(writes.lost, limits.lost)
      ? [`${system}: ${lostWords(writes.lost)}, at most ${count(limits.lost ?? 0)} were asked for`]
      : []),
  ];
}

const measured = (ms: number | null): string => (ms === null ? 'a time nobody measured' : seconds(ms));
const lostWords = (lost: number | null): string =>
  lost === null ? 'nobody knows how many acknowledged writes were lost' : `${count(lost)} acknowledged writes lost`;
