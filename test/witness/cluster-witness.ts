/** The witness of the included stack's profile `proxy`. It stays connected to every server, and uses no code of paws-top. */
import { Redis } from 'ioredis';
import pg from 'pg';
import { execInService } from '../helpers/drill.ts';
import { containerOf, docker, logInToEtcd, project, subnetPrefix } from '../helpers/stack.ts';
import { type Facts, label, listDifferences, logPatterns, queries, readColumn } from './witness.ts';

const listMembers = (system: string): readonly string[] => [1, 2, 3].map((index) => `${system}${index}`);
const etcdMembers = listMembers('etcd');
const patroniMembers = listMembers('patroni');
const redisServers = [...listMembers('redis'), ...listMembers('sentinel')];
const services = [...etcdMembers, ...patroniMembers, ...redisServers, 'haproxy', 'pgbouncer', 'backend'];

const host = '127.0.0.1';
const backendAddress = `${subnetPrefix}.4.1`;

function findPort(name: string): number {
  const port = process.env[`PAWS_${name.toUpperCase()}_PORT`];
  if (port === undefined) throw new Error(`the test stack has no port for ${name}`);
  return Number(port);
}

/** Leaves out the entrypoint's session, PostgreSQL's own processes and the health checks, unless they are zombies. */
const processScript = `read -r _ _ _ _ _ own _ </proc/$$/stat
for p in /proc/[0-9]*; do
  read -r pid name state _ _ session _ <$p/stat || continue
  case "$state $session $name" in
    Z*) echo "$pid $name zombie";;
    ?" 1 "* | ?" $own "* | *"(postgres)" | *health*) ;;
    *) echo "$pid $name";;
  esac
done 2>/dev/null; true`;

export type EtcdStatus = { readonly leader: string; readonly header: { readonly member_id: string } };

export class ClusterWitness {
  readonly #variables = new Map<string, string>();
  readonly #postgres = new Map<string, pg.Client>();
  readonly #redis = new Map<string, Redis>();
  #before: Facts = [];
  #since = 0;
  #etcdLogin: Record<string, string> = {};

  async readPasswords(): Promise<void> {
    this.#etcdLogin = await logInToEtcd(`http://${host}:${findPort('etcd1')}`);
    for (const service of ['patroni1', 'redis1']) {
      const { Config } = await (await containerOf(service)).inspect();
      for (const [name = '', value = ''] of Config.Env.map((entry) => entry.split(/=(.*)/)))
        this.#variables.set(name, value);
    }
  }

  /** Reconnects if it must, which changes the aspect `client`. */
  async #connect(service: string, database = 'postgres'): Promise<pg.Client> {
    const key = `${service}/${database}`;
    const known = this.#postgres.get(key);
    if (known !== undefined) return known;

    const port = findPort(service.replace('patroni', 'postgres'));
    const password = this.#variables.get('PATRONI_SUPERUSER_PASSWORD');
    const login = { host, port, user: 'postgres', password, database, application_name: 'witness' };
    const client = new pg.Client({ ...login, connectionTimeoutMillis: 5_000 });
    await client.on('error', () => {}).connect();
    client.once('end', () => this.#postgres.delete(key));
    this.#postgres.set(key, client);
    return client;
  }

