import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';

/** Starts a real sshd on loopback with its own keys. Use `env` to log in to `address`. The caller must stop it. */
export async function startSshd() {
  await ensureDebianPackages('openssh-server', 'openssh-client');
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-sshd-'));
  const file = (name: string): string => join(folder, name);
  const port = await freePort();
  for (const key of ['host', 'user']) execFileSync('ssh-keygen', ['-qt', 'ed25519', '-N', '', '-f', file(key)]);
  writeFileSync(file('known_hosts'), `[127.0.0.1]:${port} ${readFileSync(file('host.pub'))}`);
  // ssh takes the home directory from the passwd file, so a wrapper script keeps it from using the user's own config.
  const options = `-F /dev/null -i ${file('user')} -o IdentitiesOnly=yes -o UserKnownHostsFile=${file('known_hosts')}`;
  writeFileSync(file('ssh'), `#!/bin/sh\nexec /usr/bin/ssh ${options} "$@"\n`, { mode: 0o755 });
  const settings = [
    `ListenAddress 127.0.0.1:${port}`,
    `HostKey ${file('host')}`,
    `AuthorizedKeysFile ${file('user.pub')}`,
    'AuthenticationMethods publickey',
    'StrictModes no',
    'UsePAM yes',
    'PidFile none',
  ];
  writeFileSync(file('sshd_config'), settings.join('\n'));
  mkdirSync('/run/sshd', { recursive: true });
  const sshd = spawn('/usr/sbin/sshd', ['-De', '-f', file('sshd_config')], { stdio: ['ignore', 'ignore', 'pipe'] });
  const [first] = await once(createInterface(sshd.stderr), 'line');
  if (!first.includes('Server listening')) throw new Error(`sshd did not start: ${first}`);
  return {
    address: `ssh://127.0.0.1:${port}`,
    env: { ...process.env, PATH: `${folder}:${process.env.PATH}` },
    stop(): void {
      sshd.kill();
      rmSync(folder, { recursive: true });
    },
  };
}
