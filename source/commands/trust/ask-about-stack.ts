/**
 * Runs a command's discovery in advance, so that any question about trusting a certificate or a project file is asked
 * before the command starts. Errors are ignored here, because the command meets and reports them itself.
 */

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
import type { StartFlags } from '../flags.ts';

export type StartContext = {
  readonly flags: StartFlags;
  readonly command: string | null;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly opensScreen: boolean;
};

/** Asks about the members' certificates, and repeats after a yes, since a trusted server may list further members. */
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

/** Asks about the servers that are given by address, on the command line or in the `--config` file. */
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

/**
 * Discovers the selected stack, and returns its project file or null. As a side effect, discovery records the addresses of
 * the stack's own containers, which a project file may use without the user's consent.
 */
export async function noteSelectedStack(
  flags: StartFlags,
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

/** Asks about the project file at `path`. It contacts the engine only if the file has something to ask about. */
export async function askAboutFoundFile(path: string, context: StartContext): Promise<void> {
  const { flags, command, env } = context;
  const nearestFile = await readFile(path, env).catch(fallbackOnStackError(null));
  const uses: readonly FileUse[] = mayDrill(context) ? ['members', 'app', 'rehearse'] : ['members'];
  if (nearestFile === null) return;

  const mayNeedQuestion = hasCertificates(nearestFile, context) || (await needsQuestion(nearestFile, uses, env));
  if (!mayNeedQuestion) return;

  const file = await noteSelectedStack(flags, env, uses);
  if (file !== null) await askAboutServersIn(file, context);
  // Ask now for `up`: the file applies once the first container exists, when progress output would hide a question.
  else if (command === 'up' && !flags.dryRun) await isUseAllowed(nearestFile, 'members', env);
}
