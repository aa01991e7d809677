import { dirname, resolve } from 'node:path';
import { type App, appsIn } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { hostOf } from '../base/members.ts';
import { parseYaml } from './yaml.ts';

/**
 * What a person says of a stack where it can't be guessed: members by their addresses, below the name of their system, and which
 * service of a compose file is what.
 */
export type ProjectFile = {
  readonly path: string;
  readonly stack: string;
  /** The engines that it runs on, each as `--host` takes it. */
  readonly hosts?: readonly string[];
  /** The top-level `sslmode` and `sslrootcert`: the default for every member. */
  readonly ssl?: SslSettings;
  readonly systems: Readonly<Record<string, SaidSystem>>;
  readonly services: Readonly<Record<string, SaidService>>;
  /** What is to survive a drill. */
  readonly apps: readonly App[];
  /** What is said of a receiver of alerts; its variables need be set only where it is asked for. @throws StackError `usage` */
  readonly notify?: (kind: string) => unknown;
};
/** libpq's modes: https://www.postgresql.org/docs/current/libpq-ssl.html#LIBPQ-SSL-PROTECTION */
export const sslModes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;
export type SslSettings = {
  readonly sslmode?: (typeof sslModes)[number];
  /** An absolute path, or `system` for the operating system's CAs, as in libpq. */
  readonly sslrootcert?: string;
};
/** Variables of the environment are filled in. */
export type Settings = SslSettings & {
  readonly port?: number;
  readonly tls?: boolean;
  readonly user?: string;
  readonly password?: string;
  readonly database?: string;
  readonly postgres?: Settings;
};
/** `port`: null: the usual one. */
type Place = { readonly host: string; readonly port: number | null; readonly tls: boolean };
export type SaidSystem = {
  readonly members: readonly (Place & { readonly name: string })[];
  readonly settings: Settings;
};
/** `system`: null: what is found. */
export type SaidService = { readonly system: string | null; readonly settings: Settings };

type Env = Readonly<Record<string, string | undefined>>;
type Named = Readonly<Record<string, unknown>>;

const settings = ['port', 'tls', 'user', 'password', 'database', 'postgres', 'sslmode', 'sslrootcert'];

