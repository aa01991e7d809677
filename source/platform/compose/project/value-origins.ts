/** When a container's value differs from its Compose files, decides whether a shell set it or the files were edited since. */
import { createHash } from 'node:crypto';
import type { ContainerDetails } from '../../container.ts';
import { listPasswordVariables } from '../compose-file.ts';
import { listVariableNames } from '../compose-variables.ts';
import { listRequiredVariables, toEnvironmentMap } from '../parse-compose-file.ts';
import type { Definition } from './definitions.ts';
import { isModifiedSince } from './file-times.ts';
import type { RememberedService } from './last-start.ts';
import { type DeviatingVariable, observeVariables } from './shell-values.ts';
import { traitsOf } from './traits.ts';

type Origin = 'shell' | 'file';
/** The user's answers to the question where an unclear value came from, by variable. */
export type ValueOrigins = Readonly<Record<string, Origin>>;

export type ServiceVariables = {
  /** The values that the service's container got from a shell. They may be secrets. */
  readonly shellValues: Readonly<Record<string, string>>;
  /** The `shellValues` that could equally have come from an earlier version of the files. No other service borrows them. */
  readonly unclearVariables: readonly string[];
  /** The `unclearVariables` that differed before any file was edited, so that they are no sign of an edit. */
  readonly uneditedVariables: readonly string[];
  /** For each of `shellValues`, a digest of the value that the env files give it now. */
  readonly fileDigests: Readonly<Record<string, string>>;
  /** The variables that the service's definition refers to, outside `build` and `env_file`. */
  readonly usedVariables: readonly string[];
  readonly buildVariables: readonly string[];
  /** The required variables (`${NAME:?}`) that are not set now. */
  readonly missingVariables: readonly string[];
  /** The variables whose values can be read back from the container. */
  readonly visibleVariables: readonly string[];
  /** The variables that the service uses, but that cannot be read back and are not set now. */
  readonly hiddenVariables: readonly string[];
};

type Evidence = {
  /** The service's newest container. */
  readonly newest: ContainerDetails | undefined;
  /** What paws-top stored about the service at the last start. */
  readonly remembered: RememberedService | undefined;
  readonly origins: ValueOrigins;
  readonly env: NodeJS.ProcessEnv;
  /** The container was created with other env files than those that apply now. */
  readonly hasOtherEnvFiles: boolean;
  /** The container was created from other files, or its files have been edited since. */
  readonly hasNewerFiles: boolean;
};

export function describeVariables(definition: Definition, service: string, evidence: Evidence): ServiceVariables {
  const { project, services, defaults } = definition;
  const { newest, origins, remembered, hasNewerFiles } = evidence;
  const template = services[service] ?? {};
  const { visible = [], deviating = [] } = newest === undefined ? {} : observeVariables(template, newest, defaults);
  const originOf = (variable: DeviatingVariable) =>
    findOrigin(variable, definition, evidence) ?? origins[variable.name];
  const maybeFromShell = deviating.filter((variable) => originOf(variable) !== 'file');
  const unclear = maybeFromShell.filter((variable) => originOf(variable) === undefined).map(({ name }) => name);
  const seenUnedited = remembered?.createdAt === newest?.createdAt ? remembered?.uneditedVariables : undefined;

  // `env_file` is skipped, because a different env file already shows as a difference in the container's variables.
  const settings = { ...template, env_file: undefined, build: undefined };
  const usedVariables = listVariableNames(JSON.stringify([settings, toEnvironmentMap(template.environment)]));
  const buildVariables = listVariableNames(JSON.stringify(template.build ?? ''));
  const unset = [...usedVariables, ...buildVariables].filter((name) => project.variables[name] === undefined);
  return {
    shellValues: Object.fromEntries(maybeFromShell.map(({ name, value }) => [name, value])),
    unclearVariables: unclear,
    uneditedVariables: unclear.filter((name) => !hasNewerFiles || seenUnedited?.includes(name)),
    fileDigests: Object.fromEntries(
      maybeFromShell.map((variable) => [variable.name, digestFileValues(variable, definition)]),
    ),
    usedVariables,
    buildVariables,
    missingVariables: listRequiredVariables([JSON.stringify(template)]).filter((name) => !project.variables[name]),
    visibleVariables: visible,
    hiddenVariables: traitsOf(project).hasUserFiles ? unset.filter((name) => !visible.includes(name)) : [],
  };
}

/** Hashes the env files' values for a variable. Four hex digits detect a change, but cannot confirm a guessed secret. */
function digestFileValues({ name, fallbacks }: DeviatingVariable, { defaults }: Definition): string {
  const values = [name, ...fallbacks].map((variable) => defaults[variable]);
  return createHash('sha256').update(JSON.stringify(values)).digest('hex').slice(0, 4);
}

/** Returns null if the value could have come from either the shell or the files. */
function findOrigin(variable: DeviatingVariable, definition: Definition, evidence: Evidence): Origin | null {
  const { name, value, fallbacks } = variable;
  const { project, defaults } = definition;
  const { newest, remembered, env, hasOtherEnvFiles } = evidence;
  const { hasStoredSecrets, hasUserFiles } = traitsOf(project);
  if (hasStoredSecrets && listPasswordVariables(project.file).includes(name)) return 'file';

  const createdAt = newest?.createdAt ?? 0;
  // `defaults` has the values that apply without a shell: those of the env files, and a few others such as PWD.
  const isInEnvFile = [name, ...fallbacks].some((other) => other !== 'PWD' && defaults[other] !== undefined);
  if (isInEnvFile && hasOtherEnvFiles && hasUserFiles) return 'file';
  const isRememberedContainer = remembered?.createdAt === createdAt;
  if (isRememberedContainer) {
    const origin = recallOrigin(remembered, name, isInEnvFile ? digestFileValues(variable, definition) : null);
    return origin ?? (env[name] === value ? 'shell' : null);
  }
  // Blame an env file that is newer than the container. An older one proves nothing: a link or folder may have been swapped.
  if (isInEnvFile && project.envFiles.some((path) => isModifiedSince(path, createdAt))) return 'file';
  // The user does not edit the included stack's files, so there the value must have come from a shell.
  return env[name] === value || !hasUserFiles ? 'shell' : null;
}

/** Looks up the origin that was stored for this container. `digest` is null if no env file sets the variable. */
function recallOrigin(remembered: RememberedService, name: string, digest: string | null): Origin | null {
  if (!remembered.shellVariables.includes(name)) return 'file';
  const previous = remembered.fileDigests?.[name];
  const isUnchanged = digest === null || digest === previous;
  // The value was known to come from the shell. If the env file has changed since, the user may mean that to replace it.
  if (!remembered.unclearVariables?.includes(name)) return isUnchanged ? 'shell' : null;
  // The origin was unclear. Only a later change of the variable in an env file decides, in favour of the file.
  return isUnchanged || previous === undefined ? null : 'file';
}
