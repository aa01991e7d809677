/** The smallest ordinary project that gives every command some work: a PostgreSQL, and two services in profiles. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Docker from 'dockerode';
import pg from 'pg';
import { waitUntil } from '../../../source/base/wait.ts';
import { createProject, server } from '../../changes/compose/own-project.ts';
import { startFaultyEngine } from '../../helpers/faulty-engine.ts';
import { resolveImage } from '../images/stand-ins.ts';
import { type Facts, listJournalFiles, listSettingsFiles, readProjectState } from './state.ts';
import { runCommand } from './user.ts';

const docker = new Docker();
const password = 'example-password';

export type Shop = Awaited<ReturnType<typeof openShop>>;
type Variant = { readonly hasAnonymousVolume?: boolean; readonly adminRevision?: number };

function defineServices(image: string, { hasAnonymousVolume = false, adminRevision = 1 }: Variant): object {
  const db = {
    image,
    environment: { POSTGRES_PASSWORD: password, POSTGRES_DB: 'shop' },
    volumes: hasAnonymousVolume ? [] : ['data:/var/lib/postgresql/data'],
  };
  // It exits with an error on SIGUSR1.
  const command = ['sh', '-c', 'trap "exit 0" TERM; trap "exit 3" USR1; sleep 10000 & wait'];
  const admin = { ...server, command, profiles: ['admin'], labels: { revision: adminRevision } };
  return { services: { db, admin, tool: { ...server, profiles: ['tools'] } }, volumes: { data: {} } };
}

/** Starts the project through paws-top, so that it has saved settings. `shop.sql` is a dump whose item is `new`. */
export async function openShop() {
  const image = await resolveImage('postgres:17');
  const project = createProject({ 'compose.yaml': defineServices(image, {}) });
  const { name, folder } = project;
  const engine = await startFaultyEngine({ project: name });
  const stateHome = join(folder, '..', 'state');
  const env = { DOCKER_HOST: engine.address, XDG_STATE_HOME: stateHome, PAWS_PROJECT: undefined };
  const shell = { cwd: folder, env };

  const define = (variant: Variant): void => project.write('compose.yaml', defineServices(image, variant));
  const storeItem = (item: string) =>
    query(name, `create table if not exists items (name text); truncate items; insert into items values ('${item}')`);

  async function remove(): Promise<void> {
    await engine.close();
    await removeUnusableContainers(name, true);
    await project.remove();
  }

  try {
    await project.compose('--profile admin up --detach');
    await storeItem('new');
    project.write('shop.sql', `${await project.exec('db', 'pg_dump', '--username=postgres', 'shop')}\n`);
    const started = await runCommand('up . --yes', shell);
    if (started.code !== 0) throw new Error(`${name} did not start: ${started.output}`);
  } catch (error) {
    await remove();
    throw error;
  }
  const settings = new Map(listSettingsFiles(stateHome).map((path) => [path, readFileSync(path)]));
  let hadAnonymousVolume = false;

  return {
    name,
    engine,
    shell,
    stateHome,
    project,
    define,
    /** Leaves `db` with the item `old` and `admin` running, with the settings of the first start. */
    async reset({ hasAnonymousVolume = false }: Variant = {}): Promise<void> {
      for (const path of listJournalFiles(stateHome)) rmSync(path);
      for (const [path, content] of settings) writeFileSync(path, content);
      await removeUnusableContainers(name, hasAnonymousVolume !== hadAnonymousVolume);
      hadAnonymousVolume = hasAnonymousVolume;
      define({ hasAnonymousVolume });
      await project.compose('--profile admin up --detach');
      await storeItem('old');
    },
    readState: async () => readProjectState({ name, folder, stateHome }, await readData(name)),
    remove,
  };
}

/** Keeps the two containers of the first start if they run as they should, which saves most of a reset's time. */
async function removeUnusableContainers(project: string, removesAll: boolean): Promise<void> {
  const list = (label: string) => docker.listContainers({ all: true, filters: { label: [`${label}=${project}`] } });
  const containers = [...(await list('paws-top.helper')), ...(await list('com.docker.compose.project'))];
  for (const { Id, Names, State, NetworkSettings } of containers) {
    const isExpected = [`/${project}-db-1`, `/${project}-admin-1`].includes(Names[0] ?? '');
    const isWorking = State === 'running' && Object.keys(NetworkSettings.Networks).length > 0;
    if (removesAll || !isExpected || !isWorking) await docker.getContainer(Id).remove({ force: true, v: true });
  }
}

/** Returns the address of `db`, or null unless it runs on a network. */
async function findDatabaseHost(project: string): Promise<string | null> {
  const [db] = await docker.listContainers({ filters: { name: [`^/${project}-db-1$`], status: ['running'] } });
  return Object.values(db?.NetworkSettings.Networks ?? {})[0]?.IPAddress ?? null;
}

/** Connects over the project's network, so that a remaining network fault shows. Waits for a server that is starting. */
async function query(project: string, sql: string): Promise<Facts> {
  const host = (await findDatabaseHost(project)) ?? undefined;
  if (host === undefined) throw new Error(`${project} has no running database`);

  let row: Facts = {};
  let failure: unknown;
  const succeeds = async (): Promise<boolean> => {
    const client = new pg.Client({
      host,
      user: 'postgres',
      password,
      database: 'shop',
      connectionTimeoutMillis: 5_000,
    });
    try {
      await client.connect();
      const result = await client.query(sql);
      row = result.rows?.[0] ?? {};
      return true;
    } catch (error) {
      failure = error;
      return false;
    } finally {
      await client.end();
    }
  };
  if (!(await waitUntil(succeeds, { intervalMs: 200, timeoutMs: 90_000 }))) throw failure;
  return row;
}

const dataQuery = `select
  (select string_agg(name, ', ') from items) as item,
  (select string_agg(datname, ', ' order by datname) from pg_database) as databases,
  (select string_agg(rolname, ', ' order by rolname) from pg_roles where rolname !~ '^pg_') as roles,
  (select string_agg(relname, ', ' order by relname) from pg_stat_user_tables) as tables`;

async function readData(project: string): Promise<Facts> {
  if ((await findDatabaseHost(project)) === null) return {};
  return query(project, dataQuery).catch((error: unknown) => ({ item: `unreadable (${String(error)})` }));
}
