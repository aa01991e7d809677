import { existsSync, lstatSync, mkdtempSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { type ErrorCode, StackError, shellExitCodes } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { keepLastOutput, startProcess } from '../../base/process/supervise.ts';
import { waitUntil } from '../../base/wait.ts';
import { parseSshAddress } from '../address.ts';

/** A logged-in ssh ControlMaster process. */
export type SshMaster = {
  /** A private folder that contains the control socket. */
  readonly folder: string;
  /** A pipe that keeps ssh alive while any process holds it open; null if another process started this master. */
  readonly keepAlivePipe: Writable | null;
};

export const sshControlSocketPath = ({ folder }: SshMaster): string => join(folder, 'control');

/** The folder is removed when ssh exits. Its owner is checked in case another user has since recreated it. */
export const isSshMasterRunning = (master: SshMaster): boolean =>
  existsSync(sshControlSocketPath(master)) &&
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

/** Logs in. `canPrompt` allows passphrase and host key prompts on this terminal. @throws StackError `no-engine` */
export async function startSshMaster(address: string, env: NodeJS.ProcessEnv, canPrompt: boolean): Promise<SshMaster> {
  // ssh treats `:` as a separator in a forward, and expands `%` in the path of a control socket.
  const isTmpdirUsable = tmpdir().length <= maxTmpdirLength && !/[:%]/.test(tmpdir());
  const folder = mkdtempSync(join(isTmpdirUsable ? tmpdir() : '/tmp', 'paws-ssh-'));
  const { login, host } = parseSshAddress(address);
  const allSettings = canPrompt ? settings : [...settings, 'BatchMode=yes'];
  const options = allSettings.flatMap((setting) => ['-o', setting]);
  const argv = ['-NT', '-S', join(folder, 'control'), ...options, ...login, '--', host];

  // A jump host's ssh ignores BatchMode, so detach from the terminal to keep its prompts off the screen.
  const child = startProcess(['/bin/sh', '-c', wrapperScript, 'paws-top', folder, ...argv], {
    env,
    stdio: ['pipe', 'ignore', 'pipe'],
    detached: !canPrompt,
  });
  const readStderr = keepLastOutput([child.stderr], 4_000);
  let startError: string | null = null;
  let hasEnded = false;
  child.on('error', ({ message }) => {
    startError = message;
  });
  child.on('close', () => {
    hasEnded = true;
  });

  const master = { folder, keepAlivePipe: child.stdin };
  const timeoutMs = canPrompt ? Number.POSITIVE_INFINITY : loginTimeoutMs;
  // ssh creates its control socket once the login has succeeded.
  await waitUntil(() => hasEnded || isSshMasterRunning(master), { intervalMs: 10, timeoutMs });
  if (!isSshMasterRunning(master)) {
    child.stdin?.destroy();
    if (child.exitCode === shellExitCodes.commandNotFound)
      throw new StackError('no-engine.ssh-missing', 'ssh is not installed on this machine');
    const [code, message] = describeLoginFailure(startError ?? readStderr(), ['ssh', ...login, host].join(' '));
    throw new StackError(code, message);
  }

  child.unref();
  for (const pipe of [child.stdin, child.stderr]) if (pipe instanceof Socket) pipe.unref();
  return master;
}

function describeLoginFailure(stderrText: string, command: string): [code: ErrorCode, message: string] {
  if (stderrText.includes('IDENTIFICATION HAS CHANGED'))
    return ['no-engine.ssh-host-key-changed', `the host key has changed; run "${command}" for details`];
  if (stderrText.includes('Host key verification failed'))
    return ['no-engine.ssh-host-key-unknown', `unknown host key; run "${command}" once to verify and accept it`];

  const denied = `permission denied for "${command}"; if your key has a passphrase, run "ssh-add"`;
  if (stderrText.includes('Permission denied')) return ['no-engine.ssh-login-denied', denied];

  const message = sanitizeLine(stderrText.trim().split('\n').at(-1) ?? '') || `"${command}" could not connect`;
  return [message.includes('host key') ? 'no-engine.ssh-host-key-rejected' : 'no-engine.ssh-failed', message];
}
