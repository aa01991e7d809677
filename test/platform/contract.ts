/**
 * Checks what the layers above rely on, for any platform. It is a program, so that it also runs inside the test machines:
 * `contract.ts ADDRESS [SERVICE PORT]`. The service listens on that port and may be frozen for a moment; a platform
 * without containers has none. An empty address selects the default engine.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { pollUntil } from '../../source/base/wait.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import type { ContainerDetails, ContainerEvent } from '../../source/platform/container.ts';
import { readLogLines } from '../../source/platform/log-lines.ts';
import { requireCapability, userCapabilities } from '../../source/platform/platform.ts';

const [host, service, port] = process.argv.slice(2);
const platform = await connectPlatform({ host: host || null, env: process.env });
const events: ContainerEvent[] = [];

async function checkContainer(details: ContainerDetails): Promise<void> {
  const { id, name } = details.container;
  assert.equal((await platform.inspect(id))?.container.name, name);
  const endpoint = await platform.endpoint(details, Number(port));
  assert.ok(endpoint);
  const socket = connect(endpoint.port, endpoint.host);
  await once(socket, 'connect').finally(() => socket.destroy());

  const control = requireCapability(platform, 'control');
  assert.deepEqual(await control.command(id, ['sh', '-c', 'echo out; exit 3']), { exitCode: 3, output: 'out\n' });
  assert.match(await requireCapability(platform, 'readFile')(id, '/etc/passwd'), /^root:/);
  assert.notDeepEqual(await readLogLines({ platform, id }, { tail: 1 }), []);

  // An event names the container as the list does.
  assert.equal(platform.refusal?.(id, 'pause') ?? null, null);
  await control.pause(id);
  await control.unpause(id);
  const own = () => events.filter((event) => event.containerId === id && ['paused', 'resumed'].includes(event.type));
  await pollUntil(async () => own().length >= 2 || null, {
    intervalMs: 50,
    timeoutMs: 15_000,
    what: 'the events arrive',
  });
  assert.deepEqual(
    own().map((event) => `${event.name} ${event.type}`),
    [`${name} paused`, `${name} resumed`],
  );
}

await platform.ping();
assert.notEqual(await platform.version(), '');
assert.ok(Math.abs((await platform.skew()).ms) < 5_000);
assert.equal(await platform.inspect('0123456789ab'), null);

const [stop, opened] = [new AbortController(), Promise.withResolvers<void>()];
const stream = (async () => {
  for await (const event of platform.events(stop.signal, opened.resolve)) events.push(event);
})();
await Promise.race([opened.promise, stream]);

const all = await platform.list();
assert.equal(new Set(all.map(({ container }) => container.name)).size, all.length);
if (service === undefined) assert.deepEqual([...all, ...userCapabilities.flatMap((name) => platform[name] ?? [])], []);
else {
  const details = all.find(({ container }) => container.service === service && container.state === 'running');
  await checkContainer(details ?? assert.fail(`${service} is not listed`));
}

stop.abort();
await stream;
platform.close();
// An ssh connection would keep the process alive.
process.exit(0);
