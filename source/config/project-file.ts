/** Parses a project file (`.paws-top.yaml` or `--config`), expands its variables, and merges two such files. */
import { basename, dirname, resolve } from 'node:path';
import type * as z from 'zod';
import type { HealthCheckedApp } from '../base/app.ts';
import { isUnknownRecord } from '../base/fields.ts';
import type { JobAnswers } from '../base/jobs.ts';
import type { ProjectCommand } from '../base/project-command.ts';
import type { KeyFiles, LoginVerification, SslMode } from '../base/ssl-modes.ts';
import type { SystemName } from '../base/topology.ts';
import { warnOnce } from '../base/warnings.ts';
import { findAcceptProblem } from './accepted-codes.ts';
import type { FaultSettings } from './fault-settings.ts';
import { parseUserYaml, type YamlDocument, type YamlPath } from './files/document.ts';
import { commandNames } from './files/faults-schema.ts';
import { projectSchema, systemSchemas } from './files/project-schema.ts';
import { findSchemaProblems, formatYamlPath, validateYamlDocument } from './files/validate.ts';
import type { LibpqSettings } from './libpq-options.ts';
import type { StartAddress } from './start-address.ts';

/** Configuration for what auto-discovery cannot determine: member addresses, and the system that each service runs. */
export type ProjectFile = {
  readonly path: string;
  /** Whether the file is in the current folder. If so, it also applies to containers that have no project folder. */
  readonly isInCurrentFolder?: boolean;
  readonly stack: string;
  /** The project that is meant in the file's folder. */
  readonly project?: string;
  /** Set if there is no file, and the members are to be discovered from these addresses. */
  readonly startAddresses?: readonly StartAddress[];
  /** The engines that the stack runs on, in `--host` syntax. */
  readonly hosts?: readonly string[];
  /** The Kubernetes context and namespace that the stack runs in. */
  readonly kubernetes?: { readonly context?: string; readonly namespace?: string };
  /** The top-level `sslmode` and `sslrootcert`: the default for every member. */
  readonly ssl?: SslSettings;
  readonly systems: Readonly<Record<string, ConfiguredSystem>>;
  readonly services: Readonly<Record<string, ConfiguredService>>;
  /** Applications that should survive a drill. */
  readonly apps: readonly HealthCheckedApp[];
  readonly rehearse?: NonNullable<z.output<typeof projectSchema>['rehearse']>;
  readonly commands?: readonly ProjectCommand[];
  readonly jobs?: JobAnswers;
  readonly snapshots?: z.output<typeof projectSchema>['snapshots'];
  readonly logins?: readonly DeclaredLogin[];
  /** Used only if the file is given with --config, never if it is merely found in a folder. */
  readonly faults?: FaultSettings;
  /** False if entry points must not be probed. */
  readonly probesClients?: boolean;
  /** The codes of findings and the ids of checks that count as notes. */
  readonly accepted?: readonly string[];
  /** Prefixes a problem with the file name and line number of a service's entry. */
  readonly describeService?: (name: string, problem: string) => string;
  /** Returns an alert receiver's settings. Its variables are expanded only on this call. @throws StackError `usage` */
  readonly notify?: (kind: string) => unknown;
  /** The settings before their variables were expanded, so that they can be shown. `expand` throws StackError `usage`. */
  readonly written?: { readonly tree: Readonly<Record<string, unknown>>; readonly expand: (text: string) => string };
  /** The files whose members were left out, because the user has not trusted them. */
  readonly untrustedFiles?: readonly string[];
};
/** How an application logs in to PostgreSQL. `hosts` may include ports. */
export type DeclaredLogin = {
  readonly hosts: readonly string[];
  readonly role: string;
  readonly password: string | null;
  readonly database: string;
  readonly wants: 'writes' | 'reads';
};
export type SslSettings = {
  readonly sslmode?: SslMode;
  /** An absolute path, or `system` for the operating system's CAs, as in libpq. */
  readonly sslrootcert?: string;
  /** libpq's other security options. Only a start address has them. */
  readonly libpq?: LibpqSettings;
  /** The name that the certificate must have, if `hostaddr` gives the address. */
  readonly serverName?: string;
};
/** Connection settings, with environment variables already expanded. */
export type ConfiguredConnectionSettings = SslSettings & {
  readonly port?: number;
  readonly tls?: boolean;
  readonly user?: string;
  readonly password?: string;
  readonly database?: string;
  readonly postgres?: ConfiguredConnectionSettings;
  /** What the source of the login says about the server. It applies to the member's own port, if that has TLS. */
  readonly verification?: LoginVerification;
  readonly keyFiles?: KeyFiles;
};
/** A null `port` means the system's default port. */
type ConfiguredAddress = { readonly host: string; readonly port: number | null; readonly tls: boolean };
export type ListedMember = ConfiguredAddress & {
  readonly name: string;
  /** These two are set only for discovered members: the server's own identifier, and its PostgreSQL. */
  readonly id?: string;
  readonly postgres?: ConfiguredConnectionSettings & { readonly host?: string };
  /** See `Endpoint`. */
  readonly isGuessed?: boolean | undefined;
};
export type ConfiguredSystem = {
  readonly members: readonly ListedMember[];
  /** The store of the cluster's state; set only if it is known and is not one of the listed systems. */
  readonly store?: { readonly kind: string; readonly addresses: readonly string[] };
  readonly settings: ConfiguredConnectionSettings;
};
/** A null `system` means that the system is auto-discovered. */
export type ConfiguredService = { readonly system: string | null; readonly settings: ConfiguredConnectionSettings };

