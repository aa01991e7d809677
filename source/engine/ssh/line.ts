import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { sshTarget } from '../address.ts';
import { type FarSide, farSideIn, lookAround } from './far-side.ts';
import { controlOf, isUp, type Master, startMaster } from './master.ts';

/** An ssh connection to an engine. The whole process shares one login, which is re-established on demand after a drop. */
export type Line = {
  /** @throws StackError `no-engine`, `not-permitted` */
  open(mayAsk?: boolean): Promise<Opened>;
  /** Returns a private 127.0.0.1 port that forwards to this address on the remote machine. The port survives reconnects. */
  forward(host: string, port: number): Promise<number>;
};

/** `socket` is the local Unix socket that forwards to the remote engine. */
type Opened = { readonly master: Master; readonly socket: string; readonly far: FarSide };

const lines = new Map<string, Line>();
const masters = new Map<string, Master>();
let socketCount = 0;
const lentVariable = 'PAWS_TOP_SSH_LINES';

export function lineTo(address: string, env: NodeJS.ProcessEnv): Line {
  const line = lines.get(address) ?? createLine(address, env);
  lines.set(address, line);
  return line;
}

/** Returns the environment and pipes that pass the ssh logins to a detached child, which cannot prompt for a passphrase. */
export function lendLines(): { readonly env: Readonly<Record<string, string>>; readonly tethers: readonly Writable[] } {
  const up = [...masters].filter(([, master]) => isUp(master) && master.tether?.destroyed === false);
  const folders = Object.fromEntries(up.map(([address, { folder }]) => [address, folder]));
  return {
    env: up.length === 0 ? {} : { [lentVariable]: JSON.stringify(folders) },
    tethers: up.flatMap(([, { tether }]) => tether ?? []),
  };
}

/** Members are discovered almost simultaneously, so their forwards are batched into one ssh call. */
const gatherMs = 15;
/** Retry delay after a rejected login: sshd and fail2ban lock out clients that fail repeatedly. */
const afterRefusalMs = 120_000;

function createLine(address: string, env: NodeJS.ProcessEnv): Line {
  const lent = (JSON.parse(env[lentVariable] ?? '{}') as Record<string, string>)[address];
  if (lent !== undefined) masters.set(address, { folder: lent, tether: null });
  /** Local ports, keyed by the remote `[host]:port`. */
  const ports = new Map<string, Promise<number>>();
  /** The Unix socket that ssh forwards to each of those targets. */
  const paths = new Map<string, string>();
  let opened: Opened | null = null;
  let opening: Promise<Opened> | null = null;
  let gathered: Promise<void> | null = null;
  let forwarding: Promise<void> = Promise.resolve();

  async function connect(mayAsk: boolean): Promise<Opened> {
    const before = masters.get(address);
    const master = before !== undefined && isUp(before) ? before : await startMaster(address, env, mayAsk);
    masters.set(address, master);
    const far = farSideIn((await through(master, env, ['-T', 'there', 'sh'], lookAround)).output);
    const there = sshTarget(address).socket ?? far.socket;
    if (there === null && far.closed !== null) {
      master.tether?.destroy(); // log out, since a new group membership applies only to the next login
      throw new StackError('not-permitted', `${far.closed} is closed to that user`);
    }
    const socket = join(master.folder, `${process.pid}.sock`);
    if (!(await forwarded(master, env, [`${socket}:${there ?? '/var/run/docker.sock'}`]))) throw cut();
    opened = { master, socket, far };
    await forwardMissing();
    return opened;
  }

  function currentPath(target: string): string | null {
    const path = paths.get(target);
    return opened !== null && path?.startsWith(opened.master.folder) && isUp(opened.master) ? path : null;
  }

  /** Forwards every target that the current login does not forward yet. If logged out, the next login does this. */
  function forwardMissing(): Promise<void> {
    const run = async (): Promise<void> => {
      if (opened === null || !isUp(opened.master)) return;
      const { master } = opened;
      const missing = [...ports.keys()]
        .filter((target) => currentPath(target) === null)
        .map((target) => ({ target, path: join(master.folder, `${process.pid}-${socketCount++}`) }));
      const specs = missing.map(({ target, path }) => `${path}:${target}`);
      if (specs.length > 0 && !(await forwarded(master, env, specs))) throw cut();
      for (const { target, path } of missing) paths.set(target, path);
    };
    forwarding = forwarding.then(run, run);
    return forwarding;
  }

  return {
    async open(mayAsk = false) {
      if (opening !== null) return opening;
      if (opened !== null && isUp(opened.master)) return opened;
      const over = (): void => {
        opening = null;
      };
      opening = connect(mayAsk);
      opening.then(over, ({ message }: Error) =>
        /not let in|host key/.test(message) ? setTimeout(over, afterRefusalMs).unref() : over(),
      );
      return opening;
    },
    async forward(host, port) {
      const target = `[${host}]:${port}`;
      const { openRelay } = await import('./relay.ts');
      const local = ports.get(target) ?? openRelay(() => currentPath(target));
      ports.set(target, local);
      local.catch(() => ports.delete(target));
      if (currentPath(target) === null) {
        gathered ??= sleep(gatherMs).then(() => {
          gathered = null;
          return forwardMissing();
        });
        await gathered;
      }
      return local;
    },
  };
}

const cut = (): StackError => new StackError('no-engine', 'ssh forwards nothing: the line was cut');

const forwarded = async (master: Master, env: NodeJS.ProcessEnv, specs: readonly string[]): Promise<boolean> =>
  (await through(master, env, ['-O', 'forward', ...specs.flatMap((one) => ['-L', one]), 'there'])).isDone;

/** Runs ssh over the existing login only. `ProxyCommand=false` stops ssh from opening a new one if the master is gone. */
function through(master: Master, env: NodeJS.ProcessEnv, argv: readonly string[], input = '') {
  const all = ['-F', '/dev/null', '-S', controlOf(master), '-o', 'ProxyCommand=false', ...argv];
  return new Promise<{ readonly isDone: boolean; readonly output: string }>((resolve) => {
    const child = execFile('ssh', all, { env, timeout: 20_000 }, (error, output) =>
      resolve({ isDone: error === null, output }),
    );
    child.stdin?.on('error', () => {}).end(input); // ssh exited without reading; its exit code reports that
  });
}
