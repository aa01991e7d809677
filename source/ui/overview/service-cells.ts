/** The cells of a service's row that say where it listens, and how it is doing. */
import { formatAge, formatCount, formatList } from '../../base/format.ts';
import { isApplication } from '../../base/topology.ts';
import type { Link } from '../../model/link.ts';
import type { ContainerRow } from '../../model/report.ts';
import { joinSpans, type Spans, span, type TextSpan } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';

type Port = NonNullable<ContainerRow['ports']>[number];

/** SSH, mail, databases, brokers and debuggers, by their usual port in the container. A browser cannot open them. */
const otherProtocolPorts = new Set([
  22, 25, 587, 1025, 1433, 3306, 5005, 5432, 5672, 5678, 6379, 9092, 9229, 11211, 27017,
]);
const tlsPorts = new Set([443, 8443]);

/** Returns the host at which a browser on this machine reaches a port; null if there is none. */
function findWebHost({ hostIp, port }: Port, engineHost: string | null): string | null {
  if (engineHost === null || otherProtocolPorts.has(port)) return null;
  // A port on the loopback address can be reached only if the engine runs on this machine.
  if (hostIp === '127.0.0.1' || hostIp === '::1') return engineHost === 'localhost' ? engineHost : null;

  const host = hostIp ?? engineHost;
  // Accept only safe characters, because the host becomes part of a hyperlink's escape sequence.
  if (!/^[\w.:-]+$/.test(host)) return null;
  return host.includes(':') ? `[${host}]` : host;
}

/** Draws `localhost:3000 :9229`. Ports that a browser can open come first, and are links. */
export function drawPorts(row: ContainerRow, engineHost: string | null): Spans {
  const links: TextSpan[] = [];
  const others: TextSpan[] = [];
  for (const port of row.ports ?? []) {
    const host = isApplication(row) ? findWebHost(port, engineHost) : null;
    const text = `:${Number(port.hostPort)}`;
    if (host === null) {
      others.push(span(text, 'faint'));
      continue;
    }
    const link = `${tlsPorts.has(port.port) ? 'https' : 'http'}://${host}${text}/`;
    links.push({ ...span(links.length === 0 ? host + text : text), link });
  }
  return joinWith([...links, ...others], ' ');
}

const joinWith = (parts: Spans, separator: string): Spans =>
  joinSpans(
    parts.map((part) => [part]),
    separator,
  );

const isBroken = ({ state, lostAt }: Link): boolean => state === 'failing' || lostAt !== undefined;

/** Draws what `docker compose watch` is doing with the service. The note is faint only if the watch is off. */
export function drawWatchNote({ watch }: ContainerRow, now: number): TextSpan | null {
  if (watch === undefined) return null;
  const { activity, since } = watch;
  if (activity.endsWith('-failed')) return span(activity.replace('-', ' '), 'bad');
  if (activity === 'building' || activity === 'replacing') return span(activity, 'strong');
  if (activity === 'synced' || activity === 'rebuilt')
    return span(`${activity} ${formatAge(Math.max(0, now - since))} ago`);
  return activity === 'watching' ? span(activity) : span(`watch ${activity}`, activity === 'off' ? 'faint' : 'plain');
}

/** Draws what is notable about a running service, the most urgent first. */
export function drawNotes(row: ContainerRow, links: readonly Link[], errorCount: number, now: number): Spans {
  if (links.length === 0 && errorCount === 0 && !row.differsFromFile && !row.isJob && !row.watch) return [];

  const notes: TextSpan[] = [];
  const named = new Set<string>();
  /** Adds a note that names the servers of the matching links. Each server is named once, in its most urgent note. */
  function noteLinks(mark: string, style: TextSpan['style'], matches: (link: Link) => boolean): void {
    const matching = links.filter(matches).map(nameServer);
    const servers = new Set(matching.filter((server) => !named.has(server)));
    for (const server of servers) named.add(server);
    if (servers.size > 0) notes.push(span(`${mark} ${sanitizeText([...servers].sort().join(' '))}`, style));
  }

  const watchNote = drawWatchNote(row, now);
  if (watchNote !== null && watchNote.style !== 'faint') notes.push(watchNote);
  noteLinks('✖', 'bad', isBroken);
  if (errorCount > 0) notes.push(span(`${formatCount(errorCount)} ${errorCount === 1 ? 'error' : 'errors'}`, 'bad'));
  if (row.differsFromFile) notes.push(span('file changed', 'strong'));
  if (row.isJob) notes.push(span('job'));
  noteLinks('▲', 'strong', ({ problem }) => problem !== null);
  // A failing service gets no ✔, because its connections may have been counted before its program exited.
  if (row.serviceState !== 'failing') noteLinks('✔', 'plain', ({ state }) => state === 'connected');
  noteLinks('→', 'faint', ({ isExternal, state }) => !isExternal && state !== 'connected');
  if (watchNote?.style === 'faint') notes.push(watchNote);
  return joinWith(notes, '  ');
}

const awaitedStates = { started: 'start', healthy: 'be healthy', completed: 'finish' };

export function describeWait({ waitsFor = [] }: ContainerRow): string {
  return `for ${formatList(waitsFor.map(({ service, until }) => `${service} to ${awaitedStates[until]}`))}`;
}

/** Names the system if a link to several hosts is broken, because the link's member may then be a healthy one. */
function nameServer(link: Link): string {
  const hasSeveralHosts = link.address.includes(',');
  return (hasSeveralHosts && isBroken(link) ? link.system : link.member) ?? link.address;
}
