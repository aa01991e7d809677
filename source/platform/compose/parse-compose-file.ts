/**
 * Reduces the model that `docker compose config` prints to what paws-top needs. That model still has variables and short
 * forms if Compose could not interpolate it. So have the included stack's files, which are needed before Compose is installed.
 */
import { arrayOrEmpty, isUnknownRecord, recordOrEmpty } from '../../base/fields.ts';
import type { ComposeFile, ComposeService, DeclaredNetwork, PublishedPort, ServiceDependency } from './compose-file.ts';
import { type ComposeVariables, interpolateVariables, parseSingleVariableName } from './compose-variables.ts';
import { listRequiredVariables, splitPort, splitWords, toEnvironmentMap, toStringMap } from './templates.ts';

/** Matches a value that consists of one such variable, or of a variable that has one as its default. */
const onlyRequiredVariablePattern = /^\$\{(\w+)(?::?\?[^}]*|:-\$\{\w+:?\?[^}]*\})\}$/;

/** `texts` are the files that the model was made from. */
export function toComposeFile(
  raw: Readonly<Record<string, unknown>>,
  variables: ComposeVariables,
  texts: readonly string[],
): ComposeFile {
  const services = Object.entries(recordOrEmpty(raw.services)).map(([name, body]) =>
    parseService(name, isUnknownRecord(body) ? body : {}, variables, raw.networks),
  );

  return {
    name: typeof raw.name === 'string' ? interpolateVariables(raw.name, variables) : null,
    services,
    subnets: networksOf(raw).flatMap((network) => parseSubnets(network, variables)),
    requiredVariables: listRequiredVariables(texts),
  };
}

function parseService(
  name: string,
  body: Record<string, unknown>,
  variables: ComposeVariables,
  networks: unknown,
): ComposeService {
  const interpolate = (value: unknown) => interpolateVariables(String(value ?? ''), variables);
  const environment = Object.entries(toEnvironmentMap(body.environment));
  const labels = Object.entries(toStringMap(body.labels));
  const addresses = networksOf(body).flatMap((network) => [network.ipv4_address, network.ipv6_address]);

  return {
    name,
    profiles: arrayOrEmpty(body.profiles).map(interpolate),
    image: body.image === undefined ? null : interpolate(body.image),
    argv: [body.entrypoint, body.command].flatMap(splitWords).map(interpolate),
    environment: Object.fromEntries(environment.map(([key, value]) => [key, interpolate(value)])),
    labels: Object.fromEntries(labels.map(([key, value]) => [key, interpolate(value)])),
    ports: arrayOrEmpty(body.ports).flatMap((port) => parsePort(port, variables)),
    memoryLimitBytes: parseSize(interpolate(body.mem_limit)) ?? parseSize(interpolate(readDeployMemoryLimit(body))),
    buildTarget: parseBuildTarget(body.build, interpolate),
    ...(isUnknownRecord(body.build) &&
      Array.isArray(body.build.tags) && { buildTags: body.build.tags.map(interpolate) }),
    volumes: arrayOrEmpty(body.volumes).flatMap((volume) => parseVolume(volume, interpolate)),
    aliases: [body.hostname, body.container_name, ...addresses].map(interpolate).filter((alias) => alias !== ''),
    networks: parseNetworks(body, isUnknownRecord(networks) ? networks : {}, interpolate),
    required: findRequiredVariables(environment),
    dependsOn: parseDependencies(body.depends_on),
    scale: Number(interpolate(body.scale ?? (isUnknownRecord(body.deploy) ? body.deploy.replicas : null)) || 1),
    restart: interpolate(body.restart) || 'no',
    hasHealthCheck: isUnknownRecord(body.healthcheck) && body.healthcheck.disable !== true,
    ...(isUnknownRecord(body.develop) && arrayOrEmpty(body.develop.watch).length > 0 && { isWatchable: true }),
    ...([body.pre_start, body.post_start, body.pre_stop].flatMap(arrayOrEmpty).length > 0 && { hasHooks: true }),
  };
}

const conditions: Readonly<Record<string, ServiceDependency['condition']>> = {
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
};

export function parseDependencies(dependsOn: unknown): readonly ServiceDependency[] {
  return Object.entries(toMapByName(dependsOn)).map(([service, body]) => {
    const { condition, required, restart } = isUnknownRecord(body) ? body : {};
    return {
      service,
      condition: conditions[String(condition)] ?? 'started',
      isRequired: required !== false,
      restarts: restart === true,
    };
  });
}

/** `depends_on` and `networks` take either a list of names, or a map from names to settings. Returns the map. */
const toMapByName = (value: unknown): Record<string, unknown> =>
  isUnknownRecord(value) ? value : Object.fromEntries(arrayOrEmpty(value).map((name) => [name, {}]));

