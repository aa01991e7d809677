/** Each library of the clients' table works through the relay, and meets its faults as the table says. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, test } from 'vitest';
import type { ByPlace } from '../../source/model/drills/client-libraries.ts';
import { clientPrograms } from '../bench/clients/programs.ts';
import { installRuntimes } from '../bench/clients/runtimes.ts';
import { isApplicable, type Library, libraries } from '../bench/clients/table.ts';
import { databaseLogin as login } from '../drills/imitation/single-servers.ts';
import { certificatesFor } from '../helpers/certificates.ts';
import { installCertificates } from '../helpers/postgres-server.ts';
import { freePort } from '../helpers/programs.ts';
import { rehearse, type ShopServers, startShopServers } from './shops.ts';

const faults = ['demotion', 'blackhole'] as const;
const manual = readFileSync(new URL('../../source/manual/drills.md', import.meta.url), 'utf8');
const outcomes: Readonly<Record<string, string>> = {
  recovers: 'recovered',
  'not drilled': 'failing', // a demotion of Redis, for a library that needs a change
  '**hangs**': 'hanging',
  '**keeps failing**': 'failing',
};

let servers: ShopServers;
let runtimes: Awaited<ReturnType<typeof installRuntimes>>;
beforeAll(async () => {
  runtimes = await installRuntimes();
  servers = await startShopServers();
  const { postgres } = servers;
  await postgres.query(
    `alter role shop password '${login.password}'; create table orders (); grant all on orders to shop`,
  );
  installCertificates(postgres, await certificatesFor('localhost'));
  await postgres.query('alter system set ssl = on');
  await postgres.control('restart');
});
afterAll(() => servers?.stop());

async function findOutcome(
  { name, system }: Library,
  fault: string,
  change: ByPlace,
  timeout: string,
): Promise<string> {
  const program = clientPrograms[name];
  if (program === undefined) throw new Error(`${name} has no program`);
  const port = String(await freePort());
  const relayPort = String(await freePort());
  const command = runtimes[program.runtime].prepare(`app${port}`, program.source(change));
  const postgresUrl = `postgres://shop:${login.password}@127.0.0.1:${servers.postgres.port}/postgres?sslmode=require`;
  const address = system === 'postgres' ? postgresUrl : servers.urls.redis;

  const env = {
    PORT: port,
    DATABASE_HOST: '127.0.0.1',
    DATABASE_PORT: relayPort,
    ...(fault === 'demotion' && { SERIAL: '1' }),
  };
  const flags = ['--app', `http://127.0.0.1:${port}/`, '--listen', relayPort, '--only', fault, '--timeout', timeout];
  const { trials, report } = await rehearse(['rehearse', address, ...flags, '--', ...command], env);
  return trials[0]?.outcome ?? report.why;
}

describe.concurrent.each(faults)('%s', (fault) => {
  test.for(libraries.filter((library) => isApplicable(library, fault) || fault in library.changes))(
    '$name',
    async (library, { expect }) => {
      const row = manual.split('\n').find((line) => line.startsWith(`| ${library.name} |`));
      const cell = row?.split('|')[5 + faults.indexOf(fault)]?.trim() ?? '';
      expect.soft(await findOutcome(library, fault, {}, '6s')).toBe(outcomes[cell]);

      const change = library.changes[fault];
      if (change === undefined) return;
      // The relay's kernel acknowledges every packet.
      const expected = change.options?.includes('tcp_user_timeout') ? 'hanging' : 'recovered';
      expect(await findOutcome(library, fault, change, '15s')).toBe(expected);
    },
  );
});
