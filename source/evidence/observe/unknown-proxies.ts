/** Probes the containers that applications use as their database, but that are no members: Pgpool-II, PgCat, Envoy. */

import { fallbackOnStackError } from '../../base/errors.ts';
import { wholeError } from '../../base/finding.ts';
import { clip, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { displayName } from '../../base/replicas.ts';
import type { SystemName } from '../../base/topology.ts';
import { type ClientSettings, defaultPorts } from '../../config/clients/settings.ts';
import { readClientSettings } from '../../config/clients/variables.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { EntryPointRow } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import { cite, keepWhole } from '../../model/quotes.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { classifyError, isRoutineError } from '../../systems/advice/client-errors/classify.ts';
import { expensiveCheckIntervalMs, notProbed } from '../../systems/contract/diagnosis/inspection.ts';
import { isRecentlyStarted } from '../../systems/find/start-cache.ts';
import { describeStack, type LinkContext } from '../links/stack.ts';
import { probeEntryPoint } from './entry-points.ts';

type ProxyUse = {
  readonly client: ContainerDetails;
  readonly settings: ClientSettings;
  readonly proxy: ContainerDetails;
  readonly port: number;
  /** The system that speaks the client's protocol, and is assumed to be behind the proxy. */
  readonly system: SystemName;
};

const maxProbes = 8;

const isFailure = ({ isOngoing, kind }: ErrorRow): boolean =>
  isOngoing && (kind === 'disconnected' || !isRoutineError(kind));

/** Returns a function that probes the proxies. Unless something fails, it rarely repeats a probe, which they may log. */
export function createProxyCheck() {
  /** The last result for each login at a proxy. It is kept only if it is no failure and the verdict is ok. */
  const reusable = new Map<string, { readonly at: number; readonly row: EntryPointRow }>();

  async function probeIfDue(key: string, use: ProxyUse, context: LinkContext): Promise<EntryPointRow> {
    const entry = reusable.get(key) ?? { at: context.snapshot.at, row: await probeProxy(use, context) };
    if (entry.row.result === 'failed' || context.report.verdict.level !== 'ok') reusable.delete(key);
    else reusable.set(key, entry);
    return entry.row;
  }

  return async (context: LinkContext, errors: Promise<readonly ErrorRow[]>) => {
    const { at } = context.snapshot;
    for (const [key, entry] of reusable) if (at - entry.at >= expensiveCheckIntervalMs) reusable.delete(key);

    const usesByLogin = Map.groupBy(listProxyUses(context), ({ proxy: { container }, port, settings }) =>
      JSON.stringify([container.id, container.startedAt, port, settings.user, settings.password, settings.database]),
    );
    if (usesByLogin.size > maxProbes) context.unchecked.add('some logins through unknown proxies: too many to probe');

    const checks = [...usesByLogin].slice(0, maxProbes).map(async ([key, uses]) => {
      const names = uses.flatMap(({ client, proxy }) => [client, proxy]).map(({ container }) => displayName(container));
      const logged = (await errors).filter(({ client }) => names.includes(client ?? ''));
      const [use] = uses;
      if (use === undefined) return [];

      if (logged.some(isFailure)) reusable.delete(key);
      const row = await probeIfDue(key, use, context);
      if (row.result === 'not-probed') context.unchecked.add(`the proxy ${row.member}: ${row.detail}`);
      return [{ row, finding: row.result === 'failed' ? toFinding(use, row, logged, context) : null }];
    });
    const results = (await Promise.all(checks)).flat();
    return {
      rows: results.map(({ row }) => row),
      reasons: results.map(({ finding }) => finding).filter((finding) => finding !== null),
    };
  };
}

function findProbingSystem(protocol: ClientSettings['protocol'], { inspections }: LinkContext): SystemName | undefined {
  for (const [system, { clientProtocol, probeProxy }] of inspections)
    if (probeProxy && clientProtocol === protocol) return system;
  return undefined;
}

function listProxyUses(context: LinkContext): readonly ProxyUse[] {
  const running = describeStack(context).clients.filter(({ container }) => container.state === 'running');
  const uses: ProxyUse[] = [];
  for (const client of running) {
    for (const settings of readClientSettings(client.env)) {
      const { protocol, servers, isProtocolAssumed } = settings;
      const system = findProbingSystem(protocol, context);
      // With several addresses, the failure of one means nothing.
      const [server] = servers.length === 1 ? servers : [];
      if (system === undefined || server === undefined) continue;

      const proxy = running.find((other) => other !== client && isReachedAs(server.host, other, client));
      if (proxy === undefined) continue;

      // A variable such as DB_HOST may as well name another kind of database, so the name or the image must fit too.
      if (isProtocolAssumed && !/pg|pool|bouncer|odyssey/i.test(`${server.host} ${proxy.container.image}`)) continue;
      uses.push({ client, settings, proxy, port: server.port ?? defaultPorts[protocol], system });
    }
  }
  return uses;
}

/**
 * Whether the client reaches a container under the name `host`, on a network that they share. Networks of one name on
 * two machines are the same network only under an orchestrator (`isReplaceable`).
 */
const isReachedAs = (host: string, { container, networks }: ContainerDetails, client: ContainerDetails): boolean =>
  (container.host === client.container.host || client.origin.isReplaceable === true) &&
  networks
    .filter(({ name }) => client.networks.some((network) => network.name === name))
    .some(({ aliases, address }) => [container.name, container.service, address, ...aliases].includes(host));

async function probeProxy({ client, settings, proxy, port, system }: ProxyUse, context: LinkContext) {
  const { user, password, database, protocol } = settings;
  const name = displayName(proxy.container);
  const member = { name, system, container: proxy.container.name, aliases: [] };

  async function probe() {
    const endpoint = await context.platform.endpoint(proxy, port).catch(fallbackOnStackError(null));
    const access = { member, endpoint, credentials: { username: user, password }, postgres: null, tls: false };
    return context.inspections.get(system)?.probeProxy?.(access, settings) ?? notProbed('its protocol is unknown');
  }

  const login = user && sanitizeLine(protocol === 'postgres' ? `${user}@${database ?? user}` : user);
  const entry = { member: name, name: `port ${port}`, login, purpose: 'writes', backend: system, probe } as const;
  const row = await probeEntryPoint(system, entry, context);
  return { ...row, detail: row.detail && clip(createLogRedactor(client.env)(row.detail), 300) };
}

/** The variable may be unused, so a failure is only a note unless its client fails too, or the proxy serves no one. */
function toFinding(
  { client, settings, proxy }: ProxyUse,
  row: EntryPointRow,
  logged: readonly ErrorRow[],
  { platform }: LinkContext,
): Finding {
  // A proxy that closes the connection may have told its log or another client why.
  const probeError = classifyError(row.detail ?? '');
  const isClosed = probeError?.kind === 'disconnected';
  const why = isClosed ? logged.find(({ kind, perSecond }) => kind === 'unavailable' && perSecond > 0) : undefined;
  const cause = why === undefined ? probeError : classifyError(why.text);
  // A closed connection is proof only on a local engine. Elsewhere, a broken tunnel may have closed it.
  const servesNoOne =
    ((isClosed && platform.local) || cause?.kind === 'unavailable') && !isRecentlyStarted(proxy.container);
  const level = logged.some(isFailure) || servesNoOne ? 'down' : 'ok';
  const clientName = displayName(client.container);
  const text = `${row.member}, the server in ${settings.variable} of ${clientName}, fails new clients`;
  const fix = cause?.fix?.({
    name: cause.match[1] ?? '',
    role: settings.user ?? (settings.protocol === 'postgres' ? null : 'default'),
    database: settings.database ?? settings.user,
    member: proxy.container.service ?? row.member,
    client: clientName,
  });
  const finding = createReason(
    'containers.proxy-failed',
    level,
    row.member,
    sanitizeLine(text),
    fix && sanitizeLine(fix),
  );
  if (why === undefined) return { ...finding, evidence: [`a new connection gets: ${row.detail}`] };
  return {
    ...finding,
    ...cite({ author: why.client ?? row.member, text: why.text, ...keepWhole(why.text, why[wholeError]) }),
  };
}
