/** Gives a libpq program on this machine the connection that paws-top uses (PostgreSQL manual, "Parameter Key Words"). */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { loginVariables, securityVariables } from '../../config/libpq-options.ts';
import type { SslPolicy } from '../../platform/platform.ts';
import { noEndpointError } from '../clients/failures.ts';
import { expandCa } from '../clients/tls.ts';
import type { LocalClientContext, LocalClientSetup } from '../contract/actions/console.ts';

type Options = Readonly<Record<string, string | undefined>>;

/** Variables that are hidden from the program. paws-top has already applied them, and they could point it at another server. */
const resolvedVariables = [...Object.values({ ...loginVariables, ...securityVariables }), 'PGTARGETSESSIONATTRS'];

/**
 * Returns the arguments and environment for the program. The options go into a connection string rather than variables,
 * so that an older libpq refuses an option that it does not know instead of ignoring it.
 * @throws StackError if the member has no address
 */
export async function prepareLibpqClient({ access, env, folder }: LocalClientContext): Promise<LocalClientSetup> {
  if (!access.postgres?.endpoint) throw noEndpointError(access.member.name);

  const { endpoint, credentials, database } = access.postgres;
  // Given both, libpq connects to `hostaddr`, and checks the server's certificate against `host`.
  const serverName = endpoint.ssl?.libpq?.serverName;
  const options: Options = {
    host: serverName ?? endpoint.host,
    hostaddr: serverName === undefined || serverName === endpoint.host ? undefined : endpoint.host,
    port: String(endpoint.port),
    user: credentials.username ?? 'postgres',
    dbname: database,
    connect_timeout: '10',
    ...(endpoint.ssl && (await writeSecurityOptions(endpoint.ssl, folder))),
  };

  const inherited = Object.entries(env).filter(([name]) => !resolvedVariables.includes(name));
  return {
    args: [`--dbname=${formatOptions(options)}`],
    // With PGHOST, Debian's pg_wrapper runs the newest version instead of that of the local cluster.
    env: { ...Object.fromEntries(inherited), PGHOST: options.host, PGPASSWORD: credentials.password ?? undefined },
  };
}

/**
 * Returns the TLS and login options. libpq reads CAs and revocation lists from files, so they are written to `folder`.
 */
async function writeSecurityOptions({ mode, ca, libpq = {} }: SslPolicy, folder: string): Promise<Options> {
  async function write(name: string, texts: readonly string[] | undefined): Promise<string | undefined> {
    if (texts === undefined) return undefined;
    await writeFile(join(folder, name), texts.join('\n'));
    return join(folder, name);
  }

  return {
    sslmode: mode,
    sslrootcert: await write('root.crt', ca?.flatMap(expandCa)),
    sslcrl: await write('root.crl', libpq.crl),
    // libpq sends no certificate if the file does not exist, whereas without the option it would send its default one.
    sslcert: libpq.certificate?.files.cert ?? join(folder, 'none'),
    sslkey: libpq.certificate?.files.key,
    sslsni: libpq.omitsSni && '0',
    sslnegotiation: libpq.isDirect && 'direct',
    ssl_min_protocol_version: libpq.minVersion,
    ssl_max_protocol_version: libpq.maxVersion,
    channel_binding: libpq.channelBinding,
    require_auth: libpq.authMethods?.join(),
  };
}

const formatOptions = (options: Options): string =>
  Object.entries(options)
    .filter(([, value]) => value !== undefined)
    .map(([keyword, value = '']) => `${keyword}='${value.replace(/['\\]/g, '\\$&')}'`)
    .join(' ');
