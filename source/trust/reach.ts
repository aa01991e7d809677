/**
 * Lists a project file's *destinations*: the addresses that it would contact, and the commands that it would run on this
 * machine. The user's consent is stored as a digest of each, so any change to a destination's text asks again. The text
 * comes from `written.tree`, the YAML before its variables are expanded, so that no variable's value is shown.
 */
import { hash } from 'node:crypto';
import { fallbackOnStackError } from '../base/errors.ts';
import { isUnknownRecord, recordOrEmpty } from '../base/fields.ts';
import type { ProjectFile } from '../config/project-file.ts';
import { formatServer, type Server, serverOfUrl } from './own-addresses.ts';

/** The parts of a project file that can reach outside its containers. A command uses only some of them. */
export type FileUse = 'hosts' | 'kubernetes' | 'members' | 'app' | 'rehearse' | `notify.${string}`;

export type Destination = {
  readonly use: FileUse;
  readonly setting: string;
  readonly kind: 'address' | 'command';
  /** Variables are not expanded. Of a URL without variables, this is only the origin, because the rest may be a token. */
  readonly text: string;
  /** The names of the variables whose values would go there. */
  readonly variables: readonly string[];
  /** Set if this is the only server that it leads to, so that it may be one of the project's containers. */
  readonly server?: Server | undefined;
};

export const digestOf = ({ setting, kind, text, variables }: Destination): string =>
  hash('sha256', JSON.stringify([setting, kind, text, variables]));

/** Collects every string in a YAML value, at any depth. */
function listTexts(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(listTexts) : [];
}

