/** Saves drill reports in the state directory, in one folder for each drill, and reads them back. */
import { readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { migrateDrillReport } from '../../migration/migrate.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import { projectStateDir, readStoredText, stackStateDir, writePrivateFile } from '../../platform/state-dir.ts';

const maxReportsPerDrill = 200;

/** Escapes a drill's name, which may be user-defined, so that it cannot act as a path. */
const folderName = (drill: string): string => encodeURIComponent(drill).replace(/^\.+/, '_');

const ownReportRoot = (env: NodeJS.ProcessEnv, project: string): string => join(stackStateDir(env, project), 'drills');

/**
 * Returns the stack's own report directory, then the one that version 0.1.0 shared between all engines. Reports in the
 * shared directory do not name their engine, so they are not migrated and appear in the history of every engine.
 */
const reportRoots = (env: NodeJS.ProcessEnv, project: string): readonly string[] => [
  ownReportRoot(env, project),
  join(projectStateDir(env, project), 'drills'),
];

/** Saves a report in the state directory, keeping the newest 200 per drill. Returns its path. @throws if the write fails */
export async function saveDrillReport(env: NodeJS.ProcessEnv, project: string, report: DrillReport): Promise<string> {
  const folder = join(ownReportRoot(env, project), folderName(report.drill));
  const path = join(folder, fileNameAt(Date.parse(report.startedAt)));
  await writePrivateFile(path, `${JSON.stringify(report)}\n`);

  const names = await listReportNames(folder);
  const expired = names.slice(0, -maxReportsPerDrill);
  await Promise.all(expired.map((name) => rm(join(folder, name), { force: true })));
  return path;
}

/** Reads the newest reports of a drill, up to a limit, oldest first. Invalid files are skipped, with a message in `notes`. */
export async function readDrillHistory(
  env: NodeJS.ProcessEnv,
  project: string,
  drill: string,
  limit = maxReportsPerDrill,
): Promise<{ readonly reports: readonly DrillReport[]; readonly notes: readonly string[] }> {
  const paths = await listReportPaths(reportRoots(env, project).map((root) => join(root, folderName(drill))));
  const results = paths.slice(-limit).map((path) => readReport(path, drill));
  return {
    reports: results
      .filter((report) => typeof report !== 'string')
      .sort((a, b) => a.startedAt.localeCompare(b.startedAt)),
    notes: results.filter((report) => typeof report === 'string'),
  };
}

/** File names hold only the start time, so a search by end time assumes that no drill takes longer than this. */
const maxDrillMs = 3_600_000;

/** Reads the reports of all drills that ended at or after `since` (epoch ms), oldest first. Skips invalid files. */
export async function readDrillReportsSince(
  env: NodeJS.ProcessEnv,
  project: string,
  since: number,
): Promise<readonly DrillReport[]> {
  const earliestName = fileNameAt(since - maxDrillMs);
  const folders = await Promise.all(reportRoots(env, project).map(listDrillFolders));
  const paths = await listReportPaths(folders.flat());
  const recentPaths = paths.filter((path) => basename(path) >= earliestName);
  const results = recentPaths.map((path) => readReport(path, null));
  return results
    .filter((report) => typeof report !== 'string')
    .filter(({ endedAt }) => Date.parse(endedAt) >= since)
    .sort((a, b) => a.endedAt.localeCompare(b.endedAt));
}

const maxRecentReports = 50;

/**
 * Returns a function that summarises a project's newest reports, oldest first. Each drill's last non-empty summary is
 * always included, so that many runs of one drill do not hide another drill's result. Each file is read only once.
 */
export function createRecentReportsReader<Summary>(
  env: NodeJS.ProcessEnv,
  summarise: (report: DrillReport) => readonly Summary[],
) {
  /** The summaries that the previous call selected, by path. Each call replaces it, which drops all other files. */
  let cache: ReadonlyMap<string, readonly Summary[]> = new Map();
  const readSummaries = (path: string): readonly Summary[] => {
    const report = readReport(path, null);
    // The fault of `paws-top measure` is unknown, so its report shows nothing about automatic failover.
    return typeof report === 'string' || report.command !== undefined ? [] : summarise(report);
  };
  return async (project: string): Promise<readonly Summary[]> => {
    const folders = await listDrillFolders(ownReportRoot(env, project));
    const paths = await listReportPaths(folders);
    const selected = new Map<string, readonly Summary[]>();
    function select(path: string): readonly Summary[] {
      const summaries = selected.get(path) ?? cache.get(path) ?? readSummaries(path);
      selected.set(path, summaries);
      return summaries;
    }

    // Select the newest reports, and then go back through each drill's folder until a report has a summary.
    for (const path of paths.slice(-maxRecentReports)) select(path);
    for (const drillPaths of Map.groupBy(paths, dirname).values()) {
      for (const path of drillPaths.toReversed()) {
        if (select(path).length > 0) break;
      }
    }
    cache = selected;

    return paths.flatMap((path) => selected.get(path) ?? []);
  };
}

async function listDrillFolders(base: string): Promise<readonly string[]> {
  const entries = await readdir(base, { withFileTypes: true }).catch(ignoreError('list the drill history', []));
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(base, name));
}

async function listReportPaths(folders: readonly string[]): Promise<readonly string[]> {
  const paths = await Promise.all(
    folders.map(async (folder) => {
      const names = await listReportNames(folder);
      return names.map((name) => join(folder, name));
    }),
  );
  return paths.flat().sort((a, b) => (basename(a) < basename(b) ? -1 : 1));
}

const fileNameAt = (at: number): string => `${new Date(at).toISOString().replaceAll(':', '-')}.json`;

/** File names begin with a timestamp, so sorting them gives the order of the runs. */
async function listReportNames(folder: string): Promise<string[]> {
  try {
    return (await readdir(folder)).filter((name) => name.endsWith('.json')).sort();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Returns the report, or a message if the file is invalid or belongs to another drill. A null `drill` accepts any. */
function readReport(path: string, drill: string | null): DrillReport | string {
  try {
    const report = migrateDrillReport(JSON.parse(readStoredText(path)));
    if (report !== null && (drill === null || report.drill === drill)) return report;
    return `skipped ${path}: not a report of ${drill ?? 'a drill'}`;
  } catch (error) {
    if (error instanceof SyntaxError) return `skipped ${path}: invalid JSON`;
    const why = error instanceof Error ? error.message : String(error);
    return `skipped ${path}: ${why}`;
  }
}
