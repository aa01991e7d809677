import type { CommandDependencies } from '../command-dependencies.ts';
import { formatDoctorOutput } from './doctor-text.ts';
import { runDoctorChecks } from './run-checks.ts';

/** 69 is EX_UNAVAILABLE from sysexits.h. */
const exit = { none: 0, findings: 1, noEngine: 69 } as const;

/** `paws-top doctor`. Exits 0 without findings, 1 with findings, or 69 without an engine (host checks still run). */
export async function doctor({ flags, env, stdout, openDrillMonitor }: CommandDependencies): Promise<number> {
  const stackState = async () => {
    const watch = await openDrillMonitor();
    try {
      await watch.refresh();
      // Poll twice: lock waits and their blockers are only queried over an already open connection.
      await watch.refresh();
      return watch.latest();
    } finally {
      await watch.stop();
    }
  };
  const diagnosis = await runDoctorChecks({ flags, env, project: flags.project ?? null, stackState });
  await stdout.write(
    flags.json ? `${JSON.stringify(diagnosis, null, 2)}\n` : `${formatDoctorOutput(diagnosis, stdout)}\n`,
  );
  if (diagnosis.findings.some(({ check }) => check === 'machine.engine')) return exit.noEngine;
  return diagnosis.findings.length === 0 ? exit.none : exit.findings;
}