type Env = Readonly<Record<string, string | undefined>>;

/** @throws StackError `usage` with the line and the problem, but never a value that may be a secret */
export function parseProjectFile(text: string, path: string, env: Env): ProjectFile {
  // Outside `app`, scalars stay as they were typed, so that a password such as 0123 does not become a number.
  const document = parseUserYaml(text, path, (key) => key !== 'app');
  for (const duplicate of document.duplicates) warnOnce(`${duplicate}; the last one is used`);
  const tree = withoutBlanks(document.value ?? {}, []);
  if (!isUnknownRecord(tree)) return document.fail([], 'the file must be a mapping with keys such as "services"');

  // Receivers matter only to --notify: a mistake or an unset variable there must not stop the monitoring.
  const { notify, stack, ...rest } = tree;
  for (const problem of findSchemaProblems(projectSchema, document, { notify })) warnOnce(problem);
  const expanded = expandVariables(rest, [], env, document) as object;
  const file = validateYamlDocument(projectSchema, document, { ...expanded, stack });

  for (const [index, code] of (file.accept ?? []).entries()) {
    const problem = findAcceptProblem(code);
    if (problem !== null) document.fail(['accept', index], `accept: ${problem}`);
  }

  const readReceiver = isUnknownRecord(notify)
    ? (kind: string) => expandVariables(notify[kind], ['notify', kind], env, document)
    : undefined;
  const written = { tree, expand: (value: string): string => expandText(value, [], env, document) };
  return { ...toProjectFile(file, path, document, readReceiver), written };
}

function toProjectFile(
  file: z.output<typeof projectSchema>,
  path: string,
  document: YamlDocument,
  notify: ProjectFile['notify'],
): ProjectFile {
  const { sslmode, sslrootcert } = file;
  const hosts = (file.hosts ?? []).filter((host) => host !== ''); // from an empty variable

  const systems: Record<string, ConfiguredSystem> = {};
  for (const name of Object.keys(systemSchemas) as SystemName[]) {
    const system = file[name];
    if (system === undefined) continue;
    const { members, ...settings } = system;
    systems[name] = { members: nameMembers(members), settings: resolvePaths(path, settings) };
  }

  const services = Object.entries(file.services ?? {}).map(
    ([name, { system = null, ...settings }]) => [name, { system, settings: resolvePaths(path, settings) }] as const,
  );
  const logins = file.logins?.map(
    ({ address, user: role, password, database, 'read-only': isReadOnly }): DeclaredLogin => ({
      hosts: address.map(formatLoginAddress),
      role,
      password: password || null,
      database,
      wants: isReadOnly ? 'reads' : 'writes',
    }),
  );

  return {
    path,
    stack: file.stack ?? basename(path).replace(/\.ya?ml$/, ''),
    ...(file.project && { project: file.project }),
    ...(hosts.length === 0 ? {} : { hosts }),
    ...(file.kubernetes && { kubernetes: file.kubernetes }),
    ssl: resolvePaths(path, { ...(sslmode && { sslmode }), ...(sslrootcert && { sslrootcert }) }),
    apps: file.app ?? [],
    ...(file.rehearse && { rehearse: file.rehearse }),
    ...(file.commands && { commands: Object.entries(file.commands).map(([name, command]) => ({ name, ...command })) }),
    ...(file.jobs && { jobs: file.jobs }),
    snapshots: file.snapshots,
    ...(logins && { logins }),
    ...(file.accept && { accepted: file.accept }),
    ...(file.faults && { faults: file.faults }),
    ...(file['client-probes'] !== undefined && { probesClients: file['client-probes'] }),
    ...(notify && { notify }),
    systems,
    services: Object.fromEntries(services),
    describeService: (name, problem) => document.describe(['services', name], problem),
  };
}

function formatLoginAddress({ host, port }: ConfiguredAddress): string {
  const name = host.includes(':') ? `[${host}]` : host;
  return `${name}:${port ?? 5_432}`;
}

/** Makes the paths in the settings absolute. `path` is that of the project file. */
function resolvePaths(path: string, settings: ConfiguredConnectionSettings): ConfiguredConnectionSettings {
  const { sslrootcert, postgres } = settings;
  const resolved = { ...settings };
  if (sslrootcert && sslrootcert !== 'system') resolved.sslrootcert = resolve(dirname(path), sslrootcert);
  if (postgres !== undefined) resolved.postgres = resolvePaths(path, postgres);
  return resolved;
}

