/** Makes test writes on one Redis master. They are the elements of one set, whose key contains the id of the run. */
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { firstAnswer } from '../../../base/first-answer.ts';
import { createProbeError } from '../../clients/failures.ts';
import type { ClientRoute, TestData } from '../../contract/drills/client-route.ts';
import { finalReadTimeoutMs } from '../../contract/drills/ledger-store.ts';
import { type RedisCommand, translateRedisError } from '../probes/client.ts';
import {
  awaitReply,
  openRedisRouteConnection,
  type RedisRouteConnection,
  withConnection,
} from './client-connection.ts';
import { evictionCommands, explainEviction } from './evictions.ts';
import { describeRedisDurability, durabilityCommands, ledgerKeyOf, placeholderElement } from './ledger.ts';
import type { ServerDirectory } from './server-directory.ts';

/** Returns one reply for each command. A rejected command yields an Error. @throws StackError if there is no reply */
type Send = (server: string, commands: readonly RedisCommand[], timeoutMs?: number) => Promise<readonly unknown[]>;

/** Like `send`, but throws an error reply instead of returning it. */
async function sendOrThrow(send: Send, server: string, commands: readonly RedisCommand[], timeoutMs?: number) {
  const replies = await send(server, commands, timeoutMs);
  const refusal = replies.find((reply) => reply instanceof Error);
  if (refusal !== undefined) throw translateRedisError(refusal, server) ?? refusal;
  return replies;
}

/** Each operation opens a new connection, and so reaches whichever server is the master by then. */
export function createMasterRoute(directory: ServerDirectory, name: string, run: string): ClientRoute {
  const key = ledgerKeyOf(run);
  // Redis has no empty sets, so a placeholder creates the key.
  const createKey: RedisCommand = ['sadd', key, placeholderElement];
  let evictionsBefore: readonly unknown[] = [];

  const sendToMaster: Send = (server, commands, timeoutMs) => {
    async function ask(connection: RedisRouteConnection): Promise<readonly unknown[]> {
      const { isWritable } = await connection.identify();
      if (!isWritable) throw new StackError('rejected.not-writable', `${server} is not a master`);
      return connection.send(commands);
    }
    return withConnection(directory, server, run, ask, timeoutMs);
  };

  const askAnyMaster = (commands: readonly RedisCommand[]) =>
    firstAnswer(directory.seeds.map((server) => sendToMaster(server, commands))).catch(fallbackOnStackError([]));

  /**
   * A seed is a server that a new connection may contact first. Succeeds if at least one leads to a master that accepts
   * the write. Waits for every seed, so that no request is still on its way when the key is deleted.
   */
  async function writeThroughEverySeed(send: Send, command: RedisCommand): Promise<void> {
    const requests = directory.seeds.map((server) => sendOrThrow(send, server, [command]));
    await Promise.allSettled(requests);
    await firstAnswer(requests);
  }

  const createTestData = (send: Send): TestData => ({
    async read(server) {
      // The write proves that the server is a master, also to a user who may not ask for its role.
      const [, ids] = await sendOrThrow(send, server, [createKey, ['smembers', key]], finalReadTimeoutMs);
      if (!Array.isArray(ids)) throw createProbeError('garbage', server);
      return new Set(ids.map(String).filter((id) => id !== placeholderElement));
    },
    // An eviction removes the whole key, so it cannot explain a loss that has spared the oldest write.
    explainMissing: async (server, isOldestMissing) =>
      isOldestMissing ? explainEviction(evictionsBefore, await send(server, evictionCommands)) : null,
    clean: () => writeThroughEverySeed(send, ['unlink', key]),
  });

  return {
    ...createTestData(sendToMaster),
    system: 'redis',
    name,
    run,
    hosts: directory.hosts,
    targets: directory.seeds,
    connect(server) {
      const connection = openRedisRouteConnection(directory, server, key);
      const send: Send = (_, commands, timeoutMs) => awaitReply(connection.send(commands), server, timeoutMs);
      return { ...connection, asTestData: () => createTestData(send) };
    },
    async prepare() {
      await writeThroughEverySeed(sendToMaster, createKey);
      evictionsBefore = await askAnyMaster(evictionCommands);
    },
    async durability() {
      return { description: describeRedisDurability(await askAnyMaster(durabilityCommands)), guaranteesNoLoss: false };
    },
  };
}
