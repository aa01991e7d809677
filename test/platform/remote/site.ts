import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { reserveAddresses } from '../../helpers/addresses.ts';
import { createLan, createMachine, type Machine } from '../../helpers/machine.ts';
import { ensureDebianPackages } from '../../helpers/programs.ts';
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

/** The servers get copies of the host's images, which must be built already. */
export async function createSite<Name extends string>(names: readonly Name[]): Promise<Site<Name>> {
  // The machines see the host's files, so one installation serves all of them.
  await ensureDebianPackages('openssh-server', 'openssh-client', 'dnsmasq-base', 'socat');
  const { subnetPrefix } = await reserveAddresses();
  const [lan, workstation] = await Promise.all([createLan(`${subnetPrefix}.0`), createMachine('desk')]);
  await lan.join(workstation);
  const key = await workstation.sh(`mount --mkdir -t tmpfs -o mode=700 tmpfs ~/.ssh
    ssh-keygen -qt ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/id_ed25519.pub`);
  const servers = await Promise.all(
    names.map(async (name): Promise<Server> => {
      const machine = await createMachine(name);
      const address = await lan.join(machine);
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
