// @module-tag heavy
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import { secretsFilePath } from '../../../source/platform/compose/secrets.ts';
import { certificatesFor } from '../../helpers/certificates.ts';
import type { CliOptions } from '../../helpers/cli.ts';
import type { Machine } from '../../helpers/machine.ts';
import type { PtyTerminal } from '../../helpers/pty.ts';
import { eventually, project } from '../../helpers/stack.ts';
import { createSite, type Server, type Site, terminalOn } from './site.ts';

let site: Site<'far'>;
let desk: Machine;
let remote: Server;
const overSsh = ['--host', 'ssh://far'];
const slow = { timeoutMs: 280_000 };
const longTimeout = { timeout: 300_000 };

beforeAll(async () => {
  site = await createSite(['far']);
  [desk, remote] = [site.workstation, site.servers.far];
  const { code, stderr } = await desk.cli(['up', 'full', ...overSsh], slow);
  expect(code, stderr).toBe(0);
  // Set up a passphrase-protected key, and a host whose host key is not known yet.
  await desk.sh(`cd ~/.ssh; cp id_ed25519 locked; ssh-keygen -qp -N sesame -f locked
    for name in locked new; do printf 'Host %s\\n User ann\\n HostName ${remote.address}\\n IdentityFile ~/.ssh/locked\\n IdentitiesOnly yes\\n IdentityAgent none\\n' $name; done >>config
    printf 'Host locked\\n HostKeyAlias far\\nHost behind\\n User ann\\n HostName 127.0.0.1\\n HostKeyAlias far\\n ProxyJump far\\n' >>config`);
});
afterAll(() => site?.end());

async function expectHealthy(args: readonly string[], options: CliOptions = {}): Promise<Report> {
  const { stdout } = await desk.cli(['status', '--wait', '--json', ...args], { ...slow, ...options });
  const report = JSON.parse(stdout) as Report;
  expect(report.verdict).toEqual({ level: 'ok', reasons: [] });
  return report;
}

function opened(args: readonly string[]): PtyTerminal {
  const terminal = terminalOn(desk, args);
  onTestFinished(async () => {
    remote.link.set('up');
    await desk.sh(`pkill -9 -f '^paws-top|dist/cli[.]js' || true`);
    await terminal.close();
  });
  return terminal;
}

const healthyScreen = /● OK[^$]*13 (containers|running)/;
const sshFolders = async (): Promise<string> => desk.sh(`pgrep -ax ssh | grep -o '/[^ ]*paws-ssh-[^/]*' || true`);

test(
  'members are reached through ssh forwards with --host, DOCKER_HOST, a context and a jump host',
  longTimeout,
  async () => {
    const { etcd } = await expectHealthy(overSsh);
    expect(etcd?.members.map(({ via }) => via)).toEqual(['ssh', 'ssh', 'ssh']);
    await expectHealthy([], { env: { DOCKER_HOST: 'ssh://ann@far-direct:22/var/run/docker.sock' } });
    await desk.run('docker', 'context', 'create', 'there', '--docker', 'host=ssh://behind');
    await expectHealthy([], { env: { DOCKER_CONTEXT: 'there' } });
  },
);

test.each([
  ['ssh://new', /host key.*"ssh new"/],
  ['ssh://ann@locked:22', /permission denied.*"ssh -l ann -p 22 locked".*"ssh-add"/],
  ['ssh://far-direct:23', /Connection refused/],
  ['ssh://far/run/nothing.sock', /no engine/],
])('without a terminal, %s fails with a clear message, from both --host and DOCKER_HOST', async (host, message) => {
  for (const [args, env] of [
    [['--host', host], {}],
    [[], { DOCKER_HOST: host }],
  ] as const) {
    const { code, stdout } = await desk.cli(['status', '--json', ...args], { env });
    expect([code, (JSON.parse(stdout) as Report).engine.error]).toEqual([3, expect.stringMatching(message)]);
  }
});

