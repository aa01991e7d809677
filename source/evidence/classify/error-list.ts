/** Counts occurrences in groups, and decides which errors are still going on. Its memory is bounded. */
import { clip, sanitizeLine } from '../../base/format.ts';
import { redactSql } from '../../base/redact/sql.ts';
import type { ErrorRow } from '../../model/errors.ts';
import { classifyError, isRoutineError } from '../../systems/kit/client-errors/classify.ts';
import type { Occurrence } from './occurrences.ts';

/** Where occurrences were read. */
export type ErrorOrigin = Pick<ErrorRow, 'member' | 'client'> & {
  readonly side: 'server' | 'client' | 'counter';
  readonly container: string;
  /** How far the log's clock is ahead of ours. */
  readonly skewMs: number;
  readonly redact: (text: string) => string;
};

export type ErrorGroup = {
  origin: ErrorOrigin;
  last: Occurrence;
  count: number;
  readonly firstAt: number;
  lastAt: number;
  /** The counts of the last seconds that had any, oldest first. */
  readonly seconds: { readonly at: number; count: number }[];
  /** The error may be much older than `firstAt`, because the log is too busy to be read that far back. */
  readonly hasUnreadPast: boolean;
};

export const errorWindowMs = 600_000;
const maxGroups = 100;
const maxRows = 30;
const maxTextLength = 300;
const rateWindowMs = 60_000;
/** A chain of exceptions repeats one error in other words, in lines that are written together. */
const sameTraceMs = 50;

/** An error recurs if it was seen in this many different seconds, over at least `minSpanMs`. */
const minSeconds = 3;
const minSpanMs = 5_000;
/** A rarer error stays out of the verdict, which must clear within 30 s of a fix. */
const maxPauseMs = 25_000;

export function createErrorList() {
  /** The group that was seen last is the last. */
  const groups = new Map<string, ErrorGroup>();

  function evictOne(): void {
    const entries = [...groups];
    const [key = ''] =
      entries.find(([, { last, count }]) => count === 1 || isRoutineError(last.kind)) ?? entries[0] ?? [];
    groups.delete(key);
  }

  return {
    add(origin: ErrorOrigin, last: Occurrence, { count = 1, hasUnreadPast = false } = {}): void {
      const key = [origin.side, origin.member, origin.client, last.kind, last.signature].join('\n');
      const at = Math.round(last.at - origin.skewMs);
      const group = groups.get(key) ?? { origin, last, count: 0, firstAt: at, lastAt: at, seconds: [], hasUnreadPast };
      if (origin.side === 'client' && at - group.lastAt < sameTraceMs && last.text !== group.last.text) return;

      Object.assign(group, { origin, last, lastAt: at, count: group.count + count });
      const second = group.seconds.at(-1);
      if (second !== undefined && Math.floor(second.at / 1_000) >= Math.floor(at / 1_000)) second.count += count;
      else group.seconds.push({ at, count });
      if (group.seconds.length > rateWindowMs / 1_000) group.seconds.shift();

      groups.delete(key);
      if (groups.size >= maxGroups) evictOne();
      groups.set(key, group);
    },
    /** Forgets the groups that fail the test, and returns the others. */
    retain(isKept: (group: ErrorGroup) => boolean): readonly ErrorGroup[] {
      for (const [key, group] of groups) if (!isKept(group)) groups.delete(key);
      return [...groups.values()];
    },
  };
}

/** Whether an error has kept recurring after the time `since`, and its next occurrence is not overdue. */
export function isRecurring(group: ErrorGroup, since: number, now: number): boolean {
  const times = group.seconds.map(({ at }) => at).filter((at) => at > since);
  const pauses = times.slice(1).map((at, index) => at - (times[index] ?? at));
  const run = pauses.slice(pauses.findLastIndex((pauseMs) => pauseMs > maxPauseMs) + 1);
  const spanMs = run.reduce((sum, pauseMs) => sum + pauseMs, 0);

  const isLong = run.length + 1 >= minSeconds && spanMs >= minSpanMs;
  const isFirstRun = run.length + 1 === group.seconds.length;
  const isInFlood = group.hasUnreadPast && isFirstRun && group.count >= minSeconds && group.lastAt - since >= minSpanMs;
  // The longest pause is ignored, because it may separate two incidents that are both over.
  const [, usualPauseMs = 1_000] = run.slice(-8).sort((a, b) => b - a);
  return (isLong || isInFlood) && now - group.lastAt <= Math.min(maxPauseMs, 2 * usualPauseMs + 1_000);
}

