/** Stores how a Compose project was last started: its files, profiles and numbers of containers. */
import { join } from 'node:path';
import { listOf, objectWith, type Validator, validate } from '../../../base/validators.ts';
import { warnOnce } from '../../../base/warnings.ts';
import type { ContainerSummary } from '../../container.ts';
import { readStoredJson, stackStateDir, writePrivateFile } from '../../state-dir.ts';
import { type ComposeFilePaths, readComposeFileLabels } from '../compose-files.ts';

export type RememberedService = {
  readonly name: string;
  /** The number of its containers; 0 if the service was left out of the start. */
  readonly scale: number;
  /** The number of containers that the file asked for. */
  readonly declaredScale: number;
  /** While it is left out, the number of containers that it last had. */
  readonly lastScale?: number | undefined;
  /** When its newest container was created, in epoch ms. */
  readonly createdAt: number | null;
  /** The files that were last applied to that container, if its labels name others. */
  readonly files?: ComposeFilePaths | undefined;
  /** The variables whose values in that container came from the shell. */
  readonly shellVariables: readonly string[];
  /** For each of `shellVariables`, a digest of the value that the env files gave it. */
  readonly fileDigests?: Readonly<Record<string, string>>;
  /** A digest of each variable that its last container had, and that a server reads only while it creates its data. */
  readonly initDigests?: Readonly<Record<string, string>> | undefined;
  /** The variables whose values cannot be read back from that container, and were unset when paws-top created it. */
  readonly unsetVariables?: readonly string[] | undefined;
  /** The named volumes that it mounts. */
  readonly volumes: readonly string[];
  /** How the container ended, because the engine soon forgets its events. */
  readonly exit: { readonly at: number; readonly cause: ExitCause } | null;
};

export type ExitCause = 'stopped' | 'ended-by-itself';

export type LastStart = {
  readonly files: ComposeFilePaths;
  readonly profiles: readonly string[];
  /** The profiles of COMPOSE_PROFILES that the user has switched off. */
  readonly profilesOff: readonly string[];
  /** The profiles that only COMPOSE_PROFILES has switched on, and that end with that setting. */
  readonly configuredProfiles?: readonly string[];
  readonly services: readonly RememberedService[];
};

const version = 1;
const isTextList = listOf(validate.text);
const optional =
  (check: Validator): Validator =>
  (value) =>
    value === undefined || check(value);
const orNull =
  (check: Validator): Validator =>
  (value) =>
    value === null || check(value);

const isFilePaths = objectWith({
  path: validate.text,
  overrides: isTextList,
  folder: validate.text,
  envFiles: orNull(isTextList),
});

const isLastStart = objectWith({
  version: (value) => value === version,
  files: isFilePaths,
  profiles: isTextList,
  profilesOff: isTextList,
  configuredProfiles: optional(isTextList),
  services: listOf(
    objectWith({
      name: validate.text,
      scale: validate.number,
      declaredScale: validate.number,
      lastScale: optional(validate.number),
      createdAt: validate.numberOrNull,
      shellVariables: isTextList,
      unclearVariables: optional(isTextList),
      fileDigests: optional(objectWith({})),
      initDigests: optional(objectWith({})),
      unsetVariables: optional(isTextList),
      files: optional(isFilePaths),
      volumes: isTextList,
      exit: orNull(objectWith({ at: validate.number, cause: validate.text })),
    }),
  ),
});

const pathOf = (env: NodeJS.ProcessEnv, project: string): string =>
  join(stackStateDir(env, project), 'last-start.json');

export function readLastStart(env: NodeJS.ProcessEnv, project: string): LastStart | null {
  const path = pathOf(env, project);
  const stored = readStoredJson(path) as LastStart | undefined;
  if (stored === undefined) return null;
  if (isLastStart(stored)) return { ...stored, services: stored.services.map(omitGuesses) };

  warnOnce(`${path} is ignored: it is damaged, or was written by a newer paws-top`);
  return null;
}

/** Releases before 2.0 also stored the variables that may have come from a shell, and marked them as unclear. */
function omitGuesses({
  unclearVariables = [],
  ...service
}: RememberedService & { readonly unclearVariables?: readonly string[] }): RememberedService {
  return { ...service, shellVariables: service.shellVariables.filter((name) => !unclearVariables.includes(name)) };
}

/** Returns the files last applied to a container. Its labels may be outdated: Compose does not relabel an unchanged one. */
export function findContainerFiles(details: ContainerSummary, lastStart: LastStart | null): ComposeFilePaths | null {
  const service = lastStart?.services.find(({ name }) => name === details.container.service);
  const existedWhenSaved = (details.createdAt ?? 0) <= (service?.createdAt ?? -1);
  const savedFiles = existedWhenSaved ? service?.files : undefined;
  return savedFiles ?? readComposeFileLabels(details);
}

/** @throws StackError `precondition` if the state directory cannot be written */
export async function saveLastStart(env: NodeJS.ProcessEnv, project: string, lastStart: LastStart): Promise<void> {
  const path = pathOf(env, project);
  const text = `${JSON.stringify({ version, ...lastStart }, null, 2)}\n`;
  const isSaved = (): boolean => `${JSON.stringify(readStoredJson(path), null, 2)}\n` === text;
  const save = async () => (isSaved() ? undefined : writePrivateFile(path, text));
  lastSave = lastSave.then(save, save);
  await lastSave;
}

/** Serializes saves. The screen and an action may save at the same time, and would share one temporary file. */
let lastSave: Promise<void> = Promise.resolve();
