/** Lists every client's link to the stack: applications in containers, local processes, proxies and cluster peers. */

import { formatList, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { EntryPointRow } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import type { Link } from '../../model/link.ts';
import { accessForPeer, isOwnTunnel, listLocalAddresses } from '../../monitor/clients/names.ts';
import { createLocalProgramFinder } from '../../monitor/clients/programs.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { upCommandOf } from '../../stack/project-rules.ts';
import type { LinkCheck } from '../../systems/contract/diagnosis/links.ts';
import { forgetRejections } from '../../systems/find/login-backoff.ts';
import { findIdleTimeouts } from '../judge/idle-timeouts.ts';
import { linkReasons } from '../judge/links.ts';
import { createReadCache } from '../observe/reuse.ts';
import { createObservedLink, type JudgedLink, judgeApplication, listTargets } from './applications.ts';
import { type Connections, createConnectionCounter } from './connections.ts';
import { findNamesakes } from './namesakes.ts';
import { createRecount, type Recount } from './recount.ts';
import { describeStack, findServerOf, isServerOut, type LinkContext, type LinkStack, type Server } from './stack.ts';
import { type Attempt, checkSteps } from './steps.ts';

/** Each system's pending test connections to its entry points. */
type Probes = ReadonlyMap<SystemName, Promise<{ readonly rows: readonly EntryPointRow[] }>>;

/** The links of local programs only show their connections, so leaving some out hides no failure. */
const maxProcessLinks = 30;
/** A variable such as DB_PASSWORD_FILE or DATABASE_URL_FILE. */
const loginFile = /(?:DB|DATABASE|POSTGRES|PG|REDIS|VALKEY)\w*(?:PASS(?:WORD|WD)?|URL|URI|DSN)_+FILE$/i;
/** A client that has not reconnected by then may just be idle. */
const lostForMs = 60_000;
/** A server's checks must all begin within this time, so that a hung server does not cost a timeout per client. */
const maxChecksMs = 2_500;
const outOfTime: LinkCheck = { problem: null, detail: 'there was no time to check it' };

export class LinkInspection {
  readonly #findProgramSockets = createLocalProgramFinder();
  /** The checks that found no problem. Any other result is not reused, so that a fix shows at once. */
  readonly #passed = createReadCache<LinkCheck>();
  /** The clients' links at the last inspection, which show who has lost a member or got a working login since. */
  #previous: readonly Link[] = [];
  /** Brings the connections of the last inspection's links up to date. */
  recount: Recount = async () => null;

  /** Logins are checked after their system's `probes`, because a connection limit may leave no room for both. */
  async inspect(
    context: LinkContext,
    errors: Promise<readonly ErrorRow[]>,
    probes: Probes,
  ): Promise<{ readonly links: readonly Link[]; readonly reasons: readonly Finding[] }> {
    const stack = describeStack(context);
    this.recount = createRecount(stack);
    if (stack.servers.length === 0) return { links: [], reasons: [] };

    const [judged, processes, namesakes] = await Promise.all([
      this.#judgeContainers(stack, errors, probes),
      this.#listProcesses(stack),
      findNamesakes(stack),
    ]);
    const unread = listClientsWithUnreadSettings(judged, stack);
    if (unread.length > 0)
      context.unchecked.add(`new logins of ${formatList(unread)}: settings in files are not read, only variables`);

    const clients = [...judged.map(({ link }) => link), ...processes];
    this.#retryRepairedLogins(clients, stack);
    this.#previous = this.#markLost(clients, stack);

    const isCompose = stack.clients.some(({ origin }) => origin.folder !== undefined);
    const reasons = [
      ...linkReasons(judged, isCompose ? upCommandOf(context.snapshot) : null),
      ...namesakes,
      ...findIdleTimeouts(clients, await errors, stack),
    ];
    return { links: [...this.#previous, ...listMemberLinks(stack)], reasons };
  }

  async #judgeContainers(
    stack: LinkStack,
    errors: Promise<readonly ErrorRow[]>,
    probes: Probes,
  ): Promise<readonly JudgedLink[]> {
    // The clients that have database variables are listed first.
    const all = stack.clients
      .map((client) => ({ client, targets: listTargets(client, stack) }))
      .sort(
        (a, b) =>
          Math.sign(b.targets.length) - Math.sign(a.targets.length) ||
          a.client.container.name.localeCompare(b.client.container.name),
      );

    const count = createConnectionCounter(stack);
    const check = this.#createCheck(stack, probes);
    const pendingLinks = all.map(async ({ client, targets }) => {
      const likelyServers = targets.flatMap(({ routes }) => routes.flatMap(({ server }) => server ?? []));
      const connections = await count(client, likelyServers);
      const checkUnlessProven = async (attempt: Attempt): Promise<LinkCheck> =>
        (await isProven(attempt, connections, probes)) ? { problem: null } : check(attempt);
      const hasFinished = client.container.state === 'exited' && client.container.exitCode === 0;
      return judgeApplication(
        { client, targets, connections },
        await errors,
        stack,
        hasFinished ? skipCheck : checkUnlessProven,
      );
    });
    return (await Promise.all(pendingLinks)).flat().map((judged) => ({ ...judged, link: sanitizeLink(judged.link) }));
  }

  /**
   * Returns a function that checks a link, or reuses a check that has passed. The checks of one server take turns, so
   * that they need only one of its connections, and share one deadline.
   */
  #createCheck(stack: LinkStack, probes: Probes): (attempt: Attempt) => Promise<LinkCheck> {
    const queues = new Map<Server | null, Promise<unknown>>();
    const deadlines = new Map<Server | null, number>();

    const check = async (attempt: Attempt): Promise<LinkCheck> => {
      const deadline = deadlines.get(attempt.route.server) ?? performance.now() + maxChecksMs;
      deadlines.set(attempt.route.server, deadline);
      return performance.now() > deadline ? outOfTime : checkSteps(attempt, stack);
    };
    const run = (attempt: Attempt): Promise<LinkCheck> => {
      const { client, settings, route, error } = attempt;
      // An earlier result is not reused for a client that has an error.
      if (error !== undefined) return check(attempt);

      const networks = client.networks.map(({ name }) => name);
      const inputs = [settings, networks, route.server?.name, route.server?.details?.container.startedAt];
      const isServerFailing = route.server !== null && stack.hasKnownProblem(route.server.system, route.server.name);
      const isReusable = (result: LinkCheck) => result.problem === null && result !== outOfTime && !isServerFailing;
      return this.#passed(inputs, stack.snapshot.at, () => check(attempt), isReusable);
    };

    return (attempt) => {
      const { server } = attempt.route;
      // A server's first check waits for the probes of its system.
      const turn = queues.get(server) ?? (server && probes.get(server.system));
      const result = Promise.resolve(turn).then(() => run(attempt));
      queues.set(server, result);
      return result;
    };
  }

  /** Lists the links of the programs on this machine that are connected to a member. */
  async #listProcesses({ servers }: LinkStack): Promise<readonly Link[]> {
    const localAddresses = listLocalAddresses();
    const access = servers.map((server) => server.access);
    const findServer = (peer: string): Server | undefined => {
      const found = accessForPeer(access, peer, localAddresses);
      return servers.find((server) => server.access === found);
    };

    const sockets = await this.#findProgramSockets((peer) => findServer(peer) !== undefined);
    const clientSockets = sockets.filter((socket) => socket.established && !isOwnTunnel(socket, access));
    const links: Link[] = [];
    for (const [name, programSockets] of Map.groupBy(clientSockets, ({ program }) => program.name)) {
      for (const [server, { length }] of Map.groupBy(programSockets, ({ peer }) => findServer(peer)))
        if (server !== undefined) links.push(createObservedLink(name, 'process', server, length));
    }
    return links.slice(0, maxProcessLinks);
  }

  /** paws-top does not repeat a rejected login for minutes. This ends that pause once the client's login works again. */
  #retryRepairedLogins(links: readonly Link[], stack: LinkStack): void {
    const rejected = this.#previous.filter(({ problem }) => problem?.step === 'login' || problem?.step === 'pg_hba');
    for (const before of rejected) {
      const isRepaired = !links.some((link) => isSameClient(link, before) && link.problem !== null);
      const access = findServerOf(before, stack)?.access;
      const endpoint = (access?.postgres ?? access)?.endpoint;
      if (isRepaired && endpoint != null) forgetRejections(endpoint);
    }
  }

  /** Marks the clients whose member has failed or is no longer the leader, until they connect to one that works. */
  #markLost(links: readonly Link[], stack: LinkStack): readonly Link[] {
    const { at } = stack.snapshot;
    const isOut = (link: Link): boolean => {
      const server = findServerOf(link, stack);
      return server === undefined || isServerOut(server, stack);
    };
    const isFollower = (link: Link): boolean => (findServerOf(link, stack)?.leader ?? link.member) !== link.member;

    const marked = [...links];
    for (const before of this.#previous) {
      const isInterrupted = before.state === 'connected' && (isOut(before) || isFollower(before));
      const lostAt = before.lostAt ?? (isInterrupted ? at : undefined);
      const isBack = links.some((link) => isSameClient(link, before) && link.state === 'connected' && !isOut(link));
      if (lostAt === undefined || at - lostAt > lostForMs || isBack) continue;

      const index = marked.findIndex((link) => isSameClient(link, before) && link.variable === before.variable);
      const current = marked[index];
      if (current === undefined) marked.push({ ...before, state: 'idle', connections: 0, lostAt });
      else marked[index] = { ...current, lostAt };
    }
    return marked;
  }
}

