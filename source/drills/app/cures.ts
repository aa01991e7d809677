import { systemNames } from '../../systems/by-system.ts';
import type { DrillReport } from '../../systems/kit/drills/types.ts';
import type { Runtime } from '../../systems/kit/sessions.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { isFailing } from './judge.ts';

/** So late after its databases it is the application that has to be mended. */
const lateMs = 2_000;

const programs: readonly (readonly [RegExp, Runtime])[] = [
  [/^(node|nodejs|next-server|bun|deno)$/, 'node'],
  [/^(python[\d.]*|gunicorn:?|uvicorn|uwsgi|celery)$/, 'python'],
  [/^java$/, 'java'],
  [/^(psql|pgbench)$/, 'libpq'],
];

/** A process is named `node (pid 812)`. The name of a container says nothing about what runs in it. */
function runtimeOf(client: string): Runtime {
  const program = /^(\S+) \(pid \d+\)$/.exec(client)?.[1] ?? '';
  return programs.find(([pattern]) => pattern.test(program))?.[1] ?? 'unknown';
}

/** The report with what is known to help against what was seen, for the systems that were broken. */
export async function withCures(report: DrillReport): Promise<DrillReport> {
  const { apps = [], stranded = [] } = report;
  const failing = apps.filter((app) => isFailing(app) && app.excused === undefined);
  const late = apps.filter((app) => failing.includes(app) || (app.ownMs ?? 0) >= lateMs);
  if (late.length + stranded.length === 0) return report;
  const measured = systemNames.filter((name) => report.systems.some(({ system }) => system === name));
  const each = measured.map(async (name) => {
    const { clients }: System = systems[name];
    const own = stranded.filter(({ system }) => system === name);
    const seen = {
      stranded: own.length > 0 || failing.length > 0,
      late: late.length > 0 || own.some(({ writes }) => writes === undefined),
      hangs: late.some(({ why }) => /^(no answer|not done) within/.test(why ?? '')),
    };
    const runtimes = own.map(({ client }) => runtimeOf(client));
    // An application is known only by its URL: one that is late and not among the stranded clients may be written in anything.
    if (late.length > own.length) runtimes.push('unknown');
    return ((await clients?.())?.cures ?? []).flatMap(({ runtimes: meant, ...cure }) =>
      seen[cure.of] && (meant?.some((runtime) => runtimes.includes(runtime)) ?? true) ? [cure] : [],
    );
  });
  const cures = (await Promise.all(each)).flat();
  return cures.length === 0 ? report : { ...report, cures };
}
