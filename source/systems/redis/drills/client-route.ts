/** Reaches Redis as a client library does: at one address, through a Sentinel, or by following a cluster's redirections. */
import { StackError } from '../../../base/errors.ts';
import { stringOrEmpty } from '../../../base/fields.ts';
import { firstAnswer } from '../../../base/first-answer.ts';
import { formatList, sanitizeLine } from '../../../base/format.ts';
import type { ClientRoute, ClientRouteSource } from '../../contract/drills/client-route.ts';
import type { RedisCommand } from '../probes/client.ts';
import { redisReplyToObject } from '../sentinel/probe.ts';
import { withConnection } from './client-connection.ts';
import { createShardRoutes } from './cluster-routes.ts';
import { createMasterRoute } from './master-route.ts';
import { createAddressDirectory, createMemberDirectory, type ServerDirectory } from './server-directory.ts';

/** A seed is a server that a client contacts first, and from which it learns of any others. */
type Seed = { readonly name: string } & (
  | { readonly kind: 'plain' }
  | { readonly kind: 'sentinel'; readonly masters: readonly unknown[] }
  | { readonly kind: 'cluster'; readonly slots: readonly unknown[] }
);

/**
 * The first seed that answers decides the kind of route. `run` identifies the measurement's test data. Writes nothing.
 * @throws StackError if none answers
 */
export async function openRedisRoute(source: ClientRouteSource, run: string): Promise<ClientRoute> {
  const directory = 'members' in source ? createMemberDirectory(source.members) : createAddressDirectory(source);
  const seed = await firstAnswer(directory.seeds.map((name) => classifySeed(directory, name, run)));
  const seedNames = directory.seeds.join(', ');

  if (seed.kind === 'sentinel' && 'address' in source) {
    const masterName = chooseMaster(seed.masters, source.address.path, seed.name);
    return createMasterRoute({ ...directory, masterName }, `${masterName} through ${seedNames}`, run);
  }

  const route = createMasterRoute(directory, seedNames, run);
  if (seed.kind !== 'cluster') return route;
  return { ...route, splitByShard: () => createShardRoutes(directory, seed.name, seed.slots, run) };
}

/** Identifies a server by the command that it accepts. INFO would tell too, but an application's ACL often forbids it. */
async function classifySeed(directory: ServerDirectory, name: string, run: string): Promise<Seed> {
  const commands: readonly RedisCommand[] = [
    ['sentinel', 'masters'],
    ['cluster', 'slots'],
  ];
  const [masters, slots] = await withConnection(directory, name, run, ({ send }) => send(commands));
  if (Array.isArray(masters)) return { name, kind: 'sentinel', masters };
  if (Array.isArray(slots)) return { name, kind: 'cluster', slots };
  return { name, kind: 'plain' };
}

/**
 * Returns the master that the URL names, as in `redis://host/mymaster`, or else the Sentinel's only one. Digits in that
 * place are a database's number, not a name. @throws StackError `usage`
 */
function chooseMaster(masters: readonly unknown[], urlPath: string, sentinel: string): string {
  const names = masters.map((master) => stringOrEmpty(redisReplyToObject(master).name));
  const isMasterNamed = !/^\d*$/.test(urlPath);
  const matching = isMasterNamed ? names.filter((candidate) => candidate === urlPath) : names;
  const [name] = matching;
  if (name !== undefined && matching.length === 1) return name;

  const monitored = formatList(names.map(sanitizeLine)) || 'no master';
  const hint = `name one of its masters, as in redis://${sentinel}/NAME`;
  throw new StackError('usage.ambiguous-master', `the Sentinel ${sentinel} monitors ${monitored}: ${hint}`);
}
