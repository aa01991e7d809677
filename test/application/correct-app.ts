/** Drills a correct application and a workload on one PostgreSQL container, from a drill file. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { DrillReport } from '../../source/model/drills/report.ts';
import { reserveAddresses } from '../helpers/addresses.ts';
import { runCli } from '../helpers/cli.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { shopToken, startShop } from './shop.ts';

const startPostgres = `[ -d "$$PGDATA" ] || { initdb -N -A trust && echo "host all all all trust" >> "$$PGDATA/pg_hba.conf"; }
  exec postgres -c 'listen_addresses=*' -c fsync=off`;

export async function defineCorrectAppDrills(project: string) {
  /** A fixed port, because one assigned by the engine would change on each container start. */
  const { firstPort: port } = await reserveAddresses();
  const db = {
    image: 'paws-top/patroni',
    environment: { PGDATA: '/var/lib/postgresql/shop' },
    command: ['sh', '-c', startPostgres],
    ports: [`127.0.0.1:${port}:5432`],
  };
  const stack = foreignStackForFile(project, { 'compose.yaml': JSON.stringify({ services: { db } }) });

  async function drill(...args: readonly string[]) {
    const file = join(await stack.folder(), 'crash.yaml');
    const { code, stdout, stderr } = await runCli(
      ['drill', '--file', file, '--project', project, '--yes', '--json', ...args],
      {
        timeoutMs: 900_000,
      },
    );
    expect(stdout, stderr).toMatch(/^\{/);
    const output = JSON.parse(stdout);
    return { code, runs: (output.runs ?? [output]) as readonly DrillReport[] };
  }

  return async (repeat: number): Promise<readonly DrillReport[]> => {
    await stack.waitForReport(({ verdict, postgres }) => verdict.level === 'ok' && Boolean(postgres?.leader));
    const shop = await startShop(`postgres://postgres@127.0.0.1:${port}/postgres`, 'orders');
    const headers = `headers: { Authorization: Bearer ${shopToken} }`;
    const file = `app:
  write: { url: '${shop.origin}/orders', body: { id: '{id}' }, ${headers} }
  read: { url: '${shop.origin}/orders/{id}', ${headers} }
steps:
  - { break: kill, target: postgres.primary, hold: 2s, beyond-tolerance: true }
`;
    writeFileSync(join(await stack.folder(), 'crash.yaml'), file);
    const load = `require('net').connect(${port}, '127.0.0.1').on('error', () => {}); setInterval(() => {}, 1000)`;
    const workload = ['--workload', `${process.execPath} -e "${load}"`, '--stop-workload', '0s'];

    const { code, runs } = await drill('--repeat', String(repeat), ...workload);
    const passed = {
      verdict: 'passed',
      workload: { connected: true, ending: 'stopped' },
      apps: [{ writes: { readBack: { lost: 0, duplicated: 0, staleReads: 0, unread: 0 } } }],
    };
    expect({ code, runs }, runs.at(-1)?.why).toMatchObject({ code: 0, runs: Array(repeat).fill(passed) });
    const ids = [...(await shop.countRows()).keys()];
    for (const { apps = [] } of runs) {
      const { idPrefix = '', acked = 0, indeterminate = 0, readBack = null } = apps[0]?.writes ?? {};
      const stored = ids.filter((id) => id.startsWith(idPrefix)).length;
      // The shop may still be retrying a write that timed out when it is read back.
      expect(stored).toBeGreaterThanOrEqual(acked + Number(readBack?.recovered));
      expect(stored).toBeLessThanOrEqual(acked + indeterminate);
    }
    return runs;
  };
}
