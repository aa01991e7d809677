/** Reads the settings of a rehearsal from the flags, and from the project file for those that no flag sets. */

import process from 'node:process';
import { durationPattern, parseDurationMs } from '../../base/duration.ts';
import { StackError } from '../../base/errors.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import type { RehearsalSettings } from '../../rehearsal/state.ts';
import { projectFileIn } from '../../systems/find/project-config.ts';
import { restrictFoundFile } from '../../trust/found-file.ts';
import { parseAppFlags } from '../drill/app-flags.ts';
import { type GlobalFlags, invalidValueError } from '../flags.ts';
import type { RehearseFlags } from './declaration.ts';

/** Returns the file of `--config`, or else that of the current folder. @throws StackError `usage` */
export async function loadRehearsalFile(
  flags: GlobalFlags & RehearseFlags,
  env: NodeJS.ProcessEnv,
): Promise<ProjectFile | null> {
  const path = flags.config ?? projectFileIn(process.cwd());
  if (path === null) return null;
  const { readText } = await import('../../config/text-file.ts');
  const { parseProjectFile } = await import('../../config/project-file.ts');
  const file = parseProjectFile(await readText(path), path, env);
  if (flags.config !== undefined) return file;

  // A file that paws-top has found by itself needs the user's consent, but only for the parts that no flag replaces.
  const { setup, verify } = file.rehearse ?? {};
  const usesApps = parseAppFlags(flags, 'optional').length === 0;
  const usesCommands =
    (setup !== undefined && flags.appSetup === undefined) || (verify !== undefined && flags.appVerify === undefined);
  if (usesApps && file.apps.length > 0 && flags.attach.length > 0) {
    // Discover the stack first: the file's URLs need the user's consent only if they lead outside its containers.
    const { noteSelectedStack } = await import('../trust/ask-about-stack.ts');
    await noteSelectedStack(flags, env, []);
  }
  const usedKeys = [...(usesApps ? ['app' as const] : []), ...(usesCommands ? ['rehearse' as const] : [])];
  return restrictFoundFile(file, usedKeys, env);
}

function parseDuration(flag: string, text: string): number {
  if (!durationPattern.test(text)) throw invalidValueError(`${flag} must be a duration, such as 10s or 2m`);
  return parseDurationMs(text);
}

/** @throws StackError `usage` */
export function parseRehearsalSettings(flags: RehearseFlags, file: ProjectFile | null): RehearsalSettings {
  const given = parseAppFlags(flags, 'optional');
  const apps = given.length > 0 ? given : (file?.apps ?? []);
  if (apps.length === 0)
    throw new StackError(
      'usage.missing-argument',
      'rehearse requires --app-write or --app, or "app" in .paws-top.yaml',
    );
  if (apps.filter((app) => 'write' in app).length > 1)
    throw invalidValueError('the project file has several writes, but a rehearsal tests one; give it with --app-write');

  const only = flags.only?.split(',') ?? [];
  if (!only.every((name) => /^[\w:-]+$/.test(name)))
    throw invalidValueError('--only must list ids or kinds of trials, such as writes,postgres:outage');

  const hasRaces = flags.race || only.some((name) => /(^|:)race$/.test(name));
  if (hasRaces && !apps.some((app) => 'write' in app))
    throw new StackError('usage.missing-argument', 'a race sends a write twice, so it requires --app-write');

  const setup = flags.appSetup ?? file?.rehearse?.setup ?? null;
  // Matches the placeholder `{setup}`, but not the variable `${setup}`.
  if (setup === null && /(?<!\$)\{setup\}/.test(JSON.stringify(apps)))
    throw new StackError(
      'usage.missing-argument',
      '{setup} requires --app-setup, whose last line of output replaces it',
    );

  return {
    apps,
    setup,
    verify: flags.appVerify ?? file?.rehearse?.verify ?? null,
    accepted: file?.rehearse?.accept ?? [],
    only,
    hasRaces,
    limitMs: flags.timeout,
    settleMs: parseDuration('--settle', flags.settle),
    workerDelayMs: parseDuration('--worker-delay', flags.workerDelay ?? '0s'),
  };
}
