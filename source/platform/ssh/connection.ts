import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { runHelperProgram } from '../../base/process/run.ts';
import { parseSshAddress } from '../address.ts';
import { isSshMasterRunning, type SshMaster, sshControlSocketPath, startSshMaster } from './master.ts';
import { parseRemoteHostInfo, type RemoteHostInfo, remoteDiscoveryScript } from './remote-host.ts';

// One ssh process, the master, holds the login, and forwards a local Unix socket to the engine and to each remote port.
// Those sockets end with the login. Clients therefore get a local TCP port of ours, which relays each connection to the
// socket of the current login.

/** An ssh connection to an engine. The whole process shares one login, which is re-established on demand after a drop. */
export type SshConnection = {
  /** @throws StackError `no-engine`, `not-permitted` */
  open(canPrompt?: boolean): Promise<SshSession>;
  /** Returns a private 127.0.0.1 port that forwards to this address on the remote machine. The port survives reconnects. */
  forward(host: string, port: number): Promise<number>;
};

/** `socket` is the local Unix socket that forwards to the remote engine. */
type SshSession = { readonly master: SshMaster; readonly socket: string; readonly remoteHost: RemoteHostInfo };

/** By engine address. */
const connections = new Map<string, SshConnection>();
const masters = new Map<string, SshMaster>();
/** Numbers the forwarded sockets, so that no path is used twice. */
let socketCount = 0;
/** Passes the folders of the logins' control sockets to a child process, as JSON by engine address. */
const inheritedLoginsVariable = 'PAWS_TOP_SSH_LINES';

export function getSshConnection(address: string, env: NodeJS.ProcessEnv): SshConnection {
  const connection = connections.get(address) ?? createSshConnection(address, env);
  connections.set(address, connection);
  return connection;
}

/** Returns the environment and pipes that pass the ssh logins to a detached child, which cannot prompt for a passphrase. */
export function shareSshLogins(): Readonly<{ env: Record<string, string>; keepAlivePipes: readonly Writable[] }> {
  const liveMasters = [...masters].filter(
    ([, ssh]) => isSshMasterRunning(ssh) && ssh.keepAlivePipe?.destroyed === false,
  );
  const folders = Object.fromEntries(liveMasters.map(([address, { folder }]) => [address, folder]));
  return {
    env: liveMasters.length === 0 ? {} : { [inheritedLoginsVariable]: JSON.stringify(folders) },
    keepAlivePipes: liveMasters.map(([, { keepAlivePipe }]) => keepAlivePipe).filter((pipe) => pipe != null),
  };
}

/** Members are discovered almost simultaneously, so their forwards are batched into one ssh call. */
const batchDelayMs = 15;
/** Retry delay after a rejected login: sshd and fail2ban lock out clients that fail repeatedly. */
const afterRefusalMs = 120_000;
/** ssh requires a host name, but does not use it when it goes through a control socket. */
const placeholderHost = 'there';

