/** Asks the guard what Compose's own `down` would lose. `paws-top down` refuses that, but Compose does not. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { displayName } from '../../base/replicas.ts';
import { findDataDirectory, findHostDirectory, needsOwnDirectory } from '../../guard/directories.ts';
import { findDataFate } from '../../guard/fate.ts';
import { guardChanges } from '../../guard/guard.ts';
import { hasUnusedDirectory } from '../../guard/moved-data.ts';
import { describeTakeDown } from '../../guard/removal.ts';
import { readStackStorage } from '../../guard/storage.ts';
import type { Finding } from '../../model/finding.ts';
import type { ContainerData, MemberData, StackStorage } from '../../model/guard.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { StackState } from '../../model/view.ts';
import { readComposeFileLabels } from '../../platform/compose/compose-files.ts';
import { formatComposeCommand } from '../../platform/compose/project/config.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { isAnonymousVolume, isWithinFolder } from '../../platform/storage.ts';

/** A configuration file may move the data away from the directory that the command and the variables name. */
const configurationFile = /\.conf\b|\.ya?ml\b/;

/** Whether Compose's `down` removes it, and it is a server that stores data. */
export const isComposeServer = (details: ContainerDetails): boolean =>
  details.container.state === 'running' &&
  !details.origin.isShipped &&
  readComposeFileLabels(details) !== null &&
  needsOwnDirectory(details);

/** Returns the notes on servers that would lose their data; alike ones share a note. It sends them no query. @throws StackError */
export async function findVolatileData(
  platform: Platform,
  servers: readonly ContainerDetails[],
  state: StackState,
): Promise<readonly Finding[]> {
  const [areAtRisk, mayHaveMoved] = await Promise.all([
    Promise.all(servers.map((details) => mayLoseData(platform, details))),
    Promise.all(servers.map((details) => hasUnusedDirectory(platform, details))),
  ]);
  const suspects = servers.filter((_, index) => areAtRisk[index]);
  // Following links and listing what a container has written are costly, and worth it only to confirm a loss.
  const { control: _, listWrittenPaths: __, ...cheap } = platform;
  const likely = listLosses(suspects, await readStackStorage(cheap, suspects, []), state);
  const confirmed = servers.filter(
    (server, index) => mayHaveMoved[index] || likely.some(({ details }) => details === server),
  );
  if (confirmed.length === 0) return [];

  const losses = listLosses(confirmed, await readStackStorage(platform, confirmed, []), state);
  const alike = Map.groupBy(
    losses,
    (loss) => `${loss.details.container.image} ${explainLoss(loss) ?? loss.details.container.name}`,
  );
  return [...alike.values()].flatMap(toNote);
}

/** A cheap test, which spares the usual server, whose data directory is in a named volume, all further reads. */
async function mayLoseData(platform: Platform, details: ContainerDetails): Promise<boolean> {
  const directory = findDataDirectory(details);
  if (directory === null || findHostDirectory(details) !== null) return true;
  if (details.argv.some((word) => configurationFile.test(word))) return true;
  const storage = (await platform.storage?.(details)) ?? null;
  return findDataFate({ directories: [directory] }, storage, 'remove').outcome === 'lost';
}

type Loss = { readonly details: ContainerDetails; readonly data: ContainerData; readonly danger: string | undefined };

/** The guard is asked about alike servers together, because a cluster may survive the loss of each single member. */
function listLosses(servers: readonly ContainerDetails[], storage: StackStorage, state: StackState): readonly Loss[] {
  const groups = Map.groupBy(servers, ({ container }) => `${container.image} ${storage[container.name]?.hasNoVolume}`);
  return [...groups.values()].flatMap((group) => {
    const { dangers, savedFirst = [] } = guardChanges([describeTakeDown(group)], state, storage);
    const danger = dangers.find(({ harm, isDoubt }) => harm === 'data-loss' && !isDoubt)?.text;
    return group.flatMap((details) => {
      const data = storage[details.container.name];
      if (data === undefined || data.failedRead !== undefined) return [];
      const isVolatile = listData(data).some(isThrowaway);
      const isLost = danger !== undefined || savedFirst.includes(details.container.name);
      const isAffected = findLostData(data) !== undefined || data.hostData?.isGenerated === true;
      return isLost && isAffected && !isVolatile ? [{ details, data, danger }] : [];
    });
  });
}

/** Whoever keeps data in a tmpfs, in /tmp or only in memory means to lose it. */
const isThrowaway = ({ fates, places }: MemberData): boolean =>
  fates.restart.outcome === 'lost' || isWithinFolder(places?.[0]?.directory ?? '/', '/tmp');

const listData = ({ data, stores = [] }: ContainerData) => [
  ...Object.values(data),
  ...stores.filter(({ isRecognised }) => isRecognised),
];
const findLostData = (data: ContainerData) => listData(data).find(({ fates }) => fates.remove.outcome === 'lost');

/** Says where the data is; null if it is kept, and only the host's name that it depends on is lost. */
function explainLoss({ details, data }: Loss): string | null {
  const fate = findLostData(data)?.fates.remove;
  if (fate?.outcome !== 'lost') return null;

  const named = (details.mounts ?? []).filter(
    (mount) => mount.type === 'volume' && !isAnonymousVolume(mount.name ?? ''),
  );
  const misplaced = named.length === 1 ? `, and not in the volume that is mounted at ${named[0]?.destination}` : '';
  return fate.why.replace(/ \(\w{64}\)/, '') + misplaced;
}

function toNote(losses: readonly Loss[]): readonly Finding[] {
  const [first] = losses;
  if (first === undefined) return [];

  const name = displayName(first.details.container);
  const why = explainLoss(first);
  if (why === null) {
    const text = sanitizeLine(`after \`docker compose down\`, ${first.danger}`);
    const fix = sanitizeLine(`Set \`hostname: "${first.data.hostData?.hostname}"\` for the service.`);
    return [createReason('containers.volatile-data', 'ok', name, text, fix)];
  }

  const members = losses.map(({ details }) => displayName(details.container));
  const text = sanitizeLine(`\`docker compose down\` would lose the data of ${formatList(members)}: ${why}`);
  const moves = losses.map(adviseOnMove);
  const order = moves.length > 1 ? ['Move the data of one member at a time.'] : [];
  const fix = moves.includes(undefined) ? undefined : [...order, ...moves].join('\n');
  const note = createReason('containers.volatile-data', 'ok', members.length > 1 ? null : name, text, fix);
  return [members.length > 1 ? { ...note, members } : note];
}

/** A new mount alone would hide the data. `docker cp` keeps the files' owners only inside an archive. */
function adviseOnMove({ details, data }: Loss): string | undefined {
  const { name, service, project } = details.container;
  const files = readComposeFileLabels(details);
  const place = findLostData(data)?.places?.[0];
  if (files === null || place === undefined) return undefined;

  const path = place.mount === '/' ? place.directory : place.mount;
  const archive = `${name}.tar`;
  const create = ['up', '--no-start', '--no-deps', service ?? name];
  return [
    'Save the data first, because a new mount would hide it:',
    `${shell`docker stop ${name}`} && ${shell`docker cp ${`${name}:${path}/.`} - > ${archive}`}`,
    `In the Compose file, mount an empty named volume at ${path} in ${service}. Then put the data into it:`,
    `${formatComposeCommand({ ...files, name: project ?? '', variables: {} }, [], create)} && ${shell`docker cp - ${`${name}:${path}`} < ${archive}`} && ${shell`docker start ${name}`}`,
  ]
    .map((line) => sanitizeLine(line))
    .join('\n');
}
