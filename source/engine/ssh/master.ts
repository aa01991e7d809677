import { spawn } from 'node:child_process';
import { existsSync, lstatSync, mkdtempSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { plain } from '../../base/format.ts';
import { sshTarget } from '../address.ts';

/** One ssh process that is logged in. */
export type Master = {
  /** Only ours to read; its control socket lies there. */
  readonly folder: string;
  /** It lives as long as some process holds this open; null: another has started it. */
  readonly tether: Writable | null;
};

export const controlOf = ({ folder }: Master): string => join(folder, 'control');
/** The directory is removed when ssh exits; one of the same name that another user has created since does not count. */
export const isUp = (master: Master): boolean =>
  existsSync(controlOf(master)) && lstatSync(master.folder, { throwIfNoEntry: false })?.uid === process.getuid?.();

/**
 * ssh outlives whoever started it, so a shell ends it when the pipe from us closes, as it does after `kill -9` too. Ctrl+C and a
 * closed terminal are not for ssh: a fault is still to be undone through it.
 */
const keeper = `
trap '' INT QUIT HUP; trap : TERM
folder=$1; shift; exec 3<&0
ssh "$@" & ssh=$!
{ read -r _ <&3; kill $ssh; } 2>/dev/null & guard=$!
wait $ssh; code=$?
kill $guard $ssh 2>/dev/null; rm -rf "$folder"; exit $code`;

/** All else is as the user has configured it (ssh_config(5)); forwards of theirs would collide with a login of their own. */
const settings = [
  'ControlMaster=yes',
  'ControlPersist=no',
  'ClearAllForwardings=yes',
  'ForwardAgent=no',
  'RemoteCommand=none',
  'ConnectTimeout=10',
  'ServerAliveInterval=5',
  'ServerAliveCountMax=3',
];
/** ConnectTimeout ends with the exchange of keys; a login can hang after it. */
const loginMs = 30_000;
/** A socket's path has 104 bytes on macOS, and ssh adds 17 to that of its control socket. */
const longestTemporary = 60;

/** Logs in. `mayAsk`: for a passphrase or a host key, on this terminal. @throws StackError `no-engine` */
export async function startMaster(address: string, env: NodeJS.ProcessEnv, mayAsk: boolean): Promise<Master> {
  const isFit = tmpdir().length <= longestTemporary && !/[:%]/.test(tmpdir());
  const folder = mkdtempSync(join(isFit ? tmpdir() : '/tmp', 'paws-ssh-'));
  const { login, host } = sshTarget(address);
  const options = [...settings, ...(mayAsk ? [] : ['BatchMode=yes'])].flatMap((one) => ['-o', one]);
  const argv = ['-NT', '-S', join(folder, 'control'), ...options, ...login, '--', host];
  // A jump host's ssh knows nothing of BatchMode: without a terminal it can't ask across the screen.
  const child = spawn('/bin/sh', ['-c', keeper, 'paws-top', folder, ...argv], {
    env,
    stdio: ['pipe', 'ignore', 'pipe'],
    detached: !mayAsk,
  });
  let said = '';
  let ended = false;
  child.stderr.on('data', (text) => {
    said = (said + text).slice(-4_000);
  });
  child.on('error', ({ message }) => {
    said = message;
  });
  child.on('close', () => {
    ended = true;
  });
  const master = { folder, tether: child.stdin };
  const deadline = mayAsk ? Number.POSITIVE_INFINITY : performance.now() + loginMs;
  while (!isUp(master)) {
    if (ended || performance.now() > deadline) {
      child.stdin.destroy();
      const why =
        child.exitCode === 127 ? 'ssh is not installed here' : refusal(said, ['ssh', ...login, host].join(' '));
      throw new StackError('no-engine', why);
    }
    await sleep(10);
  }
  child.unref();
  for (const pipe of [child.stdin, child.stderr]) if (pipe instanceof Socket) pipe.unref();
  return master;
}

/** What ssh said last, with what to do about it. */
function refusal(said: string, command: string): string {
  if (said.includes('IDENTIFICATION HAS CHANGED')) return `its host key has changed; "${command}" tells more`;
  if (said.includes('Host key verification failed'))
    return `its host key is unknown; run "${command}" once and check it`;
  if (said.includes('Permission denied'))
    return `"${command}" is not let in; a key with a passphrase needs "ssh-add" where nobody can be asked for it`;
  return plain(said.trim().split('\n').at(-1) ?? '') || `"${command}" does not get through`;
}
