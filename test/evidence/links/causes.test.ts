import { beforeEach, expect, test, vi } from 'vitest';
import { readClientSettings } from '../../../source/config/clients/variables.ts';
import { judgeApplication } from '../../../source/evidence/links/applications.ts';
import type { LinkStack, Server } from '../../../source/evidence/links/stack.ts';
import { checkSteps } from '../../../source/evidence/links/steps.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { listBalancedServers } from '../../../source/systems/haproxy/links.ts';
import { checkPostgresLink } from '../../../source/systems/postgres/inspection/link.ts';
import * as queries from '../../../source/systems/postgres/query-once.ts';

beforeEach(() => {
  const spy = vi.spyOn(queries, 'withMonitoringClient').mockResolvedValue({ can_login: true, isPasswordRight: null });
  return () => spy.mockRestore();
});

const container = (name: string, state = 'running') =>
  ({ container: { name, service: name, state }, networks: [], env: {}, origin: {} }) as unknown as ContainerDetails;
const configured = { pg: { port: 5432, role: null, servers: { db: 'db:5432', standby: 'standby:5432' } } };
const servers = ['db', 'standby', 'proxy'].map((name) => ({
  name,
  ports: [5432],
  details: container(name),
  access: { member: { name, aliases: [name] }, configured },
  ...(name === 'proxy'
    ? { system: 'haproxy', protocol: 'tcp', leader: null }
    : { system: 'postgres', protocol: 'postgres', leader: 'db' }),
})) as unknown as Server[];

async function listProblems(
  env: Record<string, string>,
  error: Partial<ErrorRow>,
  { standby = 'UP', state = 'running' } = {},
) {
  const routes = [
    {
      name: 'pg',
      servers: [
        { name: 'db', status: 'UP' },
        { name: 'standby', status: standby },
      ],
    },
  ];
  const stack = {
    servers,
    snapshot: { at: 0, haproxy: [{ name: 'proxy', reading: { value: { routes } } }] },
    inspections: new Map(
      Object.entries({ haproxy: { listBalancedServers }, postgres: { checkLink: checkPostgresLink } }),
    ),
    hasKnownProblem: () => false,
  } as unknown as LinkStack;
  const targets = readClientSettings(env).map((settings) => ({
    settings,
    routes: settings.servers.map(({ host }) => ({
      server: servers.find(({ name }) => name === host) ?? null,
      port: 5432,
    })),
  }));
  const row = { client: 'web', protocol: 'postgres', address: null, text: '', isOngoing: true, ...error } as ErrorRow;
  const application = { client: container('web', state), targets, connections: new Map() };
  const judged = await judgeApplication(application, [row], stack, (attempt) => checkSteps(attempt, stack));
  return judged.map(({ link }) => link).filter(({ problem }) => problem !== null);
}

test('rejected writes are blamed on a proxy only while it sends clients to a standby', async () => {
  const env = { DATABASE_URL: 'postgres://app@proxy/shop', REPLICA_URL: 'postgres://app@standby/shop' };
  const error = { kind: 'read-only', member: 'standby' } as const;
  expect(await listProblems(env, error)).toMatchObject([{ variable: 'DATABASE_URL', state: 'failing' }]);
  expect(await listProblems(env, error, { standby: 'DOWN' })).toMatchObject([{ variable: 'REPLICA_URL' }]);
  expect(await listProblems({ DATABASE_URL: env.DATABASE_URL }, { ...error, member: 'db' })).toEqual([]);
});

test.each([
  ['exited', true],
  ['running', false],
])(
  'whether a rejected client that is %s, with an unknown password, may only need a start: %s',
  async (state, needsStart) => {
    const [link] = await listProblems({ DATABASE_URL: 'postgres://app@db/shop' }, { kind: 'login' }, { state });
    expect(link?.problem?.fix.includes('start the client')).toBe(needsStart);
  },
);
