import { isIP } from 'node:net';
import { isInner } from '../machine.ts';

/** What a login finds on the other machine. */
export type FarSide = {
  /** The engine's; null: none, or no shell to ask. */
  readonly socket: string | null;
  /** One that is there, and not for this user. */
  readonly closed: string | null;
  readonly addresses: readonly string[];
  /** Where its sshd listens. */
  readonly port: number | null;
};

/** The search of `candidates`, for `sh` there. The docker command is slow to start, so it is asked only where a context is set. */
export const lookAround = `
named=\${DOCKER_HOST:-}
if [ -z "$named" ] && { [ -n "\${DOCKER_CONTEXT:-}" ] || grep -qs currentContext "\${DOCKER_CONFIG:-$HOME/.docker}/config.json"; }; then
  named=$(docker context inspect --format '{{.Endpoints.docker.Host}}' </dev/null)
fi
run=\${XDG_RUNTIME_DIR:-/run/user/$(id -u)}
echo
case $named in unix://*) echo "socket \${named#unix://}" ;; esac
for one in /var/run/docker.sock "$HOME/.docker/run/docker.sock" "$run/docker.sock" "$run/podman/podman.sock" /run/podman/podman.sock; do
  if [ -w "$one" ]; then echo "socket $one"; elif [ -S "$one" ]; then echo "closed $one"; fi
done
echo "port \${SSH_CONNECTION##* }"
PATH=$PATH:/usr/sbin:/sbin
ip -o address show scope global || for one in $(hostname -I); do echo "0: any inet $one/"; done
`;

/** Whatever a login script prints in between is passed over. */
export function farSideIn(output: string): FarSide {
  const first = (word: string): string | null => new RegExp(`^${word} (.+)$`, 'm').exec(output)?.[1] ?? null;
  const addresses = [...output.matchAll(/^\d+: (\S+)\s+inet6? ([^/\s]+)/gm)].flatMap(([, card = '', address = '']) =>
    isInner(card) || isIP(address) === 0 ? [] : address,
  );
  return { socket: first('socket'), closed: first('closed'), addresses, port: Number(first('port')) || null };
}
