/** What only the kernel shows: queues that stay, and the addresses of listeners. Each printed fix is followed. */
import { get } from 'node:http';
import { connect } from 'node:net';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { up } from '../../../source/commands/stack/up.ts';
import type { Report } from '../../../source/model/report.ts';
import { connectPlatform } from '../../../source/platform/connect.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { SocketWatch } from '../../../source/platform/socket-watch.ts';
import type { ActionDependencies } from '../../../source/systems/contract/actions/types.ts';
import { createProject, server } from '../../changes/compose/own-project.ts';
import { startFaultyEngine } from '../../helpers/faulty-engine.ts';
import { freePort } from '../../helpers/programs.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';
import { listen, listProblems, node } from './project.ts';

const patience = { timeout: 60_000 };

/** Publishes each service's ports on free ports of this machine. */
async function start(services: Readonly<Record<string, readonly [object, ...number[]]>>, more: object = {}) {
  const hostPorts = new Map<string, number>();
  const definitions: Record<string, object> = {};
  for (const [name, [definition, ...containerPorts]] of Object.entries(services)) {
    const ports: string[] = 'ports' in definition ? [...(definition.ports as string[])] : [];
    for (const port of containerPorts) {
      const hostPort = await freePort();
      hostPorts.set(`${name}:${port}`, hostPort);
      ports.push(`127.0.0.1:${hostPort}:${port}`);
    }
    definitions[name] = { ...definition, ports, init: true, stop_grace_period: '1s' };
  }
  const project = createProject({ 'compose.yaml': { services: definitions, ...more } });
  onTestFinished(project.remove);
  await project.compose('up -d');

  const status = async (): Promise<Report> =>
    JSON.parse((await project.paws(`status --json --project ${project.name}`)).stdout);
  /** Tells whether the request was answered in time. */
  const ask = (target: string, path = '/'): Promise<boolean> =>
    new Promise((resolve) => {
      // fetch() opens further connections after it has given up.
      const options = { agent: false, signal: AbortSignal.timeout(1_000) };
      const request = get(`http://127.0.0.1:${hostPorts.get(target)}${path}`, options, (response) => {
        response.resume();
        resolve(true);
      });
      request.on('error', () => resolve(false));
    });
  const waitForAnswer = (target: string) => expect.poll(() => ask(target), patience).toBe(true);
  async function hang(target: string, path: string): Promise<void> {
    await waitForAnswer(target);
    await ask(target, path);
    await Promise.all(Array.from({ length: 5 }, () => ask(target)));
  }
  return { ...project, hostPorts, status, ask, waitForAnswer, hang };
}

const findReason = ({ verdict }: Report, name: string) => verdict.reasons.find(({ member }) => member === name);
const fixOf = (report: Report, name: string): string => (findReason(report, name) as { mend?: string }).mend ?? '';

const blocking = `require('http').createServer(({ url }, response) => {
  if (url === '/loop') for (;;);
  if (url === '/prompt') require('fs').readSync(0, Buffer.alloc(1));
  if (url.startsWith('/sleep')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(url.slice(7)));
  response.end();
}).listen(3000);`;

test('a hung server fails until it is restarted, and one in a debugger is a note', async () => {
  const project = await start({
    hung: [node(blocking, { tty: true }), 3000],
    inspected: [node(`require('inspector').open(9229, '0.0.0.0'); ${blocking}`), 3000, 9229],
    prompting: [node(blocking, { tty: true, stdin_open: true }), 3000],
    // Like a server whose only thread is at a breakpoint, it accepts connections and reads none.
    threaded: [node(`require('net').createServer({ pauseOnConnect: true }).listen(3000); console.log('ready')`), 3000],
  });
  await project.hang('inspected:3000', '/sleep/600000');
  const editor = connect(project.hostPorts.get('inspected:9229') ?? 0, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void editor.destroy());
  await project.hang('prompting:3000', '/prompt');
  await project.ask('threaded:3000');
  await project.hang('hung:3000', '/loop');

  const report = await project.status();
  expect(listProblems(report)).toEqual(['hung containers.not-serving']);
  expect(findReason(report, 'hung')?.text).toContain('5 connections wait');
  expect(findReason(report, 'inspected')?.text).toContain('a debugger is attached');
  for (const name of ['inspected', 'prompting', 'threaded'])
    expect(findReason(report, name), name).toMatchObject({ code: 'containers.not-answering', level: 'ok' });

  const [, command = ''] = /docker (restart \S+)/.exec(fixOf(report, 'hung')) ?? [];
  await execa('docker', command.split(' '));
  await project.waitForAnswer('hung:3000');
  expect(listProblems(await project.status())).toEqual([]);
});

