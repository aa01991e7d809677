import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpsServer, get } from 'node:https';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { deliverAlert } from '../../source/alerts/deliver.ts';
import type { AlertMessage } from '../../source/alerts/message.ts';
import { createProxyAgent } from '../../source/base/http-proxy.ts';
import { certificatesFor } from '../helpers/certificates.ts';
import { listenForTest } from '../helpers/listen.ts';
import { ensureDebianPackages, freePort } from '../helpers/programs.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { stopped } from '../helpers/snapshots.ts';
import { stopProcess } from '../helpers/stop-process.ts';
import { startWebhookReceiver } from './receiver.ts';
import { simulateAlertMessages } from './scenario.ts';

const [message] = simulateAlertMessages([6, stopped('redis3')]) as [AlertMessage];
const folder = mkdtempSync(join(tmpdir(), 'paws-top-proxy-'));
const certificates = certificatesFor();
const longPollTimeout = { timeout: 60_000 };
const log = (): string => readFileSync(join(folder, 'log'), 'utf8');
let address: string;
let tlsPort: number;
let stop = (): void => {};

beforeAll(async () => {
  await ensureDebianPackages('tinyproxy-bin');
  const port = await freePort();
  [address, tlsPort] = [`127.0.0.1:${port}`, await freePort()];
  const settings = `Listen 127.0.0.1\nPort ${port}\nBasicAuth ann hush\nConnectPort ${tlsPort}\nLogLevel Info\nLogFile "${folder}/log"\n`;
  writeFileSync(join(folder, 'config'), settings);
  const proxy = spawn('tinyproxy', ['-d', '-c', join(folder, 'config')], { stdio: 'ignore' });
  stop = () => proxy.kill('SIGKILL');
  await once(proxy, 'spawn');
});
afterAll(() => {
  stop();
  rmSync(folder, { recursive: true });
});

async function send(url: string, env: NodeJS.ProcessEnv, timeoutMs = 20_000) {
  await expect.poll(log, longPollTimeout).toContain('Accepting connections');
  return deliverAlert({ kind: 'slack', url, headers: {} }, message, { env, timeoutMs, onSent() {} });
}

test('an http receiver is reached through the proxy, unless NO_PROXY names it', async () => {
  const { url, requests } = await startWebhookReceiver();
  const env = { HTTP_PROXY: `ann:hush@${address}` };
  expect([await send(url, env), await send(url, { ...env, NO_PROXY: 'localhost,127.0.0.0/8' })]).toEqual([null, null]);
  expect(requests.map(({ headers }) => headers.via)).toEqual([expect.stringContaining('tinyproxy'), undefined]);
  expect(requests[0]?.body).toBe(requests[1]?.body);
});

test('the built command sends an alert to an https receiver through a tunnel that hides the URL', async () => {
  const bodies: string[] = [];
  const tls = { cert: certificates['node.pem'], key: certificates['node.key'] };
  const server = createHttpsServer(tls, async (request, response) =>
    response.end(`${bodies.push(await text(request))}`),
  );
  await once(server.listen(tlsPort, '127.0.0.1'), 'listening');
  onTestFinished(async () => void (await once(server.close(), 'close')));
  const url = `https://localhost:${tlsPort}/tunnelled`;
  const proxied = { https_proxy: `http://ann:hush@${address}` };
  expect(await send(url, proxied)).toMatchObject({
    message: expect.stringContaining('UNABLE_TO_GET_ISSUER_CERT_LOCALLY'),
  });

  writeFileSync(join(folder, 'ca.pem'), certificates['ca.pem'] ?? '');
  writeFileSync(join(folder, 'stack.yaml'), `redis:\n  members: { cache: "127.0.0.1:${await freePort()}" }\n`);
  const args = ['metrics', '--config', join(folder, 'stack.yaml'), '--notify', 'slack', '--listen', 'none'];
  const variables = { PAWS_SLACK_URL: url, NODE_EXTRA_CA_CERTS: join(folder, 'ca.pem'), XDG_STATE_HOME: folder };
  const env = plainEnvironment({ ...proxied, ...variables, no_proxy: '', NO_PROXY: '' });
  const child = spawn(process.execPath, [cli, ...args], { env, stdio: 'ignore' });
  onTestFinished(async () => void (child.kill('SIGKILL') && (await once(child, 'exit'))));
  await expect.poll(() => bodies, longPollTimeout).toEqual([expect.stringContaining('cache')]);
  expect(log().match(/Request .*CONNECT localhost/g)).toHaveLength(2);
  expect(log()).not.toContain('tunnelled');
});

test("the server's answer to the TLS greeting may arrive before the request has its tunnel", async () => {
  writeFileSync(join(folder, 'node.pem'), `${certificates['node.pem']}${certificates['node.key']}`);
  const tls = ['-cert', join(folder, 'node.pem'), '-www'];
  const server = spawn('openssl', ['s_server', '-accept', `127.0.0.1:${tlsPort}`, ...tls]);
  onTestFinished(() => stopProcess(server));
  await expect.poll(() => String(server.stdout.read())).toContain('ACCEPT');

  const url = new URL(`https://localhost:${tlsPort}/`);
  const agent = await createProxyAgent(url, new URL(`http://ann:hush@${address}`), { signal: AbortSignal.any([]) });
  // Keeps this process busy between the greeting and the handover, until the answer waits in the kernel.
  const { createConnection } = agent;
  agent.createConnection = (...args) => {
    const socket = createConnection.apply(agent, args);
    const handle = Reflect.get(socket ?? {}, '_handle');
    const deadline = performance.now() + 30_000;
    while (!Object.getPrototypeOf(handle).hasPendingRead.call(handle)) expect(performance.now()).toBeLessThan(deadline);
    return socket;
  };
  const [response] = await once(get(url, { agent, ca: certificates['ca.pem'] }), 'response');
  expect(response.resume().statusCode).toBe(200);
});

test('a rejection by the proxy is not mistaken for one by Slack, and the message stays queued', async () => {
  const url = `https://127.0.0.1:${await freePort()}/s3cret`;
  const failures = [
    await send(url, { HTTPS_PROXY: `http://ann:hush@${address}` }),
    await send(url, { HTTPS_PROXY: address }),
    await send(url, { HTTPS_PROXY: `http://ann:hush@127.0.0.1:${await freePort()}` }),
  ];
  expect(failures).toMatchObject(
    ['403', '407', 'ECONNREFUSED'].map((cause) => ({ isRetryable: true, message: expect.stringContaining(cause) })),
  );
  for (const failure of failures) expect(failure?.message).toContain('HTTPS_PROXY');
  expect(JSON.stringify(failures)).not.toMatch(/hush|s3cret/);
});

test('a proxy that never responds is disconnected at the timeout, and the message stays queued', async () => {
  const closed = Promise.withResolvers<unknown>();
  const silent = createServer((socket) => socket.resume().on('close', closed.resolve));
  const port = await listenForTest(silent);
  const env = { HTTPS_PROXY: `127.0.0.1:${port}` };
  expect(await send(`https://127.0.0.1:${tlsPort}/`, env, 1_000)).toMatchObject({ isRetryable: true });
  await closed.promise;
});
