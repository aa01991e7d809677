/** Decides which of a container's values stay although the files give others: those that paws-top saw a shell set. */
import type { ContainerDetails } from '../../container.ts';
import { listPasswordVariables } from '../compose-file.ts';
import { type ComposeVariables, listVariableNames } from '../compose-variables.ts';
import { listRequiredVariables, toEnvironmentMap } from '../templates.ts';
import type { Definition } from './definitions.ts';
import { digest } from './init-variables.ts';
import type { RememberedService } from './last-start.ts';
import { type DeviatingVariable, observeVariables } from './shell-values.ts';
import { traitsOf } from './traits.ts';

export type ServiceVariables = {
  /** The values that the service's container got from a shell. They may be secrets. */
  readonly shellValues: Readonly<Record<string, string>>;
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
  /** This process's environment, and the values that paws-top has just given to Compose. */
  readonly shells: readonly ComposeVariables[];
};

export function describeVariables(definition: Definition, service: string, evidence: Evidence): ServiceVariables {
  const { project, services, defaults } = definition;
  const { newest } = evidence;
  const template = services[service] ?? {};
  const { visible = [], deviating = [] } = newest === undefined ? {} : observeVariables(template, newest, defaults);
  const missingVariables = listRequiredVariables([JSON.stringify(template)]).filter((name) => !project.variables[name]);
  // Compose has no value for a required variable that nothing sets, and could not even read the files.
  const isIrreplaceable = ({ name, fallbacks }: DeviatingVariable): boolean =>
    traitsOf(project).hasUserFiles &&
    !project.variables[name] &&
    [name, ...fallbacks].some((other) => missingVariables.includes(other));
  const kept = deviating.filter((variable) => isIrreplaceable(variable) || isFromShell(variable, definition, evidence));

  // `env_file` is skipped, because a different env file already shows as a difference in the container's variables.
  const settings = { ...template, env_file: undefined, build: undefined };
  const usedVariables = listVariableNames(JSON.stringify([settings, toEnvironmentMap(template.environment)]));
  const buildVariables = listVariableNames(JSON.stringify(template.build ?? ''));
  const unset = [...usedVariables, ...buildVariables].filter((name) => project.variables[name] === undefined);
  return {
    shellValues: Object.fromEntries(kept.map(({ name, value }) => [name, value])),
    fileDigests: Object.fromEntries(kept.map((variable) => [variable.name, digestFileValues(variable, definition)])),
    usedVariables,
    buildVariables,
    missingVariables,
    visibleVariables: visible,
    hiddenVariables: traitsOf(project).hasUserFiles ? unset.filter((name) => !visible.includes(name)) : [],
  };
}

/** Hashes the env files' values for a variable. */
function digestFileValues({ name, fallbacks }: DeviatingVariable, { defaults }: Definition): string {
  const values = [name, ...fallbacks].map((variable) => defaults[variable]);
  return digest(JSON.stringify(values));
}

/** A shell's value lasts as long as its container, or until the user gives the variable another value in an env file. */
function isFromShell(variable: DeviatingVariable, definition: Definition, evidence: Evidence): boolean {
  const { name, value, fallbacks } = variable;
  const { project, defaults } = definition;
  const { newest, remembered, shells } = evidence;
  const { hasStoredSecrets, hasUserFiles } = traitsOf(project);
  if (hasStoredSecrets && listPasswordVariables(project.file).includes(name)) return false;
  // The user does not edit the included stack's files, so there the value must have come from a shell.
  if (!hasUserFiles || shells.some((shell) => shell[name] === value)) return true;
  if (remembered?.createdAt !== newest?.createdAt || !remembered?.shellVariables.includes(name)) return false;

  const isInEnvFile = [name, ...fallbacks].some((other) => other !== 'PWD' && defaults[other] !== undefined);
  return !isInEnvFile || remembered.fileDigests?.[name] === digestFileValues(variable, definition);
}
