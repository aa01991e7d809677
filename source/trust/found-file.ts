/** A project file that paws-top has found may come from anyone, so what it reaches outside its containers needs consent. */
import { realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { StackError } from '../base/errors.ts';
import type { ProjectFile } from '../config/project-file.ts';
import { startupEnvVarNames } from '../config/startup.ts';
import type { Subject } from './answers.ts';
import { formatAllowCommand, previewConsent, type Question, seekConsent } from './consent.ts';
import { isOwnAddress } from './own-addresses.ts';
import { type Destination, digestOf, type FileUse, listDestinations } from './reach.ts';
import { showControls } from './terminal.ts';

/** Resolves links in the folder only. A link to a trusted file is not trusted: its commands would run elsewhere. */
export const identifyFile = (path: string): Subject => ({
  kind: 'file',
  name: join(realpathSync(dirname(resolve(path))), basename(path)),
});

const withVariables = (text: string, names: readonly string[]): string =>
  names.length === 0 ? text : `${text} (with ${names.map((name) => `$${name}`).join(', ')})`;

const describe = ({ setting, kind, text, variables }: Destination): string =>
  withVariables(`${setting}: ${kind === 'command' ? 'run' : 'connect to'} ${text}`, variables);

/** Like `describe`, but omits the text of a command or of an address with variables, which may hold a secret. */
function summarize(destination: Destination): string {
  const { kind, text } = destination;
  const isPlainAddress = kind === 'address' && !text.includes('$');
  return describe(
    isPlainAddress ? destination : { ...destination, text: kind === 'command' ? 'a command' : 'an address' },
  );
}

/** The question covers the whole file, so that it is asked once. */
export function createFileQuestion(file: ProjectFile, env: NodeJS.ProcessEnv): Question {
  const subject = identifyFile(file.path);
  const destinations = listDestinations(file, env);
  const lines = [...new Set(destinations.map(describe))].map((line) => `  ${line}`);
  return {
    ...subject,
    digests: destinations.map(digestOf),
    summary: [...new Set(destinations.map(summarize))],
    details: [`${subject.name} wants paws-top to do this on your behalf:`, ...lines],
  };
}

/** The project's own containers need no consent, and neither does a file that the user has named with `--config`. */
function listNeedingConsent(
  file: ProjectFile,
  uses: readonly FileUse[],
  env: NodeJS.ProcessEnv,
): readonly Destination[] {
  if (resolve(file.path) === env[startupEnvVarNames.configFile]) return [];
  return listDestinations(file, env).filter(
    ({ use, server }) => uses.includes(use) && !(server !== undefined && isOwnAddress(server)),
  );
}

/** Whether these uses of the file would lead to a question. */
export async function needsQuestion(
  file: ProjectFile,
  uses: readonly FileUse[],
  env: NodeJS.ProcessEnv,
): Promise<boolean> {
  const digests = listNeedingConsent(file, uses, env).map(digestOf);
  return (await previewConsent({ question: createFileQuestion(file, env), digests, mayAsk: true }, env)) === 'ask';
}

/** Only the first use of each part of a file may ask. After a later edit, a question would interrupt running work. */
const usesSoFar = new Set<string>();

export async function isUseAllowed(file: ProjectFile, use: FileUse, env: NodeJS.ProcessEnv): Promise<boolean> {
  const key = `${use} ${resolve(file.path)}`;
  const mayAsk = !usesSoFar.has(key);
  usesSoFar.add(key);
  const needed = listNeedingConsent(file, [use], env);
  if (needed.length === 0) return true;

  return seekConsent({ question: createFileQuestion(file, env), digests: needed.map(digestOf), mayAsk }, env);
}

/** The flag with which the user can choose the same for one run. `--config` replaces the engine, so it does not fit all. */
const explicitFlags: Partial<Record<FileUse, string>> = {
  hosts: '--host',
  kubernetes: '--config',
  app: '--app',
  rehearse: '--config',
};

/** @throws StackError `usage` unless the user allows these uses */
export async function requireTrustedUses(
  file: ProjectFile,
  uses: readonly FileUse[],
  env: NodeJS.ProcessEnv,
): Promise<void> {
  for (const use of uses) {
    if (await isUseAllowed(file, use, env)) continue;
    const subject = identifyFile(file.path);
    const problem = `cannot use "${use}" in ${subject.name}, because the file is not trusted`;
    const flag = explicitFlags[use];
    const hint = `${flag === undefined ? '' : `use ${flag}, or `}check and allow it with: ${formatAllowCommand(subject)}`;
    throw new StackError('usage.untrusted-file', showControls(`${problem}; ${hint}`));
  }
}

/**
 * Returns the file without the parts that can reach outside, except for `uses`. Members that are refused are left out,
 * so that the containers can still be watched. @throws StackError `usage` if another use is refused
 */
export async function restrictFoundFile(
  file: ProjectFile,
  uses: readonly FileUse[],
  env: NodeJS.ProcessEnv,
): Promise<ProjectFile> {
  const { hosts: _hosts, kubernetes: _kubernetes, systems, apps, rehearse, notify, ...harmless } = file;
  const otherUses = uses.filter((use) => use !== 'members');
  await requireTrustedUses(file, otherUses, env);
  const isRefused = uses.includes('members') && !(await isUseAllowed(file, 'members', env));

  return {
    ...harmless,
    systems: uses.includes('members') && !isRefused ? systems : {},
    apps: uses.includes('app') ? apps : [],
    ...(rehearse && { rehearse: uses.includes('rehearse') ? rehearse : { accept: rehearse.accept } }),
    notify: (kind) => (uses.includes(`notify.${kind}`) ? notify?.(kind) : undefined),
    ...(isRefused && { untrustedFiles: [identifyFile(file.path).name] }),
  };
}
