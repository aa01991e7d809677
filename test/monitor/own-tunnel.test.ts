import { expect, test } from 'vitest';
import type { MemberAccess } from '../../source/model/access.ts';
import { isOwnTunnel } from '../../source/monitor/clients/names.ts';

test.each([
  ['sshd: dev (pid 7)', 'ssh', true],
  ['sshd-session: (pid 7)', 'ssh', true],
  ['node (pid 7)', 'ssh', false],
  ['sshd: dev (pid 7)', 'published', false],
] as const)('whether %s is our tunnel if the route is %s', (name, via, expected) => {
  const socket = { port: 1, peer: '127.0.0.1:6379', uid: 0, inode: '1', established: true };
  const access: MemberAccess = {
    member: { name: 'cache', system: 'redis', container: 'cache', aliases: [] },
    endpoint: { via, host: '127.0.0.1', port: 2 },
    credentials: { username: null, password: null },
    postgres: null,
    tls: false,
  };
  expect(isOwnTunnel({ ...socket, program: { name, startedS: 0 } }, [access])).toBe(expected);
});
