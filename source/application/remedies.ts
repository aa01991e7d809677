/**
 * Suggests client settings after a drill, by symptom. A client is `stranded` if it stays connected to the former
 * leader, `late` if it recovers well after the database, and `hangs` if its requests time out. A remedy's `of` is the
 * symptom that it cures.
 */

import type { ClientRemedy } from '../model/drills/client-libraries.ts';
import {
  type ClientFault,
  type ClientLibrary,
  type ClientRuntime,
  formatAdvice,
} from '../model/drills/client-libraries.ts';
import type { AppDrillResult, DrillReport } from '../model/drills/report.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { isAppAtFault } from './app-result.ts';
import { inferRuntime } from './runtime.ts';

/** An application that recovers at least this long after its databases has a problem of its own. */
const slowRecoveryMs = 2_000;

/** Infers the runtime from a process name like `node (pid 812)`. A container's name does not reveal its runtime. */
const inferClientRuntime = (client: string): ClientRuntime =>
  inferRuntime([/^(\S+) \(pid \d+\)$/.exec(client)?.[1] ?? '']);

/** Lists the runtimes of the clients that need advice. There may be duplicates. */
function listRuntimes(apps: readonly AppDrillResult[], stranded: readonly { client: string }[]): ClientRuntime[] {
  const runtimes = stranded.map(({ client }) => inferClientRuntime(client));
  for (const { runtime } of apps) {
    // An application of unknown runtime may be one of the stranded clients.
    if (runtime !== undefined || apps.length > stranded.length) runtimes.push(runtime ?? 'unknown');
  }
  return runtimes;
}

const symptomByFault: Readonly<Record<ClientFault, ClientRemedy['of']>> = {
  crash: 'late',
  switchover: 'late',
  demotion: 'stranded',
  blackhole: 'hangs',
};

/** Returns the changes that make the libraries that these applications may use survive this fault. */
function listLibraryRemedies(
  libraries: readonly ClientLibrary[],
  fault: ClientFault,
  apps: readonly AppDrillResult[],
): ClientRemedy[] {
  const remedies: ClientRemedy[] = [];
  for (const library of libraries) {
    const text = formatAdvice(library, fault);
    const mayBeUsed = apps.some(({ runtime }) => runtime === undefined || runtime === library.runtime);
    if (text === null || !mayBeUsed) continue;
    remedies.push({ of: symptomByFault[fault], text, source: library.source });
  }
  return remedies;
}

/** Adds the known remedies for the observed client problems to a report that did not pass, for each measured system. */
export async function addRemediesToReport(report: DrillReport): Promise<DrillReport> {
  if (report.verdict === 'passed') return report;
  const { stranded = [] } = report;
  // Leave out the applications that were `attached` to a relay, because it has changed the fault's effect on them.
  const apps = report.apps?.filter(({ unproven }) => unproven !== 'attached') ?? [];
  // Unreadable writes point to a worker or a reader, and the remedies are for the connections that serve requests.
  const failing = apps.filter((app) => isAppAtFault(app) && app.code !== 'app.write-unreadable');
  const late = apps.filter((app) => failing.includes(app) || (app.ownMs ?? 0) >= slowRecoveryMs);
  if (late.length + stranded.length === 0) return report;

  const measured = systemNames.filter((name) => report.systems.some(({ system }) => system === name));
  const perSystem = measured.map(async (name) => {
    const { clients }: System = systems[name];
    const { libraries = [], remedies: systemRemedies = [] } = (await clients?.()) ?? {};
    if (report.isImitation)
      return listLibraryRemedies(libraries, report.fault.includes('blackhole') ? 'blackhole' : 'demotion', late);

    const systemStranded = stranded.filter(({ system }) => system === name);
    // A stranded client has `writes` only if it was seen trying to write to the former leader.
    const symptoms = {
      stranded: systemStranded.length > 0 || failing.length > 0,
      late: late.length > 0 || systemStranded.some(({ writes }) => writes === undefined),
      hangs: late.some(({ code }) => code === 'app.timeout'),
    };
    const runtimes = listRuntimes(late, systemStranded);
    const general: ClientRemedy[] = [];
    for (const { runtimes: affected, ...remedy } of systemRemedies) {
      const fitsRuntime = affected?.some((runtime) => runtimes.includes(runtime)) ?? true;
      if (symptoms[remedy.of] && fitsRuntime) general.push(remedy);
    }

    // An application that no longer accepts connections has probably ended on an error that nothing handled.
    const hasExited = failing.some(({ code }) => code === 'app.connection-failed');
    return [...(hasExited ? listLibraryRemedies(libraries, 'crash', failing) : []), ...general];
  });
  const remedies = (await Promise.all(perSystem)).flat();
  return remedies.length === 0 ? report : { ...report, cures: remedies };
}
