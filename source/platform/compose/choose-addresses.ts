/** Replaces the included stack's ports and subnet if they are taken. A value that the user has set is left alone. */
import { cidrsOverlap } from '../networks.ts';
import { type ComposeProject, loadComposeProject } from './compose.ts';
import {
  describePortInUse,
  findContainerPublishingPort,
  findFreePrefix,
  isPortFree,
  listPortsToPublish,
  listSimilarPorts,
  type PortCheckInput,
  type UsedSubnet,
} from './preflight.ts';
import { type AddressOwner, readOtherStacksAddresses, saveAddresses, subnetVariable } from './saved-addresses.ts';

/** `note` tells the user of a change; it is null if the value is only to be remembered. */
export type AddressChoice = { readonly variable: string; readonly value: string; readonly note: string | null };

/**
 * The addresses on which a port must be free. A listener on ::1 would receive the clients of `localhost`. On Linux,
 * testing the loopback also detects a wildcard listener (socket(7), SO_REUSEADDR). Other systems may allow both binds,
 * so the wildcard addresses are tested too; otherwise the stack would take over that listener's clients.
 */
const listLocalHosts = (): readonly string[] =>
  process.platform === 'linux' ? ['127.0.0.1', '::1'] : ['127.0.0.1', '::1', '0.0.0.0', '::'];

async function isPortAvailable({ containers, hasLocalPorts }: PortCheckInput, port: number): Promise<boolean> {
  if (findContainerPublishingPort(containers, port) !== null) return false;
  if (!hasLocalPorts) return true;
  // One at a time, because the attempts would conflict with each other.
  for (const host of listLocalHosts()) if (!(await isPortFree(host, port))) return false;
  return true;
}

/** Returns a replacement for each port of these services that is taken. Changes nothing. */
export async function choosePorts(owner: AddressOwner, input: PortCheckInput): Promise<readonly AddressChoice[]> {
  const { project, containers } = input;
  // `defaults` has only the variables that the user has not set, so only their ports may be replaced.
  const defaults = project.addresses?.defaults ?? {};
  const allPorts = project.file.services.flatMap(({ ports }) => ports);
  const userPorts = allPorts.filter(({ variable }) => variable === null || !(variable in defaults));
  const choices: AddressChoice[] = [];

  async function findReplacement(defaultPort: number): Promise<number | null> {
    const others = await readOtherStacksAddresses(owner);
    const reserved = [
      ...allPorts.map(({ hostPort }) => String(hostPort)),
      ...choices.map(({ value }) => value),
      ...[...others.values()].flatMap((addresses) => Object.values(addresses)),
    ];
    for (const port of listSimilarPorts(defaultPort))
      if (!reserved.includes(String(port)) && (await isPortAvailable(input, port))) return port;
    return null;
  }

  for (const wanted of listPortsToPublish(input)) {
    const { variable, hostPort } = wanted;
    if (variable === null || !(variable in defaults)) continue;
    const isSetForAnother = userPorts.some((other) => other.hostPort === hostPort);
    if (!isSetForAnother && (await isPortAvailable(input, hostPort))) continue;

    const port = findCurrentPort(input, wanted) ?? (await findReplacement(Number(defaults[variable])));
    if (port === null) continue; // the preflight check reports the conflict
    const note = `${describePortInUse(containers, wanted).text}; using ${port} instead (${variable})`;
    choices.push({ variable, value: String(port), note });
  }
  return choices;
}

/** Returns the replacement port on which the service already runs, if any. Reusing it avoids recreating the container. */
function findCurrentPort(
  { project, containers }: PortCheckInput,
  wanted: { readonly service: string; readonly port: number; readonly hostPort: number },
): number | null {
  const running = containers.find(
    ({ container }) =>
      container.project === project.name && container.service === wanted.service && container.state === 'running',
  );
  const binding = running?.ports.find(({ port, hostPort }) => port === wanted.port && hostPort !== wanted.hostPort);
  return binding?.hostPort ?? null;
}

/**
 * Returns the subnet to use, as its first two octets (its prefix), unless the user has set one. Once the stack has
 * data, the subnet stays even if it is taken, because etcd, Redis and Sentinel store their peers' addresses.
 */
export async function chooseSubnet(
  owner: AddressOwner,
  input: {
    readonly project: ComposeProject;
    /** The subnets of the stack's own network, if it exists. */
    readonly ownSubnets: readonly string[];
    readonly usedSubnets: readonly UsedSubnet[];
    readonly hasData: boolean;
  },
): Promise<readonly AddressChoice[]> {
  const { addresses } = input.project;
  const prefix = addresses?.saved[subnetVariable] ?? addresses?.defaults[subnetVariable];
  if (prefix === undefined) return [];

  const keep = (value: string) => [{ variable: subnetVariable, value, note: null }];
  const existing = input.ownSubnets.find((cidr) => cidr.endsWith(subnetSuffix));
  if (existing !== undefined) return keep(existing.slice(0, -subnetSuffix.length));
  if (input.hasData) return keep(prefix);

  const used = [...input.usedSubnets];
  for (const [stack, { [subnetVariable]: theirs }] of await readOtherStacksAddresses(owner))
    if (theirs !== undefined) used.push({ cidr: theirs + subnetSuffix, holder: `that of the stack "${stack}"` });
  const clash = used.find(({ cidr }) => cidrsOverlap(cidr, prefix + subnetSuffix));
  if (clash === undefined) return keep(prefix);

  const value = findFreePrefix(used);
  if (value === null) return [];
  const problem = `the subnet ${prefix}${subnetSuffix} overlaps ${clash.holder}`;
  const note = `${problem}; using ${value}${subnetSuffix} instead (${subnetVariable})`;
  return [{ variable: subnetVariable, value, note }];
}

const subnetSuffix = '.0.0/16';

/** Saves and announces the choices. Returns the project as every later command will load it. */
export async function applyAddressChoices(
  owner: AddressOwner,
  project: ComposeProject,
  choices: readonly AddressChoice[],
  log: (text: string) => void,
): Promise<ComposeProject> {
  if (choices.length === 0) return project;
  await saveAddresses(owner, Object.fromEntries(choices.map(({ variable, value }) => [variable, value])));
  for (const { note } of choices) if (note !== null) log(note);
  return loadComposeProject({ ...owner, project: project.name, composeFile: project });
}
