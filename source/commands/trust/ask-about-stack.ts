/** Goes the first steps of a command, so that their questions come up. The command itself reports what fails here. */

import { listAppRequests } from '../../base/app.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import type { DiscoveredStack } from '../../model/access.ts';
import { connectPlatform } from '../../platform/connect.ts';
import { previewMemberCertificate } from '../../systems/clients/tls.ts';
import { discoverListedStack } from '../../systems/find/project-config.ts';
import { loadSelectedProjectFile } from '../../systems/find/stack-discovery.ts';
import { discoverFromAddresses, forgetClusters } from '../../systems/find/start-address.ts';
import { askAboutAppCertificates, findServerToCheck } from '../../trust/app-certificates.ts';
import { askAboutRefusedCertificates } from '../../trust/certificates.ts';
import { isUseAllowed, needsQuestion } from '../../trust/found-file.ts';
import type { FileUse } from '../../trust/reach.ts';
import type { Flags } from '../flags.ts';

export type StartContext = {
  readonly flags: Flags;
  readonly command: string | null;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly opensScreen: boolean;
};

/** An accepted server may name further members, so the search is repeated after each yes. */
async function askAboutMembers(discover: () => Promise<DiscoveredStack>): Promise<void> {
  for (;;) {
    const stack = await discover().catch(fallbackOnStackError(null));
    await Promise.all((stack?.access ?? []).map((access) => previewMemberCertificate(access, false)));
    if (!(await askAboutRefusedCertificates())) return;
    forgetClusters();
  }
}

/** On the screen, a drill or a rehearsal can start at any time. */
const mayDrill = ({ opensScreen, flags }: StartContext): boolean => opensScreen && !flags.readOnly;

async function askAboutServersIn(file: ProjectFile, context: StartContext): Promise<void> {
  await askAboutMembers(() => discoverListedStack(file));
  if (mayDrill(context)) await askAboutAppCertificates(file.apps);
}

/** For start addresses, and for the file of `--config`. */
export async function askAboutAddresses(context: StartContext): Promise<void> {
  const { flags, env } = context;
  const platform = await connectPlatform({ host: flags.host ?? null, env }).catch(fallbackOnStackError(null));
  const file = platform?.membersFile;
  platform?.close();
  if (file === undefined) return;

  const { startAddresses } = file;
  if (startAddresses === undefined) await askAboutServersIn(file, context);
  else await askAboutMembers(() => discoverFromAddresses(startAddresses, null));
}

/** Finds the selected stack, and thereby the addresses of its containers. Returns its project file, if it can be used. */
export async function noteSelectedStack(
  flags: Flags,
  env: NodeJS.ProcessEnv,
  uses: readonly FileUse[],
): Promise<ProjectFile | null> {
  const platform = await connectPlatform({ host: flags.host ?? null, env }).catch(fallbackOnStackError(null));
  if (platform === null) return null;
  return loadSelectedProjectFile(platform, flags.project ?? null, uses)
    .catch(fallbackOnStackError(null))
    .finally(() => platform.close());
}

async function readFile(path: string, env: NodeJS.ProcessEnv): Promise<ProjectFile> {
  const { readText } = await import('../../config/text-file.ts');
  const { parseProjectFile } = await import('../../config/project-file.ts');
  return parseProjectFile(await readText(path), path, env);
}

function hasCertificates({ systems, apps }: ProjectFile, context: StartContext): boolean {
  const hasTls = Object.values(systems).some(({ members, settings }) => settings.tls || members.some(({ tls }) => tls));
  const requests = mayDrill(context) ? apps.flatMap(listAppRequests) : [];
  return hasTls || requests.some((request) => 'url' in request && findServerToCheck(request.url) !== null);
}

/** The engine is asked whether the file applies only if a question may follow. */
export async function askAboutFoundFile(path: string, context: StartContext): Promise<void> {
  const { flags, command, env } = context;
  const nearest = await readFile(path, env).catch(fallbackOnStackError(null));
  const uses: readonly FileUse[] = mayDrill(context) ? ['members', 'app', 'rehearse'] : ['members'];
  if (nearest === null || !(hasCertificates(nearest, context) || (await needsQuestion(nearest, uses, env)))) return;

  const file = await noteSelectedStack(flags, env, uses);
  if (file !== null) await askAboutServersIn(file, context);
  // The file begins to apply once `up` has made the first container, and a question would be lost in its progress.
  else if (command === 'up' && !flags.dryRun) await isUseAllowed(nearest, 'members', env);
}
