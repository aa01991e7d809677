import { createHash } from 'node:crypto';
import { beforeEach, expect, test, vi } from 'vitest';
import { readClientSettings } from '../../../source/config/clients/variables.ts';
import { type ClientContext, findFix } from '../../../source/evidence/advise/client-fixes.ts';
import { judgeApplication } from '../../../source/evidence/links/applications.ts';
import type { LinkStack, Server } from '../../../source/evidence/links/stack.ts';
import { checkSteps } from '../../../source/evidence/links/steps.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { checkRedisLink } from '../../../source/systems/redis/inspection/link.ts';
import * as readers from '../../../source/systems/redis/probes/reader.ts';

beforeEach(() => {
  const hash = `#${createHash('sha256').update('right').digest('hex')}`;
  const spy = vi.spyOn(readers, 'withRedisReader').mockImplementation(async ({ member }) => ({
    users: new Map([['default', ['on', member.name === 'cache' ? 'nopass' : hash]]]),
  }));
  return () => spy.mockRestore();
});

const container = (name: string) =>
  ({
    container: { name, service: name, state: 'running' },
    networks: [],
    env: {},
    origin: {},
  }) as unknown as ContainerDetails;
const servers = ['cache', 'queue', 'locked'].map((name) => ({
  name,
  system: 'redis',
  protocol: 'redis',
  ports: [6379],
  details: container(name),
  access: { member: { name, aliases: [name] }, credentials: {} },
})) as unknown as Server[];
const stack = {
  servers,
  snapshot: { at: 0 },
  inspections: new Map([['redis', { checkLink: checkRedisLink }]]),
  hasKnownProblem: () => false,
} as unknown as LinkStack;
const toError = (kind: ErrorRow['kind'], text: string) =>
  ({ client: 'worker', protocol: 'redis', member: null, address: null, isOngoing: true, kind, text }) as ErrorRow;

const wrong = 'AUTH failed: WRONGPASS invalid username-password pair or user is disabled.';
const missing = 'NOAUTH Authentication required.';
const needless = 'ERR AUTH <password> called without any password configured for the default user.';

test.each([
  ['cache', ':wrong@queue', [wrong, missing], ['queue']],
  ['cache', 'queue', [missing], ['queue']],
  ['default:spare@cache', ':wrong@queue', [wrong], ['queue']],
  ['locked', ':wrong@queue', [wrong], ['queue']],
  [':wrong@locked', ':wrong@queue', [wrong], ['locked', 'queue']],
  ['locked', 'queue', [missing], ['locked', 'queue']],
  [':spare@cache', ':right@queue', [needless], ['cache']],
  ['cache', ':right@queue', [needless], ['cache']],
])('a client of %s and %s that logs %j fails on %j', async (first, second, texts, expected) => {
  const targets = readClientSettings({ CACHE_URL: `redis://${first}`, QUEUE_URL: `redis://${second}` }).map(
    (settings) => ({
      settings,
      routes: settings.servers.map(({ host }) => ({
        server: servers.find(({ name }) => name === host) ?? null,
        port: 6379,
      })),
    }),
  );
  const application = { client: container('worker'), targets, connections: new Map() };
  const errors = texts.map((text) => toError('login', text));
  const judged = await judgeApplication(application, errors, stack, (attempt) => checkSteps(attempt, stack));
  const blamed = judged.map(({ link }) => link).filter(({ state, problem }) => state === 'failing' || problem !== null);
  expect(blamed).toMatchObject(expected.map((member) => ({ member, state: 'failing', problem: { step: 'login' } })));
});

test.each([
  ['memory', 'OOM', ['cache', 'queue'], /\(cache or queue\);/],
  ['memory', 'OOM', [], /on the affected server;/],
  ['disk', 'MISCONF', ['cache', 'queue'], /paws-top logs$/],
  ['disk', 'MISCONF', ['queue'], /paws-top logs queue$/],
] as const)('the fix for the %s error %s from one of %j has no placeholder', (kind, text, members, expected) => {
  const links = members.map((member) => ({ client: 'worker', system: 'redis', member, login: null }));
  expect(
    findFix(toError(kind, text), { evidence: { links }, snapshot: { containers: [] } } as unknown as ClientContext),
  ).toMatch(expected);
});
