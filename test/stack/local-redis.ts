/**
 * Runs the start scripts of Redis and Sentinel as plain processes, with the image's version of Redis. Each member has a
 * loopback address, and a copy of the scripts that names its own folder.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { eventually } from '../helpers/stack.ts';
import { commandOf } from '../systems/versions/servers.ts';
import { membersOf } from './plain-compose.ts';

export const nodes = membersOf('redis');
export const sentinels = membersOf('sentinel');
export const members = [...nodes, ...sentinels];
export const withinMs = 60_000;

const repository = join(import.meta.dirname, '../..');
export const password = 'local-redis';

async function installPrograms(folder: string): Promise<void> {
  mkdirSync(folder);
  for (const name of ['redis-server', 'redis-cli', 'redis-check-aof', 'redis-check-rdb']) {
    const command = await commandOf({ version: '8.0', from: 'trixie' }, `/usr/bin/${name}`);
    writeFileSync(join(folder, name), `#!/bin/sh\nexec '${command.join("' '")}' "$@"\n`, { mode: 0o755 });
  }
}

/** `source` has the folders redis and sentinel. */
function installScripts(source: string, home: string, address: string): void {
  for (const system of ['redis', 'sentinel']) {
    mkdirSync(join(home, system), { recursive: true });
    for (const name of readdirSync(join(source, system))) {
      const text = readFileSync(join(source, system, name), 'utf8')
        .replace(/\/data\b|\/etc\/paws|\/dev\/shm/g, (path) => (path === '/data' ? `${home}/data` : home))
        .replace(/^bind .*|^port 26379/m, (line) => `${line}\nbind ${address}\nbind-source-addr ${address}`)
        // A stopped container is unreachable, whereas a loopback address refuses the connection.
        .replaceAll('$|refused/', () => '$/')
        .replace('redis-cli -p 26379', `$& -h ${address}`);
      writeFileSync(join(home, system, name), text, { mode: 0o755 });
    }
  }
}

