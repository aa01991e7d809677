import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { createLaptop, type Laptop, laptopAddress, startOwnServers } from './laptop.ts';

// Clones the last commit, installs its dependencies, and builds every image from the host's base image. Requires root on
// Debian, and takes about ten minutes.

const timeout = 1_800_000;
const pawsTop = 'cd paws-top; node dist/cli.js';

let laptop: Laptop;
let listOwnServersRequests: () => Promise<string[]>;

beforeAll(async () => {
  const filters = ['debian:trixie-slim', 'paws-top/base:trixie'].map((name) => `--filter=reference=${name}`);
  const baseImages = await execa('docker', ['images', ...filters, '--format={{.Repository}}:{{.Tag}}']);
  laptop = await createLaptop(baseImages.stdout.split('\n'));
  await laptop.machine.uplink();
  listOwnServersRequests = await startOwnServers(laptop);

  await execa('git', ['bundle', 'create', join(laptop.home, 'paws-top.bundle'), 'HEAD'], { cwd: import.meta.dirname });
  const registry = await execa('npm', ['config', 'get', 'registry']);
  await laptop.sh(`npm config set registry=${registry.stdout} cafile=/etc/ssl/certs/ca-certificates.crt
    umask 077; git clone --quiet paws-top.bundle`);
});
afterAll(() => laptop?.end());

test("npm start reaches OK, a leader kill passes, and the user's servers are left alone", { timeout }, async () => {
  const screen = laptop.openTerminal('umask 077; cd paws-top; exec npm start');
  onTestFinished(screen.close);
  await screen.waitFor((text) => /\bOK\b/.test(text) && / 13 running /.test(text), timeout);
  screen.press('q');
  expect((await screen.exit).code).toBe(0);

  const { verdict, why } = await laptop.json<DrillReport>(`${pawsTop} drill patroni-leader-kill --yes --json`);
  expect(verdict, why).toBe('passed');
  expect(await listOwnServersRequests()).toEqual([]);
});

test('up --observe needs no shared folder, and warns if containers cannot reach the laptop', { timeout }, async () => {
  const grafana = ['FROM paws-top/redis', 'WORKDIR /etc/grafana/provisioning', 'USER 472', 'CMD ["sleep", "inf"]'];
  await laptop.sh(
    `echo '${grafana.join('\n')}' | docker build --tag grafana-stand-in -; ${pawsTop} down --volumes --yes`,
  );
  await laptop.engine.sh('umount /home/dev');
  const up = `umask 077; export PAWS_GRAFANA_IMAGE=grafana-stand-in; ${pawsTop} up minimal --yes --observe 2>&1`;
  expect(await laptop.sh(up)).not.toContain('cannot reach');

  const files = '/etc/grafana/provisioning/datasources/prometheus.yml /etc/paws/dashboards/overview.json';
  await laptop.sh(`docker exec paws-observe-grafana-1 cat ${files}`);
  const query = `docker exec paws-observe-prometheus-1 promtool query instant http://localhost:9090 '{job="paws-top"}'`;
  await expect.poll(() => laptop.sh(query), { timeout: 60_000, interval: 2_000 }).toContain('paws_top_');

  // A rootless engine has no such route.
  await laptop.engine.sh(`ip route add unreachable ${laptopAddress}`);
  expect(await laptop.sh(up)).toContain('Prometheus cannot reach');
});
