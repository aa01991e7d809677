/** A stack whose links work, and one client for each way to break them. */
import { brokenSteps, clientDefaults, postgresService, type Setup, toUrl, working } from './stack.ts';

const client = (image: string, command: string, environment: object) => ({
  ...clientDefaults,
  image,
  labels: { 'paws-top.system': 'backend' },
  entrypoint: ['sh', '-c', `while :; do ${command}; sleep 2; done`],
  environment,
});
const psql = (setup: Setup, more = {}) => ({
  ...client('paws-top/patroni', `psql "$$DATABASE_URL" -c '\\! sleep 999'`, { DATABASE_URL: toUrl(setup), ...more }),
  networks: [setup.network],
});
const redisCli = (REDIS_URL: string) =>
  client('paws-top/redis', 'redis-cli --no-auth-warning -u "$$REDIS_URL" incr a', { REDIS_URL });
const redis = (options = '') => ({
  image: 'paws-top/redis',
  entrypoint: `redis-server --dir /tmp --requirepass hidden1 ${options}`,
});

export const healthy = {
  db: postgresService('0.0.0.0'),
  cache: redis(),
  web: psql(working, {
    TEST_URL: toUrl({ ...working, database: 'test' }),
    REDIS_HOST: '127.0.0.1',
    REPORTS_URL: 'postgres://reports.invalid/all',
  }),
};
export const broken = {
  ...Object.fromEntries(Object.entries(brokenSteps).map(([step, change]) => [step, psql({ ...working, ...change })])),
  loopback: postgresService('localhost'),
  reused: postgresService('0.0.0.0', 'hidden4'),
  replica: redis('--replicaof cache 6379 --masterauth hidden1'),
  volume: psql({ ...working, host: 'reused', user: 'postgres', password: 'hidden4' }),
  url: psql({ ...working, password: 'hidden@2' }),
  swapped: psql({ ...working, host: 'cache' }),
  colon: client('paws-top/redis', "redis-cli -h cache auth hidden1 ''", { REDIS_URL: 'redis://hidden1@cache' }),
  once: client('paws-top/redis', 'redis-cli -u "$$REDIS_URL" ping; sleep 999', { REDIS_URL: 'redis://localhost' }),
  anonymous: redisCli('redis://cache'),
  writes: redisCli('redis://default:hidden1@replica'),
};
