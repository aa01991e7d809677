import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadAndLatencyReaders, loadMultiplier } from '../../source/base/timeout-multiplier.ts';
import type { ExaminedMember } from '../../source/systems/clients/connection.ts';
import { dynamicConfig } from '../../source/systems/patroni/diagnosis/facts.ts';

test('on an overloaded machine, the doctor waits longer for Patroni, as status does', async () => {
  const spy = vi.spyOn(loadAndLatencyReaders, 'runnableProcesses').mockReturnValue(30 * availableParallelism());
  onTestFinished(() => spy.mockRestore());
  await expect.poll(loadMultiplier).toBe(5);

  const server = createServer(async (_, response) => {
    await sleep(2_200); // longer than the request's timeout on an idle machine
    response.end(JSON.stringify({ state: 'running', role: 'primary', patroni: { version: '4.0.0' }, ttl: 30 }));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');

  const endpoint = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const access = { member: { name: 'pg1' }, endpoint, tls: false, postgres: null };
  const member = { access, details: null } as unknown as ExaminedMember;
  expect(await dynamicConfig.read(member, {} as never)).toMatchObject({ ttl: 30 });
});
