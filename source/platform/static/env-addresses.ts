/** Finds database addresses in variables and env files. They may lead to production, so they are used only on request. */

import { existsSync, statSync } from 'node:fs';
import { debug } from '../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { warnOnce } from '../../base/warnings.ts';
import { chooseServers, toAddress } from '../../config/clients/addresses.ts';
import { readClientSettings } from '../../config/clients/variables.ts';
import { parseProjectFile } from '../../config/project-file.ts';
import { projectFileNames } from '../../config/startup.ts';
import { readText } from '../../config/text-file.ts';
import { readEnvEntries } from '../compose/env-file.ts';

type Env = Readonly<Record<string, string | undefined>>;

/** libpq's variables that select a server without a URL. */
const serverVariables = ['PGSERVICE', 'PGHOST', 'PGHOSTADDR'];
/** DATABASE_URL may also be a connection string such as `host=db user=app`. */
const urlSchemes = {
  DATABASE_URL: /^(jdbc:)?postgres|^(postgis|pgsql|psql|ecto):\/\/|^\s*\w+\s*=/i,
  REDIS_URL: /^(redis|valkey)/i,
};

/** Lists the variables that hold the address of a supported system. DATABASE_URL may be that of another database. */
const findUrlVariables = (env: Env): readonly string[] =>
  Object.entries(urlSchemes)
    .filter(([name, scheme]) => scheme.test(env[name] ?? ''))
    .map(([name]) => name);

const isStandardVariable = (name: string): boolean => Object.hasOwn(urlSchemes, name) || /^PG[A-Z_]+$/.test(name);

/** The end of a name such as DB_HOST. An invalid line is skipped only if it cannot hold a part of an address. */
const addressPart = /(URL|URI|DSN|HOST|PORT|USER|USERNAME|PASS|PASSWORD)$/;

export async function readAddressVariables(path: string, env: Env): Promise<Env> {
  const variables: Record<string, string> = {};
  // The file's own PG variables win, so they must also be the ones that its URLs refer to.
  const others = Object.fromEntries(Object.entries(env).filter(([name]) => !isStandardVariable(name)));
  for (const entry of await readEnvEntries(path, others, '')) {
    if ('value' in entry) variables[entry.name] = entry.value;
    else if (isStandardVariable(entry.name) || addressPart.test(entry.name))
      throw new StackError('usage.invalid-env-file', `${path}, line ${entry.line}: ${entry.problem}`);
  }
  return variables;
}

const hasServerVariable = (variables: Env): boolean => serverVariables.some((name) => variables[name]);

/** Whether DATABASE_URL, REDIS_URL or libpq's variables name a server, as opposed to an application's own, such as DB_HOST. */
const hasStandardAddress = (variables: Env): boolean =>
  findUrlVariables(variables).length > 0 || hasServerVariable(variables);

/** A URL that names only a user, such as `redis://default@cache`, takes the password from the variable beside it. */
function completeUrl(name: string, variables: Env): string {
  const url = variables[name] ?? '';
  const settings = readClientSettings(variables).find(({ variable }) => variable === name);
  if (settings?.partVariables.password === undefined) return url;
  // Insert the password between `://USER` and `@`.
  return url.replace(/(?<=:\/\/)([^:/?@]+):?@/, `$1:${encodeURIComponent(settings.password ?? '')}@`);
}

/** Warns if a system is named only in variables such as DB_HOST. They are ignored once a standard variable is set. */
function warnOfUnusedSystem(path: string, variables: Env): void {
  const names = findUrlVariables(variables);
  const hasPostgres = names.includes('DATABASE_URL') || hasServerVariable(variables);
  const hasRedis = names.includes('REDIS_URL');
  const unused = readClientSettings(variables).find(({ protocol }) =>
    protocol === 'postgres' ? !hasPostgres : !hasRedis,
  );
  if (unused === undefined) return;

  const missing = hasPostgres ? 'REDIS_URL' : 'DATABASE_URL';
  warnOnce(sanitizeLine(`${path}: no address is taken from ${unused.variable}; to add its server, set ${missing}`));
}

