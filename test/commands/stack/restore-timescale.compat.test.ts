/** Backs up and restores Debian's TimescaleDB, on PostgreSQL 17 with BusyBox. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { foreignStack } from '../../helpers/foreign-stack.ts';
import { ensureDebianRoot } from '../../helpers/programs.ts';

const project = 'restore-timescale';
const image = 'paws-test/timescaledb';
const packages = ['postgresql-17', 'postgresql-client-17', 'postgresql-17-timescaledb', 'busybox'];
const dockerfile = `FROM scratch
COPY usr /usr
COPY usr/lib/*/ld-linux* /lib64/
COPY usr/lib/*/ld-linux* /lib/
SHELL ["/usr/bin/busybox", "sh", "-c"]
ENV PATH=/bin:/usr/bin:/usr/lib/postgresql/17/bin PGDATA=/data
RUN busybox mkdir /bin && busybox --install -s /bin && echo postgres:x:70:70::/:/bin/sh > /etc/passwd \\
 && install -d -o 70 /data /var/run/postgresql /usr/share/zoneinfo
USER 70
RUN initdb --no-sync -E UTF8 && echo 'host all all all trust' >> /data/pg_hba.conf
EXPOSE 5432
CMD ["postgres", "-h", "*", "-c", "shared_preload_libraries=timescaledb", "-c", "timescaledb.telemetry_level=off"]`;

const exec = ['exec', '-i', `${project}-db-1`];
const sql = async (database: string, input: string): Promise<string> =>
  (await execa('docker', [...exec, 'psql', '-Atq', '-v', 'ON_ERROR_STOP=1', database], { input })).stdout;

test('a hypertable with a foreign key is restored, and works afterwards', { timeout: 600_000 }, async () => {
  const root = await ensureDebianRoot('trixie', packages);
  await execa('docker', ['build', '--quiet', '--tag', image, '--file', '-', root], { input: dockerfile });
  const db = { image, ports: ['127.0.0.1::5432'] };
  await foreignStack(project, { 'compose.yaml': JSON.stringify({ services: { db } }) });
  const folder = mkdtempSync(join(tmpdir(), `${project}-`));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  async function paws(...args: readonly string[]): Promise<void> {
    const options = { cwd: folder, env: { XDG_STATE_HOME: folder } };
    const { code, stdout, stderr } = await runCli([...args, '--project', project], options);
    expect(code, stdout + stderr).toBe(0);
  }

  await paws('status', '--wait');
  await sql('postgres', 'create database plant');
  await sql(
    'plant',
    `create extension timescaledb; create table sensors (id int primary key); insert into sensors values (1);
    create table readings (at timestamptz not null, sensor int references sensors);
    select create_hypertable('readings', 'at');
    insert into readings select now() - n * interval '1 month', 1 from generate_series(1, 3) as n`,
  );
  await paws('backup', 'all.sql');
  await execa('docker', [...exec, 'pg_dump', '-Fc', 'plant'], {
    stdin: 'ignore',
    stdout: { file: join(folder, 'one.dump') },
    encoding: 'buffer',
  });

  for (const args of [['all.sql'], ['all.sql', '--in-place'], ['one.dump', '--database', 'plant']]) {
    await paws('restore', ...args, '--yes');
    const state = `insert into readings values (now(), 1);
      select count(*), count(distinct tableoid), current_setting('timescaledb.restoring') from readings`;
    expect(await sql('plant', state)).toBe('4|4|off');
    const schedulers = "select count(*) from pg_stat_activity where datname = 'plant' and backend_type ~ 'Scheduler'";
    await expect.poll(() => sql('postgres', schedulers), { timeout: 20_000 }).toBe('1');
  }
});