  async query(service: string, text: string, database = 'postgres'): Promise<string[]> {
    return readColumn(await this.#connect(service, database), text);
  }

  /** Calls Patroni, HAProxy, which has the same login, or etcd. */
  async request(service: string, method: string, path: string, body?: object): Promise<string> {
    const login = btoa(`patroni:${this.#variables.get('PATRONI_RESTAPI_PASSWORD')}`);
    const headers = etcdMembers.includes(service) ? this.#etcdLogin : { authorization: `Basic ${login}` };
    const response = await fetch(`http://${host}:${findPort(service)}${path}`, {
      method,
      headers,
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(10_000),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${service} answered ${path} with ${response.status}: ${text}`);
    return text;
  }

  async callEtcd<Answer>(path: string, body: object = {}): Promise<Answer> {
    return JSON.parse(await this.request('etcd1', 'POST', `/v3/${path}`, body));
  }

  async begin(): Promise<void> {
    this.#before = await this.#observe();
    this.#since = Date.now() / 1_000;
  }

  /** Lists the facts that have appeared (+) or gone (-) since `begin`. */
  async listChanges(): Promise<Facts> {
    return listDifferences(this.#before, await this.#observe());
  }

  /** Lists what no action may leave: foreign sessions and processes, zombies, and crashes since `begin`. */
  async listLeftovers(): Promise<Facts> {
    const reads = services.map(async (service) => {
      const processes = await execInService(service, processScript);
      const log = await (await containerOf(service)).logs({ stdout: true, stderr: true, since: this.#since });
      const lines = String(log).split('\n');
      const crashes = lines.filter((line) => logPatterns.crashes.test(line));
      return label(service, [...processes.split('\n').filter(Boolean), ...crashes]);
    });
    return (await Promise.all([...reads, this.#listForeignSessions()])).flat();
  }

  async close(): Promise<void> {
    for (const client of this.#redis.values()) client.disconnect();
    await Promise.all([...this.#postgres.values()].map((client) => client.end()));
  }

  async #callRedis(service: string, command: string, ...args: string[]): Promise<string> {
    let client = this.#redis.get(service);
    if (client?.status !== 'ready') {
      const login = { host, port: findPort(service), password: this.#variables.get('REDIS_PASSWORD') ?? '' };
      client = new Redis({ ...login, connectionName: 'witness', lazyConnect: true, retryStrategy: () => null });
      this.#redis.set(service, client);
      await client.on('error', () => {}).connect();
    }
    return String(await client.call(command, ...args));
  }

  async #showPooler(what: string): Promise<readonly Record<string, unknown>[]> {
    const admin = await this.#connect('pgbouncer', 'pgbouncer');
    return (await admin.query(`show ${what}`)).rows;
  }

  async #listForeignSessions(): Promise<Facts> {
    const clients = await this.#showPooler('clients');
    const names = clients.map((client) => `pgbouncer: session ${client.application_name}`);
    const facts = names.filter((name) => !name.endsWith(' witness'));

    const pooledPids = (await this.#showPooler('servers')).map((server) => server.remote_pid);
    const sql = `${queries.sessions} and application_name !~* '^(patroni|witness)'
      and client_addr is distinct from '${backendAddress}' and pid <> all ('{${pooledPids}}')`;
    for (const member of patroniMembers) facts.push(...label(member, await this.query(member, sql)));

    const known = ['name=witness', ` addr=${subnetPrefix}.3.`, ` addr=${backendAddress}:`];
    for (const server of redisServers) {
      const lines = (await this.#callRedis(server, 'client', 'list')).trim().split('\n');
      const foreign = lines.filter((line) => !known.some((part) => line.includes(part)));
      facts.push(...label(server, foreign));
    }
    return facts;
  }

  async #observe(): Promise<Facts> {
    const facts = await Promise.all([
      ...patroniMembers.map((member) => this.#observePatroni(member)),
      ...redisServers.map((server) => this.#observeRedis(server)),
      this.#observeEtcd(),
      this.#observeProxies(),
      observeContainers(),
    ]);
    return facts.flat();
  }

  async #observePatroni(member: string): Promise<Facts> {
    const { postgresql, ...settings } = JSON.parse(await this.request(member, 'GET', '/config'));
    const entries = Object.entries({ ...settings, ...postgresql.parameters });
    const facts = entries.map(([name, value]) => `settings: patroni ${name} ${value}`);
    facts.push(`roles: ${member} ${await this.query(member, 'select pg_is_in_recovery()')}`);
    for (const database of ['postgres', 'paws']) {
      facts.push(`client: ${member} ${database} ${await this.query(member, 'select pg_backend_pid()', database)}`);
      const objects = await this.query(member, queries.objects, database);
      facts.push(...objects.map((object) => `objects: ${object} in ${member}/${database}`));
    }
    return facts;
  }

  async #observeRedis(server: string): Promise<Facts> {
    const client = `client: ${server} ${await this.#callRedis(server, 'client', 'id')}`;
    if (server.startsWith('sentinel')) {
      const master = await this.#callRedis(server, 'sentinel', 'master', 'paws');
      const fields = master.match(/\b(ip|quorum|num-[a-z-]+|down-after-milliseconds|failover-timeout),[^,]+/g);
      return [client, `settings: ${server} ${fields}`];
    }
    const keys = (await this.#callRedis(server, 'keys', '*')).split(',');
    // The sample application caches students all the time.
    return [client, `keys: ${server} ${keys.filter((key) => !key.includes('student')).sort()}`];
  }

  async #observeEtcd(): Promise<Facts> {
    const everyKey = { key: btoa('\0'), range_end: btoa('\0'), keys_only: true };
    const { kvs } = await this.callEtcd<{ kvs: { key: string }[] }>('kv/range', everyKey);
    const { members } = await this.callEtcd<{ members: { name: string; ID: string }[] }>('cluster/member/list');
    const { alarms = [] } = await this.callEtcd<{ alarms?: { alarm: string }[] }>('maintenance/alarm');
    const { leader } = await this.callEtcd<EtcdStatus>('maintenance/status');
    return [
      ...kvs.map(({ key }) => `keys: etcd ${atob(key)}`),
      ...members.map(({ name, ID }) => `members: ${name} ${ID}`),
      ...alarms.map(({ alarm }) => `alarms: ${alarm}`),
      `roles: etcd ${leader}`,
    ];
  }

  async #observeProxies(): Promise<Facts> {
    const statistics = await this.request('haproxy_stats', 'GET', '/;csv');
    const disabled = [...statistics.matchAll(/^(\w+),(\w+),.*,(DRAIN|MAINT),/gm)];
    const states = await this.#showPooler('state');
    return [
      ...disabled.map(([, backend, server, state]) => `settings: haproxy ${backend}/${server} ${state}`),
      ...states.map(({ key, value }) => `settings: pgbouncer ${key} ${value}`),
    ];
  }
}

async function observeContainers(): Promise<Facts> {
  const containers = await docker.listContainers({ all: true });
  const own = containers.filter(({ Labels }) => Object.values(Labels).includes(project));
  const reads = own.map(async ({ Id }) => {
    const { Name, State } = await docker.getContainer(Id).inspect();
    const name = Name.replace(`/${project}-`, '');
    return [`containers: ${name} ${Id.slice(0, 12)} ${State.Status}`, `starts: ${name} ${State.StartedAt}`];
  });
  return (await Promise.all(reads)).flat();
}
