import Docker from 'dockerode';
import { expect, onTestFinished, test } from 'vitest';
import { detectEngineMachine } from '../../../source/platform/docker/machine.ts';

// These answers are composed, not recorded on a Mac.
const podman = { Name: 'localhost.localdomain', OperatingSystem: 'fedora', Rootless: true };
const dockerSocket = 'unix:///var/run/docker.sock';

test.each([
  ['a Podman machine with Docker compatibility', true, dockerSocket, podman],
  ['a named Podman server', false, dockerSocket, { ...podman, Name: 'db7' }],
  ['an unnamed Docker server', false, dockerSocket, { Name: podman.Name }],
  ['a forwarded socket', false, 'unix:///tmp/forwarded.sock', podman],
])('on a Mac, %s counts as this machine: %s', async (_, expected, address, info) => {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }));
  const { machine } = await detectEngineMachine(new Docker(), address, info, null);
  expect(machine.isOnThisComputer).toBe(expected);
});
