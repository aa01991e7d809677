/** Stores the ports and the subnet that `up` chose for the included stack, for each project and engine. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { isUnknownRecord } from '../../base/fields.ts';
import { warnOnce } from '../../base/warnings.ts';
import { projectStateDir, readStoredJson, stackStateDir, writePrivateFile } from '../state-dir.ts';
import type { ComposeVariables } from './compose-variables.ts';

export const subnetVariable = 'PAWS_SUBNET_PREFIX';

/** Ports and the subnet's prefix, by the name of their variable. */
export type Addresses = Readonly<Record<string, string>>;

/** `engine` defaults to the one that this process was started for. */
export type AddressOwner = {
  readonly env: NodeJS.ProcessEnv;
  readonly stack: string;
  readonly engine?: string | undefined;
};

/** The addresses that the user has not set, and that paws-top may therefore choose. */
export type AdjustableAddresses = { readonly defaults: Addresses; readonly saved: Addresses };

const version = 1;
/** Matches an address with its default, such as `${PAWS_REDIS_PORT:-6379}`. */
const addressVariablePattern = /\$\{(PAWS_\w+_PORT|PAWS_SUBNET_PREFIX):-([\d.]+)\}/g;

const pathOf = ({ env, stack, engine }: AddressOwner): string =>
  join(stackStateDir(env, stack, engine), 'addresses.json');

/** `text` is our compose file. Our `.env` repeats its defaults, so only a different value counts as set by the user. */
export function readAdjustableAddresses(
  owner: AddressOwner,
  text: string,
  envFileValues: ComposeVariables,
): AdjustableAddresses {
  const defaults: Record<string, string> = {};
  for (const [, name = '', value = ''] of text.matchAll(addressVariablePattern)) {
    const isEdited = (envFileValues[name] || value) !== value;
    if (!owner.env[name] && !isEdited) defaults[name] = value;
  }

  const saved = Object.entries(readSavedAddresses(owner)).filter(([name]) => name in defaults);
  return { defaults, saved: Object.fromEntries(saved) };
}

function readSavedAddresses(owner: AddressOwner): Addresses {
  const path = pathOf(owner);
  const stored = readStoredJson(path);
  if (stored === undefined) return {};

  const addresses = parseAddresses(stored);
  if (addresses === null) warnOnce(`${path} is ignored: it is damaged, or was written by a newer paws-top`);
  return addresses ?? {};
}

function parseAddresses(stored: unknown): Addresses | null {
  if (!isUnknownRecord(stored) || stored.version !== version || !isUnknownRecord(stored.variables)) return null;

  const addresses: Record<string, string> = {};
  for (const [name, value] of Object.entries(stored.variables)) {
    const pattern = name === subnetVariable ? /^\d{1,3}\.\d{1,3}$/ : /^[1-9]\d{0,4}$/;
    if (typeof value !== 'string' || !pattern.test(value) || Number(value) > 65_535) return null;
    addresses[name] = value;
  }
  return addresses;
}

/** Returns the saved addresses of the engine's other stacks, by project. A stack that is down will need them again. */
export async function readOtherStacksAddresses(owner: AddressOwner): Promise<ReadonlyMap<string, Addresses>> {
  const folder = projectStateDir(owner.env, '');
  const projects = await readdir(folder).catch(ignoreError<string[]>('list the state directory', []));
  const others = projects.filter((stack) => stack !== owner.stack);
  return new Map(others.map((stack) => [stack, readSavedAddresses({ ...owner, stack })]));
}

export async function saveAddresses(owner: AddressOwner, changes: Addresses): Promise<void> {
  const saved = readSavedAddresses(owner);
  if (Object.entries(changes).every(([name, value]) => saved[name] === value)) return;
  const stored = { version, variables: { ...saved, ...changes } };
  await writePrivateFile(pathOf(owner), `${JSON.stringify(stored, null, 2)}\n`);
}

export const removeSavedAddresses = (owner: AddressOwner): Promise<void> => rm(pathOf(owner), { force: true });
