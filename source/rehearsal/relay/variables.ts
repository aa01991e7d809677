/** Leads an application to its relays: each variable that names a relayed server gets the relay's address instead. */
import { parseSwitch } from '../../base/switch.ts';
import { addMissingScheme } from '../../config/address-forms.ts';
import type { GroupOption } from '../../config/clients/group-options.ts';
import { type ClientSettings, defaultPorts } from '../../config/clients/settings.ts';
import { parseClientString } from '../../config/clients/strings.ts';
import { type Env, listGroupOptions, namePortVariable, readClientSettings } from '../../config/clients/variables.ts';
import type { HostAndPort } from '../../systems/contract/relay/types.ts';
import { joinHostPort } from '../../systems/find/ports.ts';
import { redirectString } from './redirect-string.ts';
import type { ListeningRelay } from './relay.ts';

type RelayAccess = Pick<ListeningRelay, 'system' | 'address' | 'variables'> & {
  readonly target: { server: HostAndPort };
};

/**
 * Returns the changes to `env`. An undefined variable must be unset. `typedAddresses` are the servers' addresses that
 * the user gave on the command line.
 */
export function buildRelayVariables(
  relays: readonly RelayAccess[],
  env: Env,
  typedAddresses: readonly string[] = [],
): NodeJS.ProcessEnv {
  const variables: NodeJS.ProcessEnv = {};
  // Set the usual variables, such as DATABASE_URL. If a system has several relays, the first one gets them.
  for (const relay of relays.toReversed()) Object.assign(variables, relay.variables);

  for (const settings of readClientSettings(env)) {
    const { variable } = settings;
    const relay = relays.find((candidate) => leadsTo(settings, candidate));
    if (variable === null || relay === undefined) continue;
    if (variable in relay.variables && isOverridden(settings, relay, typedAddresses)) continue;

    const redirected = redirectString(variable, env[variable] ?? '', relay.address);
    if (redirected === null) Object.assign(variables, redirectGroup(variable, settings, env, relay));
    else variables[variable] = redirected;
  }
  return variables;
}

const normalizeHost = (host: string): string =>
  host === '127.0.0.1' || host === '::1' ? 'localhost' : host.toLowerCase();

function leadsTo({ protocol, servers }: Pick<ClientSettings, 'protocol' | 'servers'>, relay: RelayAccess): boolean {
  const { server } = relay.target;
  const onSameHost = servers.filter(({ host }) => normalizeHost(host) === normalizeHost(server.host));
  return protocol === relay.system && onSameHost.some(({ port }) => (port ?? defaultPorts[protocol]) === server.port);
}

/**
 * Whether the typed address names another database or user than the variable does, and so must replace it. A user who
 * types the address of a test database must not get test rows in the one that DATABASE_URL names.
 */
function isOverridden(settings: ClientSettings, relay: RelayAccess, typedAddresses: readonly string[]): boolean {
  const typed = typedAddresses
    .map((text) => parseClientString('', addMissingScheme(text)))
    .find((address) => address !== null && leadsTo(address, relay));
  return (['database', 'user'] as const).some((part) => Boolean(typed?.[part]) && typed?.[part] !== settings[part]);
}

/** Redirects settings that are spread over a group of variables, such as DB_HOST and DB_PORT. */
function redirectGroup(variable: string, settings: ClientSettings, env: Env, relay: RelayAccess): NodeJS.ProcessEnv {
  const { host, port } = relay.address;
  const { partVariables } = settings;
  const isPortSeparate = partVariables.host !== undefined;
  const changes: NodeJS.ProcessEnv = { [variable]: isPortSeparate ? host : joinHostPort(host, port) };
  if (partVariables.port !== undefined) changes[partVariables.port] = String(port);
  else if (isPortSeparate) changes[namePortVariable(variable)] = String(port);

  // The usual variables must not replace a group's own PGDATABASE.
  const { database } = partVariables;
  if (database !== undefined && database in relay.variables) changes[database] = env[database];
  for (const option of listGroupOptions(variable, env)) changes[option.variable] = disableOption(option);
  return changes;
}

const offByOn: Readonly<Record<string, string>> = { 1: '0', yes: 'no', on: 'off', True: 'False' };

/**
 * Returns the value that turns a TLS option off, or undefined to unset it, because the relay applies TLS itself. A
 * switch keeps its style, such as yes and no, which the application is known to read.
 */
function disableOption({ keyword, value }: GroupOption): string | undefined {
  const isOn = parseSwitch(value);
  if (keyword !== 'ssl' && keyword !== 'sslmode') return isOn === null ? undefined : value;
  if (isOn === null) return 'disable';
  return isOn ? (offByOn[value] ?? 'false') : value;
}