test('the screen ignores a busy moment, and shows a hang and its end', async () => {
  const project = await start({ web: [node(blocking), 3000] });
  await project.waitForAnswer('web:3000');
  const screen = openTerminal({ args: ['--project', project.name] });
  onTestFinished(screen.quit);
  await screen.waitFor(/ OK [\s\S]*web +running/, patience.timeout);
  let hasAlarmed = false;
  screen.onDrawn(() => {
    hasAlarmed ||= screen.screen().includes('DEGRADED');
  });
  await project.hang('web:3000', '/sleep/4000');
  await project.waitForAnswer('web:3000');
  expect(hasAlarmed).toBe(false);

  const hungAt = Date.now();
  await project.hang('web:3000', '/sleep/16000');
  const shownAt = await screen.waitFor(/DEGRADED[\s\S]*5 connections wait/, 14_000);
  checkSpeedGoal('a hang shows', shownAt - hungAt, 10_000);
  const clearedAt = await screen.waitFor(/ OK [\s\S]*web +running/, patience.timeout);
  checkSpeedGoal('its end shows', clearedAt - hungAt - 16_000, 10_000);
});

test('a listener that the published port does not reach is named, whatever its port or address', async () => {
  const serve = (options: string) =>
    `require('http').createServer((_, response) => response.end()).listen(${options});`;
  const networks = { front: {}, rear: { aliases: ['rear-address'] } };
  const udp = `require('dgram').createSocket('udp4').bind(3000); ${listen('0.0.0.0', 8080)}`;
  const project = await start(
    {
      logging: [node(listen('0.0.0.0')), 8888],
      silent: [node(serve('9000')), 8080],
      second: [node(listen('rear-address'), { networks }), 3000],
      first: [node(listen('front-address'), { networks: { rear: {}, front: { aliases: ['front-address'] } } }), 3000],
      local: [node(listen('::1'), { sysctls: { 'net.ipv6.conf.all.disable_ipv6': 0 } }), 3000],
      six: [node(`${serve("{ port: 3000, host: '::', ipv6Only: true }")} console.log('up')`), 3000],
      both: [node(`${listen('::')} require('net').connect(4318, '127.0.0.1').on('error', () => {})`), 3000],
      udp: [node(udp, { ports: ['127.0.0.1::3000/udp'], depends_on: ['mail'] }), 3000],
      mail: [{ ...node(''), entrypoint: ['sleep', '600'] }],
    },
    { networks: { front: null, rear: null } },
  );
  const broken = ['local:3000', 'logging:8888', 'second:3000', 'silent:8080'];
  const problems = broken.map((target) => `${target.split(':')[0]} containers.not-serving`);
  await expect.poll(async () => listProblems(await project.status()), { timeout: 40_000 }).toEqual(problems);
  await project.waitForAnswer('first:3000');
  for (const target of [...broken, 'six:3000']) expect(await project.ask(target), target).toBe(false);
  await project.compose('stop mail');

  const report = await project.status();
  expect(findReason(report, 'mail')?.text).toBe('mail is stopped (exit 143), but udp depends on it');
  expect(findReason(report, 'local')?.text).toContain('only at ::1,');
  expect(findReason(report, 'udp')).toMatchObject({ level: 'ok', text: expect.stringContaining('UDP is not checked') });
  expect(findReason(report, 'six')).toMatchObject({ level: 'ok', text: expect.stringContaining('only at ::,') });
  expect(findReason(report, 'both')).toBeUndefined();
  expect(report.containers.find(({ service }) => service === 'six')?.serviceState).toBe('running');

  for (const name of ['logging', 'silent']) {
    const [, from, to] = /from (\d+) to (\d+)/.exec(fixOf(report, name)) ?? [];
    project.edit('compose.yaml', `:${from}\n`, `:${to}\n`);
  }
  for (const name of ['second', 'local']) expect(fixOf(report, name)).toContain('Make it listen on 0.0.0.0');
  for (const address of ["'rear-address'", "'::1'"]) project.edit('compose.yaml', address, "'0.0.0.0'");
  await project.compose('up -d');
  for (const target of broken) await project.waitForAnswer(target);
  expect(listProblems(await project.status())).toEqual([]);
});