/** @throws StackError `usage`: what is wrong, without a word of the file that may be a secret */
export function parseProjectFile(text: string, path: string, env: Env): ProjectFile {
  const wrong = (what: string): StackError => new StackError('usage', `${path}: ${what}`);
  const tree = text.trim() === '' ? {} : parseYaml(text, { asTyped: true });
  if (tree === null) {
    const tabbed = text.split(/\r\n?|\n/).findIndex((line) => /^ *\t/.test(line)) + 1;
    throw wrong(
      tabbed > 0
        ? `line ${tabbed} begins with a tab, and YAML takes blanks alone`
        : 'no YAML with names at its first level',
    );
  }
  const { stack, hosts, services, notify, app: _, sslmode = '', sslrootcert = '', ...systems } = tree;

  const fill = (value: string, place: string): string =>
    value.replace(/\$(?:(\$)|\{(\w+)\}|([a-z_]\w*))/gi, (_, twice?: string, braced?: string, plain?: string) => {
      const found = twice ?? env[braced ?? plain ?? ''];
      // Its name may be the rest of a password.
      if (found === undefined) throw wrong(`${place} names a variable that is not set; a $ of its own is written $$`);
      return found;
    });
  const filled = (value: unknown, place: string): unknown =>
    typeof value === 'string'
      ? fill(value, place)
      : Array.isArray(value)
        ? value.map((entry) => filled(entry, place))
        : isNamed(value)
          ? Object.fromEntries(Object.entries(value).map(([key, entry]) => [key, filled(entry, place)]))
          : value;

  function settingIn(name: string, value: unknown, place: string): Settings[keyof Settings] {
    if (!settings.includes(name)) throw wrong(`${place} is none of ${settings.join(', ')}`);
    if (name === 'postgres') {
      if (isNamed(value)) return settingsIn(value, place);
      throw wrong(`${place} has settings of its own: { port: 5433 }`);
    }
    if (typeof value !== 'string') throw wrong(`${place} is a single value`);
    const said = fill(value, place);
    if (name === 'port') {
      const port = /^\d+$/.test(said) ? Number(said) : 0;
      if (port > 0 && port < 65_536) return port;
      throw wrong(`${place} is no port`);
    }
    if (name === 'sslrootcert') return said === 'system' ? said : resolve(dirname(path), said);
    if (name === 'sslmode' && !sslModes.some((mode) => mode === said))
      throw wrong(`${place} must be one of ${sslModes.join(', ')}`);
    if (name !== 'tls') return said;
    if (/^(true|yes|on|false|no|off)$/i.test(said)) return /^(true|yes|on)$/i.test(said);
    throw wrong(`${place} is true or false`);
  }
  const settingsIn = (value: Named, place: string): Settings =>
    Object.fromEntries(
      Object.entries(value).flatMap(([name, one]) =>
        one === '' ? [] : [[name, settingIn(name, one, `${place}.${name}`)]],
      ),
    );

  function systemIn(name: string, value: unknown): SaidSystem {
    const { members, ...others } = isNamed(value) ? value : { members: value };
    const entries = Array.isArray(members)
      ? members.map((address: unknown) => [null, address] as const)
      : Object.entries(isNamed(members) ? members : {});
    if (entries.length === 0) throw wrong(`${name} needs members: a list of addresses, or names with an address each`);
    const places = entries.map(([called, address]) => {
      if (typeof address !== 'string' || address === '')
        throw wrong(`members of ${name} are addresses, as "10.0.0.1:5432"`);
      return { called, ...placeIn(fill(address, `${name}.members`)) };
    });
    const isAlone = (host: string) => places.filter((place) => place.host === host).length === 1;
    return {
      members: places.map(({ called, ...place }) => ({
        name: called ?? (isAlone(place.host) ? place.host : `${place.host}:${place.port ?? ''}`),
        ...place,
      })),
      settings: settingsIn(others, name),
    };
  }
  function serviceIn(name: string, value: unknown): SaidService {
    if (typeof value === 'string' && value !== '') return { system: value, settings: {} };
    if (!isNamed(value))
      throw wrong(`the service ${name} is a system, or has one: "${name}: { system: redis, port: 6380 }"`);
    const { system = null, ...others } = value;
    return { system: system === null ? null : String(system), settings: settingsIn(others, `services.${name}`) };
  }
  if (!isNamed(services ?? {}) && services !== '') throw wrong('services are names with a system each: "cache: redis"');
  const hostIn = (host: unknown): string => {
    if (typeof host === 'string' && host !== '') return fill(host, 'hosts');
    throw wrong('hosts is a list of engines: [ssh://a, ssh://b]');
  };
  const engines = [hosts ?? []].flat().map(hostIn);
  return {
    path,
    ...(engines.length === 0 ? {} : { hosts: engines }),
    stack: stack ? String(stack) : path.replace(/^.*\//, '').replace(/\.ya?ml$/, ''),
    ssl: settingsIn({ sslmode, sslrootcert }, 'the file'),
    apps: appsIn(filled(parseYaml(text)?.app, 'app'), (what) => {
      throw wrong(what);
    }),
    ...(isNamed(notify) ? { notify: (kind: string) => filled(notify[kind], `notify.${kind}`) } : {}),
    systems: Object.fromEntries(Object.entries(systems).map(([name, value]) => [name, systemIn(name, value)])),
    services: Object.fromEntries(
      Object.entries(isNamed(services) ? services : {}).map(([name, value]) => [name, serviceIn(name, value)]),
    ),
  };
}

const isNamed = (value: unknown): value is Named =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** `10.0.0.1:5432`, `[::1]:5432`, `::1`, `https://host:2379/`: as people copy them. */
function placeIn(address: string): Place {
  const [, scheme = '', rest = ''] = /^(?:(\w+):\/\/)?([^/]*)/.exec(address.trim()) ?? [];
  const host = hostOf(rest);
  const port = host === rest.replace(/^\[|\]$/g, '') ? null : Number(/\d+$/.exec(rest)?.[0]);
  return { host, port, tls: /^(https|rediss)$/.test(scheme) };
}