/** A client that is connected, has no error, and whose login has just passed its probe needs no second connection. */
async function isProven(
  { settings, route, error }: Attempt,
  connections: Connections,
  probes: Probes,
): Promise<boolean> {
  const { server, port } = route;
  const isInDoubt = (error ?? settings.flaw ?? route.problem ?? route.suspicion) !== undefined;
  if (isInDoubt || !server?.ports.includes(port) || !connections.get(server)) return false;

  const { rows = [] } = (await probes.get(server.system)) ?? {};
  const login = `${settings.user}@${settings.database ?? settings.user}`;
  const loginRows = rows.filter((row) => row.member === server.name && row.login === login);
  return loginRows.length > 0 && loginRows.every(({ result, detail }) => result === 'ok' && detail === null);
}

/** Names the running clients that use a member without any variable for it, or that take their login from a file. */
function listClientsWithUnreadSettings(judged: readonly JudgedLink[], { clients }: LinkStack): readonly string[] {
  const unread = clients.filter(({ container, env }) => {
    const links = judged.filter(({ link }) => link.client === formatContainerLabel(container));
    const hasNoVariable = links.length > 0 && links.every(({ link }) => link.variable === null);
    return container.state === 'running' && (hasNoVariable || Object.keys(env).some((name) => loginFile.test(name)));
  });
  return unread.map(({ container }) => formatContainerLabel(container));
}

