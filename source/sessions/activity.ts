/** Polls a member's statements and clients for the overview. It skips a member that is down or short of connections. */

import { isIP } from 'node:net';
import { toProblem } from '../base/errors.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ErrorRow } from '../model/errors.ts';
import { hasTrait } from '../model/finding.ts';
import type { Report } from '../model/report.ts';
import { membersIn } from '../stack/clusters.ts';
import type { OpenProbe, Probe } from '../systems/clients/connection.ts';
import {
  type ClientConnectionGroup,
  type MemberActivity,
  type Session,
  sessionKeyOf,
} from '../systems/contract/sessions.ts';
import { compareStatements, maxStatements } from '../systems/contract/statements.ts';
import { createClientNamer, type SessionContext } from './naming.ts';
import { type MemberSessionData, type Origin, type SessionSource, summarizeClient } from './source.ts';

const timeoutMs = 3_000;
/** The pause after a failed query. It doubles each time, because each failure may add a line to the server's log. */
const retryMs = { first: 3_000, max: 300_000 };
/** How often clients are named. Naming a new local client is costly, as it reads the sockets of all processes. */
const namingIntervalMs = 3_000;

export class ActivitySource implements SessionSource {
  readonly #access: MemberAccess;
  readonly #open: OpenProbe<MemberActivity>;
  readonly #naming: ReturnType<typeof createClientNamer>;
  #probe: Probe<MemberActivity> | null = null;
  /** The last query's error, and how long to pause after it. Null if that query succeeded. */
  #failure: { readonly text: string; readonly pauseMs: number; readonly at: number } | null = null;
  /** The clients as last named, which are reused for `namingIntervalMs`. */
  #clients: { readonly groups: readonly ClientConnectionGroup[]; readonly at: number } | null = null;
  /** The server's own counter of rollbacks at the previous poll. */
  #rollbackTotal: number | undefined;
  /** The row that counts the rollbacks since this view opened; undefined until there is one. */
  #rollbacks: ErrorRow | undefined;

  constructor(access: MemberAccess, open: OpenProbe<MemberActivity>) {
    this.#access = access;
    this.#open = open;
    this.#naming = createClientNamer(access);
  }

  async poll(origin: Origin, context: SessionContext, report: Report | null = null): Promise<MemberSessionData> {
    if (!canSpareConnection(origin, report)) {
      this.close();
      this.#failure = null;
      return { notes: [`${origin.member} is not read until it has recovered`] };
    }
    if (this.#failure !== null && performance.now() < this.#failure.at + this.#failure.pauseMs)
      return { notes: [this.#failure.text] };

    const { sessions, statements, rollbacks, note } = await this.#query();
    if (this.#clients === null || performance.now() - this.#clients.at >= namingIntervalMs)
      this.#clients = { groups: await this.#groupClients(sessions, origin, context), at: performance.now() };
    // Without a container there is no log to read errors from, so count the rolled-back transactions instead.
    if (this.#access.member.container === '') this.#countRollbacks(rollbacks);

    const busiest = statements.toSorted(compareStatements).slice(0, maxStatements);
    return {
      statements: busiest.map((statement) => ({
        ...statement,
        ...origin,
        key: sessionKeyOf(origin, statement.id),
        share: null,
      })),
      connectionGroups: this.#clients.groups,
      errors: this.#rollbacks === undefined ? [] : [this.#rollbacks],
      notes: note === undefined ? [] : [note],
    };
  }

  close(): void {
    this.#probe?.close();
    this.#probe = null;
  }

  async #query(): Promise<MemberActivity> {
    this.#probe ??= this.#open(this.#access, timeoutMs);
    try {
      const activity = await this.#probe.query();
      this.#failure = null;
      return activity;
    } catch (error) {
      const pauseMs = this.#failure === null ? retryMs.first : Math.min(retryMs.max, 2 * this.#failure.pauseMs);
      this.#failure = { text: toProblem(error).message, pauseMs, at: performance.now() };
      throw error;
    }
  }

  async #groupClients(
    sessions: readonly Session[],
    origin: Origin,
    context: SessionContext,
  ): Promise<readonly ClientConnectionGroup[]> {
    const clientOf = await this.#naming.nameSessions(sessions, context);
    const byClient = Map.groupBy(sessions, (session) => {
      const client = clientOf(session);
      // A session from inside the member's own container, or from a bare address, is better known by its application.
      if (client === origin.member) return session.application || '(unnamed)';
      return isIP(client) > 0 && session.application !== '' ? `${session.application} (${client})` : client;
    });
    return [...byClient].map(([client, group]) => ({
      ...summarizeClient(origin, client, group),
      logins: [...new Set(group.map(({ user, database }) => `${user}@${database}`))],
    }));
  }

  #countRollbacks(total: number | undefined): void {
    // The first reading only sets the baseline.
    const added = (total ?? 0) - (this.#rollbackTotal ?? total ?? 0);
    this.#rollbackTotal = total;
    if (added <= 0) return;

    const now = Date.now();
    this.#rollbacks = {
      kind: 'statement',
      protocol: 'postgres',
      member: this.#access.member.name,
      client: null,
      address: null,
      text: "failed or rolled-back transactions; see the server's log",
      statement: null,
      count: (this.#rollbacks?.count ?? 0) + added,
      perSecond: 0,
      firstAt: this.#rollbacks?.firstAt ?? now,
      lastAt: now,
      isOngoing: false,
      log: null,
    };
  }
}

function canSpareConnection({ system, member }: Origin, report: Report | null): boolean {
  if (report === null) return true;

  const reading = membersIn(report, system).find(({ name }) => name === member)?.reading;
  const lacksRoom = report.verdict.reasons.some((finding) => finding.member === member && hasTrait(finding, 'full'));
  return reading !== 'failed' && reading !== 'absent' && !lacksRoom;
}
