import { quoteForRedis, shell } from '../../../base/quoting.ts';
import { explainRole, type FixContext, type KnownClientError } from './known-error.ts';

/** Advises a library's Sentinel client, as only that asks Sentinels for the master (redis.io, "Sentinel client spec"). */
export function adviseSentinelClient(client: string, masterNames: readonly string[]): string {
  const name = masterNames.length === 0 ? '' : `, with the master name ${masterNames.join(' or ')}`;
  return `Use the library's Sentinel client in ${client}${name}.`;
}

function adviseCommand({ name, member, client, sentinel }: FixContext): string {
  const command = name.toUpperCase();
  if (sentinel !== undefined) {
    const subject = sentinel.variable === null ? member : `${member} (in ${sentinel.variable})`;
    return `${subject} is a Sentinel, which stores no data. ${adviseSentinelClient(client, sentinel.masterNames)}`;
  }
  if (command === 'SENTINEL') return `Give ${client} the address of a Sentinel, or turn off its Sentinel mode.`;
  if (command.includes('.')) return `Run ${member} from an image with the module that provides ${command}.`;
  return `Check whether rename-command disables ${command} on ${member}, and whether its version has that command.`;
}

const allow = (context: FixContext, rule: string): string =>
  `ACL SETUSER ${quoteForRedis(context.role ?? 'ROLE')} ${rule}`;

/**
 * The error replies of Redis 7, such as `NOAUTH Authentication required.` Some libraries drop the leading code, and
 * INFO errorstats has only the code, so the patterns accept the code or the text. The first match wins.
 */
export const redisErrors: readonly KnownClientError[] = [
  { kind: 'login', pattern: /\b(?:NOAUTH|WRONGPASS)\b|invalid username-password pair|ERR invalid password/ },
  { kind: 'login', pattern: /(?<=redis\.exceptions\.)AuthenticationError/ },
  { kind: 'login', pattern: /Authentication required\.+$/, isAmbiguous: true },
  { kind: 'login', pattern: /(?:AUTH <password> called without any password|Client sent AUTH, but no password)/ },
  {
    // Named after PostgreSQL's pg_hba.conf, this kind means that the server rejects clients from that address.
    kind: 'hba',
    pattern: /is running in protected mode/,
    fix: ({ member, client }) => `Start ${member} with --requirepass PASSWORD and give that to ${client}.`,
  },
  // Node.js prints `connect ETIMEDOUT 10.0.0.2:6379`, which network.ts matches. A bare `connect ETIMEDOUT`, without an
  // address, comes from the connectTimeout option of ioredis (built/Redis.js).
  { kind: 'network', pattern: /connect ETIMEDOUT$|(?<=ioredis.{0,50})write EPIPE/ },
  { kind: 'database', pattern: /DB index is out of range|SELECT is not allowed in cluster mode/ },
  {
    kind: 'privilege',
    pattern: /has no permissions to run the '([\w|.-]+)' command/,
    fix: (context) =>
      explainRole(
        `On ${context.member}, run: ${allow(context, `+${context.name}`)} (add it to the ACL file too).`,
        context,
      ),
  },
  {
    kind: 'privilege',
    pattern: /[Nn]o permissions to access (?:a|one of the|the '[^']*') (key|channel)/,
    fix: (context) => {
      const { name, member } = context;
      const command = allow(context, name === 'key' ? '~NAME' : '&NAME');
      return explainRole(`ACL LOG on ${member} names the ${name}. To allow it, run: ${command}`, context);
    },
  },
  { kind: 'privilege', pattern: /\bNOPERM\b/ },
  {
    kind: 'read-only',
    pattern: /can't write against a read only (?:replica|slave)|requires writable|^READONLY$/,
    fix: ({ client }) =>
      `Connect ${client} to the master instead of a replica, through the Sentinels if there are any.`,
  },
  {
    kind: 'wrong-server',
    pattern: /\bMOVED(?= \d+ \S*:\d|$)|\bMovedError\b/,
    fix: ({ client }) => `The server is a Redis Cluster node. Use the library's cluster client in ${client}.`,
  },
  {
    kind: 'wrong-server',
    pattern: /This instance has cluster support disabled/,
    fix: ({ client }) => `The server is not a Redis Cluster. Use the library's plain client in ${client}.`,
  },
  {
    kind: 'memory',
    pattern: /command not allowed when used memory|^OOM$/,
    fix: ({ member }) => `Raise maxmemory on ${member}; \`redis-cli --memkeys\` shows what uses the memory.`,
  },
  {
    kind: 'disk',
    pattern: /\bMISCONF\b/,
    fix: ({ member, service }) =>
      `The log of ${member} says why it cannot save its data: ${shell`paws-top logs ${service == null ? [] : [service]}`}`.trimEnd(),
  },
  {
    kind: 'connections',
    pattern: /max number of clients (?:\+ cluster connections )?reached/,
    fix: ({ member }) => `Close unused connections (CLIENT LIST shows them), or raise maxclients on ${member}.`,
  },
  { kind: 'pool', pattern: /redis: connection pool timeout|Could not get a resource from the pool/ },
  { kind: 'unavailable', pattern: /\b(?:CLUSTERDOWN|MASTERDOWN|NOREPLICAS)\b|is loading the dataset in memory/ },
  {
    kind: 'database',
    pattern: /No such master with that name/,
    fix: ({ client }) => `Give ${client} the master name of the Sentinels' "sentinel monitor" line.`,
  },
  // HELLO and CLIENT are excluded: libraries try them when they connect, and carry on if they are unknown.
  {
    kind: 'missing-object',
    pattern: /unknown command [`'](?!hello|client)([\w.]+)[`'](?=, with args)/i,
    fix: adviseCommand,
  },
  // ioredis appends the server's last error, so this comes after the errors that say more.
  { kind: 'unavailable', pattern: /All sentinels are unreachable|No master found for|is busy running a script/ },
  {
    kind: 'unavailable',
    pattern: /MaxRetriesPerRequestError|Reached the max retries per request|Redis server (?:\S+ )?went away/,
  },
  { kind: 'unavailable', pattern: /^(?:LOADING|BUSY)$/ },
  { kind: 'disconnected', pattern: /(?<=[Ee]rror: )(?:Connection is closed\.|Socket closed unexpectedly)/ },
  {
    kind: 'statement',
    pattern: /\bWRONGTYPE\b/,
    fix: ({ client }) =>
      `The key holds another type than ${client} expects. Check it with TYPE, and move it aside with RENAMENX.`,
  },
  {
    kind: 'statement',
    pattern: /\bNOSCRIPT\b/,
    fix: ({ client }) =>
      `A restart or a failover empties the script cache. Restart ${client}, so that it runs SCRIPT LOAD again.`,
  },
  {
    kind: 'statement',
    pattern: /\bNOGROUP\b/,
    fix: ({ member }) => `Create the consumer group on ${member}: XGROUP CREATE STREAM GROUP 0 MKSTREAM`,
  },
  { kind: 'statement', pattern: /\b(?:CROSSSLOT|EXECABORT|BUSYGROUP)\b/ },
];
