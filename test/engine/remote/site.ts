import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { loadComposeProject } from '../../../source/engine/compose/compose.ts';
import { servicesInProfile } from '../../../source/engine/compose/compose-file.ts';
import { checkImageFreshness } from '../../../source/engine/compose/images.ts';
import { connectEngine } from '../../../source/engine/connect.ts';
import { ensureNettoolsImage } from '../../../source/engine/nettools.ts';
import { ensureEngine } from '../../../source/engine/setup/setup.ts';
import { projectStateDir } from '../../../source/engine/state-dir.ts';
import { runCli } from '../../helpers/cli.ts';
import { createLan, createMachine, type Machine } from '../../helpers/machine.ts';
import { cli, openTerminal, type PtyTerminal, type TerminalOptions } from '../../helpers/pty.ts';

const images = ['etcd', 'patroni', 'redis', 'backend', 'nettools'].map((name) => `paws-top/${name}:latest`);

/** A controllable network link from the workstation to a server's sshd. */
export type NetworkLink = {
  roundTripMs: number;
  /** `silent` delivers nothing, like a pulled cable; `reset` closes all connections. */
  set(state: 'up' | 'silent' | 'reset'): void;
};

export type Server = Machine & { readonly address: string; readonly link: NetworkLink };

/** A workstation without an engine, and Docker servers reachable as `ssh NAME` or, bypassing the link, `ssh NAME-direct`. */
export type Site<Name extends string> = {
  readonly workstation: Machine;
  readonly servers: Readonly<Record<Name, Server>>;
  end(): Promise<void>;
};

export async function createSite<Name extends string>(prefix: string, names: readonly Name[]): Promise<Site<Name>> {
  await buildImages();
  const [lan, workstation] = await Promise.all([createLan(prefix), createMachine('desk')]);
  await lan.join(workstation);
  if ((await workstation.sh('command -v ssh || true')) === '') await workstation.install('openssh-client');
  const key =
    await workstation.sh(`for own in ~/.ssh ${projectStateDir(process.env, '')}; do mount --mkdir -t tmpfs -o mode=700 tmpfs $own; done
    ssh-keygen -qt ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/id_ed25519.pub`);
  const servers = await Promise.all(
    names.map(async (name): Promise<Server> => {
      const machine = await createMachine(name);
      const address = await lan.join(machine);
      await machine.install('openssh-server');
      await machine.dockerd(images);
      const hostKey =
        await machine.sh(`useradd -m -G docker ann; mkdir ~ann/.ssh; echo '${key}' >~ann/.ssh/authorized_keys
        /usr/sbin/sshd; cat /etc/ssh/ssh_host_ed25519_key.pub`);
      const { link, port } = await wireTo(address, lan.hostAddress);
      const entry = (alias: string, at: string, on: number) =>
        `Host ${alias}\n User ann\n HostName ${at}\n Port ${on}\n HostKeyAlias ${name}\n`;
      await workstation.sh(`echo '${name} ${hostKey}' >>~/.ssh/known_hosts
        echo '${entry(name, lan.hostAddress, port)}${entry(`${name}-direct`, address, 22)}' >>~/.ssh/config`);
      return { ...machine, address, link };
    }),
  );
  return {
    workstation,
    servers: Object.fromEntries(servers.map((server) => [server.name, server])) as Record<Name, Server>,
    async end() {
      await Promise.all([workstation, ...servers].map((machine) => machine.end()));
      await lan.end();
    },
  };
}

/** Builds the images on the host, because the test machines cannot download packages. */
async function buildImages(): Promise<void> {
  const { env } = process;
  const { engine, cli } = await ensureEngine({ host: null, env, install: true, log: () => {}, connect: connectEngine });
  const project = await loadComposeProject({ project: null, composeFile: null, env });
  const states = await checkImageFreshness({ project, services: servicesInProfile(project.file, 'full'), cli });
  if (states.some(({ state }) => state !== 'current')) {
    const { code, stderr } = await runCli(['up', 'full', '--install'], { timeoutMs: 590_000 });
    if (code !== 0) throw new Error(stderr);
  }
  await ensureNettoolsImage({ engine, env, project: project.name, onStep: () => {} });
  engine.close();
}

/** Simulates the link with a TCP relay, because not every kernel has netem. */
async function wireTo(address: string, at: string): Promise<{ link: NetworkLink; port: number }> {
  const sockets = new Set<Socket>();
  let state = 'up';
  const applyState = (socket: Socket) =>
    state === 'up' ? socket.resume() : state === 'silent' ? socket.pause() : socket.destroy();
  const link: NetworkLink = {
    roundTripMs: 0,
    set(next) {
      state = next;
      for (const socket of sockets) applyState(socket);
    },
  };
  function pass(from: Socket, to: Socket): void {
    const delayMs = link.roundTripMs / 2;
    const later = (work: () => void) => (delayMs === 0 ? work() : setTimeout(work, delayMs));
    sockets.add(from.setNoDelay().unref());
    from.on('data', (data) => later(() => to.write(data)));
    from.on('error', () => from.destroy());
    from.on('close', () => sockets.delete(from) && later(() => to.destroy()));
    applyState(from);
  }
  const server = createServer((client) => {
    const upstream = connect(22, address);
    pass(client, upstream);
    pass(upstream, client);
  });
  await once(server.listen(0, at).unref(), 'listening');
  return { link, port: (server.address() as AddressInfo).port };
}

/** Runs paws-top in a terminal on the given machine. */
export function terminalOn(machine: Machine, args: readonly string[], options: TerminalOptions = {}): PtyTerminal {
  const [command, ...rest] = machine.inside(process.execPath, cli, ...args);
  return openTerminal({ ...options, command, args: rest });
}
