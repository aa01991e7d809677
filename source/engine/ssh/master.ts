import { spawn } from 'node:child_process';
import { existsSync, lstatSync, mkdtempSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { sshTarget } from '../address.ts';

/** A logged-in ssh ControlMaster process. */
export type SshMaster = {
  /** A private folder that contains the control socket. */
  readonly folder: string;
  /** A pipe that keeps ssh alive while any process holds it open; null if another process started this master. */
  readonly tether: Writable | null;
};

export const controlSocketOf = ({ folder }: SshMaster): string => join(folder, 'control');
/** The folder is removed when ssh exits. Its owner is checked in case another user has since recreated it. */
export const isUp = (master: SshMaster): boolean =>
  existsSync(controlSocketOf(master)) &&
  lstatSync(master.folder, { throwIfNoEntry: false })?.uid === process.getuid?.();

/**
 * A shell wrapper that kills ssh when the pipe from this process closes (also after `kill -9`); ssh would otherwise
 * outlive it. Ctrl+C and terminal hangup are ignored, because faults may still have to be undone over ssh.
 */
const wrapperScript = `
trap '' INT QUIT HUP; trap : TERM
folder=$1; shift; exec 3<&0
ssh "$@" & ssh=$!
{ read -r _ <&3; kill $ssh; } 2>/dev/null & guard=$!
wait $ssh; code=$?
kill $guard $ssh 2>/dev/null; rm -rf "$folder"; exit $code`;

/** Other settings come from the user's ssh_config(5). Its forwards are cleared so they cannot clash with other logins. */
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
/** ConnectTimeout covers only the time up to the key exchange; a login can still hang after that. */
const loginTimeoutMs = 30_000;
/** macOS limits socket paths to 104 bytes, and ssh appends 17 to the path of its control socket. */
const maxTmpdirLength = 60;

/** Logs in. `mayAsk` allows passphrase and host key prompts on this terminal. @throws StackError `no-engine` */
export async function startMaster(address: string, env: NodeJS.ProcessEnv, canPrompt: boolean): Promise<SshMaster> {
  const isTmpdirUsable = tmpdir().length <= maxTmpdirLength && !/[:%]/.test(tmpdir());
  const folder = mkdtempSync(join(isTmpdirUsable ? tmpdir() : '/tmp', 'paws-ssh-'));
  const { login, host } = sshTarget(address);
  const options = [...settings, ...(canPrompt ? [] : ['BatchMode=yes'])].flatMap((one) => ['-o', one]);
  const argv = ['-NT', '-S', join(folder, 'control'), ...options, ...login, '--', host];
  // A jump host's ssh ignores BatchMode, so detach from the terminal to keep its prompts off the screen.
  const child = spawn('/bin/sh', ['-c', wrapperScript, 'paws-top', folder, ...argv], {
    env,
    stdio: ['pipe', 'ignore', 'pipe'],
    detached: !canPrompt,
  });
  let stderrText = '';
  let ended = false;
  child.stderr.on('data', (text) => {
    stderrText = (stderrText + text).slice(-4_000);
  });
  child.on('error', ({ message }) => {
    stderrText = message;
  });
  child.on('close', () => {
    ended = true;
  });
  const master = { folder, tether: child.stdin };
  const deadline = canPrompt ? Number.POSITIVE_INFINITY : performance.now() + loginTimeoutMs;
  while (!isUp(master)) {
    if (ended || performance.now() > deadline) {
      child.stdin.destroy();
      const why =
        child.exitCode === 127
          ? 'ssh is not installed here'
          : describeLoginFailure(stderrText, ['ssh', ...login, host].join(' '));
      throw new StackError('no-engine', why);
    }
    await sleep(10);
  }
  child.unref();
  for (const pipe of [child.stdin, child.stderr]) if (pipe instanceof Socket) pipe.unref();
  return master;
}

/** Turns ssh's stderr into an error message with a remedy. */
function describeLoginFailure(stderrText: string, command: string): string {
  if (stderrText.includes('IDENTIFICATION HAS CHANGED')) return `its host key has changed; "${command}" tells more`;
  if (stderrText.includes('Host key verification failed'))
    return `its host key is unknown; run "${command}" once and check it`;
  if (stderrText.includes('Permission denied'))
    return `"${command}" is not let in; a key with a passphrase needs "ssh-add" where nobody can be asked for it`;
  return sanitizeLine(stderrText.trim().split('\n').at(-1) ?? '') || `"${command}" does not get through`;
}
