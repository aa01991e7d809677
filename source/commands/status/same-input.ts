/** Compares what two processes would read to check one stack: their project files, and their variables. */
import { readComposeFlags, startupEnvVarNames } from '../../config/startup.ts';
import { readTextOrNull } from '../../platform/address.ts';
import { readComposeFileLabels } from '../../platform/compose/compose-files.ts';
import { readFileTimes } from '../../platform/compose/project/file-times.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { isSamePath } from '../../platform/host-paths.ts';
import { projectFileIn } from '../../systems/find/project-config.ts';

type ProcessInput = { readonly env: NodeJS.ProcessEnv; readonly folder: string };

/** The variables that select an engine, a stack or a file, or that hold a login, even if no file mentions them. */
const settingPattern =
  /^(PAWS_|COMPOSE_|DOCKER_|CONTAINER_HOST$|KUBE|PG|PATRONI|ETCD|REDIS|VALKEY|SSL_|NODE_(EXTRA|TLS|USE)_|XDG_(CONFIG|STATE)_HOME$|HOME$|TZ$)|_proxy$/i;

/** Describes a difference that could change the report; null if there is none. It names no value. */
export async function findDifferentInput(
  containers: readonly ContainerDetails[],
  ours: ProcessInput,
  theirs: ProcessInput,
): Promise<string | null> {
  const folders = [...new Set(containers.map(({ origin }) => origin.folder))].filter((folder) => folder !== undefined);
  // The file beside the Compose files applies from anywhere.
  const findOwnFile = ({ folder }: ProcessInput): string | null =>
    folders.some((other) => isSamePath(other, folder)) ? null : projectFileIn(folder);
  if (findOwnFile(ours) !== findOwnFile(theirs)) return 'it has another project file';
  if (describeFileFlags(ours) !== describeFileFlags(theirs)) return 'it has other Compose files';

  const names = new Set([...Object.keys(ours.env), ...Object.keys(theirs.env)]);
  // In a file, TERM is the signal. Compose is given the project's folder as PWD.
  for (const name of [startupEnvVarNames.composeFlags, 'TERM', 'PWD']) names.delete(name);
  // Two terminals always differ in some variables, so only those count that paws-top or a file can use.
  const different = [...names].filter((name) => ours.env[name] !== theirs.env[name]);
  const paths = [...[...folders, ours.folder].map(projectFileIn), ...(await listComposeFiles(containers))];
  const texts = paths.filter((path) => path !== null).map(readTextOrNull);
  const words = new Set(texts.join('\n').match(/\w+/g));
  const used = different.find((name) => settingPattern.test(name) || words.has(name));
  return used === undefined ? null : `its variable ${used} differs`;
}

function describeFileFlags({ env }: ProcessInput): string {
  const { composeFile, envFiles } = readComposeFlags(env);
  return JSON.stringify([composeFile, envFiles]);
}

/** Includes the env files, and the files that the Compose files refer to. */
async function listComposeFiles(containers: readonly ContainerDetails[]): Promise<readonly string[]> {
  const labelled = containers.map(readComposeFileLabels).filter((files) => files !== null);
  const distinct = new Map(labelled.map((files) => [JSON.stringify(files), files]));
  const times = await Promise.all([...distinct.values()].map(readFileTimes));
  return times.flatMap((files) => [...files].filter(([, time]) => time !== 0).map(([path]) => path));
}
