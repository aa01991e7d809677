/** The schema of a project file (`.paws-top.yaml` or `--config`). */
import * as z from 'zod';
import type { AlertReceiverKind } from '../../base/alert-receivers.ts';
import { jobAnswers } from '../../base/jobs.ts';
import { hostOfAddress } from '../../base/members.ts';
import { sslModes } from '../../base/ssl-modes.ts';
import { parseSwitch } from '../../base/switch.ts';
import type { SystemName } from '../../base/topology.ts';
import { isSecurityOption } from '../libpq-options.ts';
import { createAppsSchema } from './app-schema.ts';
import { faultsSchema } from './faults-schema.ts';
import { mappingOrOtherSchema, oneOrManySchema } from './validate.ts';

// Outside `app`, scalars arrive as the text that was typed, with variables already expanded.

const portError = 'must be a port number from 1 to 65535';
const port = z.preprocess(
  (value) => (typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value),
  z.int(portError).min(1, portError).max(65_535, portError),
);

/** Also accepts YAML 1.1 booleans (yes, no, on, off), like Patroni's own files. */
const flag = z.preprocess((value) => parseSwitch(String(value)) ?? value, z.boolean());

const ssl = {
  sslmode: z.enum(sslModes).exactOptional().describe("Whether to use TLS and verify the server, like libpq's sslmode."),
  sslrootcert: z.string().exactOptional().describe('CA certificate file (relative to this file), or "system".'),
};
const connection = {
  port: port.exactOptional().describe('Port to connect to. For a service, the port inside its container.'),
  tls: flag.exactOptional().describe('Connect with TLS.'),
  user: z.string().exactOptional().describe('User name.'),
  password: z.string().exactOptional().describe('Password. Use $NAME for an environment variable, $$ for a $.'),
  database: z.string().exactOptional().describe('Database to connect to.'),
  ...ssl,
};
const settings = {
  ...connection,
  postgres: z
    .strictObject(connection)
    .exactOptional()
    .describe("Connection settings of a Patroni member's PostgreSQL."),
};

function hasSecurityOption(address: string): boolean {
  const query = new URLSearchParams(address.split('?')[1]);
  return [...query.keys()].some(isSecurityOption);
}

/** Other accepted forms are `[::1]:5432`, `::1` and `https://host:2379/`. */
const addressError = 'must be an address such as "10.0.0.1:5432"';
const address = z
  .string(addressError)
  .min(1, addressError)
  .refine((text) => !text.includes('@'), 'an address cannot contain credentials; use the keys user and password')
  .refine(
    (text) => !hasSecurityOption(text),
    'an address cannot contain security options; use the keys sslmode and sslrootcert, or variables such as PGCHANNELBINDING',
  )
  .transform((text) => {
    const [, scheme = '', server = ''] = /^(?:(\w+):\/\/)?([^/]*)/.exec(text.trim()) ?? [];
    const host = hostOfAddress(server);
    const hasPort = host !== server.replace(/^\[|\]$/g, ''); // the host of an IPv6 address has no brackets
    const port = hasPort ? Number(server.slice(server.lastIndexOf(':') + 1)) : null;
    return { host, port, tls: /^(https|rediss)$/.test(scheme) };
  })
  .refine(({ port }) => port === null || port <= 65_535, `the port of an address ${portError}`);

const membersError = 'must have at least one address, in a list or in a mapping by member name';
const addressList = z.array(address, membersError).min(1, membersError);
const namedAddresses = z
  .record(z.string(), address)
  .refine((members) => Object.keys(members).length > 0, `"members" ${membersError}`);
const system = mappingOrOtherSchema(
  z.strictObject({
    members: mappingOrOtherSchema(namedAddresses, addressList).describe('Addresses: a list, or a mapping by name.'),
    ...settings,
  }),
  addressList.transform((members) => ({ members })),
)
  .optional()
  .describe('Members of this system that have no container.');

/** This layer cannot import the list of systems, so the compiler checks that none is missing. */
export const systemSchemas = {
  etcd: system,
  patroni: system,
  redis: system,
  sentinel: system,
  haproxy: system,
  pgbouncer: system,
  postgres: system,
} satisfies Record<SystemName, unknown>;

const role = z.enum([...Object.keys(systemSchemas), 'backend', 'none']);
const service = mappingOrOtherSchema(
  z.strictObject({ system: role.exactOptional().describe('System that runs in the service.'), ...settings }),
  role.transform((name) => ({ system: name })),
).describe('Settings of a service, or just the name of the system that runs in it.');

