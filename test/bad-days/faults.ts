/** Applies faults with plain `docker`. */
import { existsSync, readFileSync } from 'node:fs';
import { execa } from 'execa';
import { connectPlatform } from '../../source/platform/connect.ts';
import { ensureEngine } from '../../source/platform/docker/setup/setup.ts';
import { eventually } from '../helpers/stack.ts';
import type { Client } from './client.ts';
import { allServices, listMembers } from './members.ts';
import type { Fault } from './sequence.ts';
import { containerName, docker, isReachable, isUp, readContainers, type Stack, volumeName } from './stack.ts';

export async function applyFault(
  kind: Fault['kind'],
  members: readonly string[],
  { stack, client }: { readonly stack: Stack; readonly client: Client },
): Promise<void> {
  const containers = await readContainers(stack);
  const selectUp = (services: readonly string[]) => services.filter((service) => isUp(containers[service]));
  async function run(command: readonly string[], services: readonly string[]): Promise<void> {
    if (services.length > 0) await docker(...command, ...services.map((service) => containerName(stack, service)));
  }
  const stop = ['stop', '-t', '10'];

  switch (kind) {
    case 'kill':
    case 'pause':
      return run([kind], members);
    case 'stop':
      return run(stop, members);
    case 'remove':
      return run(['rm', '--force'], members);
    case 'disconnect':
      for (const member of members) await run(['network', 'disconnect', stack.project], [member]);
      return;
    case 'power-cut':
      return run(['kill'], selectUp(allServices));
    case 'delete-volume':
      await run(stop, selectUp(members));
      // Docker keeps a volume for as long as a container refers to it.
      await run(['rm', '--force'], members);
      await docker('volume', 'rm', ...members.map((member) => volumeName(stack, member)));
      return;
    case 'remove-network': {
      // etcd stops last, as with `docker compose stop`.
      const etcd = listMembers('etcd');
      await run(stop, selectUp(allServices.filter((service) => !etcd.includes(service))));
      await run(['stop'], selectUp(etcd));
      await client.close();
      await docker('network', 'rm', stack.project);
      return;
    }
    case 'maintenance':
      return runPatronictl(stack, 'pause', '--wait');
    case 'restart-engine':
      await client.close();
      return restartEngine();
  }
}

export async function runPatronictl(stack: Stack, ...args: readonly string[]): Promise<void> {
  const containers = await readContainers(stack);
  const member = listMembers('patroni').find((name) => isReachable(containers[name]));
  if (member === undefined) throw new Error(`cannot run patronictl ${args.join(' ')}: no Patroni member runs`);
  await docker('exec', containerName(stack, member), 'patronictl', ...args);
}

/** Restarts this machine's Docker, and with it every container, also those of other projects. It needs root. */
export async function restartEngine(): Promise<void> {
  if (process.env.DOCKER_HOST) throw new Error('cannot restart the engine that DOCKER_HOST names; unset the variable');
  if (existsSync('/run/systemd/system')) {
    await execa('systemctl', ['restart', 'docker']);
    return;
  }

  const pid = Number(readFileSync('/var/run/docker.pid', 'utf8'));
  if (readFileSync(`/proc/${pid}/comm`, 'utf8') !== 'dockerd\n') throw new Error(`process ${pid} is not dockerd`);
  process.kill(pid, 'SIGTERM');
  await eventually(() => (isRunning(pid) ? null : true), 180_000);

  // Without an init system, the engine is started as at the beginning of a test run.
  const options = { env: process.env, host: null, install: false, log: () => {}, connect: connectPlatform };
  const { platform } = await ensureEngine(options);
  platform.close();
}

/** Without an init system, an ended daemon may stay a zombie: state Z in proc_pid_stat(5). */
const isRunning = (pid: number): boolean =>
  existsSync(`/proc/${pid}`) && !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
