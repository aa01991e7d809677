/**
 * Recovers the shell variables with which a container was started, which Compose does not record. It compares templates
 * such as `${FLAG:-off}` with the settings that the engine reports. The values are kept only in memory.
 */

import { isAbsolute } from 'node:path';
import { arrayOrEmpty, isUnknownRecord } from '../../../base/fields.ts';
import { isWildcardAddress } from '../../address.ts';
import type { ContainerDetails } from '../../container.ts';
import { isOpaquePath, isSamePath } from '../../host-paths.ts';
import {
  type ComposeVariables,
  fillTemplate,
  interpolateVariables,
  listVariableNames,
  parseTemplate,
} from '../compose-variables.ts';
import { splitAtColons, splitPort, splitWords, toEnvironmentMap, toStringMap } from '../templates.ts';

/** A service as its files define it, before interpolation. */
export type ServiceTemplate = Readonly<Record<string, unknown>>;
/** A value as the files write it, such as `${PORT:-80}`, and as the container has it, such as `8080`. */
type Setting = { readonly template: string; readonly actual: string };
type Candidate = { readonly template: unknown; readonly actual: string | undefined };

/** A variable that must have had another value than the files give it, and that value. */
export type DeviatingVariable = {
  readonly name: string;
  readonly value: string;
  /** The variables in its default, which may be the real source of the value. */
  readonly fallbacks: readonly string[];
};

export type ObservedVariables = {
  /** The variables whose values show in the container. */
  readonly visible: readonly string[];
  /** Those that must have had another value than in `defaults`. */
  readonly deviating: readonly DeviatingVariable[];
};

/** Variables that are never recovered, because setting them would change how Compose itself runs. */
const reservedName = /^(PATH|HOME|(DOCKER|COMPOSE|BUILDX|LD|DYLD)_\w+)$/;

/** Works out which values the service's variables had when this container was created. */
export function observeVariables(
  service: ServiceTemplate,
  details: ContainerDetails,
  defaults: ComposeVariables,
): ObservedVariables {
  const countVariables = ({ template }: Setting): number => listVariableNames(template).length;
  // A setting with one variable is unambiguous, and helps to solve those with several.
  const settings = listSettings(service, details, defaults).toSorted((a, b) => countVariables(a) - countVariables(b));
  const values = { ...defaults };
  const visible = new Set<string>();
  const deviating: DeviatingVariable[] = [];

  for (const setting of settings) {
    const solution = isExplained(setting, values) ? [] : findSmallestSolution(setting, values, visible);
    if (solution === null) continue;
    for (const { name, value } of solution) values[name] = value;
    for (const name of listVariableNames(setting.template)) visible.add(name);
    deviating.push(...solution);
  }

  // If a pass-through variable (`environment: [NAME]`) is missing from the container, it is known to have been unset.
  for (const [name, template] of Object.entries(toEnvironmentMap(service.environment)))
    if (template === `$${name}` && !(name in details.env)) visible.add(name);
  return { visible: [...visible], deviating };
}

const isExplained = ({ template, actual }: Setting, values: ComposeVariables): boolean =>
  interpolateVariables(template, values) === actual;

/** Tries to explain the setting by changing a single variable, which is the likeliest case, before it tries several. */
function findSmallestSolution(
  setting: Setting,
  values: ComposeVariables,
  known: ReadonlySet<string>,
): readonly DeviatingVariable[] | null {
  const names = listVariableNames(setting.template);
  for (const name of names.filter((candidate) => !known.has(candidate))) {
    const allOthers = new Set(names.filter((other) => other !== name));
    const solution = solve(setting, values, allOthers);
    if (solution !== null) return solution;
  }
  return solve(setting, values, known);
}

/**
 * Finds values for the variables that are not `known`. Each value ends where the next known text begins: the template
 * `${HOST}:${PORT}/app` and the actual value `db:5433/app` give HOST=db and PORT=5433.
 */