/** Returns the addresses in the file of `--vars-file`, and copies its PG variables into `env`. @throws StackError `usage` */
export async function loadEnvFile(path: string, env: NodeJS.ProcessEnv, content?: Env): Promise<readonly string[]> {
  // The file may be a pipe, which can be read only once.
  const variables = content ?? (await readAddressVariables(path, env));
  const names = findUrlVariables(variables);
  debug?.hide(variables.PGPASSWORD);
  const nonstandard = hasStandardAddress(variables) ? [] : chooseServers(variables);
  const taken = [...Object.keys(variables).filter(isStandardVariable), ...nonstandard.map(({ variable }) => variable)];
  debug?.write('discovery', `variables taken from ${path}: ${taken.join(', ') || 'none'}`);
  for (const name of Object.keys(urlSchemes)) {
    if (variables[name] && !names.includes(name))
      warnOnce(sanitizeLine(`${path}: ${name} is ignored: it is not an address of PostgreSQL or Redis`));
  }
  if (hasStandardAddress(variables)) warnOfUnusedSystem(path, variables);

  const addresses = names.map((name) => completeUrl(name, variables));
  const hasDatabaseUrl = names.includes('DATABASE_URL');
  // An empty URL takes its server and login from the PG variables, as in libpq.
  if (hasServerVariable(variables) && !hasDatabaseUrl) addresses.unshift('postgres://');
  addresses.push(...nonstandard.map((settings) => toAddress(settings, variables)));
  if (addresses.length === 0) {
    const message = `${path} has no address: set DATABASE_URL, REDIS_URL, DB_HOST, PGHOST or PGSERVICE in it`;
    throw new StackError('usage.invalid-env-file', sanitizeLine(message));
  }

  const namesPostgresServer =
    hasDatabaseUrl || hasServerVariable(variables) || nonstandard.some(({ protocol }) => protocol === 'postgres');
  // The shell's PGSERVICE or PGHOSTADDR would override the file's host.
  if (namesPostgresServer) for (const name of serverVariables) delete env[name];
  for (const [name, value] of Object.entries(variables))
    if (name.startsWith('PG') && isStandardVariable(name)) env[name] = value;
  return addresses;
}

/** Returns the commands that work without containers, beginning with those for what the user already has. Quotes no value. */
export async function suggestAddresses(env: Env): Promise<string> {
  const suggestions = findUrlVariables(env).map((name) => `${name} is set: run paws-top "$${name}"`);
  const server = serverVariables.find((name) => env[name]);
  if (server !== undefined) suggestions.push(`${server} is set: run paws-top postgres://`);
  if (await hasAddresses('.env', env)) suggestions.push('.env has an address: run paws-top --vars-file .env');

  const projectFile = projectFileNames.find(existsSync);
  if (projectFile !== undefined && (await listsMembers(projectFile, env)))
    suggestions.push(`${projectFile} lists members: run ${shell`paws-top --config ${projectFile}`}`);

  suggestions.push('without containers, give an address such as postgres://HOST, or try paws-top replay demo');
  return suggestions.join('; ');
}

export async function hasAddresses(path: string, env: Env): Promise<boolean> {
  // `.env` may be a Python virtual environment, or a password manager's pipe.
  if (!existsSync(path) || !statSync(path).isFile()) return false;
  const variables = await readAddressVariables(path, env).catch(fallbackOnStackError<Env>({}));
  return hasStandardAddress(variables) || readClientSettings(variables).length > 0;
}

async function listsMembers(path: string, env: Env): Promise<boolean> {
  // The file may refer to password variables that are not set yet. A dummy value lets it be parsed anyway.
  const envWithFallbacks = new Proxy(env, { get: (variables, name: string) => variables[name] ?? '1' });
  const file = await readText(path)
    .then((text) => parseProjectFile(text, path, envWithFallbacks))
    .catch(fallbackOnStackError(null));
  return file !== null && Object.keys(file.systems).length > 0;
}
