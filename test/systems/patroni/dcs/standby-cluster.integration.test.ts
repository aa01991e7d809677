import { expect, test } from 'vitest';
import type { DrillReport } from '../../../../source/model/drills/report.ts';
import { runCli } from '../../../helpers/cli.ts';
import { etcdService, foreignStackForFile } from '../../../helpers/foreign-stack.ts';

const project = 'standby-cluster';
const member = (name: string) => `
  ${name}:
    image: paws-top/patroni
    volumes: ["./patroni.yml:/patroni.yml:ro"]
    environment:
      PATRONI_NAME: ${name}
      PATRONI_RESTAPI_CONNECT_ADDRESS: ${name}:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: ${name}:5432
    command: [patroni, /patroni.yml]
    depends_on: { source: { condition: service_healthy } }`;

const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:${etcdService}${member('db1')}${member('db2')}
  source:
    image: paws-top/patroni
    labels: { paws-top.system: none }
    environment: { PGDATA: /tmp/postgres }
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 1s, retries: 100 }
    command:
      - sh
      - -c
      - |
        initdb --no-sync -A trust && printf 'host all all all trust\\nhost replication all all trust\\n' >> $$PGDATA/pg_hba.conf
        exec postgres -c listen_addresses='*' -c fsync=off
`,
  'patroni.yml': `
scope: spare
restapi: { listen: "0.0.0.0:8008" }
etcd3: { hosts: "etcd:2379" }
bootstrap: { dcs: { loop_wait: 1, synchronous_mode: true, standby_cluster: { host: source, port: 5432 } } }
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /tmp/postgres
  basebackup: [ no-sync, { checkpoint: fast } ]
  parameters: { fsync: off }
  authentication: { superuser: { username: postgres, password: hidden1 }, replication: { username: postgres, password: hidden1 } }
`,
});

test('a standby cluster tolerates a failure, refuses drills, and is degraded once its source rejects it', async () => {
  const { patroni } = await stack.waitForReport(
    ({ verdict, patroni }) => verdict.level === 'ok' && patroni?.canLose === 1,
  );
  expect(patroni).toMatchObject({ writable: false, syncMode: 'off' });

  const { stdout, stderr } = await runCli(['drill', 'patroni-leader-kill', '--yes', '--json', '--project', project]);
  expect(JSON.parse(stdout) as DrillReport, stderr).toMatchObject({
    verdict: 'not-run',
    codes: ['precondition.failover-blocked'],
  });

  const reject = `sed -i '/^host replication all all/d' $PGDATA/pg_hba.conf; pg_ctl reload
    psql -c 'select pg_terminate_backend(pid) from pg_stat_replication'`;
  await stack.compose('exec', '-T', 'source', 'sh', '-c', reject);
  const { verdict } = await stack.waitForReport(({ verdict }) =>
    verdict.reasons.some(({ code }) => code === 'patroni.source-not-streaming'),
  );
  expect(verdict.reasons).toContainEqual(
    expect.objectContaining({ code: 'patroni.source-not-streaming', level: 'degraded', member: patroni?.leader }),
  );
});
