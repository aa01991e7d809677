/** What a project consists of, read from the engine and the state directory without any code of paws-top. */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import Docker from 'dockerode';

const docker = new Docker();

/** Keys and values have no project name, so that the states of two projects can be compared. */
export type Facts = Readonly<Record<string, string>>;

export type ProjectState = {
  /** Each container, volume and network, with an identity that changes if it is replaced. */
  readonly identities: Facts;
  /** The same objects and paws-top's helper containers, each with its condition, and the stored data. */
  readonly conditions: Facts;
  readonly settings: Facts;
};

type Location = { readonly name: string; readonly folder: string; readonly stateHome: string };

export async function readProjectState(location: Location, data: Facts = {}): Promise<ProjectState> {
  const { name } = location;
  const filters = { label: [`com.docker.compose.project=${name}`] };
  const [containers, helpers, networks, { Volumes }] = await Promise.all([
    docker.listContainers({ all: true, filters }),
    docker.listContainers({ all: true, filters: { label: [`paws-top.helper=${name}`] } }),
    docker.listNetworks({ filters }),
    docker.listVolumes({ filters }),
  ]);

  const identities: Record<string, string> = {};
  const conditions: Record<string, string> = { ...data };
  const add = (object: string, identity: string, condition: string): void => {
    const key = object.replaceAll(name, 'NAME');
    identities[key] = identity;
    conditions[key] = condition;
  };
  for (const { Id, Names, State, Labels, NetworkSettings, Mounts } of containers) {
    const container = `container ${Names[0]?.slice(1)}`;
    const networkCount = Object.keys(NetworkSettings.Networks).length;
    add(container, Id, `${State}, revision ${Labels.revision ?? 1}, on ${networkCount} networks`);
    for (const { Name = '', Destination } of Mounts)
      if (/^[\da-f]{64}$/.test(Name)) add(`anonymous volume at ${Destination} of ${container}`, Name, 'present');
  }
  for (const { Name, Id } of networks) add(`network ${Name}`, Id, 'present');
  for (const volume of Volumes ?? []) add(`volume ${volume.Name}`, JSON.stringify(volume), 'present');
  if (helpers.length > 0) conditions['helper containers'] = helpers.map(({ State }) => State).join(', ');

  return { identities, conditions, settings: readSettings(location) };
}

export const listSettingsFiles = (stateHome: string): readonly string[] =>
  globSync(join(stateHome, '**', '{addresses.json,secrets.env,last-start.json}'));

export const listJournalFiles = (stateHome: string): readonly string[] =>
  globSync(join(stateHome, 'paws-top', '*', '{faults,cleanups}', '*.json'));

/** These fields of last-start.json are observations of a container, and no settings. */
const observedFields = ['createdAt', 'exit'];

function readSettings({ name, folder, stateHome }: Location): Facts {
  const settings: Record<string, string> = {};
  for (const path of listSettingsFiles(stateHome)) {
    const file = basename(path);
    const text = readFileSync(path, 'utf8').replaceAll(folder, 'FOLDER').replaceAll(name, 'NAME');
    if (file !== 'last-start.json') {
      settings[file] = text;
      continue;
    }

    const { services, ...fields } = JSON.parse(text);
    for (const [field, value] of Object.entries(fields)) settings[`${file} ${field}`] = JSON.stringify(value);
    for (const { name: service, ...serviceFields } of services)
      for (const [field, value] of Object.entries(serviceFields))
        if (!observedFields.includes(field)) settings[`${file} ${service} ${field}`] = JSON.stringify(value);
  }
  return settings;
}

/** Returns the objects that are gone or replaced. A container that only has another name is neither. */
export function listRemoved(before: ProjectState, after: ProjectState): readonly string[] {
  const remaining = Object.values(after.identities);
  const removed = Object.entries(before.identities).filter(([, identity]) => !remaining.includes(identity));
  return removed.map(([object]) => object);
}

/** Describes each fact that has none of its accepted values. */
export function listDeviations(actual: Facts, ...accepted: readonly Facts[]): readonly string[] {
  const keys = new Set([actual, ...accepted].flatMap((facts) => Object.keys(facts)));
  const deviating = [...keys].filter((key) => accepted.every((facts) => facts[key] !== actual[key]));
  return deviating.map((key) => {
    const acceptedValues = new Set(accepted.map((facts) => facts[key] ?? 'absent'));
    return `${key} is ${actual[key] ?? 'absent'} instead of ${[...acceptedValues].join(' or ')}`;
  });
}