test(
  'host key and passphrase prompts come before the screen, and logs and the console reuse the login',
  longTimeout,
  async () => {
    const terminal = opened(['--host', 'ssh://new']);
    onTestFinished(async () => void (await desk.sh(`ssh-keygen -R ${remote.address}`)));
    await terminal.waitFor(/logging in to ssh:\/\/new[^$]*continue connecting/, 30_000);
    terminal.press('yes\r');
    await terminal.waitFor(/Enter passphrase/, 30_000);
    terminal.press('sesame\r');
    await terminal.waitFor(healthyScreen, 60_000);
    terminal.press('3');
    terminal.press('E');
    await terminal.waitFor(/paws=#$/, 60_000);
    terminal.press('select 6 * 7007;\r');
    await terminal.waitFor(/42042[^$]*paws=#$/, 30_000);
    terminal.press('\\q\r');
    await terminal.waitFor(healthyScreen, 60_000);
    terminal.press('l');
    await terminal.waitFor(/no action\. I am/, 60_000);
    const folder = await sshFolders();
    expect(folder).toMatch(/^\S+$/);

    await desk.sh(`pkill -9 -f '^paws-top|dist/cli[.]js'`);
    await desk.until(`! pgrep -x ssh && [ ! -e ${folder} ]`, 20);
    await remote.until('! pgrep -u ann sshd', 20);
  },
);

test.each(['silent', 'reset', 'killed'] as const)(
  'an ssh connection that is %s is reported as a lost engine, not as a stack that is down',
  longTimeout,
  async (how) => {
    const terminal = opened(overSsh);
    await terminal.waitFor(healthyScreen, 60_000);
    const folder = await sshFolders();
    const down = new Set<string>();
    terminal.onDrawn(() => {
      for (const line of terminal.screen().match(/.*(DOWN|→ down|not acknowledged).*/g) ?? []) down.add(line);
    });
    if (how === 'killed') await remote.sh('pkill -9 -u ann sshd');
    else remote.link.set(how);
    const lost = how === 'killed' ? /lost the engine/ : /lost the engine connection \d+ s ago[^$]*as of ([5-9]|\d\d) s/;
    await terminal.waitFor(lost, 60_000);
    remote.link.set('up');
    await terminal.waitFor(healthyScreen, 90_000);
    expect([...down]).toEqual([]);
    if (how !== 'silent') await desk.until(`[ ! -e ${folder} ]`, 20);
  },
);

test('with 200 ms of latency, a healthy stack is reported as ok on the first check', async () => {
  remote.link.roundTripMs = 200;
  onTestFinished(() => {
    remote.link.roundTripMs = 0;
  });
  const { stdout } = await desk.cli(['status', '--json', ...overSsh]);
  expect((JSON.parse(stdout) as Report).verdict).toEqual({ level: 'ok', reasons: [] });
});

test(
  'a forwarded socket shows the remote members rather than local listeners, and drills require the host name',
  longTimeout,
  async () => {
    await desk.dockerd(['paws-top/etcd:latest']);
    await desk.sh(`docker run -d --name unrelated --network host paws-top/etcd etcd --data-dir /tmp/etcd
    setsid --fork ssh -NT -L /run/far.sock:/var/run/docker.sock far &>/dev/null`);
    onTestFinished(async () => void (await desk.sh('hostname desk; pkill -x ssh; docker rm -f unrelated')));
    await desk.until('[ -S /run/far.sock ] && : </dev/tcp/127.0.0.1/2379');
    const forwarded = ['--host', '/run/far.sock'];
    // This must also work if both machines have the same host name.
    for (const name of ['desk', 'far']) {
      await desk.run('hostname', name);
      const { etcd } = await expectHealthy(forwarded);
      expect(etcd?.members.map(({ via }) => via)).toEqual(['exec', 'exec', 'exec']);
      expect(etcd?.members.filter(({ leader }) => leader)).toHaveLength(1);
    }
    const terminal = opened(['drill', 'redis-master-kill', '--yes', ...forwarded]);
    await terminal.waitFor(/Type far to confirm/, 90_000);
    terminal.press('Enter');
    await terminal.waitFor(/did not match "far"/, 30_000);
  },
);

test('up over TLS reuses the existing images', longTimeout, async () => {
  const { 'ca.pem': ca, 'node.pem': cert, 'node.key': key } = certificatesFor('far');
  const write = `mkdir -p /srv/tls; cd /srv/tls; echo '${ca}' >ca.pem; echo '${cert}' >cert.pem; echo '${key}' >key.pem`;
  await remote.sh(write);
  await remote.start(
    'socat',
    'OPENSSL-LISTEN:2376,fork,cert=/srv/tls/cert.pem,key=/srv/tls/key.pem,cafile=/srv/tls/ca.pem',
    'UNIX:/var/run/docker.sock',
  );
  await remote.until(': </dev/tcp/127.0.0.1/2376');
  await desk.sh(`${write}; echo '${remote.address} far' >>/etc/hosts`);
  const { code, stderr } = await desk.cli(['up', 'full', '--yes-remote', '--host', 'https://far:2376'], {
    ...slow,
    env: { DOCKER_CERT_PATH: '/srv/tls' },
  });
  expect(code, stderr).toBe(0);
  expect(stderr).not.toContain('building');
});

// hosts.compat.test.ts measures a Patroni failover over ssh. The manual's benchmarks cite the one here.
const benchmarkDrills = process.env.PAWS_TEST_BENCHMARK_DRILLS === '1' ? [['patroni-leader-kill']] : [];

test('a failover is measured and healed over ssh', longTimeout, async () => {
  await desk.sh(`echo 'steps: [{ break: isolate, target: redis.master }]' >/srv/isolate.yaml`);
  for (const what of [...benchmarkDrills, ['--file', '/srv/isolate.yaml']]) {
    await expectHealthy(overSsh);
    const { code, stdout } = await desk.cli(['drill', ...what, '--yes-remote', '--json', ...overSsh], slow);
    const report = JSON.parse(stdout) as DrillReport & { runs?: readonly DrillReport[] };
    const {
      healed,
      why,
      systems: [result],
    } = report.runs?.[0] ?? report;
    expect([code, healed], why).toEqual([0, true]);
    expect(result?.leaderAfter).not.toBe(result?.leaderBefore);
    process.stdout.write(
      `over ssh, ${what.at(-1)}: writable after ${result?.phases.writableMs} ms, ${result?.writes.lost} lost\n`,
    );
  }
});

async function pausing(host: string): Promise<PtyTerminal> {
  await desk.sh(`echo 'steps: [{ break: pause, target: redis.replica, hold: 100s }]' >/srv/pause.yaml`);
  return opened(['drill', '--file', '/srv/pause.yaml', '--yes-remote', '--host', host]);
}
const paused = (): Promise<string> => remote.run('docker', 'ps', '--quiet', '--filter', 'status=paused');
const untilPaused = (): Promise<string> => eventually(async () => (await paused()) || null, 90_000);

test(
  'if paws-top is killed during a drill, the fault is undone over the existing passphrase-protected login',
  longTimeout,
  async () => {
    await expectHealthy(overSsh);
    const terminal = await pausing('ssh://locked');
    await terminal.waitFor(/Enter passphrase/, 30_000);
    terminal.press('sesame\r');
    await untilPaused();
    await desk.sh(`pkill -9 --oldest -f '^paws-top|dist/cli[.]js'`);
    await eventually(async () => expect(await paused()).toBe(''), 60_000);
    await desk.until('! pgrep -x ssh', 90);
  },
);

test('Ctrl+C during a drill leaves ssh alive until the fault is undone', longTimeout, async () => {
  await expectHealthy(overSsh);
  const terminal = await pausing('ssh://far');
  await untilPaused();
  terminal.press('\x03');
  await desk.until('! pgrep -x ssh', 90);
  expect(await paused()).toBe('');
});

test(
  'down removes everything on the remote engine but keeps the passwords of a local stack with the same name',
  longTimeout,
  async () => {
    const own = secretsFilePath(process.env, project);
    await desk.run('touch', own);
    const { code, stderr } = await desk.cli(['down', '--volumes', '--yes-remote', ...overSsh], slow);
    expect(code, stderr).toBe(0);
    expect(await remote.sh('docker ps -aq; docker volume ls -q --filter label=com.docker.compose.project')).toBe('');
    expect(await desk.sh(`ls ${own.replace('.env', '*.env')}`)).toBe(own);
  },
);