test('where the sockets cannot be read, up tries the published port, and is unknown if it cannot reach that', async () => {
  const withoutCat = "require('fs').rmSync('/usr/bin/cat', { force: true });";
  const service = (code: string) => node(withoutCat + code, { user: 'root', ports: ['127.0.0.1::3000'] });
  const fails = "console.log('Error: no configuration'); setInterval(() => {}, 9999)";
  const project = createProject({ 'compose.yaml': { services: { web: service(listen('::')), bad: service(fails) } } });
  onTestFinished(project.remove);
  await project.compose('up -d');
  for (const name of ['web', 'bad'])
    await expect.poll(() => project.exec(name, 'sh', '-c', 'command -v cat || echo gone'), patience).toBe('gone');

  /** Runs `up` as if the engine were in a virtual machine, whose ports this one may not reach. */
  async function upOnOtherMachine(name: string, arePortsForwarded: boolean) {
    let text = '';
    const output = { write: (more: string) => (text += more) };
    async function connect(): Promise<Platform> {
      const real = await connectPlatform({ host: null, env: process.env });
      const machine = arePortsForwarded ? real.machine : { ...real.machine, resolveEndpoint: async () => null };
      return { ...real, local: false, machine };
    }
    const dependencies = { refresh: async () => {}, stackState: () => null } as unknown as ActionDependencies;
    const openDependencies = async () => ({ dependencies, close() {} });
    const target = { project: project.name, folder: project.folder, composeFile: null, host: null, profile: null };
    const streams = { stdout: output, stderr: output, color: false };
    const flags = { services: [name], yes: true, yesRemote: true, install: false };
    return { code: await up({ ...target, ...streams, ...flags, env: process.env, connect, openDependencies }), text };
  }

  expect(await upOnOtherMachine('web', true)).toEqual({ code: 0, text: expect.not.stringContaining('not checked') });
  expect(await upOnOtherMachine('bad', true)).toEqual({ code: 1, text: expect.stringContaining('does not listen') });
  expect(await upOnOtherMachine('web', false)).toEqual({ code: 3, text: expect.stringContaining('not checked') });
});

test('where the sockets cannot be read, a port that closes later is noticed', async () => {
  const code = `require('fs').rmSync('/usr/bin/cat', { force: true });
    const server = require('http').createServer((_, response) => { server.close(); response.end(); }).listen(3000);
    setInterval(() => {}, 9999)`;
  const project = await start({ web: [node(code, { user: 'root' }), 3000] });
  const platform = { ...(await connectPlatform({ host: null, env: process.env })), local: false };
  const [details] = (await platform.list()).filter(({ container }) => container.project === project.name);
  if (details === undefined) throw new Error('web has no container');
  await expect.poll(() => project.exec('web', 'sh', '-c', 'command -v cat || echo gone'), patience).toBe('gone');
  const ports = [{ hostIp: null, hostPort: project.hostPorts.get('web:3000') ?? 0, port: 3000 }];
  const container = { ...details.container, role: null, ports };
  const sockets = new SocketWatch();
  const readOpenPorts = async (laterMs: number) =>
    (await sockets.read(platform, container, details, Date.now() + laterMs)).open;
  await expect.poll(() => readOpenPorts(0), patience).toEqual([3000]);

  await project.waitForAnswer('web:3000');
  expect(await readOpenPorts(30_000)).toEqual([]);
});

test('every change exits with 3 if it cannot check the ports of a service that it has started', async () => {
  const code = `require('fs').rmSync('/usr/bin/cat', { force: true }); ${listen('::')}`;
  const web = node(code, { user: 'root', ports: ['127.0.0.1::3000'], profiles: ['extra'], volumes: ['files:/files'] });
  const project = createProject({ 'compose.yaml': { services: { base: server, web }, volumes: { files: null } } });
  onTestFinished(project.remove);
  const engine = await startFaultyEngine({ project: project.name, isElsewhere: true });
  onTestFinished(engine.close);
  await project.compose('--profile extra up -d');
  await expect.poll(() => project.exec('web', 'sh', '-c', 'command -v cat || echo gone'), patience).toBe('gone');

  async function expectExit(line: string, expected: number): Promise<void> {
    const { code, stderr } = await project.paws(`${line} --yes --yes-remote`, { DOCKER_HOST: engine.address });
    expect(code, `${line}: ${stderr}`).toBe(expected);
    if (expected === 3) expect(stderr).toMatch(/not checked.*ports of web/);
  }
  await expectExit('restart base', 0);
  await expectExit('restart web', 3);
  await project.compose('stop web');
  await expectExit('start web', 3);
  expect((await project.paws('snapshot save first')).code).toBe(0);
  await expectExit('snapshot restore first', 3);
  await project.compose('stop web');
  await expectExit('profile --add extra', 3);
}, 300_000);

test('a port on an internal network is not published, and the fix publishes it', async () => {
  const port = await freePort();
  const write = (networks: readonly string[]) => ({
    services: { web: node(listen('::'), { ports: [`127.0.0.1:${port}:3000`], networks }) },
    networks: { back: { internal: true }, front: {} },
  });
  const project = createProject({ 'compose.yaml': write(['back']) });
  onTestFinished(project.remove);
  await project.compose('up -d');
  const { code, stdout } = await project.paws('status');
  expect([code, stdout]).toEqual([1, expect.stringContaining('Add a network without `internal: true`')]);

  project.write('compose.yaml', write(['back', 'front']));
  expect(await project.paws('up --yes')).toMatchObject({ code: 0 });
  expect(await project.paws('status')).toMatchObject({ code: 0, stdout: expect.stringContaining(String(port)) });
});
