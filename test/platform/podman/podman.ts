import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import type { Report } from '../../../source/model/report.ts';
import { createMachine, ensurePackageLayer, loadImages, type Machine, plainShell } from '../../helpers/machine.ts';
import { docker } from '../../helpers/stack.ts';
import { formatTraceScript } from '../../rehearsal/attach/trace-script.ts';
import { contractScript } from '../contract-command.ts';

/** Podman runs rootless as `dev`. */
type User = 'root' | 'dev';

type PodmanSetup = {
  readonly version: string;
  /** The Debian release that has this version. */
  readonly suite: string;
  readonly includedStack: { readonly user: User; readonly profile: 'minimal' | 'full' };
  readonly podmanComposeStack: { readonly user: User };
};

const packages = 'podman podman-compose netavark aardvark-dns catatonit uidmap nftables passt slirp4netns'.split(' ');
const ok = { level: 'ok', reasons: [] };

/** Configures Podman to run without systemd, and adds the user `dev`. */
async function configure(machine: Machine): Promise<void> {
  await machine.uplink();
  // Podman runs dpkg-query for each of its helpers whenever it is asked for its version, which takes seconds.
  await machine.run('rm', '/usr/bin/dpkg-query');
  // Use runc, because crun refuses to run on a machine that has both cgroup versions.
  await machine.sh(`printf '[engine]\\nruntime="runc"\\n' >/etc/containers/containers.conf
    rm "$(command -v docker)" "$(command -v dockerd)"
    useradd --create-home dev
    install -d -o dev /run/user/dev{,/podman} /var/lib/containers/dev ~dev/.local{,/share} ~dev/.config{,/containers}
    mount --mkdir --bind /var/lib/containers/dev ~dev/.local/share/containers
    printf '[storage]\\ndriver="overlay"\\n' >~dev/.config/containers/storage.conf`);
}

/** Starts a user's Podman service with copies of the host's images whose tags match. */
async function startService(machine: Machine, user: User, images: RegExp): Promise<void> {
  const tags = (await docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? []).filter((tag) => images.test(tag));
  await loadImages(machine.inside(...plainShell('podman load', user)), tags);
  await machine.start(...plainShell('exec podman system service --time 0', user));
  await machine.run(...plainShell('until podman --remote ps; do [ $SECONDS -lt 60 ]; sleep 0.3; done', user));
}

/**
 * Defines the tests for one Podman version. The versions swap the users of the two stacks, so each test runs with both
 * versions and both rootful and rootless, at half the cost of every combination.
 */
