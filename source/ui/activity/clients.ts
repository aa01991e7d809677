/** The clients pane: who is connected to which server, and whose connection fails. */
import { formatCount, formatList, plural } from '../../base/format.ts';
import { isOwnClient, type Link } from '../../model/link.ts';
import type { StackView } from '../../model/view.ts';
import type { Pane, PaneOptions } from '../../systems/contract/pane.ts';
import type { ClientConnectionGroup } from '../../systems/contract/sessions.ts';
import { applyFilter } from '../../text/filter.ts';
import { span, type TextSpan } from '../../text/spans.ts';
import { type Column, createTableSection, leftAlignedColumn } from '../../text/table.ts';
import { sanitizeText } from '../../text/text.ts';
import { contentWidthColumn, fillWidthColumn, numberColumn, type RowDetails } from '../sessions/tab.ts';

/** A client's link to a server, from the last inspection, and its current sessions there. Either may be missing. */
type ClientRow = Pick<Link, 'client' | 'state' | 'connections'> & {
  readonly key: string;
  readonly server: string;
  readonly login: string;
  readonly sessions: string;
  readonly link: Link | undefined;
};

function toRow(link: Link | undefined, group: ClientConnectionGroup | undefined): ClientRow {
  const client = link?.client ?? group?.client ?? '';
  const server = group?.member ?? link?.member ?? link?.address ?? '';
  // Open sessions show that the client is connected, which overrides any state of the link except `failing`.
  const usesLinkState = link !== undefined && (group === undefined || link.state === 'failing');
  return {
    key: [client, server, link?.variable].join('\n'),
    client,
    server,
    state: usesLinkState ? link.state : 'connected',
    connections: group?.connections ?? link?.connections ?? null,
    login: link?.login ?? formatList(group?.logins ?? []),
    sessions: group?.states.join(', ') ?? '',
    link,
  };
}

function listClients({ report }: StackView, activity: PaneOptions['activity']): readonly ClientRow[] {
  const groups = activity?.connectionGroups ?? [];
  const unlinked = new Set(groups);
  const rows: ClientRow[] = [];
  for (const link of (report.evidence?.links ?? []).filter(isOwnClient)) {
    const group = groups.find(({ client, member }) => client === link.client && member === link.member);
    if (group !== undefined) unlinked.delete(group);
    // A link from a process was inferred from its connections. Drop it if the newer session list no longer has them.
    const isOutdated =
      link.kind === 'process' && group === undefined && groups.some(({ member }) => member === link.member);
    if (!isOutdated) rows.push(toRow(link, group));
  }
  for (const group of unlinked) rows.push(toRow(undefined, group));
  return rows.sort((a, b) => rankOf(b) - rankOf(a) || (a.key < b.key ? -1 : 1));
}

const isFailing = ({ state }: ClientRow): boolean => state === 'failing';

/** Whether the client's server has failed or stopped leading, and the client has not reconnected. */
const isLost = ({ link, sessions }: ClientRow): boolean => link?.lostAt !== undefined && sessions === '';

/** Failing clients come first, then connected, idle and stopped ones. Among equals, the stack's applications lead. */
function rankOf(row: ClientRow): number {
  // The states are 2 apart, so that this bonus of 1 only orders the rows within a state.
  const bonus = Number(row.link?.kind === 'application');
  if (isFailing(row) || isLost(row)) return 6 + bonus;
  if (row.state === 'connected') return 4 + bonus;
  return row.link?.isClientStopped ? 0 : 2 + bonus;
}

const stateCells: Readonly<Record<Link['state'], TextSpan>> = {
  connected: span('connected'),
  idle: span('idle', 'faint'),
  failing: span('✖ failing', 'bad'),
  'not-checked': span('not checked', 'faint'),
};

function drawState(row: ClientRow): TextSpan {
  if (row.link?.isClientStopped && row.state === 'idle') return span('stopped', 'faint');
  return isLost(row) ? span('✖ lost', 'bad') : stateCells[row.state];
}

const describeRow = ({ link, sessions }: ClientRow): string => link?.problem?.text ?? (sessions || link?.detail || '');

const columns: readonly Column<ClientRow>[] = [
  contentWidthColumn('CLIENT', 9, 24, ({ client }) => client),
  contentWidthColumn('SERVER', 8, 22, ({ server }) => `→ ${server}`),
  leftAlignedColumn('state', 'LINK', 11, 7, {
    cell: drawState,
    sort: ({ state }) => state,
  }),
  contentWidthColumn('LOGIN', 3, 22, ({ login }) => login),
  { ...fillWidthColumn('DETAIL', 4, describeRow), width: 24 },
  numberColumn('CONN', 6, 4, ({ connections }) => connections, formatCount),
];

const summarise = ({ client, server, sessions }: ClientRow): TextSpan =>
  span(sanitizeText(`${client} → ${server}${sessions === '' ? '' : ` (${sessions})`}`), 'faint');

export const buildClientsPane: Pane['content'] = (view, { activity, filter, sort }) => {
  const all = listClients(view, activity);
  const rows = applyFilter(filter, all, (row) => `${row.key} ${row.state} ${row.login} ${describeRow(row)}`);
  const failing = all.filter(isFailing).length;
  const connected = new Set(all.filter(({ state }) => state === 'connected').map(({ client }) => client)).size;
  const facts = failing > 0 ? [span(plural(failing, 'failing link'), 'strong')] : [];
  if (all.length > 0) facts.push(span(`${connected} connected`));
  return {
    level: failing > 0 ? 'degraded' : 'ok',
    facts,
    summaryFacts: [...facts, ...all.map(summarise)],
    sections: [createTableSection({ columns, rows, key: ({ key }) => key, sort })],
    emptyMessage: all.length > 0 ? 'no client matches' : 'no clients seen',
  };
};

export function describeClient(view: StackView, activity: PaneOptions['activity'], key: string): RowDetails | null {
  const row = listClients(view, activity).find((candidate) => candidate.key === key);
  if (row === undefined) return null;

  const { link } = row;
  return {
    title: [row.client, row.server],
    facts: [
      ['link', stateCells[row.state].text],
      ['problem', link?.problem?.text ?? ''],
      ['fix', link?.problem?.fix ?? ''],
      ['variable', link?.variable ?? ''],
      ['address', link?.address ?? ''],
      ['login', row.login],
      ['sessions', row.sessions],
      ['note', link?.detail ?? ''],
    ],
  };
}
