import { expect, test } from 'vitest';
import type { CommandDependencies } from '../../../source/commands/command-dependencies.ts';
import { openSelectedRelays } from '../../../source/commands/rehearse/open-relays.ts';
import type { Flags } from '../../helpers/flags.ts';

// These addresses are rejected after the port has been checked, so no test opens a socket.
test.each([
  ['65535', ['etcd://127.0.0.1'], 'usage.invalid-address'],
  ['65536', ['etcd://127.0.0.1'], 'usage.invalid-value'],
  ['65534', ['etcd://127.0.0.1:1', 'etcd://127.0.0.1:2'], 'usage.invalid-address'],
  ['65535', ['etcd://127.0.0.1:1', 'etcd://127.0.0.1:2'], 'usage.invalid-value'],
])('--listen %s must leave a port for each of %j', async (listen, addresses, code) => {
  const dependencies = { flags: { listen }, env: {} } as unknown as CommandDependencies<Flags<'relay'>>;
  await expect(openSelectedRelays(dependencies, addresses)).rejects.toMatchObject({ code });
});