function findRequiredVariables(environment: readonly [key: string, value: string][]): ComposeService['required'] {
  const entries: [key: string, variable: string][] = [];
  for (const [key, value] of environment) {
    const variable = onlyRequiredVariablePattern.exec(value)?.[1];
    if (variable !== undefined) entries.push([key, variable]);
  }
  return Object.fromEntries(entries);
}

/** Parses the short (`127.0.0.1:6379:6379/tcp`) or long port syntax. Skips ranges and engine-assigned ports. */
function parsePort(port: unknown, variables: ComposeVariables): PublishedPort[] {
  const { hostIp, published, target } = isUnknownRecord(port)
    ? { hostIp: String(port.host_ip ?? ''), published: String(port.published ?? ''), target: String(port.target ?? '') }
    : splitPort(String(port));
  const hostPort = Number(interpolateVariables(published, variables));
  const [targetNumber, suffix] = interpolateVariables(target, variables).split('/');
  const containerPort = Number(targetNumber);
  if (!Number.isInteger(hostPort) || hostPort <= 0 || !Number.isInteger(containerPort)) return [];

  const variable = parseSingleVariableName(published);
  const parsed = { hostIp: interpolateVariables(hostIp, variables), hostPort, port: containerPort, variable };
  const protocol = isUnknownRecord(port) ? interpolateVariables(String(port.protocol ?? ''), variables) : suffix;
  return [protocol && protocol.toLowerCase() !== 'tcp' ? { ...parsed, isNotTcp: true } : parsed];
}

/** Parses the short (`data:/var/lib:ro`) or long volume syntax. */
function parseVolume(volume: unknown, interpolate: (value: unknown) => string): { name: string; target: string }[] {
  const isLongSyntax = isUnknownRecord(volume);
  if (isLongSyntax && volume.type !== 'volume') return [];
  const [name = '', target = ''] = isLongSyntax
    ? [interpolate(volume.source), interpolate(volume.target)]
    : interpolate(volume).split(':');
  // Skip bind mounts (the source is a path) and anonymous volumes (only a target).
  return /^[\w][\w.-]*$/.test(name) && target !== '' ? [{ name, target }] : [];
}

const networksOf = ({ networks }: Record<string, unknown>) =>
  Object.values(isUnknownRecord(networks) ? networks : {}).filter(isUnknownRecord);

/** A service that lists no networks joins `default` (compose-spec, 06-networks.md). */
function parseNetworks(
  body: Record<string, unknown>,
  definitions: Record<string, unknown>,
  interpolate: (value: unknown) => string,
): readonly DeclaredNetwork[] {
  if (body.network_mode !== undefined) return [];

  return Object.entries(toMapByName(body.networks ?? ['default'])).map(([key, entry]) => {
    const settings = isUnknownRecord(entry) ? entry : {};
    return {
      key,
      name: interpolate(recordOrEmpty(definitions[key]).name) || null,
      ipv4: interpolate(settings.ipv4_address) || null,
      ipv6: interpolate(settings.ipv6_address) || null,
      aliases: arrayOrEmpty(settings.aliases).map(interpolate),
    };
  });
}

function parseSubnets(network: Record<string, unknown>, variables: ComposeVariables): ComposeFile['subnets'] {
  if (!isUnknownRecord(network.ipam)) return [];
  return arrayOrEmpty(network.ipam.config)
    .filter(isUnknownRecord)
    .map((entry) => entry.subnet)
    .filter((subnet) => typeof subnet === 'string')
    .map((subnet) => {
      const firstVariable = /\$\{(\w+)/.exec(subnet)?.[1] ?? null;
      return { cidr: interpolateVariables(subnet, variables), variable: firstVariable };
    });
}

function parseBuildTarget(build: unknown, interpolate: (value: unknown) => string): string | null {
  if (typeof build === 'string') return '';
  return isUnknownRecord(build) ? interpolate(build.target) : null;
}

function readDeployMemoryLimit(body: Record<string, unknown>): unknown {
  const limits =
    isUnknownRecord(body.deploy) && isUnknownRecord(body.deploy.resources) ? body.deploy.resources.limits : null;
  return isUnknownRecord(limits) ? limits.memory : '';
}

/** Parses a size such as `192m`, `1.5g`, `268435456` or `64mb`. */
function parseSize(text: string): number | null {
  const match = /^([\d.]+)\s*([bkmg]?)b?$/i.exec(text);
  if (match === null) return null;

  const [, amount, unit] = match;
  const exponent = unit ? 'bkmg'.indexOf(unit.toLowerCase()) : 0;
  return Number(amount) * 1024 ** exponent;
}
