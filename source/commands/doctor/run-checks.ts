import { doctorChecks } from '../../doctor/checks.ts';
import { evaluateChecks } from '../../doctor/diagnose.ts';
import { readDoctorFacts } from '../../doctor/doctor-facts.ts';
import { findComposeProject } from '../../platform/compose/project/find.ts';
import { connectPlatform } from '../../platform/connect.ts';
import type { Diagnosis } from '../../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../systems/contract/diagnosis/doctor-facts.ts';
import type { GlobalFlags } from '../flags.ts';

/** Connects to the engine and runs all checks. @throws StackError if the project file or an engine response is invalid */
export async function runDoctorChecks(options: {
  readonly flags: GlobalFlags;
  readonly env: NodeJS.ProcessEnv;
  /** null selects the stack that `status` shows. */
  readonly project: string | null;
  readonly stackState: () => Promise<DoctorFacts['stackState']>;
}): Promise<Diagnosis> {
  const { flags, env, project, stackState } = options;
  const host = flags.host ?? null;
  const composeFile = flags.composeFile ?? null;
  const startedAt = performance.now();
  const facts = await readDoctorFacts({
    host,
    env,
    project,
    connect: () => connectPlatform({ host, env }),
    stackState,
    compose: (containers, stack) => findComposeProject({ composeFile, env, project: stack ?? 'paws', containers }),
  });
  return evaluateChecks(facts, doctorChecks, { at: Date.now(), tookMs: performance.now() - startedAt });
}