const skipCheck = async (): Promise<LinkCheck> => ({ problem: null, detail: 'the client has finished' });

const isSameClient = (a: Link, b: Link): boolean => a.client === b.client && a.system === b.system;

function sanitizeLink(link: Link): Link {
  const { variable, login, problem } = link;
  return {
    ...link,
    variable: variable && sanitizeLine(variable),
    login: login && sanitizeLine(login),
    problem: problem && {
      ...problem,
      text: sanitizeLine(problem.text),
      fix: problem.fix.split('\n').map(sanitizeLine).join('\n'),
    },
  };
}

/** Lists the links between members, such as replication. They have no `problem`, because their systems report that. */
function listMemberLinks({ inspections, snapshot, report, servers }: LinkStack): readonly Link[] {
  const members = servers.map(({ access }) => access.member);
  const reported = [...inspections.values()].flatMap(({ listLinks }) => listLinks?.(snapshot, report) ?? []);
  return reported.map((link) => {
    const { system = null, name: member = null } = findMemberByAddress(members, link.address) ?? {};
    const isExternal = member === null && link.state !== 'failing';
    return {
      ...link,
      address: sanitizeLine(link.address),
      variable: null,
      login: null,
      system,
      member,
      isExternal,
      problem: null,
      detail: null,
    };
  });
}