/** Everything is removed when the calling test ends. */
export async function openLocalRedis() {
  const root = mkdtempSync(join(tmpdir(), 'paws-redis-'));
  const prefix = `127.${randomInt(1, 255)}.${randomInt(255)}`;
  const addressOf = (name: string): string => `${prefix}.${nodes.includes(name) ? '' : 1}${name.at(-1)}`;
  const portOf = (name: string): number => (nodes.includes(name) ? 6379 : 26379);
  const listAddresses = (names: readonly string[]) => names.map((name) => `${addressOf(name)}:${portOf(name)}`).join();
  const volumeOf = (name: string): string => join(root, name, 'data');
  const envOf = (name: string) => ({
    PATH: `${root}/bin:${process.env.PATH}`,
    REDIS_PASSWORD: password,
    REDIS_ANNOUNCE_IP: addressOf(name),
    REDIS_INITIAL_MASTER: addressOf('redis1'),
    REDIS_PEERS: listAddresses(nodes),
    SENTINEL_HOSTS: listAddresses(sentinels),
    MASTER_NAME: 'paws',
    SENTINEL_QUORUM: '2',
    SENTINEL_DOWN_AFTER: '2000',
    SENTINEL_FAILOVER_TIMEOUT: '10000',
  });
  const running = new Map<string, ChildProcess>();
  const logs = new Map<string, string>();
  const history: string[] = [];
  const mounts: string[] = [];
  let scripts = join(repository, 'compose');
  await installPrograms(join(root, 'bin'));

  function signalAll({ pid }: ChildProcess, signal: NodeJS.Signals): void {
    try {
      if (pid !== undefined) process.kill(-pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  /** As in a container with a restart policy, the end of the first process ends the others, and starts it again. */
  function start(...names: readonly string[]): void {
    for (const name of names.filter((other) => !running.has(other))) {
      const home = join(root, name);
      mkdirSync(volumeOf(name), { recursive: true });
      installScripts(scripts, home, addressOf(name));
      const script = join(home, name.slice(0, -1), 'start');
      const child = spawn(script, { env: envOf(name), cwd: volumeOf(name), detached: true });
      running.set(name, child);
      logs.set(name, '');
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (chunk: Buffer) => {
          logs.set(name, `${logs.get(name)}${chunk}`);
          history.push(String(chunk).replace(/^(?=.)/gm, `${name} `));
        });
      child.once('exit', () => {
        signalAll(child, 'SIGKILL');
        if (running.get(name) === child && running.delete(name)) start(name);
      });
    }
  }

  async function end(signal: 'SIGTERM' | 'SIGKILL', names: readonly string[]): Promise<void> {
    const children = names.map((name) => running.get(name)).filter((child) => child !== undefined);
    for (const name of names) running.delete(name);
    for (const child of children) child.kill(signal);
    await Promise.all(children.map((child) => once(child, 'close')));
  }

  async function send(name: string, ...commands: readonly string[]): Promise<string> {
    const options = { password, retryStrategy: () => null, commandTimeout: 5_000, enableReadyCheck: false };
    const client = new Redis(portOf(name), addressOf(name), options).on('error', () => {});
    try {
      const replies = commands.map((line) => line.split(' ')).map(([word = '', ...args]) => client.call(word, ...args));
      return String((await Promise.all(replies)).at(-1));
    } finally {
      client.disconnect();
    }
  }

  /** Returns the only master, once the other nodes have copied it and every Sentinel is ready to replace it. */
  const waitForMaster = (): Promise<string> =>
    eventually(async () => {
      const infos = await Promise.all(nodes.map((node) => send(node, 'info replication')));
      const masters = nodes.filter((_, index) => infos[index]?.includes('role:master'));
      expect(masters).toHaveLength(1);
      const [master = ''] = masters;
      const synced = new RegExp(`master_host:${addressOf(master)}\\s.*link_status:up.*slave_priority:100`, 's');
      expect(infos.filter((info) => synced.test(info))).toHaveLength(2);
      const ready = `,ip,${addressOf(master)},.*,flags,master,.*,down-after-milliseconds,2000,.*,num-slaves,2,num-other-sentinels,2,`;
      for (const sentinel of sentinels) expect(await send(sentinel, 'sentinel master paws')).toMatch(new RegExp(ready));
      return master;
    }, withinMs);

  onTestFinished(async ({ task }) => {
    await end('SIGKILL', members);
    // Only the members' logs show which decision went wrong.
    const lines = history.join('').split('\n');
    const decisions = lines.filter((line) =>
      /start:|line \d+:| # (?!WARNING|Error condition)|\+switch-master/.test(line),
    );
    if (task.result?.state === 'fail') process.stderr.write(`${decisions.join('\n')}\n`);
    for (const mount of mounts) await execa('umount', [mount]);
    rmSync(root, { recursive: true });
  });

  return {
    addressOf,
    volumeOf,
    isRunning: (name: string): boolean => running.has(name),
    start,
    send,
    waitForMaster,
    stop: (...names: readonly string[]) => end('SIGTERM', names),
    kill: (...names: readonly string[]) => end('SIGKILL', names),
    signal(signal: 'SIGSTOP' | 'SIGCONT', ...names: readonly string[]): void {
      for (const [name, child] of running) if (names.includes(name)) signalAll(child, signal);
    },
    deleteVolumes(...names: readonly string[]): void {
      for (const name of names) rmSync(volumeOf(name), { recursive: true });
    },
    /** Gives a member a volume of 1 MB, which requires root. */
    async limitVolume(name: string): Promise<void> {
      mkdirSync(volumeOf(name), { recursive: true });
      await execa('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', volumeOf(name)]);
      mounts.push(volumeOf(name));
    },
    /** Runs a command line as if in the member's container. */
    run: (name: string, line: string) =>
      execa('sh', ['-c', line], { env: envOf(name), cwd: volumeOf(name), input: 'y\n' }),
    /** Waits until the member's current run has logged a matching line, and returns the match. */
    waitForLog: (name: string, pattern: RegExp) => eventually(() => pattern.exec(logs.get(name) ?? ''), withinMs),
    /** Makes later starts use the scripts of a commit, or else today's. */
    selectScripts(commit: string | null): void {
      scripts = join(commit === null ? repository : root, 'compose');
      if (commit === null) return;
      const archive = execFileSync('git', ['archive', commit, 'compose/redis', 'compose/sentinel'], {
        cwd: repository,
      });
      execFileSync('tar', ['-x', '-C', root], { input: archive });
    },
    connectThroughSentinels: (): Redis =>
      new Redis({
        sentinels: sentinels.map((name) => ({ host: addressOf(name), port: portOf(name) })),
        name: 'paws',
        password,
        sentinelPassword: password,
        retryStrategy: () => 50,
        sentinelRetryStrategy: () => 50,
        enableOfflineQueue: false,
        commandTimeout: 2_000,
        reconnectOnError: ({ message }) => message.startsWith('READONLY'),
      }).on('error', () => {}),
  };
}

export type LocalRedis = Awaited<ReturnType<typeof openLocalRedis>>;