/** A server knows the statement, and a client's log tells who sent it. An error that both have becomes one row. */
export function toErrorRows(
  groups: readonly ErrorGroup[],
  isOngoing: (group: ErrorGroup) => boolean,
  now: number,
): readonly ErrorRow[] {
  const ofServers = groups.filter(({ origin }) => origin.side !== 'client');
  const unmatched = new Set(ofServers);
  const rows: ErrorRow[] = [];
  for (const group of groups.filter(({ origin }) => origin.side === 'client')) {
    const row = toRow(group, isOngoing(group), now);
    const twin = ofServers.findLast((other) => isSameError(other, group));
    if (twin === undefined) {
      rows.push(row);
      continue;
    }

    // If the server goes on logging it, another client has the error too.
    if (twin.lastAt - group.lastAt < minSpanMs) unmatched.delete(twin);
    rows.push({ ...row, member: twin.origin.member, ...(twin.origin.side === 'server' && redactTexts(twin)) });
  }
  for (const group of unmatched) rows.push(toRow(group, isOngoing(group), now));

  const rank = (row: ErrorRow): number => Number(row.isOngoing && !isRoutineError(row.kind));
  const kept = rows.sort((a, b) => rank(b) - rank(a) || b.lastAt - a.lastAt).slice(0, maxRows);
  return kept.sort((a, b) => b.lastAt - a.lastAt);
}

function isSameError(server: ErrorGroup, client: ErrorGroup): boolean {
  if (server.last.kind !== client.last.kind || server.last.protocol !== client.last.protocol) return false;
  if (server.origin.client !== null && server.origin.client !== client.origin.client) return false;
  if (client.lastAt - server.lastAt > maxPauseMs) return false;
  return server.origin.side === 'counter' || server.last.signature === client.last.signature;
}

function toRow(group: ErrorGroup, isOngoing: boolean, now: number): ErrorRow {
  const { origin, last, count, firstAt, lastAt, seconds } = group;
  const recent = seconds.filter(({ at }) => now - at < rateWindowMs).reduce((sum, second) => sum + second.count, 0);
  const elapsedMs = Math.min(rateWindowMs, Math.max(minSpanMs, now - firstAt));
  return {
    kind: last.kind,
    protocol: last.protocol,
    member: origin.member,
    client: origin.client,
    address: last.address && clip(last.address, maxTextLength),
    ...redactTexts(group),
    count,
    perSecond: Math.round((recent * 100_000) / elapsedMs) / 100,
    firstAt,
    lastAt,
    isOngoing,
    log: origin.side === 'counter' ? null : { container: origin.container, at: Math.floor(last.at) },
  };
}

type Texts = Pick<ErrorRow, 'text' | 'statement'>;
const redactedTexts = new WeakMap<Occurrence, Texts>();

function redactTexts({ origin: { redact }, last }: ErrorGroup): Texts {
  const cached = redactedTexts.get(last);
  if (cached !== undefined) return cached;

  const toLine = (text: string): string => redact(sanitizeLine(text)).replace(/ +/g, ' ');
  const text = toLine(withoutSecretColumn(withoutValues(last), last.statement ?? last.text, redact));
  // A long prefix must not push the error itself out.
  const start = Math.max(0, (classifyError(text)?.match.index ?? 0) - maxTextLength / 2);
  const texts = {
    text: clip(start === 0 ? text : `…${text.slice(start)}`, maxTextLength),
    statement: last.statement && clip(toLine(redactSql(last.statement, true)), maxTextLength),
  };
  redactedTexts.set(last, texts);
  return texts;
}

/** A value in double quotes is reported as a missing column. It is hidden if the statement's redaction hides it. */
function withoutSecretColumn(message: string, statement: string, redact: ErrorOrigin['redact']): string {
  return message.replace(/(?<=column )"[^"]+"(?= does not exist)/, (name) => {
    const countIn = (text: string): number => text.split(name).length - 1;
    return countIn(redact(statement)) < countIn(statement) ? '"…"' : name;
  });
}

/** Errors quote values, which may be secret. Knex and others also put the whole statement before the error. */
function withoutValues({ kind, text, statement }: Occurrence): string {
  const message = text
    .replace(/\b(?:insert into|update \S+ set|select|delete from|(?:create|alter) (?:role|user)) .* - /i, '')
    .replace(/(?<=\w: )"[^"]*"$|(?<=(?:for type|for enum) [\w ]+: |with args beginning with: ).*/, '"…"');
  if (kind !== 'statement') return message;

  // An unknown error may quote anything, so only what the redacted statement shows too is kept.
  const visible = redactSql(statement ?? '', true);
  const [start = '', ...pieces] = message.split('"');
  const isSafe = pieces.every((piece, index) => index % 2 === 1 || visible.includes(piece));
  return isSafe ? message : `${start}"…"`;
}
