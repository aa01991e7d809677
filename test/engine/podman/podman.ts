import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Report } from '../../../source/stack/report.ts';
import type { DrillReport } from '../../../source/systems/kit/drills/types.ts';
import { createMachine, loadImages, type Machine, plainShell } from '../../helpers/machine.ts';
import { docker, eventually } from '../../helpers/stack.ts';

const timeoutMs = 900_000;
const packages = ['podman', 'podman-compose', 'netavark', 'aardvark-dns', 'catatonit', 'uidmap', 'nftables', 'passt'];

/** Installs Podman without systemd, and adds a non-root user `dev`. */
async function install(machine: Machine, suite: string): Promise<void> {
  await machine.uplink();
  await machine.install('--target-release', suite, ...packages);
  // Use runc, because crun refuses to run on a machine that has both cgroup versions.
  await machine.sh(`printf '[engine]\\nruntime="runc"\\n' >/etc/containers/containers.conf
    rm "$(command -v docker)" "$(command -v dockerd)"
    useradd --create-home dev
    install -d -o dev /run/user/dev{,/podman} /var/lib/containers/dev ~dev/.local{,/share} ~dev/.config{,/containers}
    mount --mkdir --bind /var/lib/containers/dev ~dev/.local/share/containers
    printf '[storage]\\ndriver="overlay"\\n' >~dev/.config/containers/storage.conf`);
  // Leave out the nettools image, so that Podman has to build one.
  const wanted = /^(paws-top\/((etcd|patroni|redis|backend):latest|base:trixie)|debian:trixie-slim)$/;
  const tags = (await docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? []);
  await loadImages(
    machine.inside(...plainShell('podman load', 'dev')),
    tags.filter((tag) => wanted.test(tag)),
  );
}

/** Defines the end-to-end tests for the Podman version of a Debian release. */
export function testPodman(version: string, suite: string): void {
  let machine: Machine;
  beforeAll(async () => {
    machine = await createMachine(`podman-${suite}`);
    await install(machine, suite);
  }, timeoutMs);
  afterAll(() => machine.end());

  // Root reuses the images built by `dev`, because root builds raise the open file limit, which some hosts forbid.
  describe.each(['dev', 'root'])(`Podman ${version} as %s`, { timeout: timeoutMs }, (user) => {
    const sh = (script: string): Promise<string> => machine.run(...plainShell(script, user));
    const status = async (): Promise<Report> => JSON.parse(await sh('paws-top status --json --wait'));
    const addresses = (): Promise<string> =>
      sh(`podman inspect --format '{{.Name}} {{.NetworkSettings.Networks.paws.IPAddress}}' $(podman ps -aq) | sort`);

    beforeAll(async () => {
      if (user === 'root') {
        const names = `$(podman images --filter dangling=false --format '{{.Repository}}:{{.Tag}}')`;
        await machine.run(
          ...plainShell(`podman save --multi-image-archive ${names} >/var/lib/containers/dev/images.tar`, 'dev'),
        );
        await sh('podman load --input /var/lib/containers/dev/images.tar');
      }
      await machine.start(...plainShell('exec podman system service --time 0', user));
      await eventually(() => sh('podman --remote ps'), 60_000);
    });

    afterAll(() => sh('podman kill --all'));

    test('up results in a healthy stack even though health checks never run', async () => {
      expect(await sh('paws-top up full --install 2>&1')).toContain(`engine: Podman ${version}`);
      const { verdict, containers } = await status();
      expect(verdict).toEqual({ level: 'ok', reasons: [] });
      expect(containers.map(({ state }) => state)).toEqual(Array(13).fill('running'));
    });

    test.each(['redis-master-kill', 'patroni-leader-isolate', 'redis-master-partition', 'etcd-leader-kill'])(
      '%s passes, and all containers keep their addresses',
      async (drill) => {
        await status();
        const before = await addresses();
        expect(before.match(/ 172\.28\./g)).toHaveLength(13);
        const report: DrillReport = JSON.parse(await sh(`paws-top drill ${drill} --yes --json`));
        expect(report).toMatchObject({ verdict: 'passed', healed: true });
        expect(await addresses()).toBe(before);
      },
    );

    test('down removes all containers and volumes', async () => {
      await sh('paws-top down --volumes');
      expect(await sh('podman ps -aq; podman volume ls -q')).toBe('');
    });

    test('a stack started by podman-compose is ok, even from the folder of another compose file', async () => {
      await sh(`mkdir ~/shop ~/other; cd ~/shop; cat >compose.yaml <<'END'${shop}END
        sed s/cache/absent/ compose.yaml >~/other/compose.yaml
        podman-compose --file compose.yaml up --detach`);
      const { verdict, redis }: Report = JSON.parse(await sh('cd ~/other; paws-top status --json --wait'));
      expect(verdict).toEqual({ level: 'ok', reasons: [] });
      expect(redis?.members.map(({ name }) => name)).toEqual(['cache']);
    });

    test('that stack can be drilled without a published port', async () => {
      const report: DrillReport = JSON.parse(await sh('paws-top drill etcd-leader-kill --yes --json'));
      expect(report).toMatchObject({ verdict: 'passed', healed: true });
    });

    test('log lines with the same second as timestamp arrive once each and in sequence across a restart', async () => {
      const text = await sh(`paws-top logs talker --follow --tail 20 >~/log &
        until grep -q 'line 50$' ~/log; do sleep 0.2; done
        podman restart --time 0 shop_talker_1 >/dev/null
        until grep -q 'line 100$' ~/log || [ $SECONDS -gt 60 ]; do sleep 0.2; done
        kill $!; cat ~/log`);
      expect(text.match(/(?<=line )\d+$/gm)?.map(Number)).toEqual(Array.from({ length: 70 }, (_, at) => 31 + at));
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