const request = z.strictObject({
  url: z.string().describe('URL to send alerts to.'),
  header: z.string().optional().describe('HTTP header to send, as "Name: value".'),
});
const receiver = mappingOrOtherSchema(request, z.string()).optional().describe('URL of the receiver, or its settings.');
const notifySchema = z
  .strictObject({
    webhook: receiver,
    ntfy: receiver,
    slack: receiver,
    teams: receiver,
    command: z.string().optional().describe('Shell command to run for each alert.'),
  } satisfies Record<AlertReceiverKind, unknown>)
  .describe('Receivers of alerts. Only those named with --notify are used.');

const login = z.strictObject({
  address: oneOrManySchema(address).describe('Where the application connects: PostgreSQL, HAProxy or PgBouncer.'),
  user: z.string().min(1, 'must not be empty').describe("The application's role."),
  password: connection.password,
  database: z.string().min(1, 'must not be empty').describe("The application's database."),
  'read-only': flag.optional().describe('The application only reads, so the address may lead to a standby.'),
});

const commandText = z.string().min(1, 'must not be empty').max(4_000, 'must have at most 4000 characters');
const projectCommand = z.strictObject({
  service: z.string().describe('Service in whose container the command runs.'),
  run: z
    .union(
      [commandText, z.array(z.string()).min(1, 'must not be empty')],
      'must be a command line, or a list of arguments',
    )
    .describe("Command line for the container's sh, or a program and its arguments."),
  description: z.string().optional().describe('What the command does, for the menus.'),
});

const hostError = 'must be an engine address, or a list such as [ssh://a, ssh://b]';

export const projectSchema = z
  .strictObject({
    project: z
      .string()
      .regex(/^\w[\w.-]*$/, 'must be the name of a project')
      .optional()
      .describe('Compose project to select in this folder and below, as for --project.'),
    stack: z.string().optional().describe('Name of the stack when --config is used (default: the name of this file).'),
    hosts: oneOrManySchema(z.string(hostError)).optional().describe('Container engines, as for --host.'),
    // There is no key for a kubeconfig, because one from a cloned repository could run any command as a plugin.
    kubernetes: z
      .strictObject({
        context: z.string().exactOptional().describe('Context, as for --context (default: the current one).'),
        namespace: z.string().exactOptional().describe("Namespace, as for --namespace (default: the context's)."),
      })
      .optional()
      .describe('Use Kubernetes instead of a container engine.'),
    services: z
      .record(z.string(), service)
      .optional()
      .describe('Overrides for discovery, by service or container name.'),
    jobs: z
      .record(z.string(), z.enum(jobAnswers))
      .optional()
      .describe('When each finished job runs again: always (as with Compose), or manual.'),
    snapshots: z
      .strictObject({
        include: oneOrManySchema(z.string())
          .optional()
          .describe('Further folders and files of the host to save, relative to this file.'),
        exclude: oneOrManySchema(z.string()).optional().describe('Services, volumes and host folders to leave out.'),
      })
      .optional()
      .describe('What snapshots hold.'),
    commands: z.record(z.string(), projectCommand).optional().describe("The team's own commands, by name."),
    app: createAppsSchema('optional'),
    rehearse: z
      .strictObject({
        setup: z
          .string()
          .optional()
          .describe('Command to run after each start of the application, as for --app-setup.'),
        verify: z.string().optional().describe('Command that checks the data after each trial, as for --app-verify.'),
        accept: oneOrManySchema(z.string())
          .optional()
          .describe('Tables, keys and columns of times whose differences are only notes. * matches any text.'),
      })
      .optional()
      .describe('Settings of paws-top rehearse, which also uses app.'),
    logins: z.array(login).optional().describe('PostgreSQL logins of applications, for probing entry points.'),
    'client-probes': flag.optional().describe('Probe entry points with new connections (default: true).'),
    accept: oneOrManySchema(z.string()).optional().describe('Codes of findings and ids of checks that are only notes.'),
    notify: notifySchema.optional(),
    faults: faultsSchema(Object.keys(systemSchemas))
      .optional()
      .describe('With --config: how drills and keys stop, freeze and cut off the listed members.'),
    ...ssl,
    ...systemSchemas,
  })
  .meta({ title: 'paws-top project file', description: '.paws-top.yaml, or the file given with --config.' });
