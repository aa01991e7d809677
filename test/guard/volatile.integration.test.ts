import { describe, expect, test } from 'vitest';
import type { DrillReport } from '../../source/model/drills/report.ts';
import type { DrillPlan } from '../../source/systems/contract/drills/types.ts';
import { withActions } from '../helpers/action-driver.ts';
import { runCli } from '../helpers/cli.ts';
import { etcdCluster } from '../helpers/etcd-services.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { docker } from '../helpers/stack.ts';
import { listUnexplainedCodes } from '../helpers/time-limits.ts';

const startPostgres = `[ -d "$$PGDATA" ] || { initdb -N -A trust && echo "host all all all trust" >> "$$PGDATA/pg_hba.conf"; }
  exec postgres -c 'listen_addresses=*' -c fsync=off`;
const postgres = (dataDirectory: string) => ({
  image: 'paws-top/patroni',
  environment: { PGDATA: dataDirectory },
  command: ['sh', '-c', startPostgres],
  stop_signal: 'SIGINT',
});

const json = async (project: string, ...args: string[]) => {
  const { code, stdout, stderr } = await runCli([...args, '--project', project, '--json'], { timeoutMs: 150_000 });
  expect(stdout, stderr).not.toBe('');
  return { code, output: JSON.parse(stdout) };
};

describe('a stack with all its data in memory', () => {
  const project = 'all-in-memory';
  const services = {
    ...etcdCluster(() => ({ image: 'paws-top/etcd', user: 'root', tmpfs: ['/var/lib/etcd'] })),
    db: { ...postgres('/scratch/cluster'), tmpfs: ['/scratch:mode=1777'] },
    cache: {
      image: 'paws-top/redis',
      command: 'redis-server --protected-mode no --appendonly yes',
      user: 'root',
      tmpfs: ['/data'],
    },
  };
  const stack = foreignStackForFile(project, { 'compose.yaml': JSON.stringify({ services }) });
  const run = async (service: string, ...argv: string[]) =>
    (await stack.compose('exec', '-T', service, ...argv)).trim();
  const waitUntilOk = () =>
    stack.waitForReport(
      ({ verdict, etcd, postgres, redis }) =>
        verdict.level === 'ok' && etcd?.quorum.healthy === 3 && Boolean(postgres?.leader) && Boolean(redis?.master),
    );

  test('a drill that would destroy the quorum is refused, and only its own option allows it', async () => {
    await waitUntilOk();
    const { code, output } = await json(project, 'drill', 'etcd-quorum-loss', '--yes');
    expect({ code, ...output }).toMatchObject({ code: 2, verdict: 'not-run', codes: ['precondition.volatile-data'] });

    const planWith = async (flag: string): Promise<DrillPlan> =>
      (await json(project, 'drill', 'etcd-quorum-loss', '--dry-run', flag)).output;
    expect(await planWith('--allow-split-brain')).toMatchObject({ missingCodes: ['precondition.volatile-data'] });
    expect(await planWith('--allow-data-loss')).toMatchObject({ missingCodes: [], warnings: [expect.any(String)] });
  });

  test('the suite skips what would destroy data, and leaves a healthy stack with its data', async () => {
    await run('e1', 'etcdctl', 'put', 'order', '1');
    await run('db', 'psql', '-c', 'create table orders as select 2 as id');
    await run('cache', 'redis-cli', 'set', 'order', '3');

    const { code, output } = await json(project, 'drill', 'suite', '--yes');
    const skipped: { drill: string; why: string }[] = output.scorecard.skipped;
    const unsafe = skipped.filter(({ why }) => why.includes('tmpfs')).map(({ drill }) => drill);
    expect(unsafe).toEqual(
      expect.arrayContaining([
        'etcd-leader-kill',
        'etcd-quorum-loss',
        'postgres-primary-kill',
        'postgres-primary-stop',
      ]),
    );
    expect(output.runs).toMatchObject([{ drill: 'etcd-move-leader', healed: true }]);
    const [{ codes = [], why }]: [DrillReport] = output.runs;
    expect(listUnexplainedCodes(output.runs[0]), why).toEqual([]);
    expect(code).toBe(codes.length === 0 ? 3 : 1);

    await waitUntilOk();
    expect([
      await run('e2', 'etcdctl', 'get', 'order', '--print-value-only'),
      await run('db', 'psql', '-Atc', 'table orders'),
      await run('cache', 'redis-cli', 'get', 'order'),
    ]).toEqual(['1', '2', '3']);
  });

  test('a restart from the screen needs a choice of its own', async () => {
    await withActions(async ({ act }) => {
      const { preview, progress } = await act('container.restart', { on: 'db', choice: 'go' });
      expect(preview.choices.map(({ id }) => id)).toEqual(['leave', 'go+allow-data-loss']);
      expect(preview.effects).toContainEqual(expect.stringMatching(/^No snapshot can be saved first: .*tmpfs/));
      expect(progress).toMatchObject({ stage: 'failed' });
    }, project);
    expect(await run('db', 'psql', '-Atc', 'table orders')).toBe('2');
  });
});

describe('a database whose volume is at the wrong path', () => {
  const project = 'misplaced-volume';
  // The image declares an anonymous volume at /var/lib/postgresql, which holds the data.
  const db = { ...postgres('/var/lib/postgresql/data'), volumes: ['data:/var/lib/pgsql'] };
  const compose = JSON.stringify({ services: { db }, volumes: { data: {} } });
  const stack = foreignStackForFile(project, { 'compose.yaml': compose });
  const filters = { label: [`com.docker.compose.project=${project}`] };

  test('down is refused, unless the loss is allowed', async () => {
    await stack.waitForReport(({ verdict }) => verdict.level === 'ok');
    const refused = await runCli(['down', '--yes', '--project', project]);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('--allow-data-loss') });
    const [container] = await docker.listContainers({ filters });
    expect(container?.State).toBe('running');

    expect(await runCli(['down', '--yes', '--project', project, '--allow-data-loss'])).toMatchObject({ code: 0 });
    expect(await docker.listContainers({ all: true, filters })).toEqual([]);
    const anonymous = container?.Mounts.find(({ Destination }) => Destination === '/var/lib/postgresql');
    await docker.getVolume(anonymous?.Name ?? '').remove();
  });
});
