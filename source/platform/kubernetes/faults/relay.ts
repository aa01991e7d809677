/**
 * A port-forward enters one pod at its loopback, so it passes no Service. To write as clients do, a drill connects to a
 * helper pod, which opens each connection to the Service itself.
 */
import { StackError } from '../../../base/errors.ts';
import { pollUntilTrue } from '../../../base/wait.ts';
import type { ServiceRelay } from '../../orchestrator.ts';
import { readBody } from '../client/api.ts';
import { type Namespace, requireInstance } from '../namespace.ts';
import { clusterAddressesOf } from '../objects.ts';
import type { Tunnels } from '../tunnels.ts';
import { checkHelperPod, createHelperName, helperPod, imageOf, shellCommand, startHelperPod } from './helper-pods.ts';

const relayPort = 15_432;
/** The relay exits when it has had no connection for this long, as after paws-top's death. */
const idleSeconds = 30;
const maxSeconds = 3_600;
/** The default ports of PostgreSQL and Redis. */
const databasePorts = [5_432, 6_379];

// Both programs are TCP relays with the arguments LISTEN_PORT HOST PORT IDLE_SECONDS.
// They retry the Service for 0.15 s, so that a client which is already waiting notices its return within
// milliseconds. A new port-forward for each attempt would add up to 200 ms to the measured downtime.
const python = `
import socket, sys, threading, time
listen_port, host, port, idle = sys.argv[1:]
def copy(source, sink):
    try:
        for data in iter(lambda: source.recv(65536), b''): sink.sendall(data)
    except OSError: pass
    for end in (source, sink):
        try: end.shutdown(socket.SHUT_RDWR)
        except OSError: pass
def serve(client):
    deadline, server = time.monotonic() + 0.15, None
    while server is None:
        if time.monotonic() > deadline: return client.close()
        try: server = socket.create_connection((host, int(port)), 0.1)
        except OSError: time.sleep(0.02)
    for end in (client, server):
        end.settimeout(None)
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    threading.Thread(target=copy, args=(server, client)).start()
    copy(client, server)
listener = socket.socket()
listener.bind(('127.0.0.1', int(listen_port)))
listener.listen(128)
listener.settimeout(float(idle))
print('listening', flush=True)
while True:
    try: threading.Thread(target=serve, args=(listener.accept()[0],)).start()
    except socket.timeout:
        if threading.active_count() == 1: break`;

/** Uses only the modules of Debian's perl-base. */
const perl = `
use IO::Socket::IP; use IO::Select; use Socket qw(IPPROTO_TCP TCP_NODELAY); use POSIX 'WNOHANG';
my ($listen_port, $host, $port, $idle) = @ARGV;
sub seconds { (POSIX::times())[0] / POSIX::sysconf(POSIX::_SC_CLK_TCK()) }
my $listener = IO::Socket::IP->new(LocalHost => '127.0.0.1', LocalPort => $listen_port, Listen => 128) or die "$@";
syswrite STDOUT, "listening\\n";
for (my $children = 0; ; ) {
  my $has_client = IO::Select->new($listener)->can_read($idle);
  $children-- while waitpid(-1, WNOHANG) > 0;
  if (!$has_client) { $children > 0 ? next : last }
  my $client = $listener->accept or next;
  if (fork // next) { $children++; next }
  my ($deadline, $server) = (seconds() + 0.15);
  until ($server = IO::Socket::IP->new(PeerHost => $host, PeerPort => $port, Timeout => 0.1)) {
    select undef, undef, undef, 0.02;
    exit if seconds() > $deadline;
  }
  $_->setsockopt(IPPROTO_TCP, TCP_NODELAY, 1) for $client, $server;
  my $both = IO::Select->new($client, $server);
  while (my @ready = $both->can_read) {
    for my $source (@ready) {
      sysread($source, my $data, 65536) or exit;
      ($source == $client ? $server : $client)->print($data) or exit;
    }
  }
  exit;
}`;

/** The relay runs in the member's own image. Patroni's has Python, and most others have Perl. */
export const relayPrograms = { python3: ['-c', python], perl: ['-e', perl] } as const;
/** Runs whichever of the two programs the image supports. Its arguments are both programs, and then the relay's own. */
const launcher = `python=$1 perl=$2; shift 2
command -v python3 >/dev/null && exec python3 -c "$python" "$@"
command -v perl >/dev/null && exec perl -e "$perl" "$@"
echo 'the image has neither python3 nor perl' >/dev/termination-log; exit 1`;

/**
 * Checks that a relay to the Service can run, on the node and in the image of the member whose container is `id`.
 * Nothing starts until `open`, which resolves with the local port that leads to the relay.
 */
export async function prepareRelay(
  namespace: Namespace,
  tunnels: Tunnels,
  serviceName: string,
  id: string,
): Promise<ServiceRelay> {
  const { api } = namespace;
  const instance = requireInstance(namespace, id);
  const service = namespace.services.items.get(serviceName);
  const ports = service?.spec.ports ?? [];
  const databasePort = ports.find((candidate) =>
    databasePorts.some((number) => number === candidate.port || number === candidate.targetPort),
  );
  const port = databasePort ?? ports[0];
  if (service === undefined || port === undefined) throw new StackError('precondition.unsupported', 'it has no port');

  const name = createHelperName('writer');
  const host = clusterAddressesOf(service)[0] ?? serviceName;
  const args = [relayPrograms.python3[1], relayPrograms.perl[1], relayPort, host, port.port, idleSeconds].map(String);
  const body = helperPod({
    name,
    beside: instance.pod,
    image: imageOf(instance),
    seconds: maxSeconds,
    command: shellCommand(launcher, 'sh', ...args),
  });
  await checkHelperPod(namespace, body, 'that needs a helper pod');

  return {
    undo: {
      op: 'orchestrator',
      name: `the writer for ${serviceName}`,
      data: { action: 'remove-helper', helper: name, done: `the pod ${name} was removed` },
    },
    async open() {
      await startHelperPod(namespace, name, body);
      const call = { path: api.pathOf(`pods/${name}/log`) };
      const isListening = async (): Promise<boolean> => {
        const response = await api.open(call);
        const log = await readBody(response, call);
        return log.includes('listening');
      };
      await pollUntilTrue(isListening, { intervalMs: 100, timeoutMs: 10_000, what: `${name} listens` });
      return tunnels.localPortOf({ pod: name, port: relayPort });
    },
  };
}