/** Combines two files of one stack. Where both have an entry, `override` wins. */
export const mergeProjectFiles = (base: ProjectFile, override: ProjectFile): ProjectFile => ({
  ...(base.logins && { logins: base.logins }),
  ...(base.commands && { commands: base.commands }),
  ...(base.rehearse && { rehearse: base.rehearse }),
  ...(base.accepted && { accepted: base.accepted }),
  ...(base.probesClients === false && { probesClients: false }),
  ...override,
  ...(base.jobs && { jobs: { ...base.jobs, ...override.jobs } }),
  ssl: { ...base.ssl, ...override.ssl },
  apps: override.apps.length > 0 ? override.apps : base.apps,
  systems: { ...base.systems, ...override.systems },
  services: { ...base.services, ...override.services },
  untrustedFiles: [...(base.untrustedFiles ?? []), ...(override.untrustedFiles ?? [])],
  notify: (kind) => override.notify?.(kind) ?? base.notify?.(kind),
  describeService(name, problem) {
    const file = name in override.services ? override : base;
    return file.describeService?.(name, problem) ?? problem;
  },
});

/** Removes the settings that have no value. Empty members and services are kept, so that validation rejects them. */
function withoutBlanks(value: unknown, path: YamlPath): unknown {
  const isMemberList = path[0] !== 'services' && path[1] === 'members';
  if (!isUnknownRecord(value) || path[0] === 'app' || isMemberList) return value;

  return Object.fromEntries(
    Object.entries(value)
      .filter(([key, entry]) => entry !== '' || isKeptWhenBlank(key, path))
      .map(([key, entry]) => [key, withoutBlanks(entry, [...path, key])]),
  );
}

function isKeptWhenBlank(key: string, parent: YamlPath): boolean {
  // An unknown key at the top level is kept, so that it is reported as a misspelling.
  if (parent.length === 0) return !(key in projectSchema.shape);
  return parent.length === 1 && parent[0] === 'services';
}

/** The groups are the second `$` of `$$`, the name in `$NAME`, and the name, operator and operand in `${NAME:-default}`. */
const variablePattern = /\$(?:(\$)|([a-z_]\w*)|\{(\w+)(?:(:?[-+?])((?:\$\{[^{}]*\}|[^}])*))?\})/gi;

/** Replaces `$$`, `$NAME`, `${NAME}` and forms such as `${NAME:-default}` in every text value, as Compose does. */
function expandVariables(value: unknown, path: YamlPath, env: Env, document: YamlDocument): unknown {
  const expandChild = (entry: unknown, key: PropertyKey): unknown =>
    expandVariables(entry, [...path, key], env, document);
  if (Array.isArray(value)) return value.map(expandChild);
  if (isUnknownRecord(value))
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, expandChild(item, key)]));
  if (typeof value !== 'string') return value;
  // Fault commands are shown and journaled, so their variables, which may hold secrets, are not expanded.
  if (path[0] === 'faults' && commandNames.includes(String(path[1]))) return value;
  // Variables in `commands` are the container's. A cloned file must not pass the user's variables into a container.
  if (path[0] === 'commands') return value;
  return expandText(value, path, env, document);
}

function expandText(text: string, path: YamlPath, env: Env, document: YamlDocument): string {
  return text.replace(variablePattern, (_, ...groups: readonly (string | undefined)[]) => {
    const [dollar, bare, braced, operator = '', operand = ''] = groups;
    if (dollar !== undefined) return '$';

    const expandOperand = (): string => expandText(operand, path, env, document);
    // A command's shell has variables of its own, and handles these forms itself.
    if (operator !== '' && path.at(-1) === 'command') return `\${${braced}${operator}${expandOperand()}}`;

    const variableValue = env[bare ?? braced ?? ''];
    // With a colon in the operator, an empty variable counts as unset.
    const isUnset = variableValue === undefined || (variableValue === '' && operator.startsWith(':'));
    // `${NAME:+text}` gives the text if NAME is set, and `${NAME:-text}` gives it if NAME is not.
    if (operator.endsWith('+')) return isUnset ? '' : expandOperand();
    if (!isUnset) return variableValue;
    if (operator.endsWith('-')) return expandOperand();

    // The name of the variable is not shown: it may be the rest of a password.
    const problem = `${formatYamlPath(path)} uses an unset variable; set it, or write $$ for a literal $`;
    return document.fail(path, problem, 'usage.unset-variable');
  });
}

/** Members in a list are named after their host, with the port if they share the host. */
function nameMembers(
  members: readonly ConfiguredAddress[] | Readonly<Record<string, ConfiguredAddress>>,
): ConfiguredSystem['members'] {
  if (!Array.isArray(members)) return Object.entries(members).map(([name, address]) => ({ name, ...address }));
  const byHost = Map.groupBy(members, ({ host }: ConfiguredAddress) => host);
  return members.map((address: ConfiguredAddress) => ({
    name: byHost.get(address.host)?.length === 1 ? address.host : `${address.host}:${address.port ?? ''}`,
    ...address,
  }));
}