function solve(
  setting: Setting,
  values: ComposeVariables,
  known: ReadonlySet<string>,
): readonly DeviatingVariable[] | null {
  const parts = parseTemplate(setting.template);
  const unsolved = parts
    .filter((part) => typeof part !== 'string')
    .filter(({ name }) => !known.has(name) && !reservedName.test(name));
  const positions = unsolved.map((part) => parts.indexOf(part));
  const solution: DeviatingVariable[] = [];

  const knownPrefix = fillTemplate(parts.slice(0, positions[0]), values);
  let rest = setting.actual.slice(knownPrefix.length);
  for (const [index, variable] of unsolved.entries()) {
    // The known text between this variable and the next unsolved one.
    const following = fillTemplate(parts.slice(parts.indexOf(variable) + 1, positions[index + 1]), values);
    const end = index === unsolved.length - 1 ? rest.length - following.length : rest.indexOf(following);
    if (end < 0) return null;

    const value = rest.slice(0, end);
    rest = rest.slice(end + following.length);
    if (value !== fillTemplate([variable], values))
      solution.push({ name: variable.name, value, fallbacks: listVariableNames(variable.operand) });
  }

  const solved = Object.fromEntries(solution.map(({ name, value }) => [name, value]));
  return isExplained(setting, { ...values, ...solved }) ? solution : null;
}

/** Pairs each setting that refers to a variable with its value in the container. */
function listSettings(
  service: ServiceTemplate,
  details: ContainerDetails,
  defaults: ComposeVariables,
): readonly Setting[] {
  const pairByKey = (templates: Record<string, string>, actuals: ComposeVariables): readonly Candidate[] =>
    Object.entries(templates).map(([key, template]) => ({ template, actual: actuals[key] }));
  const candidates: readonly Candidate[] = [
    ...pairByKey(toEnvironmentMap(service.environment), details.env),
    ...pairByKey(toStringMap(service.labels), details.labels),
    { template: service.image, actual: details.container.image },
    { template: service.container_name, actual: details.container.name },
    { template: service.user, actual: details.user || undefined },
    ...pairCommand([service.entrypoint, service.command].flatMap(splitWords), details.argv),
    ...arrayOrEmpty(service.ports).flatMap((port) => pairPort(port, details, defaults)),
    ...arrayOrEmpty(service.volumes).flatMap((volume) => pairBindMount(volume, details, defaults)),
  ];
  return candidates.filter(
    (candidate): candidate is Setting =>
      typeof candidate.template === 'string' && candidate.template.includes('$') && candidate.actual !== undefined,
  );
}

/** Pairs the command's words with the end of `argv`. Returns none if they do not line up, as when a value had spaces. */
function pairCommand(words: readonly string[], argv: readonly string[]): readonly Candidate[] {
  const pairs = words.map((template, index) => ({ template, actual: argv.at(index - words.length) }));
  const literals = pairs.filter(({ template }) => !template.includes('$'));
  const isAligned = literals.length > 0 && literals.every(({ template, actual }) => template === actual);
  return isAligned ? pairs : [];
}

/** Pairs the host's side of a port mapping with the published port, if the container has exactly one, and it is fixed. */
function pairPort(
  port: unknown,
  { ports, hasRandomPort }: ContainerDetails,
  defaults: ComposeVariables,
): readonly Candidate[] {
  const { published, target } = isUnknownRecord(port) ? port : splitPort(String(port));
  const containerPort = Number.parseInt(interpolateVariables(String(target), defaults), 10);
  const bindings = ports.filter((binding) => binding.port === containerPort && binding.hostPort !== null);
  const [hostPort, ...others] = new Set(bindings.map((binding) => String(binding.hostPort)));
  // The variable may hold an address too, as in `${PORT:-127.0.0.1:80}`, which a bare number would drop.
  const isPlainPort = /^\d*$/.test(interpolateVariables(String(published), defaults));
  if (hostPort === undefined || others.length > 0 || hasRandomPort || !isPlainPort) return [];

  const hasOwnAddress = isUnknownRecord(port) || splitPort(String(port)).hostIp !== '';
  const address = bindings[0]?.hostIp ?? '';
  const isWildcard = isWildcardAddress(address);
  return [{ template: published, actual: hasOwnAddress || isWildcard ? hostPort : `${address}:${hostPort}` }];
}

function pairBindMount(
  volume: unknown,
  { mounts, origin }: ContainerDetails,
  defaults: ComposeVariables,
): readonly Candidate[] {
  const [source, target] = isUnknownRecord(volume) ? [volume.source, volume.target] : splitAtColons(String(volume));
  const actual = mounts?.find(({ destination }) => destination === target)?.source;
  if (actual === undefined || typeof source !== 'string') return [];

  const expected = interpolateVariables(source, defaults).replace(/^~/, defaults.HOME ?? '~');
  const absolute = isAbsolute(expected) ? expected : `${origin.folder}/${expected}`;
  // The engine reports an absolute path. If that is the expected folder, report the files' own spelling, so that it matches.
  if (isSamePath(actual, absolute)) return [{ template: source, actual: interpolateVariables(source, defaults) }];
  return isOpaquePath(actual) ? [] : [{ template: source, actual }];
}
