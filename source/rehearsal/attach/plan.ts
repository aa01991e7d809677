/** Decides whether a relay can be attached to a client, and what that does. It changes nothing. */

import { type ErrorCode, fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatList, formatSeconds, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { displayName } from '../../base/replicas.ts';
import { requiresTls, sslModes } from '../../base/ssl-modes.ts';
import { type ClientSettings, nameSetting } from '../../config/clients/settings.ts';
import { readClientSettings } from '../../config/clients/variables.ts';
import { guardChanges, harmCodes } from '../../guard/guard.ts';
import { readStackStorage } from '../../guard/storage.ts';
import type { DiscoveredStack } from '../../model/access.ts';
import type { Harm } from '../../model/guard.ts';
import {
  type ClientAttacher,
  type PreparedAttachment,
  transactionGraceMs,
  withoutAttachingHint,
} from '../../platform/attach/attacher.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { hasNameOrId } from '../../platform/container-reference.ts';
import type { Platform } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { KnownClient } from '../../systems/contract/relay/attach-support.ts';
import type { RowReader } from '../../systems/contract/relay/rows.ts';
import { systemByName } from '../../systems/systems.ts';
import { type ProtocolFacts, plainConnectionHint } from './agent-types.ts';
import { listAddresses, listRoutes, listServers, openSessions, type Server } from './servers.ts';
import type { AttachPlan, AttachPurpose } from './types.ts';

export type AttachContext = {
  readonly platform: Platform;
  /** The value of `--host`; null to auto-detect the engine. */
  readonly host: string | null;
  readonly env: NodeJS.ProcessEnv;
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
  /** The bundle of agent/main.ts. */
  readonly agentFile: URL;
  readonly allowed: readonly Harm[];
  /** The stack's name; null or absent for the one that the user's folder suggests. */
  findProject?(): string | null;
  discover(all: readonly ContainerDetails[]): Promise<DiscoveredStack>;
};

/** A client to attach to. Only `plan` is free of secrets. */
export type AttachTarget = {
  readonly plan: AttachPlan;
  readonly project: string;
  readonly details: ContainerDetails;
  readonly servers: readonly Server[];
  readonly attacher: ClientAttacher;
  readonly prepared: PreparedAttachment;
  /** Asks the members for what the relay must know in order to parse their protocols. */
  readFacts(): Promise<ProtocolFacts>;
  /** Returns null if no member of the system can show its rows. */
  findRowSource(system: string): Promise<(() => RowReader) | null>;
};

export type AttachTargets = readonly [AttachTarget, ...AttachTarget[]];

const refusal = (code: ErrorCode, client: string, why: string): StackError =>
  new StackError(code, sanitizeLine(`cannot attach to ${client}: ${why}`));

/** Returns a target for each container of the named services. @throws StackError `precondition`, `usage` */
export async function planAttachments(
  context: AttachContext,
  names: readonly string[],
  purpose: AttachPurpose,
): Promise<AttachTargets> {
  const { platform } = context;
  const attacher = await platform.openAttacher?.();
  if (attacher === undefined) {
    const why = 'that needs one Docker or Podman engine, not Kubernetes, several hosts or an address';
    throw refusal('precondition.attach-unsupported', formatList(names), `${why}; ${withoutAttachingHint}`);
  }

  const all = assignReplicaNames(await platform.list(context.findProject?.() ?? []));
  const stack = await context.discover(all);
  const project = stack.topology.stack;
  const targets: AttachTarget[] = [];
  for (const details of new Set(names.flatMap((name) => findClients(name, stack, all)))) {
    const client = displayName(details.container);
    const prepared = attacher.prepare(details, all, project);
    await askGuard(context, details);

    const servers = await listServers(details, stack.access, all);
    const members = [...new Set(listRoutes(servers).map(({ member }) => member))].sort();
    if (members.length === 0) {
      const why = `it shares no network with a running PostgreSQL or Redis of the stack; ${withoutAttachingHint}`;
      throw refusal('precondition.attach-no-server', client, why);
    }
    const uses = await Promise.all(servers.map((server) => examineUse(details, server)));
    const plan = {
      purpose,
      client,
      containerId: details.container.id,
      members,
      effects: listEffects(purpose, client, members),
    };
    targets.push({
      plan,
      project,
      details,
      servers,
      attacher,
      prepared,
      readFacts: () => readFacts(uses),
      findRowSource: (system) => findRowSource(uses, system),
    });
  }
  const [first, ...others] = targets;
  if (first === undefined) throw new StackError('internal', 'no client was named');
  return [first, ...others];
}

/** @throws StackError also if the name is that of a service with several containers */
export async function planAttachment(
  context: AttachContext,
  name: string,
  purpose: AttachPurpose,
): Promise<AttachTarget> {
  const targets = await planAttachments(context, [name], purpose);
  if (targets.length === 1) return targets[0];
  const names = formatList(targets.map(({ plan }) => plan.client));
  throw refusal('usage.unknown-client', name, `it has several containers; name one of ${names}`);
}

function findClients(name: string, { topology, access }: DiscoveredStack, all: readonly ContainerDetails[]) {
  const inStack = all.filter(({ container }) => topology.containers.some(({ id }) => id === container.id));
  const isMember = ({ container }: ContainerDetails): boolean =>
    access.some(({ member }) => member.container === container.name);
  const byService = inStack.filter(({ container }) => container.service === name || displayName(container) === name);
  const found = byService.length > 0 ? byService : all.filter(({ container }) => hasNameOrId(container, name));

  if (found.length === 0 || found.some(isMember)) {
    const clients = inStack.filter((details) => !isMember(details)).map(({ container }) => displayName(container));
    const stack = topology.stack === '' ? 'the stack' : `the stack "${topology.stack}"`;
    const why = found.length === 0 ? `${stack} has no such container` : 'it is a member of the stack, and not a client';
    const hint = clients.length === 0 ? withoutAttachingHint : `name one of these: ${clients.sort().join(', ')}`;
    throw refusal('usage.unknown-client', name, `${why}; ${hint}`);
  }
  const running = found.filter(({ container }) => container.state === 'running');
  if (running.length === 0)
    throw refusal('precondition.container-not-running', name, 'it is not running; start it first');
  return running;
}

/** Asks the guard about a stop of the client, because the client may exit when the relay closes its connections. */
async function askGuard({ platform, allowed }: AttachContext, details: ContainerDetails): Promise<void> {
  const storage = await readStackStorage(platform, [details], []);
  const { dangers } = guardChanges(
    [{ containers: [{ container: details.container.name, disruption: 'stop' }] }],
    null,
    storage,
  );
  const danger = dangers.find(({ harm }) => !allowed.includes(harm));
  if (danger === undefined) return;
  const why = `if a lost connection made it exit, ${danger.text}; to attach anyway, pass --allow-${danger.harm} to trace or rehearse`;
  throw refusal(harmCodes[danger.harm], displayName(details.container), why);
}

type ServerUse = { readonly server: Server; readonly client: KnownClient };

const loadSupport = ({ system }: Server) => systemByName(system)?.relay?.attach();

const demandsTls = ({ options }: ClientSettings): boolean =>
  requiresTls(sslModes.find((mode) => mode === options.sslmode)) || options.channel_binding === 'require';

/**
 * Finds the logins with which the client uses a server, from its variables and the server's sessions.
 * @throws StackError if the client could not use this server through a relay
 */
async function examineUse(details: ContainerDetails, server: Server): Promise<ServerUse> {
  const { access } = server;
  const name = displayName(details.container);
  const settings = readClientSettings(details.env).filter(
    ({ protocol, servers }) =>
      protocol === server.system && servers.some(({ host }) => findMemberByAddress([access.member], host) !== null),
  );
  const withTls = settings.find(demandsTls);
  if (withTls !== undefined) {
    const why = `${nameSetting(withTls, 'sslmode')} requires TLS, which the relay cannot read`;
    throw refusal('precondition.attach-tls', name, `${why}; ${plainConnectionHint}`);
  }

  const addresses = listAddresses(details.networks);
  const probe = await openSessions(server);
  const sessions = await probe.read().finally(probe.close);
  const ownSessions = sessions?.filter(({ address }) => addresses.includes(address ?? '')) ?? [];
  const client = { addresses, logins: [...ownSessions, ...settings] };
  if (client.logins.length === 0 || server.isTcpProxy) return { server, client };

  // A failed check is ignored, because the agent notices the same obstacle at the first connection.
  const support = await loadSupport(server);
  const obstacle = await support?.findObstacle(access, client).catch(fallbackOnStackError(null));
  if (obstacle) throw refusal(obstacle.code, name, `${obstacle.why}; ${plainConnectionHint}`);
  return { server, client };
}

/** Returns the members that can be asked, without TCP proxies. Those that the client uses come first. */
const rankUses = (uses: readonly ServerUse[]): ServerUse[] =>
  uses.filter(({ server }) => !server.isTcpProxy).sort((a, b) => b.client.logins.length - a.client.logins.length);

async function findRowSource(uses: readonly ServerUse[], system: string): Promise<(() => RowReader) | null> {
  for (const { server, client } of rankUses(uses).filter((use) => use.server.system === system)) {
    const support = await loadSupport(server);
    const open = await support?.findRowSource(server.access, client).catch(fallbackOnStackError(null));
    if (open) return open;
  }
  return null;
}

/** Asks one member of each system. */
async function readFacts(uses: readonly ServerUse[]): Promise<ProtocolFacts> {
  const facts: Record<string, unknown> = Object.fromEntries(uses.map(({ server }) => [server.system, null]));
  for (const { server, client } of rankUses(uses)) {
    const support = await loadSupport(server);
    facts[server.system] ??= await support?.readFacts(server.access, client).catch(fallbackOnStackError(null));
  }
  return facts;
}

function listEffects(purpose: AttachPurpose, client: string, members: readonly string[]): readonly string[] {
  const effects = [
    `Leads the connections of ${client} to ${formatList(members)} through a relay.`,
    `Closes its open connections, now and at the end, so it must reconnect. Open transactions get ${formatSeconds(transactionGraceMs)} to end.`,
  ];
  if (purpose === 'trace') return [...effects, `If ${client} crashes, paws-top detaches and starts it again.`];
  return [
    ...effects,
    `Cuts its connections many times, and restarts ${client} if it exits, hangs or may hold unfinished work. The test rows stay.`,
  ];
}
