/** Settings come from environment variables; the defaults suit running outside a container. */

export interface Address {
  host: string;
  port: number;
}

/** Parses a list such as `a:1,b:2`; an empty string gives an empty list. */
function parseAddresses(text: string, defaultPort: number): Address[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => {
      const [host = '', port] = part.split(':');
      return { host, port: port === undefined ? defaultPort : Number(port) };
    });
}

export function formatAddress({ host, port }: Address): string {
  return `${host}:${port}`;
}

function parseNumber(text: string | undefined, fallback: number): number {
  const value = Number(text);
  return text === undefined || text === '' || !Number.isFinite(value) || value < 0 ? fallback : value;
}

const env = process.env;

export const settings = {
  port: parseNumber(env.PORT, 8080),
  trafficRate: parseNumber(env.TRAFFIC_RATE, 2),
  postgres: {
    hosts: parseAddresses(env.POSTGRES_HOSTS ?? 'localhost', 5432),
    database: env.POSTGRES_DB ?? 'paws',
    user: env.POSTGRES_USER ?? 'paws',
    password: env.POSTGRES_PASSWORD ?? '',
  },
  redis: {
    plain: parseAddresses(env.REDIS_HOST ?? 'localhost', 6379),
    sentinels: parseAddresses(env.SENTINEL_HOSTS ?? '', 26379),
    masterName: env.MASTER_NAME ?? 'paws',
    password: env.REDIS_PASSWORD ?? '',
  },
};
