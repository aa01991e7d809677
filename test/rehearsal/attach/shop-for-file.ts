import { execa } from 'execa';
import { afterEach, beforeAll, expect, vi } from 'vitest';
import { openJournal } from '../../../source/journal/journal.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { freePort } from '../../helpers/programs.ts';
import { plainEnvironment } from '../../helpers/pty.ts';
import { resolveImage } from '../../platform/images/stand-ins.ts';
import { createShopFiles, developmentFiles } from './shop-files.ts';
import { patience } from './start-trace.ts';

/** Starts the shop for the tests of a file, and checks after each that no helper and no journal entry is left. */
export async function shopForFile(project: string, layout: 'full' | 'development' = 'full') {
  const ports = { web: await freePort(), fragile: await freePort() };
  const files = await createShopFiles(await resolveImage('postgres:17'), Object.values(ports));
  const stack = foreignStackForFile(project, layout === 'full' ? files : { ...files, ...developmentFiles });
  const docker = async (...args: string[]) => (await execa('docker', args)).stdout;
  const nameOf = (service: string): string => `${project}-${service}-1`;
  const urlOf = (service: keyof typeof ports, path: string): string => `http://127.0.0.1:${ports[service]}/${path}`;
  const psql = (sql: string, settings = '') => docker('exec', nameOf('tools'), 'psql', settings, '-Atc', sql);
  const queryServer = (sql: string) =>
    docker('exec', nameOf('db'), 'psql', 'postgres://postgres:plum-4711@db/postgres', '-Atc', sql);
  const listHelpers = () => docker('ps', '-aq', '--filter', `label=paws-top.helper=${project}`);

  async function request(service: keyof typeof ports, path: string): Promise<string> {
    const response = await fetch(urlOf(service, path), { signal: AbortSignal.timeout(5_000) });
    const body = await response.text();
    if (!response.ok) throw new Error(body);
    return body;
  }

  beforeAll(async () => {
    await vi.waitFor(() => queryServer('create table orders (id text)'), { ...patience, interval: 500 });
    await vi.waitFor(() => request('web', 'order/0'), patience);
    if (layout === 'full') await vi.waitFor(() => request('fragile', 'order/0'), patience);
  });
  afterEach(async () => {
    const journal = openJournal({ env: plainEnvironment(), project });
    await expect.poll(async () => (await journal.list()).entries, { timeout: 30_000 }).toEqual([]);
    expect(await listHelpers()).toBe('');
  });

  return {
    ...stack,
    docker,
    nameOf,
    urlOf,
    psql,
    queryServer,
    request,
    listHelpers,
    expectToWork: (service: keyof typeof ports) => vi.waitFor(() => request(service, 'order/0'), { timeout: 5_000 }),
    async hasRules(service: string): Promise<boolean> {
      const helper = ['--rm', '--cap-add', 'NET_ADMIN', '--network', `container:${nameOf(service)}`, 'paws-top/relay'];
      const rules = await docker('run', ...helper, 'sh', '-c', 'iptables-nft-save; iptables-legacy-save');
      return rules.includes('PAWS-TOP');
    },
  };
}
