/** Reaches a server that listens only inside its container: on a Unix socket, or on the loopback. */
import { fallbackOnStackError } from '../base/errors.ts';
import type { ContainerDetails } from './container.ts';
import type { ContainerPlatform, Endpoint, Platform } from './platform.ts';
import { ensureExecTunnel, ensureTunnel, netcatQuitScript } from './tunnel.ts';

/** Copies between stdio and a Unix socket. Debian's images have no netcat, but their perl-base has these modules. */
const perlForwarder = `use IO::Socket::UNIX; use IO::Select;
$socket = IO::Socket::UNIX->new(Peer => $ARGV[0]) or exit 1;
$| = 1;
$inputs = IO::Select->new(\\*STDIN, $socket);
while (1) {
  for $from ($inputs->can_read) {
    sysread($from, $data, 65536) or exit;
    print { $from == $socket ? \\*STDOUT : $socket } $data;
  }
}`;

/** Copies between stdio and the socket $1. The last form is that of BusyBox. */
const forwardScript = `if command -v perl >/dev/null; then exec perl -e "$2" "$1"; fi
if command -v socat >/dev/null; then exec socat - "UNIX-CONNECT:$1"; fi
if nc -h 2>&1 | grep -q UNIX; then ${netcatQuitScript}; exec nc $quit -U "$1"; fi
exec nc "local:$1"`;

const canRunPrograms = (platform: Platform): platform is ContainerPlatform =>
  platform.exec !== undefined && platform.control !== undefined;

/** `target` is a port, or the path of a socket. Returns null if the container has no program that can reach it. */
export async function openInnerEndpoint(
  platform: Platform,
  { container: { id, state } }: ContainerDetails,
  target: number | string,
): Promise<Endpoint | null> {
  if (state !== 'running' || !canRunPrograms(platform)) return null;
  const toEndpoint = (port: number): Endpoint => ({ via: 'exec', host: '127.0.0.1', port });
  if (typeof target === 'number') return toEndpoint(await ensureExecTunnel(platform, id, target));

  const argv = ['sh', '-c', forwardScript, 'sh', target, perlForwarder];
  // Use /run instead of /var/run, which is a symbolic link to it, because `connectToSocket` does not follow links.
  const path = target.replace(/^\/var(?=\/run\/)/, '');
  const connectDirectly = () => platform.connectToSocket?.(id, path).catch(fallbackOnStackError(null));

  // Test the route first, because a broken tunnel would look like a server that closes its connections.
  const connection = await connectDirectly();
  connection?.destroy();
  if (connection == null) {
    const trial = await platform.control.command(id, argv).catch(fallbackOnStackError(null));
    if (trial?.exitCode !== 0) return null;
  }

  const dial = async () => (await connectDirectly()) ?? platform.exec(id, argv);
  return toEndpoint(await ensureTunnel(platform, id, path, dial));
}
