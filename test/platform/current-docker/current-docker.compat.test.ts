// @module-tag serial
/**
 * The other tests use Debian stable's Docker. This file starts a disposable machine with Debian sid's Docker and buildx,
 * the containerd image store and conda-forge's Compose 5, builds the included images there, and repeats the tests of
 * users' own projects in it.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { createMachine, loadImages, type Machine } from '../../helpers/machine.ts';
import { ensureCondaPackage } from '../../helpers/programs.ts';
import { docker } from '../../helpers/stack.ts';
import { findSuiteOf, listLiveFiles } from '../../setup/suites.ts';

const root = join(import.meta.dirname, '../../..');
const projectTests = listLiveFiles().filter((file) =>
  /^((actions|systems\/find)\/project|changes|compose-watch)\/.*\.(integration|compat)\.test\.ts$/.test(file),
);
const timeoutMs = 1_800_000;

let machine: Machine;
beforeAll(async () => {
  const compose = await ensureCondaPackage('docker-compose=5');
  machine = await createMachine('current-docker');
  await machine.uplink();
  await machine.install('debian-archive-keyring');
  await machine.sh(`mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" >/etc/apt/sources.list.d/sid.list`);
  await machine.install('--target-release', 'sid', 'docker.io', 'docker-cli', 'docker-buildx', 'containerd', 'runc');
  await machine.sh(`rm /etc/apt/sources.list.d/sid.list
    dpkg --remove docker-compose
    install -D ${compose}/docker-compose /usr/local/lib/docker/cli-plugins/docker-compose
    mkdir -p /etc/docker ~/.docker
    echo '{"features":{"containerd-snapshotter":true}}' >/etc/docker/daemon.json`);
  await machine.dockerd();

  const tags = (await docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? []);
  const copied = tags.filter((tag) =>
    /^(paws-top\/(base:trixie|(backend|etcd|nettools|patroni|redis):latest(-v\d+)?)|debian:trixie-slim)$/.test(tag),
  );
  await loadImages(machine.inside('docker', 'load'), copied);
}, timeoutMs);
afterAll(() => machine?.end());

/** No copied image has this tag, so `up` has to build. */
async function pawsTop(...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await machine.cli(args, { timeoutMs, env: { PAWS_IMAGE_TAG: 'built-here' } });
  expect(code, stdout + stderr).toBe(0);
}

test('the machine has Docker 28 or later, with the containerd image store', async () => {
  const info = await machine.run('docker', 'info', '--format', '{{.ServerVersion}} {{.DriverStatus}}');
  expect(Number.parseInt(info, 10)).toBeGreaterThanOrEqual(28);
  expect(info).toContain('io.containerd.snapshotter');
  expect(await machine.run('docker', 'compose', 'version', '--short')).toMatch(/^(dev|5\.)/);
});

test('up builds all included images, and the stack becomes healthy', { timeout: timeoutMs }, async () => {
  onTestFinished(() => pawsTop('down', '--volumes', '--yes'));
  await pawsTop('up', 'proxy');
  await pawsTop('status', '--wait');
});

test("the included stack ignores an HTTP proxy in Docker's configuration", { timeout: timeoutMs }, async () => {
  const config = JSON.stringify({ proxies: { default: { httpProxy: 'http://127.0.0.1:9', noProxy: 'intranet' } } });
  await machine.sh(`echo '${config}' >~/.docker/config.json`);
  onTestFinished(async () => {
    await machine.sh('rm ~/.docker/config.json');
    await pawsTop('down', '--volumes', '--yes');
  });
  await pawsTop('up', 'minimal');
  const variables = await machine.sh('docker exec "$(docker ps --quiet --filter name=etcd1)" env');
  expect(variables).toContain('HTTP_PROXY=http://127.0.0.1:9');
});

// One run builds paws-top once, and lets two files share the machine's two cores.
test("the tests of users' own projects pass", { timeout: 2 * timeoutMs }, async () => {
  const vitest = [process.execPath, join(root, 'node_modules/vitest/vitest.mjs')];
  const [command, ...args] = machine.inside(...vitest, 'run', '--root', 'test', ...projectTests);
  // The machine shares /tmp with the host, whose test stacks keep their state there under the same names.
  const env = { PAWS_TEST_SUITES: [...new Set(projectTests.map(findSuiteOf))].join(), TMPDIR: '/var/tmp' };
  const { code, stdout, stderr } = await runCli(args, { command, cwd: root, env, timeoutMs: 2 * timeoutMs });
  expect(code, stdout + stderr).toBe(0);
  for (const file of projectTests) expect(stdout).toContain(file);
});
