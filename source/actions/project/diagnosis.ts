/** Asks the verdict about a failed start: whether the project accepts it, and what `status` would say. */

import { fallbackOnStackError } from '../../base/errors.ts';
import { type Finding, fixOf, problemsOf } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import { groupByCause } from '../../stack/causes/groups.ts';
import type { ActionDependenciesOpener } from './leadership-mover.ts';
import { OutputError } from './progress.ts';
import type { AcceptanceCheck } from './readiness.ts';

const maxCauses = 3;

async function inspectProject(project: string, openDependencies: ActionDependenciesOpener): Promise<Report | null> {
  const { dependencies, close } = await openDependencies(project);
  try {
    await dependencies.refresh();
    await dependencies.inspect?.();
    return dependencies.stackState()?.report ?? null;
  } finally {
    await close();
  }
}

export const createAcceptanceCheck =
  (project: string, openDependencies: ActionDependenciesOpener): AcceptanceCheck =>
  async () => {
    const { dependencies, close } = await openDependencies(project);
    await dependencies.refresh().finally(close);
    return dependencies.stackState()?.snapshot.accepted?.includes('containers.not-serving') === true;
  };

/** Returns the error to throw. The end of the log stays only if the diagnosis has found nothing better. */
export async function addDiagnosis(
  error: unknown,
  project: string,
  openDependencies: ActionDependenciesOpener,
): Promise<unknown> {
  // If the engine cannot start a container, it is Compose that fails.
  if (!(error instanceof OutputError)) return error;

  const report = await inspectProject(project, openDependencies).catch(fallbackOnStackError(null));
  const causes = groupByCause(report === null ? [] : problemsOf(report.verdict))
    .flatMap(({ roots }) => roots)
    .filter(({ evidence, fix }) => evidence !== undefined || fix !== undefined)
    .slice(0, maxCauses);
  if (causes.length === 0) return error;

  const { code, summary, output } = error;
  const isSaid = ({ text, member = '' }: Finding): boolean =>
    causes.length === 1 && summary.includes(member) && summary.endsWith(text.slice(member.length));
  const lines = causes.flatMap((cause) => [
    ...(isSaid(cause) ? [] : [`cause: ${cause.text}`]),
    ...(cause.evidence ?? []).map((line) => `found: ${line}`),
    ...`fix: ${fixOf(cause)}`.split('\n'),
  ]);
  const isComplete = code === 'rejected.service-failed' && causes.every(({ evidence }) => evidence !== undefined);
  return new OutputError(code, summary, isComplete ? lines : [...output, ...lines]);
}