function createSshConnection(address: string, env: NodeJS.ProcessEnv): SshConnection {
  const inheritedFolders: Record<string, string> = JSON.parse(env[inheritedLoginsVariable] ?? '{}');
  const inheritedFolder = inheritedFolders[address];
  if (inheritedFolder !== undefined) masters.set(address, { folder: inheritedFolder, keepAlivePipe: null });

  /** Local ports, keyed by the remote `[host]:port`. */
  const ports = new Map<string, Promise<number>>();
  /** The Unix socket that ssh forwards to each of those targets. */
  const paths = new Map<string, string>();
  let session: SshSession | null = null;
  /** The login in progress. A rejected one stays here for `afterRefusalMs`, so that callers get its error. */
  let opening: Promise<SshSession> | null = null;
  /** The delayed call that will forward all targets requested in the meantime. */
  let batch: Promise<void> | null = null;
  /** The last call of `forwardMissing`. Each call waits for the one before it. */
  let forwarding: Promise<void> = Promise.resolve();

  async function connect(canPrompt: boolean): Promise<SshSession> {
    const previous = masters.get(address);
    const master =
      previous !== undefined && isSshMasterRunning(previous) ? previous : await startSshMaster(address, env, canPrompt);
    masters.set(address, master);

    const { output } = await runViaMaster(master, env, ['-T', placeholderHost, 'sh'], remoteDiscoveryScript);
    const remoteHost = parseRemoteHostInfo(output);
    const remoteSocket = parseSshAddress(address).socket ?? remoteHost.socket;
    if (remoteSocket === null && remoteHost.deniedSocket !== null) {
      master.keepAlivePipe?.destroy(); // log out, since a new group membership applies only to the next login
      const message = `permission denied on ${remoteHost.deniedSocket} for the remote user`;
      throw new StackError('not-permitted.socket', message);
    }

    const socket = join(master.folder, `${process.pid}.sock`);
    await addForwards(master, env, [`${socket}:${remoteSocket ?? '/var/run/docker.sock'}`]);
    session = { master, socket, remoteHost };
    await forwardMissing();
    return session;
  }

  /** Returns the socket that the current login forwards to the target; null if it has none. */
  function currentPath(target: string): string | null {
    const path = paths.get(target);
    return session !== null && path?.startsWith(session.master.folder) && isSshMasterRunning(session.master)
      ? path
      : null;
  }

  /** Forwards every target that the current login does not forward yet. If logged out, the next login does this. */
  function forwardMissing(): Promise<void> {
    const run = async (): Promise<void> => {
      if (session === null || !isSshMasterRunning(session.master)) return;

      const { master } = session;
      const missing = [...ports.keys()]
        .filter((target) => currentPath(target) === null)
        .map((target) => ({ target, path: join(master.folder, `${process.pid}-${socketCount++}`) }));
      const specs = missing.map(({ target, path }) => `${path}:${target}`);
      if (specs.length > 0) await addForwards(master, env, specs);
      for (const { target, path } of missing) paths.set(target, path);
    };
    forwarding = forwarding.then(run, run);
    return forwarding;
  }

  return {
    async open(canPrompt = false) {
      if (opening !== null) return opening;
      if (session !== null && isSshMasterRunning(session.master)) return session;

      const clearOpening = (): void => {
        opening = null;
      };

      opening = connect(canPrompt);
      opening.then(clearOpening, (error: unknown) =>
        isLoginRejected(error) ? setTimeout(clearOpening, afterRefusalMs).unref() : clearOpening(),
      );
      return opening;
    },
    async forward(host, port) {
      const target = `[${host}]:${port}`;
      const { openRelay } = await import('./relay.ts');
      const localPort = ports.get(target) ?? openRelay(() => currentPath(target));
      ports.set(target, localPort);
      localPort.catch(() => ports.delete(target));
      if (currentPath(target) === null) {
        batch ??= sleep(batchDelayMs).then(() => {
          batch = null;
          return forwardMissing();
        });
        await batch;
      }
      return localPort;
    },
  };
}

const isLoginRejected = (error: unknown): boolean =>
  error instanceof StackError && /^no-engine\.ssh-(login-denied|host-key)/.test(error.code);

async function addForwards(master: SshMaster, env: NodeJS.ProcessEnv, specs: readonly string[]): Promise<void> {
  const forwardArgs = specs.flatMap((spec) => ['-L', spec]);
  const { succeeded } = await runViaMaster(master, env, ['-O', 'forward', ...forwardArgs, placeholderHost]);
  if (!succeeded) throw new StackError('no-engine.ssh-lost', 'cannot forward ports: ssh lost the connection');
}

/** Runs ssh over the existing login only. `ProxyCommand=false` stops ssh from opening a new one if the master is gone. */
function runViaMaster(master: SshMaster, env: NodeJS.ProcessEnv, argv: readonly string[], input = '') {
  const sshArgs = ['-F', '/dev/null', '-S', sshControlSocketPath(master), '-o', 'ProxyCommand=false', ...argv];
  return runHelperProgram(['ssh', ...sshArgs], { env, input, timeoutMs: 20_000 });
}
