import { clip, list, plural } from '../base/format.ts';
import { because } from '../base/member-reasons.ts';
import type { System as Name } from '../base/topology.ts';
import type { Reason } from './report.ts';
import type { Snapshot, Stranded } from './snapshot.ts';

export const strandedKey = ({ system, member, client }: Stranded): string => `${system} ${member} ${client}`;

const short = (name: string): string => clip(name, 80);

/** One message per pair of members: `backend still has 3 connections to patroni1, and none to patroni2, which leads`. */
export const strandedWords = (stranded: readonly Stranded[]): readonly string[] =>
  [...Map.groupBy(stranded, ({ member, leader }) => `${member}, and none to ${leader}, which leads`)].map(
    ([where, of]) => {
      const connections = of.reduce((sum, one) => sum + one.connections, 0);
      const who = list(of.map(({ client }) => short(client)));
      const writers = of.flatMap(({ client, writes }) => (writes ? [short(client)] : []));
      const tries = `; ${of.length > 1 ? list(writers) : 'it'} ${writers.length > 1 ? 'try' : 'tries'} to write to ${of[0]?.member}`;
      return `${who} still ${of.length > 1 ? 'have' : 'has'} ${plural(connections, 'connection')} to ${where}${writers.length > 0 ? tries : ''}`;
    },
  );

/** These reasons have the level ok, because the stack is healthy and it is the client that needs fixing. */
export const strandedReasons = ({ stranded = [] }: Snapshot): readonly Reason[] =>
  [...Map.groupBy(stranded, ({ system }) => system)].flatMap(([system, of]) =>
    strandedWords(of).map((text) => because(system as Name, 'ok', null, text)),
  );