export function testPodman({ version, suite, includedStack, podmanComposeStack }: PodmanSetup): void {
  let machine: Machine;
  beforeAll(async () => {
    const name = `podman-${suite}`;
    machine = await createMachine(name, await ensurePackageLayer(name, ['--target-release', suite, ...packages]));
    await configure(machine);
  });
  afterAll(() => machine?.end());

  describe(`the included stack on Podman ${version} as ${includedStack.user}`, () => {
    const { user, profile } = includedStack;
    const sh = (script: string): Promise<string> => machine.run(...plainShell(script, user));
    const status = async (): Promise<Report> => JSON.parse(await sh('paws-top status --json --wait'));
    const addresses = (): Promise<string> =>
      sh(`podman inspect --format '{{.Name}} {{.NetworkSettings.Networks.paws.IPAddress}}' $(podman ps -aq) | sort`);
    const containerCount = profile === 'full' ? 13 : 5;

    beforeAll(() => {
      const stack = `paws-top/(etcd|patroni|redis${profile === 'full' ? '|backend' : ''}):latest(-v[0-9]+)?`;
      // Only `dev` has to build the nettools image. Root's builds raise the open file limit, which some hosts forbid.
      const nettools = user === 'dev' ? 'paws-top/base:trixie|debian:trixie-slim' : 'paws-top/nettools:latest';
      return startService(machine, user, new RegExp(`^(${stack}|${nettools})$`));
    });

    test('up results in a healthy stack even though health checks never run', async () => {
      expect(await sh(`paws-top up ${profile} --install 2>&1`)).toContain(`engine: Podman ${version}`);
      const { verdict, containers } = await status();
      expect(verdict).toEqual(ok);
      expect(containers.map(({ state }) => state)).toEqual(Array(containerCount).fill('running'));
    });

    // In the profile `minimal`, only etcd can fail over.
    test.each([
      ['kill', profile === 'full' ? 'patroni.leader' : 'etcd.leader'],
      ['isolate', profile === 'full' ? 'redis.master' : 'etcd.leader'],
      ['partition', 'etcd.leader'],
    ])(
      'the fault %s on %s causes a failover and is healed, and all containers keep their addresses',
      async (fault, target) => {
        await status();
        const before = await addresses();
        expect(before.match(/ 172\.28\./g)).toHaveLength(containerCount);
        const report: DrillReport = JSON.parse(
          await sh(`echo 'steps: [{ break: ${fault}, target: ${target} }]' >~/drill.yaml
            paws-top drill --file ~/drill.yaml --yes --json || true`),
        );
        expect(report, report.why).toMatchObject({ verdict: 'passed', healed: true });
        const result = report.systems.find(({ system }) => target.startsWith(system));
        expect(result?.leaderAfter).not.toBe(result?.leaderBefore);
        expect(await addresses()).toBe(before);
      },
    );

    // Rootless Podman cannot freeze a container without a cgroup from systemd.
    if (user === 'root')
      test('Podman keeps the platform contract', async () => {
        await expect(sh(contractScript('', 'etcd1', 2379))).resolves.toBe('');
      });

    test('down removes all containers and volumes', async () => {
      await sh('paws-top down --volumes --yes');
      expect(await sh('podman ps -aq; podman volume ls -q')).toBe('');
    });
  });

  describe(`a podman-compose stack on Podman ${version} as ${podmanComposeStack.user}`, () => {
    const { user } = podmanComposeStack;
    const sh = (script: string): Promise<string> => machine.run(...plainShell(script, user));

    beforeAll(async () => {
      await startService(machine, user, /^paws-top\/(etcd|redis|relay):latest$/);
      await sh(`mkdir ~/shop ~/other; cd ~/shop; cat >compose.yaml <<'END'${shop}END
        sed s/cache/absent/ compose.yaml >~/other/compose.yaml
        podman-compose --file compose.yaml up --detach`);
    });

    test('is ok, even from the folder of another compose file', async () => {
      // Without --project, the folder's own project is selected, because it declares a database.
      const { verdict, redis }: Report = JSON.parse(
        await sh('cd ~/other; paws-top status --json --wait --project shop'),
      );
      expect(verdict).toEqual(ok);
      expect(redis?.members.map(({ name }) => name)).toEqual(['cache']);
    });

    test('can be drilled without a published port', async () => {
      const report: DrillReport = JSON.parse(await sh('cd ~/shop; paws-top drill etcd-leader-kill --yes --json'));
      expect(report).toMatchObject({ verdict: 'passed', healed: true });
    });

    test('can be traced, and no helper is left', async () => {
      const increment = 'podman exec shop_talker_1 redis-cli -h cache incr visits';
      await sh(`cd ~/shop; ${formatTraceScript('talker', increment, 'INCR visits')}`);
      expect(await sh('podman ps --all --quiet --filter label=paws-top.helper')).toBe('');
    });

    test('log lines with the same second as timestamp arrive once each across a restart', async () => {
      const text = await sh(`paws-top logs talker --follow --tail 20 >~/log &
        until grep -q 'line 50$' ~/log; do sleep 0.2; done
        podman restart --time 0 shop_talker_1 >/dev/null
        until grep -q 'line 100$' ~/log || [ $SECONDS -gt 60 ]; do sleep 0.2; done
        kill $!; cat ~/log`);
      // Lines that Podman skips at the restart arrive with the next read, so their order is not fixed.
      const numbers = text.match(/(?<=line )\d+$/gm)?.map(Number);
      expect(numbers?.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 70 }, (_, at) => 31 + at));
    });
  });
}

const voters = ['one', 'two', 'three'];
const etcd = (name: string): string => `
  ${name}:
    image: localhost/paws-top/etcd
    command: etcd --name ${name} --data-dir /var/lib/etcd/data
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://${name}:2380
      --initial-cluster ${voters.map((voter) => `${voter}=http://${voter}:2380`)}`;

const shop = `
services:${voters.map(etcd).join('')}
  cache:
    image: localhost/paws-top/redis
    command: redis-server --protected-mode no
  talker:
    image: localhost/paws-top/redis
    command: [sh, -c, "if mkdir said 2>&-; then seq -f 'line %g' 50; else seq -f 'line %g' 51 100; fi; exec sleep 1000"]
`;