/** Also finds the variables in a default, as in `${A:-$B}`. `$$` is a literal dollar sign. */
function listVariables(...values: readonly unknown[]): readonly string[] {
  const matches = listTexts(values).flatMap((text) => [...text.matchAll(/\$(?:\$|([a-z_]\w*)|\{(\w+))/gi)]);
  const names = matches.map(([, bare, braced]) => bare ?? braced).filter((name) => name !== undefined);
  return [...new Set(names)].sort();
}

/** A variable or its default may change any part of a URL, so such a URL is shown in full. */
const describeUrl = (text: string): string =>
  text.includes('$') ? text : (URL.parse(text)?.origin ?? 'an invalid URL');

const withoutPassword = (text: string): string =>
  text.includes('$') ? text : text.replace(/(:\/\/[^:@/,]*):[^@/,]*@/g, '$1@');

function listEngines({ written: { tree }, hosts, kubernetes }: WrittenFile): readonly Destination[] {
  // The logins of the services go to whichever containers are found there.
  const logins = [tree.services, tree.logins];
  const engines = (hosts === undefined ? [] : listTexts(tree.hosts)).map(
    (text): Destination => ({
      use: 'hosts',
      setting: 'hosts',
      kind: 'address',
      text: withoutPassword(text),
      variables: listVariables(text, logins),
    }),
  );
  if (kubernetes === undefined) return engines;

  const { context, namespace } = recordOrEmpty(tree.kubernetes);
  const cluster = context ? `the context ${context}` : 'the current context';
  const text = namespace ? `${cluster}, namespace ${namespace}` : cluster;
  const variables = listVariables(tree.kubernetes, logins);
  return [...engines, { use: 'kubernetes', setting: 'kubernetes', kind: 'address', text, variables }];
}

/** A file that turns TLS or its check off sends the secrets to whoever is on the way, so that needs a new answer. */
function describeTlsSettings(section: unknown, prefix: string): readonly string[] {
  const settings = recordOrEmpty(section);
  const names = ['tls', 'sslmode', 'sslrootcert'].filter((name) => settings[name] !== undefined);
  return names.map((name) => `${prefix}${name} ${settings[name]}`);
}

function listMembers({ written: { tree }, systems }: WrittenFile): readonly Destination[] {
  return Object.entries(systems).flatMap(([setting, { members, settings }]) => {
    const section = tree[setting];
    // A system's section is either a mapping with the key `members`, or just the list of addresses.
    const { members: addresses = section, port, postgres } = recordOrEmpty(section);
    const texts = listTexts(addresses);
    const variables = listVariables(section, tree.logins);
    const postgresPort = recordOrEmpty(postgres).port;

    const options = [
      ...(port ? [`port ${port}`] : []),
      ...(postgresPort ? [`PostgreSQL on port ${postgresPort}`] : []),
      ...describeTlsSettings(tree, ''),
      ...describeTlsSettings(section, ''),
      ...describeTlsSettings(postgres, "PostgreSQL's "),
    ];

    return members.map(({ host, port: ownPort, tls }, index): Destination => {
      const written = texts[index] ?? '';
      const literal = ownPort === null ? host : formatServer({ host, port: ownPort });
      const address = written.includes('$') ? written : literal;
      const text = [tls ? `${address} with TLS` : address, ...options].join(', ');

      const usedPort = ownPort ?? settings.port;
      // With `postgres` settings, the entry leads to a second server, so one own address cannot vouch for it.
      const server = usedPort === undefined || postgres !== undefined ? undefined : { host, port: usedPort };
      return { use: 'members', setting, kind: 'address', text, variables, server };
    });
  });
}

function listApps({ written: { tree, expand } }: WrittenFile): readonly Destination[] {
  function findServer(text: string): Server | undefined {
    try {
      const url = URL.parse(expand(text));
      return url === null ? undefined : serverOfUrl(url);
    } catch (error) {
      return fallbackOnStackError(undefined)(error);
    }
  }

  function listRequests(request: unknown, setting: string, variables: readonly string[]): readonly Destination[] {
    const { url, command } = isUnknownRecord(request) ? request : { url: request, command: undefined };
    const common = { use: 'app', setting, variables } as const;
    const found: Destination[] = [];
    if (typeof url === 'string')
      found.push({ ...common, kind: 'address', text: describeUrl(url), server: findServer(url) });
    if (typeof command === 'string') found.push({ ...common, kind: 'command', text: command });
    return found;
  }

  return [tree.app].flat().flatMap((app) => {
    const { write, read } = recordOrEmpty(app);
    const requests = { app, 'app.write': write, 'app.read': read };
    return Object.entries(requests).flatMap(([setting, request]) => listRequests(request, setting, listVariables(app)));
  });
}

const toCommand = (use: FileUse, setting: string, text: string): Destination => ({
  use,
  setting,
  kind: 'command',
  text,
  variables: listVariables(text),
});

function listRehearsalCommands({ written: { tree } }: WrittenFile): readonly Destination[] {
  const { setup, verify } = recordOrEmpty(tree.rehearse);
  return Object.entries({ setup, verify }).flatMap(([name, command]) =>
    listTexts(command).map((text) => toCommand('rehearse', `rehearse.${name}`, text)),
  );
}

function listReceivers({ written: { tree } }: WrittenFile, env: NodeJS.ProcessEnv): readonly Destination[] {
  return Object.entries(recordOrEmpty(tree.notify)).flatMap(([kind, receiver]) => {
    const use = `notify.${kind}` as const;
    if (kind === 'command') return listTexts(receiver).map((text) => toCommand(use, use, text));

    // The header from the environment goes to the file's URL too.
    const header = `PAWS_${kind.toUpperCase()}_HEADER`;
    const variables = listVariables(receiver, env[header] ? `$${header}` : '');
    const urls = listTexts(isUnknownRecord(receiver) ? receiver.url : receiver);
    return urls.map((url): Destination => ({ use, setting: use, kind: 'address', text: describeUrl(url), variables }));
  });
}

type WrittenFile = ProjectFile & Required<Pick<ProjectFile, 'written'>>;

export function listDestinations(file: ProjectFile, env: NodeJS.ProcessEnv): readonly Destination[] {
  const { written } = file;
  if (written === undefined) return [];
  const lists = [listEngines, listMembers, listApps, listRehearsalCommands, listReceivers];
  return lists.flatMap((list) => list({ ...file, written }, env));
}
