/** A container's value differs from its files. Did a shell set it, or have the files been edited since? */
import type { ContainerDetails } from '../../container.ts';
import { listVariableNames } from '../compose-variables.ts';
import { listRequiredVariables, toEnvironmentMap } from '../parse-compose-file.ts';
import type { Definition } from './definitions.ts';
import { isModifiedSince } from './file-times.ts';
import type { RememberedService } from './last-start.ts';
import { type DeviatingVariable, observeVariables } from './shell-values.ts';
import { traitsOf } from './traits.ts';

type Origin = 'shell' | 'file';
/** The user's answers, by variable. */
export type ValueOrigins = Readonly<Record<string, Origin>>;

export type ServiceVariables = {
  /** The values that a shell gave its container. They may be secrets. */
  readonly shellValues: Readonly<Record<string, string>>;
  /** The variables among them that an edit explains equally well. No other service gets their values. */
  readonly unclearVariables: readonly string[];
  /** The variables that its container's definition refers to, and those that its build does. */
  readonly usedVariables: readonly string[];
  readonly buildVariables: readonly string[];
  /** Those without which Compose refuses its file, and that nothing sets now. */
  readonly missingVariables: readonly string[];
  /** The variables whose values show in its container, and those that do not and that no file sets. */
  readonly visibleVariables: readonly string[];
  readonly hiddenVariables: readonly string[];
};

type Evidence = {
  readonly newest: ContainerDetails | undefined;
  readonly remembered: RememberedService | undefined;
  readonly origins: ValueOrigins;
  readonly env: NodeJS.ProcessEnv;
  readonly changedAt: number;
  readonly hasOtherFiles: boolean;
  readonly hasOtherEnvFiles: boolean;
};

export function describeVariables(definition: Definition, service: string, evidence: Evidence): ServiceVariables {
  const { project, services, defaults } = definition;
  const { newest, origins } = evidence;
  const template = services[service] ?? {};
  const { visible = [], deviating = [] } = newest === undefined ? {} : observeVariables(template, newest, defaults);
  const originOf = (variable: DeviatingVariable) =>
    findOrigin(variable, definition, evidence) ?? origins[variable.name];
  const kept = deviating.filter((variable) => originOf(variable) !== 'file');

  // Another env file would show in the variables that differ.
  const settings = { ...template, env_file: undefined, build: undefined };
  const usedVariables = listVariableNames(JSON.stringify([settings, toEnvironmentMap(template.environment)]));
  const buildVariables = listVariableNames(JSON.stringify(template.build ?? ''));
  const unset = [...usedVariables, ...buildVariables].filter((name) => project.variables[name] === undefined);
  return {
    shellValues: Object.fromEntries(kept.map(({ name, value }) => [name, value])),
    unclearVariables: kept.filter((variable) => originOf(variable) === undefined).map(({ name }) => name),
    usedVariables,
    buildVariables,
    missingVariables: listRequiredVariables([JSON.stringify(template)]).filter((name) => !project.variables[name]),
    visibleVariables: visible,
    hiddenVariables: traitsOf(project).hasUserFiles ? unset.filter((name) => !visible.includes(name)) : [],
  };
}

/** Returns null if the evidence allows both. */
function findOrigin(
  { name, value, fallbacks, isGuess }: DeviatingVariable,
  { project, defaults }: Definition,
  { newest, remembered, env, changedAt, hasOtherFiles, hasOtherEnvFiles }: Evidence,
): Origin | null {
  const { hasStoredSecrets, hasUserFiles } = traitsOf(project);
  if (hasStoredSecrets && project.file.requiredVariables.includes(name)) return 'file';

  const createdAt = newest?.createdAt ?? 0;
  const isInEnvFile = [name, ...fallbacks].some((variable) => defaults[variable] !== undefined);
  if (isInEnvFile && hasOtherEnvFiles && hasUserFiles) return 'file';
  // Carrying a value over to a replacement does not settle where it came from.
  const wasUnclear = remembered?.unclearVariables?.includes(name) === true;
  if (!wasUnclear && remembered?.createdAt === createdAt)
    return remembered.shellVariables.includes(name) ? 'shell' : 'file';
  if (isInEnvFile && project.envFiles.some((path) => isModifiedSince(path, createdAt))) return 'file';
  if (env[name] === value) return 'shell';

  // Only its folder shows that a `.env` was deleted.
  const mayLackEnvFile = project.envFiles.length === 0 && isModifiedSince(project.folder, createdAt);
  const isUnclear = wasUnclear || isGuess || hasOtherFiles || changedAt > createdAt || mayLackEnvFile;
  return isUnclear && hasUserFiles ? null : 'shell';
}
